/* See txns.h. */
#include "cli/client/admin/txns.h"

#include <stdlib.h>

#include "base/grow.h"
#include "proto/kafka/mirror.h"
#include "base/search.h"

enum {
    LIST_VERSION = 0,
    LIST_VERSION_DURATION = 1,
    LIST_VERSION_PATTERN = 2,
    DESCRIBE_VERSION = 0,
    PRODUCERS_VERSION = 0,
    INIT_VERSION = 4,
    MARKERS_VERSION = 1
};

#define DESCRIPTION struct wire_describe_transactions_response_transaction_states
#define PRODUCERS struct wire_describe_producers_response_topics_partitions

/* ---- list ---- */

static void take(struct txn_listings *list, const struct wire_list_transactions_response *response,
                 int32_t broker, struct arena *arena)
{
    size_t total = (size_t)list->count + (size_t)response->transaction_states_count;
    struct txn_listing *all = ARENA_ARRAY(arena, total + 1, struct txn_listing);
    for (int32_t i = 0; i < list->count; i++) {
        all[i] = list->items[i];
    }
    list->items = all;
    for (int32_t i = 0; i < response->transaction_states_count; i++) {
        const struct wire_list_transactions_response_transaction_states *t =
            &response->transaction_states[i];
        all[list->count++] = (struct txn_listing){.id = t->transactional_id,
                                                  .coordinator = broker,
                                                  .producer_id = t->producer_id,
                                                  .state = t->transaction_state};
    }
}

enum err txns_list(struct cli *cli, const struct txn_filter *filter, struct txn_listings *out)
{
    int16_t version = filter->pattern != NULL       ? LIST_VERSION_PATTERN
                      : filter->longer_than_ms != 0 ? LIST_VERSION_DURATION
                                                    : LIST_VERSION;
    struct wire_list_transactions_request request;
    wire_init(wire_request(WIRE_API_LIST_TRANSACTIONS), &request);
    struct slice prepared[] = {slice_str("PrepareCommit"), slice_str("PrepareAbort")};
    request.state_filters = prepared;
    request.state_filters_count = filter->only_prepared ? (int32_t)ARRAY_LEN(prepared) : 0;
    request.producer_id_filters = (int64_t *)(uintptr_t)filter->producer_ids;
    request.producer_id_filters_count = filter->producer_id_count;
    request.duration_filter = version == LIST_VERSION ? -1 : filter->longer_than_ms;
    request.transactional_id_pattern = slice_str(filter->pattern);
    *out = (struct txn_listings){.items = ARENA_ARRAY(&cli->arena, 1, struct txn_listing)};
    if (cli->metadata == NULL) {
        TRY(cluster_refresh(cli, &SLICE_NULL, 0));
    }
    struct client_query *all;
    enum err failed = cluster_query_brokers(
        cli, CLIENT_CALL(CLIENT_ANY, LIST_TRANSACTIONS, version, &request), &all);
    for (int32_t i = 0; i < cli->metadata->brokers_count; i++) {
        if (all[i].error == ERR_NONE) {
            take(out, all[i].response, all[i].call.node, &cli->arena);
        }
    }
    qsort(out->items, (size_t)out->count, sizeof *out->items, order_slices);
    return failed;
}

/* ---- describe ---- */

enum err txns_describe(struct cli *cli, struct slice id, const DESCRIPTION **out)
{
    struct wire_describe_transactions_request request = {.transactional_ids = &id,
                                                         .transactional_ids_count = 1};
    const void *answer;
    TRY(ask_try(cli, arena_str(&cli->arena, id),
                CLIENT_CALL(ASK_TRANSACTION, DESCRIBE_TRANSACTIONS, DESCRIBE_VERSION, &request),
                &answer));
    const struct wire_describe_transactions_response *response = answer;
    *out = response->transaction_states;
    return response->transaction_states_count == 1 ? ERR_NONE : ERR_MALFORMED;
}

enum err txns_terminate(struct cli *cli, struct slice id)
{
    struct wire_init_producer_id_request request;
    wire_init(wire_request(WIRE_API_INIT_PRODUCER_ID), &request);
    request.transactional_id = id;
    request.transaction_timeout_ms = 1; /* nobody will use it */
    const void *answer;
    return ask_try(cli, arena_str(&cli->arena, id),
                   CLIENT_CALL(ASK_TRANSACTION, INIT_PRODUCER_ID, INIT_VERSION, &request), &answer);
}

