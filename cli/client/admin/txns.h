/* Transactions of a cluster: what their coordinators know, what partitions hold open, and which of
 * the latter no coordinator will ever end. */
#ifndef CLI_CLIENT_ADMIN_TXNS_H
#define CLI_CLIENT_ADMIN_TXNS_H

#include "cli/client/cluster.h"

struct txn_listing {
    struct slice id;
    int32_t coordinator;
    int64_t producer_id;
    struct slice state;
};

struct txn_listings {
    struct txn_listing *items; /* by id */
    int32_t count;
};

/* Which transactions; of zeros all. */
struct txn_filter {
    const int64_t *producer_ids;
    int32_t producer_id_count;
    bool only_prepared;     /* PrepareCommit and PrepareAbort */
    int64_t longer_than_ms; /* they have been open */
    const char *pattern;    /* a regular expression that the whole id matches; NULL: any */
};

/* Asks every broker. Errors: of ask_try(); `out` has what came nevertheless. */
enum err txns_list(struct cli *cli, const struct txn_filter *filter,
                   struct txn_listings *out) MUST_USE;

/* Who answered is cli->node. Errors: of ask_try() (TRANSACTIONAL_ID_NOT_FOUND, …). */
enum err
txns_describe(struct cli *cli, struct slice id,
              const struct wire_describe_transactions_response_transaction_states **out) MUST_USE;

/* "clicks-0,clicks-1": where it still has to end. */
struct slice
txns_partitions(struct cli *cli,
                const struct wire_describe_transactions_response_transaction_states *txn);

/* The producers that a partition remembers. `broker` −1: its leader is asked. */
enum err
txns_producers(struct cli *cli, struct slice topic, int32_t partition, int32_t broker,
               const struct wire_describe_producers_response_topics_partitions **out) MUST_USE;

/* A transaction that is open in a partition. */
struct open_txn {
    struct slice topic;
    int32_t partition;
    int64_t producer_id;
    int16_t producer_epoch;
    int32_t coordinator_epoch;
    int64_t start_offset;
    int64_t last_timestamp;
};

struct open_txns {
    struct open_txn *items;
    int32_t count;
};

struct hanging_query {
    struct slice topic; /* null: all */
    int32_t partition;  /* −1: all */
    int32_t broker;     /* −1: leaders are asked; else this one, of what it has */
    int64_t older_than_ms;
    bool skips_leaderless; /* complains about such a partition, and continues */
};

/* Those without a write for so long that no coordinator knows any more. COORDINATOR_NOT_AVAILABLE:
 * one that is down may know a transaction. */
enum err txns_find_hanging(struct cli *cli, const struct hanging_query *query,
                           struct open_txns *out) MUST_USE;

/* Whoever has the id is fenced, and what it has open is aborted. Errors: of ask_try(). */
enum err txns_terminate(struct cli *cli, struct slice id) MUST_USE;

/* Writes an abort marker into the partition. Errors: of client_call(), or the answer's. */
enum err txns_abort(struct cli *cli, const struct open_txn *txn) MUST_USE;

#endif
