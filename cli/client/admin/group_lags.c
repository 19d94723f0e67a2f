/* Groups are queried in batches, and each partition once however many groups read it; see
 * group_lags.h. What a batch does not deliver is queried alone, with the usual retries: share and
 * streams groups, groups that have moved, and those of old brokers. */
#include "cli/client/admin/group_lags.h"

#include <stdlib.h>

#include "base/grow.h"
#include "health/mirrors.h"
#include "proto/kafka/mirror.h"

enum {
    BATCH_GROUPS = 100, /* so that a response holds up the coordinator only briefly */
    DESCRIBE_VERSION = 6,
    CONSUMER_DESCRIBE_VERSION = 1,
    OFFSET_FETCH_VERSION = 8, /* the first that takes several groups (KIP-709) */
};

struct entry {
    const struct group_listing *listing;
    struct group group;
    bool was_batched;
    bool has_members;
    bool has_offsets;
    const char *failure;
};

static const char *failure_of(struct cli *cli, enum err e)
{
    return client_why(cli)[0] == '\0' ? err_text(e)
                                      : arena_printf(&cli->arena, "%s", client_why(cli));
}

/* ---- members and committed offsets ---- */

/* Groups of one coordinator and type. */
struct batch {
    int32_t coordinator;
    struct slice names[BATCH_GROUPS];
    int32_t count;
    struct map entries; /* by name */
};

static enum err describe_classic(struct cli *cli, struct batch *batch)
{
    struct wire_describe_groups_request request = {.groups = batch->names,
                                                   .groups_count = batch->count};
    const void *body = NULL;
    TRY(client_call_once(
        cli, CLIENT_CALL(batch->coordinator, DESCRIBE_GROUPS, DESCRIBE_VERSION, &request), &body));
    const struct wire_describe_groups_response *response = body;
    for (int32_t i = 0; i < response->groups_count; i++) {
        struct entry *entry = map_get(&batch->entries, response->groups[i].group_id);
        if (entry != NULL && response->groups[i].error_code == ERR_NONE) {
            group_take_classic(&response->groups[i], &cli->arena, &entry->group);
            entry->has_members = true;
        }
    }
    return ERR_NONE;
}

static enum err describe_consumers(struct cli *cli, struct batch *batch)
{
    struct wire_consumer_group_describe_request request = {.group_ids = batch->names,
                                                           .group_ids_count = batch->count};
    const void *body = NULL;
    TRY(client_call_once(cli,
                         CLIENT_CALL(batch->coordinator, CONSUMER_GROUP_DESCRIBE,
                                     CONSUMER_DESCRIBE_VERSION, &request),
                         &body));
    const struct wire_consumer_group_describe_response *response = body;
    for (int32_t i = 0; i < response->groups_count; i++) {
        struct entry *entry = map_get(&batch->entries, response->groups[i].group_id);
        if (entry != NULL && response->groups[i].error_code == ERR_NONE) {
            group_take_consumer(&response->groups[i], &cli->arena, &entry->group);
            entry->has_members = true;
        }
    }
    return ERR_NONE;
}

static void take_offsets(struct entry *entry, const struct wire_offset_fetch_response_groups *from,
                         struct arena *arena)
{
    struct group *group = &entry->group;
    entry->has_offsets = from->error_code == ERR_NONE;
    for (int32_t t = 0; t < from->topics_count; t++) {
        const struct wire_offset_fetch_response_groups_topics *topic = &from->topics[t];
        for (int32_t i = 0; i < topic->partitions_count; i++) {
            entry->has_offsets &= topic->partitions[i].error_code == ERR_NONE;
            group->offsets = GROW(arena, group->offsets, group->offset_count);
            group->offsets[group->offset_count++] =
                (struct group_offset){.topic = topic->name,
                                      .partition = topic->partitions[i].partition_index,
                                      .committed = topic->partitions[i].committed_offset};
        }
    }
    group_add_assigned(group, arena);
}

