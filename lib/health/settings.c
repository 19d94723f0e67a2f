/* Findings about settings that differ between brokers. */
#include "base/map.h"
#include "health/private.h"

/* What each node has its own value of. */
static const char *const own[] = {"advertised.listeners",
                                  "broker.id",
                                  "broker.rack",
                                  "controller.quorum.bootstrap.servers",
                                  "cordoned.log.dirs",
                                  "craft.http.listener",
                                  "listeners",
                                  "log.dir",
                                  "log.dirs",
                                  "metadata.log.dir",
                                  "node.id",
                                  "process.roles"};

static bool is_own(struct slice name)
{
    static const char listener[] = "listener.name.";
    static const char tls[] = "ssl.";
    for (size_t i = 0; i < ARRAY_LEN(own); i++) {
        if (slice_eq_str(name, own[i])) {
            return true;
        }
    }
    return (name.len > strlen(listener) && memcmp(name.data, listener, strlen(listener)) == 0) ||
           (name.len > strlen(tls) && memcmp(name.data, tls, strlen(tls)) == 0);
}

/* A setting that only one of the two knows, as during an upgrade, is no difference. */
static void compare(const struct evaluation *e, int32_t first_id, const struct map *first,
                    const struct health_broker *other)
{
    for (int32_t i = 0; i < other->settings->configs_count; i++) {
        struct slice name = other->settings->configs[i].name;
        struct slice value = other->settings->configs[i].value;
        const struct slice *expected = map_get(first, name);
        if (expected != NULL && slice_cmp(*expected, value) != 0 && !is_own(name)) {
            health_warn(
                health_add(e->report, HEALTH_SETTINGS, "all brokers",
                           "%.*s is \"%.*s\" on broker %" PRId32 " and \"%.*s\" on broker %" PRId32,
                           SLICE_ARG(name), SLICE_ARG(*expected), first_id, SLICE_ARG(value),
                           other->id),
                HEALTH_NOBODY,
                "what a client gets depends on the broker: give all of them the same value, in "
                "their files or by craft config set");
        }
    }
}

void health_check_settings(const struct evaluation *e)
{
    size_t count_before = e->report->count;
    const struct health_broker *first = NULL;
    struct map values = {0};
    for (size_t i = 0; i < e->facts->broker_count; i++) {
        const struct health_broker *broker = &e->facts->brokers[i];
        health_note_missing(e, HEALTH_SETTINGS, broker, broker->settings_error);
        if (broker->settings == NULL || broker->is_fenced) {
            continue;
        }
        if (first != NULL) {
            compare(e, first->id, &values, broker);
            continue;
        }
        first = broker;
        for (int32_t k = 0; k < first->settings->configs_count; k++) {
            map_put(&values, first->settings->configs[k].name, &first->settings->configs[k].value);
        }
    }
    map_fini(&values);
    if (first != NULL && e->report->count == count_before) {
        health_add(e->report, HEALTH_SETTINGS, "all brokers", "consistent");
    }
}
