/* Matches clients with the subscriptions to their metrics; see subscriptions.h. */
#include "broker/clients/subscriptions.h"

#include "base/crc32c.h"
#include "base/grow.h"
#include "base/map.h"
#include "base/text.h"
#include "metadata/pattern.h"
#include "metadata/settings/rows.h"

struct stored_subscription {
    struct slice name;
    struct client_match match;
    struct slice metrics; /* comma-separated */
    int64_t interval_ms;
};

static struct slice value_of(const struct metadata_image *image, struct slice subscription,
                             const char *name, struct arena *arena)
{
    const struct setting *row = settings_client_metrics_find(slice_str(name));
    return slice_str(settings_client_metrics_chain(image, subscription, row, arena).links->value);
}

static enum err add_stored(struct broker_subscriptions *all, const struct metadata_image *image,
                           struct slice name, struct buf *why)
{
    struct arena *arena = &all->arena;
    struct stored_subscription stored = {.name = arena_dup(arena, name),
                                         .metrics = value_of(image, name, "metrics", arena)};
    struct slice interval = settings_trim(value_of(image, name, "interval.ms", arena));
    TRY(settings_client_metrics_validate(slice_str("interval.ms"), interval, why));
    (void)text_signed(interval, &stored.interval_ms);
    TRY(settings_client_match_init(&stored.match, value_of(image, name, "match", arena), why));
    all->stored = GROW(arena, all->stored, all->count);
    all->stored[all->count++] = stored;
    return ERR_NONE;
}

void broker_subscriptions_load(struct broker_subscriptions *all, const struct metadata_image *image,
                               const struct log *log)
{
    broker_subscriptions_fini(all);
    *all = (struct broker_subscriptions){.standard_interval_ms = all->standard_interval_ms};
    struct metadata_iter it = metadata_configs(image);
    for (const struct metadata_config_resource *r; (r = metadata_config_next(&it)) != NULL;) {
        struct buf why = {0};
        if (r->key.type == METADATA_CONFIG_CLIENT_METRICS &&
            add_stored(all, image, r->key.name, &why) != ERR_NONE) {
            log_warn(log, "broker", "a client metrics subscription has no effect",
                     "name=%.*s reason=\"%.*s\"", SLICE_ARG(r->key.name),
                     SLICE_ARG(buf_slice(&why)));
        }
        buf_fini(&why);
    }
}

void broker_subscriptions_fini(struct broker_subscriptions *all)
{
    for (size_t i = 0; i < all->count; i++) {
        settings_client_match_fini(&all->stored[i].match);
    }
    arena_fini(&all->arena);
}

static enum metadata_match match_all(const struct client_match *match,
                                     const struct slice *attributes)
{
    enum metadata_match all = METADATA_MATCH_YES;
    for (int i = 0; i < CLIENT_SELECTORS && all != METADATA_MATCH_NO; i++) {
        enum metadata_match one = match->patterns[i] != NULL && slice_is_null(attributes[i])
                                      ? METADATA_MATCH_NO
                                      : metadata_pattern_match(match->patterns[i], attributes[i]);
        all = one == METADATA_MATCH_YES ? all : one;
    }
    return all;
}

static void add_metrics(struct client_subscription *out, struct slice list, struct map *seen,
                        struct arena *arena)
{
    for (struct slice prefix; settings_next_item(&list, &prefix);) {
        if (map_put(seen, prefix, out) == NULL) {
            out->metrics = GROW(arena, out->metrics, out->metrics_count);
            out->metrics[out->metrics_count++] = arena_dup(arena, prefix);
        }
    }
}

struct client_subscription
broker_subscriptions_match(const struct broker_subscriptions *all,
                           const struct slice attributes[CLIENT_SELECTORS], struct arena *arena)
{
    struct client_subscription out = {.interval_ms = all->standard_interval_ms};
    struct map seen = {0};
    uint32_t checksum = 0;
    if (all->standard_interval_ms != 0) {
        add_metrics(&out, slice_str("org.apache.kafka."), &seen, arena);
    }
    for (size_t i = 0; i < all->count; i++) {
        const struct stored_subscription *stored = &all->stored[i];
        enum metadata_match match = match_all(&stored->match, attributes);
        if (match == METADATA_MATCH_TOO_COSTLY) {
            out.undecided = stored->name;
        }
        if (match != METADATA_MATCH_YES) {
            continue;
        }
        add_metrics(&out, stored->metrics, &seen, arena);
        checksum = crc32c(crc32c(checksum, stored->metrics.data, stored->metrics.len), ",", 1);
        if (out.interval_ms == 0 || stored->interval_ms < out.interval_ms) {
            out.interval_ms = (int32_t)stored->interval_ms;
        }
    }
    if (out.metrics_count > 1 && map_get(&seen, slice_str("*")) != NULL) {
        out.metrics[0] = slice_str("*");
        out.metrics_count = 1;
    }
    map_fini(&seen);
    if (out.interval_ms == 0) {
        out.interval_ms = SETTINGS_CLIENT_METRICS_INTERVAL_MS; /* then the client asks again */
    }
    /* Without a stored subscription the id is the interval, as on brokers of earlier releases. */
    out.id = (int32_t)(checksum ^ (uint32_t)out.interval_ms);
    return out;
}