static enum err fetch_offsets(struct cli *cli, const struct batch *batch)
{
    struct wire_offset_fetch_request request;
    wire_init(&wire_msg_offset_fetch_request, &request);
    request.groups =
        wire_new_array(&wire_msg_offset_fetch_request_groups, &cli->arena, batch->count);
    request.groups_count = batch->count;
    for (int32_t i = 0; i < batch->count; i++) {
        request.groups[i].group_id = batch->names[i];
        request.groups[i].topics_count = -1; /* all */
        request.groups[i].omit_overdue = true;
    }
    const void *body = NULL;
    TRY(client_call_once(
        cli, CLIENT_CALL(batch->coordinator, OFFSET_FETCH, OFFSET_FETCH_VERSION, &request), &body));
    const struct wire_offset_fetch_response *response = body;
    for (int32_t i = 0; i < response->groups_count; i++) {
        struct entry *entry = map_get(&batch->entries, response->groups[i].group_id);
        if (entry != NULL) {
            take_offsets(entry, &response->groups[i], &cli->arena);
        }
    }
    return ERR_NONE;
}

/* The first of the entries, together with the next ones that are like it. */
static enum err query_batch(struct cli *cli, struct entry *entries, int32_t count)
{
    const struct group_listing *first = entries->listing;
    bool is_classic = slice_eq_str(first->type, "classic");
    if (entries->was_batched || !(is_classic || slice_eq_str(first->type, "consumer"))) {
        return ERR_NONE;
    }
    struct batch batch = {.coordinator = first->coordinator};
    for (int32_t i = 0; i < count && batch.count < BATCH_GROUPS; i++) {
        const struct group_listing *listing = entries[i].listing;
        if (listing->coordinator == first->coordinator && slice_eq(listing->type, first->type)) {
            entries[i].was_batched = true;
            batch.names[batch.count++] = listing->name;
            map_put(&batch.entries, listing->name, &entries[i]);
        }
    }
    enum err e = is_classic ? describe_classic(cli, &batch) : describe_consumers(cli, &batch);
    e = e == ERR_NONE ? fetch_offsets(cli, &batch) : e;
    map_fini(&batch.entries);
    return e;
}

static enum err query_first(struct cli *cli, struct entry *entries, int32_t count)
{
    enum err e = query_batch(cli, entries, count);
    if (e == ERR_NONE && entries->has_members && entries->has_offsets) {
        return ERR_NONE;
    }
    TRY(group_describe_any(cli, entries->listing->name, &entries->group));
    return group_add_offsets(cli, &entries->group);
}

/* ---- the logs ---- */

/* Offsets of the partitions that groups read, sorted. */
struct positions {
    struct parts ends;
    struct parts young;  /* the first record that is not old; only where some group lags */
    struct parts stable; /* the last stable offset, likewise */
    const struct health_facts *facts;
    struct arena *arena;
};

static const struct part *find_part(const struct parts *parts, const struct group_offset *offset)
{
    struct part key = {.topic = offset->topic, .partition = offset->partition};
    return parts->count == 0
               ? NULL
               : bsearch(&key, parts->items, (size_t)parts->count, sizeof key, parts_compare);
}

/* Each partition once and sorted, with the lowest offset that a group has committed. */
static struct parts partitions_of(const struct entry *entries, int32_t count, struct arena *arena)
{
    struct parts parts = {0};
    for (int32_t g = 0; g < count; g++) {
        for (int32_t i = 0; i < entries[g].group.offset_count; i++) {
            const struct group_offset *offset = &entries[g].group.offsets[i];
            if (offset->committed >= 0 || offset->member != NULL) {
                parts_add(&parts, arena, offset->topic, offset->partition)->offset =
                    offset->committed >= 0 ? offset->committed : INT64_MAX;
            }
        }
    }
    parts_sort(&parts);
    int32_t kept = 0;
    for (int32_t i = 0; i < parts.count; i++) {
        if (kept == 0 || parts_compare(&parts.items[kept - 1], &parts.items[i]) != 0) {
            parts.items[kept++] = parts.items[i];
        }
        parts.items[kept - 1].offset = min_i64(parts.items[kept - 1].offset, parts.items[i].offset);
    }
    parts.count = kept;
    return parts;
}

static enum err query_logs(struct cli *cli, struct parts *read, int64_t old_before_ms,
                           struct positions *out)
{
    if (read->count == 0) {
        return ERR_NONE;
    }
    TRY(cluster_refresh(cli, parts_topics(read, &cli->arena), read->count));
    for (int32_t i = 0; i < read->count; i++) {
        const struct part *part = &read->items[i];
        enum err why = ERR_NONE;
        /* One without a leader would be waited for until the time is up. */
        if (cluster_leader(cli, part->topic, part->partition, &why) >= 0) {
            parts_add(&out->ends, &cli->arena, part->topic, part->partition);
        }
    }
    TRY(cluster_offsets(cli, &out->ends, CLUSTER_LATEST));
    for (int32_t i = 0; old_before_ms > 0 && i < out->ends.count; i++) {
        const struct part *end = &out->ends.items[i];
        if (end->offset > parts_find(read, end->topic, end->partition)->offset) {
            parts_add(&out->young, &cli->arena, end->topic, end->partition);
            parts_add(&out->stable, &cli->arena, end->topic, end->partition);
        }
    }
    if (out->young.count == 0) {
        return ERR_NONE;
    }
    TRY(cluster_offsets(cli, &out->young, old_before_ms));
    ASSERT(!cli->reads_committed); /* the ends above are high watermarks */
    cli->reads_committed = true;
    enum err e = cluster_offsets(cli, &out->stable, CLUSTER_LATEST);
    cli->reads_committed = false;
    return e;
}

