/* See held.h. */
#include "cli/commands/rebalance/held.h"

#include "base/grow.h"
#include "cli/client/admin/configs.h"
#include "metadata/remote.h"

/* A topic whose setting cannot be read counts as tiered. */
static bool is_tiered(const struct wire_describe_configs_response_results *topic)
{
    return topic->configs_count != 1 || !slice_eq_str(topic->configs[0].value, "false");
}

static struct parts tiered_among(struct cli *cli, const struct parts *parts)
{
    struct slice name = slice_str("remote.storage.enable");
    struct configs_resource *topics = NULL;
    int32_t count = 0;
    for (int32_t i = 0; i < parts->count; i++) {
        if (count == 0 || !slice_eq(topics[count - 1].name, parts->items[i].topic)) {
            topics = GROW(&cli->arena, topics, count);
            topics[count++] =
                (struct configs_resource){METADATA_CONFIG_TOPIC, parts->items[i].topic};
        }
    }
    const struct wire_describe_configs_response *response;
    struct configs_question question = {.resources = topics, .count = count, .only = &name};
    ask_need(cli, NULL, configs_describe(cli, NULL, &question, &response));
    struct parts tiered = {0};
    for (int32_t i = 0, t = 0; i < parts->count; i++) {
        const struct part *part = &parts->items[i];
        t += !slice_eq(topics[t].name, part->topic);
        if (is_tiered(&response->results[t])) {
            (void)parts_add(&tiered, &cli->arena, part->topic, part->partition);
        }
    }
    return tiered;
}

/* NULL: nothing is on hold. A controller without a store does not say what is. */
static const struct wire_describe_archives_response *ask_holds(struct cli *cli)
{
    struct wire_describe_archives_request request = {0};
    const void *body;
    enum err e = ask_try(cli, NULL, CLIENT_CALL(ASK_ACTIVE, DESCRIBE_ARCHIVES, 0, &request), &body);
    if (e == ERR_UNSUPPORTED_VERSION) {
        return NULL;
    }
    ask_need(cli, NULL, e);
    const struct wire_describe_archives_response *archive = body;
    bool is_free = archive->has_holds
                       ? archive->hold == METADATA_HOLD_NONE && archive->damaged_partitions == 0
                       : archive->generation == 0;
    return is_free ? NULL : archive;
}

void held_pause(struct cli *cli, int64_t since_ms)
{
    int64_t due_ms = 2 * client_now_ms(cli) - since_ms;
    do {
        client_pause_since(cli, since_ms);
        client_restart_clock(cli);
    } while (client_now_ms(cli) < due_ms && ask_holds(cli) != NULL);
}

struct parts held_among(struct cli *cli, const struct parts *parts)
{
    struct parts held = {0};
    const struct wire_describe_archives_response *archive =
        parts->count == 0 ? NULL : ask_holds(cli);
    if (archive == NULL) {
        return held;
    }
    if (!archive->has_holds || archive->hold != METADATA_HOLD_NONE ||
        archive->damaged_partitions > archive->damage_count) {
        return tiered_among(cli, parts);
    }
    struct parts all = *parts;
    for (int32_t i = 0; i < archive->damage_count; i++) {
        const struct wire_describe_archives_response_damage *damage = &archive->damage[i];
        if (parts_find(&all, damage->topic, damage->partition_index) != NULL) {
            (void)parts_add(&held, &cli->arena, damage->topic, damage->partition_index);
        }
    }
    parts_sort(&held);
    return held;
}