struct slice txns_partitions(struct cli *cli, const DESCRIPTION *txn)
{
    struct buf text = {0};
    for (int32_t t = 0; t < txn->topics_count; t++) {
        for (int32_t i = 0; i < txn->topics[t].partitions_count; i++) {
            buf_printf(&text, "%s%.*s-%" PRId32, text.len == 0 ? "" : ",",
                       SLICE_ARG(txn->topics[t].topic), txn->topics[t].partitions[i]);
        }
    }
    return arena_take(&cli->arena, &text);
}

/* ---- partitions ---- */

/* Asks the broker, or (−1) the leader of the partition, until it is the right one. */
static enum err ask_partition(struct cli *cli, const struct client_call *call, struct slice topic,
                              int32_t partition, const void **answer)
{
    struct client_call to = *call;
    enum err e = ERR_NONE;
    do {
        const struct wire_metadata_response_topics *found;
        if (e != ERR_NONE || cluster_find_partition(cli, topic, partition) == NULL) {
            TRY(cluster_describe(cli, topic, &found));
        }
        to.node = call->node >= 0 ? call->node : cluster_leader(cli, topic, partition, &e);
        if (to.node >= 0) {
            TRY(client_call(cli, &to, answer));
            e = wire_error(wire_response(to.api), *answer, true, &cli->message);
        }
    } while (client_retry(cli, e));
    return e;
}

enum err txns_producers(struct cli *cli, struct slice topic, int32_t partition, int32_t broker,
                        const PRODUCERS **out)
{
    struct wire_describe_producers_request_topics asked = {
        .name = topic, .partition_indexes = &partition, .partition_indexes_count = 1};
    struct wire_describe_producers_request request = {.topics = &asked, .topics_count = 1};
    const void *answer;
    TRY(ask_partition(cli, CLIENT_CALL(broker, DESCRIBE_PRODUCERS, PRODUCERS_VERSION, &request),
                      topic, partition, &answer));
    const struct wire_describe_producers_response *response = answer;
    if (response->topics_count != 1 || response->topics->partitions_count != 1) {
        return ERR_MALFORMED;
    }
    *out = response->topics->partitions;
    return ERR_NONE;
}

static void add(struct open_txns *list, const struct open_txn *txn, struct arena *arena)
{
    list->items = GROW(arena, list->items, list->count);
    list->items[list->count++] = *txn;
}

static bool has_replica(const struct wire_metadata_response_topics_partitions *partition,
                        int32_t broker)
{
    return broker < 0 ||
           ids_contain(partition->replica_nodes, partition->replica_nodes_count, broker);
}

/* What is open in a partition and has not been written to for long. A mirrored transaction has its
 * coordinator at the source, and ends at the latest when the mirror stops. */
static enum err find_old(struct cli *cli, const struct hanging_query *query,
                         const struct open_txn *place, struct open_txns *out)
{
    const PRODUCERS *producers;
    int64_t now_ms = net_wall_ms(client_loop(cli));
    TRY(txns_producers(cli, place->topic, place->partition, query->broker, &producers));
    for (int32_t i = 0; i < producers->active_producers_count; i++) {
        const struct wire_describe_producers_response_topics_partitions_active_producers *p =
            &producers->active_producers[i];
        struct open_txn txn = {.topic = place->topic,
                               .partition = place->partition,
                               .producer_id = p->producer_id,
                               .producer_epoch = (int16_t)p->producer_epoch,
                               .coordinator_epoch = p->coordinator_epoch,
                               .start_offset = p->current_txn_start_offset,
                               .last_timestamp = p->last_timestamp};
        if (txn.start_offset >= 0 && now_ms - txn.last_timestamp > query->older_than_ms &&
            !wire_producer_is_mirrored(txn.producer_id)) {
            add(out, &txn, &cli->arena);
        }
    }
    return ERR_NONE;
}

static bool names_partition(const DESCRIPTION *description, const struct open_txn *txn)
{
    for (int32_t t = 0; t < description->topics_count; t++) {
        for (int32_t i = 0; i < description->topics[t].partitions_count; i++) {
            if (description->topics[t].partitions[i] == txn->partition &&
                slice_eq(description->topics[t].topic, txn->topic)) {
                return true;
            }
        }
    }
    return false;
}