static enum err add_partition(struct group_lag *lag, const struct group *group,
                              const struct group_offset *offset, const struct positions *positions)
{
    const struct part *end = find_part(&positions->ends, offset);
    lag->committed += max_i64(offset->committed, 0);
    if (offset->committed < 0) {
        lag->uncommitted += offset->member != NULL && (end == NULL || end->offset != 0);
        return ERR_NONE;
    }
    if (end == NULL || (group_is_share(group) && offset->lag < 0)) {
        lag->unknown++;
        return ERR_NONE;
    }
    TRY(end->error);
    int64_t records = group_is_share(group) ? offset->lag : end->offset - offset->committed;
    const struct part *young = find_part(&positions->young, offset);
    lag->records += max_i64(records, 0);
    bool runs_at_source = group->member_count == 0 && positions->facts != NULL &&
                          health_offset_is_mirrored(positions->facts, lag->name, offset->topic);
    if (records > 0 && young != NULL && !runs_at_source) {
        TRY(young->error);
        int64_t old_below = young->offset < 0 ? end->offset : young->offset;
        const struct part *stable = find_part(&positions->stable, offset);
        lag->has_old |= young->offset < 0 || young->offset > offset->committed;
        if (offset->committed <= stable->offset &&
            stable->offset < min_i64(old_below, end->offset)) {
            lag->blocked_in = part_name(stable, positions->arena);
        }
    }
    return ERR_NONE;
}

static struct group_lag lag_of(const struct entry *entry, const struct positions *positions)
{
    const struct group *group = &entry->group;
    struct group_lag lag = {.name = entry->listing->name,
                            .failure = entry->failure,
                            .member_count = group->member_count};
    for (int32_t i = 0; i < group->offset_count; i++) {
        enum err e = add_partition(&lag, group, &group->offsets[i], positions);
        lag.failure = e == ERR_NONE || lag.failure != NULL ? lag.failure : err_text(e);
    }
    return lag;
}

void group_lags_of(struct cli *cli, const struct group_list *list, struct group_lags *lags)
{
    struct entry *entries = ARENA_ARRAY(&cli->arena, (size_t)list->count + 1, struct entry);
    struct slice prefix = slice_str(WIRE_MIRROR_GROUP_PREFIX);
    int32_t count = 0;
    for (int32_t i = 0; i < list->count; i++) {
        struct slice name = list->items[i].name;
        if (!slice_eq(slice_of(name.data, min_size(name.len, prefix.len)), prefix)) {
            entries[count++].listing = &list->items[i];
        }
    }
    bool has_timed_out = false;
    lags->count = lags->skipped = 0;
    for (int32_t i = 0; i < count; i++) {
        enum err e = query_first(cli, &entries[i], count - i);
        entries[i].failure = e == ERR_NONE ? NULL : failure_of(cli, e);
        if (has_timed_out && err_class(e) == ERR_CLASS_RETRY) {
            lags->skipped++;
        } else if (e != ERR_GROUP_ID_NOT_FOUND) {
            entries[lags->count++] = entries[i];
        }
        has_timed_out |= err_class(e) == ERR_CLASS_RETRY;
    }
    struct parts read = partitions_of(entries, lags->count, &cli->arena);
    struct positions positions = {.facts = lags->facts, .arena = &cli->arena};
    enum err e = query_logs(cli, &read, lags->old_before_ms, &positions);
    lags->items = ARENA_ARRAY(&cli->arena, (size_t)lags->count + 1, struct group_lag);
    for (int32_t i = 0; i < lags->count; i++) {
        entries[i].failure = e == ERR_NONE ? entries[i].failure : failure_of(cli, e);
        lags->items[i] = lag_of(&entries[i], &positions);
    }
}
