/* Groups are queried in batches, and each partition once however many groups read it; see
 * group_lags.h. What a batch does not deliver is queried alone, with the usual retries: share and
 * streams groups, groups that have moved, and those of old brokers. */
#include "cli/client/admin/group_lags.h"

#include <stdlib.h>

#include "base/grow.h"
#include "health/health.h"
#include "health/mirrors.h"
#include "proto/kafka/list_offsets.h"
#include "proto/kafka/mirror.h"

enum {
    BATCH_GROUPS = 100, /* so that a response holds up the coordinator only briefly */
    DESCRIBE_VERSION = 6,
    CONSUMER_DESCRIBE_VERSION = 1,
    LIST_OFFSETS_VERSION = 6, /* the first with TimesOf */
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
    return arena_printf(&cli->arena, "%s", client_cause(cli, e));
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
    WIRE_ALLOC(request.groups, offset_fetch_request_groups, &cli->arena, batch->count);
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

/* ---- the next record of each group ---- */

/* An offset in front of the end of its log. */
struct place {
    struct slice topic;
    int32_t partition;
    int32_t leader;
    struct group_offset *offset;
    bool is_share;
};

struct places {
    struct place *items;
    int32_t count;
};

static void set_lag(const struct place *place, int64_t start, int64_t written_ms)
{
    struct group_offset *offset = place->offset;
    int64_t lag =
        health_lag(offset->committed, start, offset->log_end, written_ms != WIRE_TIME_NO_RECORD);
    bool is_known = offset->committed >= 0 && offset->committed <= offset->log_end;
    offset->written_ms = lag == 0 && offset->log_end >= 0 ? WIRE_TIME_NO_RECORD : written_ms;
    offset->unread = lag;
    offset->lag = place->is_share ? offset->lag : is_known ? lag : -1;
}

/* The lags that it sets stand in until the leaders respond. */
static void add_places(struct cli *cli, struct group *group, struct places *places)
{
    for (int32_t i = 0; i < group->offset_count; i++) {
        struct group_offset *offset = &group->offsets[i];
        enum err why = ERR_NONE;
        struct place place = {offset->topic, offset->partition,
                              cluster_leader(cli, offset->topic, offset->partition, &why), offset,
                              group_is_share(group)};
        set_lag(&place, 0, WIRE_TIME_UNKNOWN);
        if (offset->log_end > max_i64(offset->committed, 0)) {
            places->items = GROW(&cli->arena, places->items, places->count);
            places->items[places->count++] = place;
        }
    }
}

static void take_times(const struct wire_list_offsets_response_topics *topic,
                       const struct place *places, int32_t count)
{
    for (int32_t p = 0; p < topic->partitions_count; p++) {
        const struct wire_list_offsets_response_topics_partitions *result = &topic->partitions[p];
        struct part key = {.topic = topic->name, .partition = result->partition_index};
        for (int32_t i = 0, k = 0; i < count && result->error_code == ERR_NONE; i++) {
            if (parts_compare(&places[i], &key) == 0) {
                set_lag(&places[i], result->offset,
                        k < result->times_count ? result->times[k++] : WIRE_TIME_UNKNOWN);
            }
        }
    }
}

/* Queries the first place's leader for the starts of its logs, and for the times of as many records
 * as one request may name. Returns their number. */
static int32_t query_times(struct cli *cli, const struct place *places, int32_t count)
{
    struct parts logs = {0};
    int64_t offsets[WIRE_TIMES_MAX];
    int32_t first[WIRE_TIMES_MAX + 1]; /* each log's first place */
    int32_t n = 0;
    for (; n < count && n < WIRE_TIMES_MAX && places[n].leader == places->leader; n++) {
        offsets[n] = places[n].offset->committed;
        if (n == 0 || parts_compare(&places[n - 1], &places[n]) != 0) {
            first[logs.count] = n;
            parts_add(&logs, &cli->arena, places[n].topic, places[n].partition)->offset =
                CLUSTER_EARLIEST;
        }
    }
    first[logs.count] = n;
    struct wire_list_offsets_request *request =
        parts_request(&logs, WIRE_API_LIST_OFFSETS, "timestamp", &cli->arena);
    request->replica_id = -1; /* no follower */
    for (int32_t i = 0; i < logs.count; i++) {
        request->topics[i].partitions->times_of = &offsets[first[i]];
        request->topics[i].partitions->times_of_count = first[i + 1] - first[i];
    }
    const void *body = NULL;
    enum err e = client_call_once(
        cli, CLIENT_CALL(places->leader, LIST_OFFSETS, LIST_OFFSETS_VERSION, request), &body);
    const struct wire_list_offsets_response *response = body;
    for (int32_t t = 0; e == ERR_NONE && t < response->topics_count; t++) {
        take_times(&response->topics[t], places, n);
    }
    return n;
}

static int compare_places(const void *a, const void *b)
{
    const struct place *x = a;
    const struct place *y = b;
    return x->leader != y->leader ? x->leader - y->leader : parts_compare(a, b);
}

static void query_places(struct cli *cli, struct places *places)
{
    if (places->count > 0) {
        qsort(places->items, (size_t)places->count, sizeof *places->items, compare_places);
    }
    for (int32_t i = 0; i < places->count;) {
        i += query_times(cli, &places->items[i], places->count - i);
    }
}

void group_add_lags(struct cli *cli, struct group *group)
{
    struct places places = {0};
    add_places(cli, group, &places);
    query_places(cli, &places);
}

bool group_offset_lacks_commit(const struct group_offset *offset)
{
    return offset->committed < 0 && offset->log_end >= 0 &&
           offset->written_ms != WIRE_TIME_NO_RECORD;
}

/* ---- the logs ---- */

/* Offsets of the partitions that groups read, sorted. */
struct positions {
    struct parts ends;
    struct parts young;  /* the first record that is not old; only where some group lags */
    struct parts stable; /* the last stable offset, likewise */
    const struct group_lags *lags;
    struct arena *arena;
};

static const struct part *find_part(const struct parts *parts, const struct group_offset *offset)
{
    struct part key = {.topic = offset->topic, .partition = offset->partition};
    return parts->count == 0
               ? NULL
               : bsearch(&key, parts->items, (size_t)parts->count, sizeof key, parts_compare);
}

/* Each partition once and sorted, with the lowest offset from which a group has to read. */
static struct parts partitions_of(const struct entry *entries, int32_t count, struct arena *arena)
{
    struct parts parts = {0};
    for (int32_t g = 0; g < count; g++) {
        for (int32_t i = 0; i < entries[g].group.offset_count; i++) {
            const struct group_offset *offset = &entries[g].group.offsets[i];
            if (offset->committed >= 0 || group_divides_topics(&entries[g].group)) {
                parts_add(&parts, arena, offset->topic, offset->partition)->offset =
                    max_i64(offset->committed, 0);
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

/* Gets the metadata of the groups' topics, and adds the partitions that lack a commit. */
static enum err query_topics(struct cli *cli, struct entry *entries, int32_t count)
{
    struct parts read = partitions_of(entries, count, &cli->arena);
    if (read.count > 0) {
        TRY(cluster_refresh(cli, parts_topics(&read, &cli->arena), read.count));
    }
    for (int32_t i = 0; i < count; i++) {
        if (entries[i].group.offset_count > 0 && group_divides_topics(&entries[i].group)) {
            group_add_uncommitted(cli, &entries[i].group);
        }
    }
    return ERR_NONE;
}

static enum err query_logs(struct cli *cli, struct parts *read, struct positions *out)
{
    if (read->count == 0) {
        return ERR_NONE;
    }
    for (int32_t i = 0; i < read->count; i++) {
        const struct part *part = &read->items[i];
        enum err why = ERR_NONE;
        /* One without a leader would be waited for until the time is up. */
        if (cluster_leader(cli, part->topic, part->partition, &why) >= 0) {
            parts_add(&out->ends, &cli->arena, part->topic, part->partition);
        }
    }
    TRY(cluster_offsets(cli, &out->ends, CLUSTER_LATEST));
    for (int32_t i = 0; out->lags->now_ms > 0 && i < out->ends.count; i++) {
        const struct part *end = &out->ends.items[i];
        if (end->offset > parts_find(read, end->topic, end->partition)->offset) {
            parts_add(&out->young, &cli->arena, end->topic, end->partition);
            parts_add(&out->stable, &cli->arena, end->topic, end->partition);
        }
    }
    if (out->young.count == 0) {
        return ERR_NONE;
    }
    TRY(cluster_offsets(cli, &out->young, out->lags->now_ms - HEALTH_GROUP_LAG_MS));
    ASSERT(!cli->reads_committed); /* the ends above are high watermarks */
    cli->reads_committed = true;
    enum err e = cluster_offsets(cli, &out->stable, CLUSTER_LATEST);
    cli->reads_committed = false;
    return e;
}

static void add_ends(struct group *group, const struct parts *ends)
{
    for (int32_t i = 0; i < group->offset_count; i++) {
        const struct part *end = find_part(ends, &group->offsets[i]);
        group->offsets[i].log_end = end == NULL ? -1 : end->offset;
    }
}

static enum err add_age(struct health_group *figures, const struct group_offset *offset,
                        const struct positions *positions)
{
    const struct part *young = find_part(&positions->young, offset);
    if (young == NULL || offset->written_ms == WIRE_TIME_NO_RECORD) {
        return ERR_NONE;
    }
    TRY(young->error);
    int64_t old_below = young->offset < 0 ? offset->log_end : young->offset;
    int64_t *waited_ms = offset->committed < 0 ? &figures->uncommitted_ms : &figures->lag_ms;
    if (offset->written_ms >= 0) {
        *waited_ms = max_i64(*waited_ms, positions->lags->now_ms - offset->written_ms);
    } else if (offset->lag > 0 && offset->log_end - offset->lag < old_below) {
        *waited_ms = max_i64(*waited_ms, HEALTH_GROUP_LAG_MS); /* Apache Kafka reports no times */
    }
    const struct part *stable = find_part(&positions->stable, offset);
    if (offset->committed <= stable->offset &&
        stable->offset < min_i64(old_below, offset->log_end)) {
        figures->blocked_in = part_name(stable, positions->arena);
    }
    return ERR_NONE;
}

static enum err add_partition(struct health_group *figures, const struct group_offset *offset,
                              const struct positions *positions)
{
    const struct part *end = find_part(&positions->ends, offset);
    TRY(end == NULL ? ERR_NONE : end->error);
    const struct health_facts *facts = positions->lags->facts;
    bool runs_at_source = figures->member_count == 0 && facts != NULL &&
                          health_offset_is_mirrored(facts, figures->id, offset->topic);
    if (end != NULL && offset->committed < 0) {
        figures->uncommitted += group_offset_lacks_commit(offset);
        figures->lag += offset->unread;
        return runs_at_source ? ERR_NONE : add_age(figures, offset, positions);
    }
    if (end != NULL && offset->committed > end->offset) {
        figures->beyond += !runs_at_source;
    } else if (end == NULL || offset->lag < 0) {
        figures->unknown++;
    } else if (offset->lag > 0) {
        figures->lag += offset->lag;
        return runs_at_source ? ERR_NONE : add_age(figures, offset, positions);
    }
    return ERR_NONE;
}

static struct group_lag lag_of(const struct entry *entry, const struct positions *positions)
{
    const struct group *group = &entry->group;
    struct group_lag lag = {
        .figures = {.id = entry->listing->name, .member_count = group->member_count},
        .failure = entry->failure};
    bool has_committed = false;
    for (int32_t i = 0; i < group->offset_count; i++) {
        const struct group_offset *offset = &group->offsets[i];
        if (offset->committed < 0 && !group_divides_topics(group)) {
            continue;
        }
        enum err e = add_partition(&lag.figures, offset, positions);
        has_committed |= offset->committed >= 0;
        lag.committed += max_i64(offset->committed, 0);
        lag.failure = e == ERR_NONE || lag.failure != NULL ? lag.failure : err_text(e);
    }
    lag.figures.uncommitted_ms = has_committed ? lag.figures.uncommitted_ms : 0;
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
    enum err e = query_topics(cli, entries, lags->count);
    struct parts read = partitions_of(entries, lags->count, &cli->arena);
    struct positions positions = {.lags = lags, .arena = &cli->arena};
    struct places places = {0};
    e = e == ERR_NONE ? query_logs(cli, &read, &positions) : e;
    for (int32_t i = 0; i < lags->count; i++) {
        entries[i].failure = e == ERR_NONE ? entries[i].failure : failure_of(cli, e);
        add_ends(&entries[i].group, &positions.ends);
        add_places(cli, &entries[i].group, &places);
    }
    query_places(cli, &places);
    lags->items = ARENA_ARRAY(&cli->arena, (size_t)lags->count + 1, struct group_lag);
    for (int32_t i = 0; i < lags->count; i++) {
        lags->items[i] = lag_of(&entries[i], &positions);
    }
}