/* ListTransactions silently omits a partition without a leader, whose transactions may yet commit.
 * A user who may not describe that topic gets no partitions, and no such protection. */
static enum err check_coordinators(struct cli *cli)
{
    struct slice name = slice_str("__transaction_state");
    TRY(cluster_refresh(cli, &name, 1));
    const struct wire_metadata_response_topics *topic = cluster_find(cli, name);
    for (int32_t i = 0; topic != NULL && i < topic->partitions_count; i++) {
        if (topic->partitions[i].leader_id < 0) {
            return ERR_COORDINATOR_NOT_AVAILABLE;
        }
    }
    return ERR_NONE;
}

/* Will a coordinator end it some time? */
static enum err is_known(struct cli *cli, const struct open_txn *txn, bool *known)
{
    struct txn_listings owners;
    *known = false;
    struct txn_filter filter = {.producer_ids = &txn->producer_id, .producer_id_count = 1};
    TRY(txns_list(cli, &filter, &owners));
    for (int32_t i = 0; i < owners.count && !*known; i++) {
        const DESCRIPTION *description;
        enum err e = txns_describe(cli, owners.items[i].id, &description);
        if (e != ERR_NONE && e != ERR_TRANSACTIONAL_ID_NOT_FOUND) {
            return e;
        }
        *known = e == ERR_NONE && names_partition(description, txn);
    }
    return *known ? ERR_NONE : check_coordinators(cli);
}

/* The names and numbers of the partitions to look at; the metadata changes meanwhile. */
static enum err collect(struct cli *cli, const struct hanging_query *query, struct open_txns *out)
{
    bool all = slice_is_null(query->topic);
    TRY(cluster_refresh(cli, all ? NULL : &query->topic, all ? 0 : 1));
    for (int32_t t = 0; t < cli->metadata->topics_count; t++) {
        const struct wire_metadata_response_topics *topic = &cli->metadata->topics[t];
        TRY((enum err)topic->error_code);
        for (int32_t i = 0; i < topic->partitions_count; i++) {
            struct open_txn place = {.topic = topic->name,
                                     .partition = topic->partitions[i].partition_index};
            if (query->skips_leaderless && topic->partitions[i].leader_id < 0) {
                cli_complain(cli, "%.*s-%" PRId32 " has no leader and was not checked",
                             SLICE_ARG(place.topic), place.partition);
            } else if ((query->partition < 0 || query->partition == place.partition) &&
                       has_replica(&topic->partitions[i], query->broker)) {
                add(out, &place, &cli->arena);
            }
        }
    }
    return ERR_NONE;
}

enum err txns_find_hanging(struct cli *cli, const struct hanging_query *query,
                           struct open_txns *out)
{
    struct open_txns places = {0};
    struct open_txns old = {0};
    *out = (struct open_txns){0};
    TRY(collect(cli, query, &places));
    for (int32_t i = 0; i < places.count; i++) {
        TRY(find_old(cli, query, &places.items[i], &old));
    }
    for (int32_t i = 0; i < old.count; i++) {
        bool known;
        TRY(is_known(cli, &old.items[i], &known));
        if (!known) {
            add(out, &old.items[i], &cli->arena);
        }
    }
    return ERR_NONE;
}

/* ---- abort ---- */

enum err txns_abort(struct cli *cli, const struct open_txn *txn)
{
    int32_t partition = txn->partition;
    struct wire_write_txn_markers_request_markers_topics topic = {
        .name = txn->topic, .partition_indexes = &partition, .partition_indexes_count = 1};
    /* Without a marker before there is no coordinator epoch; 0 is as old as any. */
    struct wire_write_txn_markers_request_markers marker = {
        .producer_id = txn->producer_id,
        .producer_epoch = txn->producer_epoch,
        .coordinator_epoch = txn->coordinator_epoch < 0 ? 0 : txn->coordinator_epoch,
        .topics = &topic,
        .topics_count = 1};
    struct wire_write_txn_markers_request request = {.markers = &marker, .markers_count = 1};
    const void *answer;
    return ask_partition(cli, CLIENT_CALL(-1, WRITE_TXN_MARKERS, MARKERS_VERSION, &request),
                         txn->topic, partition, &answer);
}
