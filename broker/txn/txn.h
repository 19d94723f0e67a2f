/* The transaction coordinator (KIP-98, KIP-890) as a pure step machine; one `struct txn_shard` for
 * each partition of `__transaction_state` that this broker leads.
 *
 * PURE: no clock, no socket, no disk, no global. Events go in, effects come out; the driver obeys
 * the effects. Single-threaded: the driver serialises the calls on one shard.
 *
 * Life of a shard:
 *
 *     shard = txn_shard_new(&config, log);                 LOADING: requests get
 *     txn_shard_replay(shard, key, value) for every        COORDINATOR_LOAD_IN_PROGRESS
 *         record under the high watermark, in log order
 *     txn_shard_loaded(shard, now, &out);                  ACTIVE: markers that are due go out
 *     … init, add, end, ask, tick, append_done, marked …
 *     txn_shard_unload(shard, &out);                       what waits gets NOT_COORDINATOR
 *     txn_shard_free(shard);
 *
 * Obeying the effects (`struct txn_effects`), after every call that took `&out`:
 *
 *   1. Append out->appends in the order of the list, each as ONE batch without a producer, with
 *      acks=all semantics. When the high watermark passes the batch, call
 *      txn_shard_append_done(id, ERR_NONE). When it is certain that the batch is not in the log,
 *      call it with the error; never report a guess. When leadership is lost, report nothing and
 *      unload. It may be called from inside the loop over the list, then with the same `out`.
 *   2. Bring out->markers to the leaders of their partitions, again and again until each partition
 *      has its marker on all of its ISR, and tell txn_shard_marked() of each.
 *   3. Answer out->replies. Each token is answered exactly once.
 *   4. txn_effects_clear(&out), and arrange that txn_shard_tick() is called at
 *      txn_shard_deadline().
 *
 * The two protocols: a request says by `v2` which one its client speaks, by the request's own
 * version. In the second the epoch rises with each EndTxn, so that nothing that was sent for one
 * transaction can touch the next. What the coordinator ends by itself follows config.level.
 *
 * Decide, record, replay, answer at commit: a transactional id has at most one change on its way,
 * and its state in memory changes when the record has committed, to what that record says. So a
 * change that failed leaves nothing behind, and memory is what a reload would give.
 *
 * A shard may have a successor that it has not learned of. So an error that ends a transaction, and
 * the response to a repeated request of the first protocol, wait for an append as well.
 *
 * A log that has lost its tail does not know which epochs it has issued, but partitions do. They
 * would refuse a producer with an older epoch, and take the batches of one with the same epoch for
 * retries. So an id gets a new producer id: at the next InitProducerId of a new producer if a loss
 * is possible (txn_shard_replay_loss), and at once if a partition proves it (txn_shard_refused). */
#ifndef BROKER_TXN_TXN_H
#define BROKER_TXN_TXN_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/log.h"
#include "broker/txn/partitions.h"
#include "proto/kafka/shard_append.h"

struct txn_shard;

/* The numbers are those of the records. */
enum txn_state {
    TXN_STATE_EMPTY = 0,
    TXN_STATE_ONGOING = 1,
    TXN_STATE_PREPARE_COMMIT = 2, /* decided: markers are on their way */
    TXN_STATE_PREPARE_ABORT = 3,
    TXN_STATE_COMPLETE_COMMIT = 4, /* all partitions have them */
    TXN_STATE_COMPLETE_ABORT = 5,
};
enum { TXN_STATES = 6 };

/* "Ongoing", as Kafka's tools have it. */
const char *txn_state_name(enum txn_state state);

/* Timeouts run on the monotonic clock, so that a step of the wall clock ends nothing; records carry
 * the wall clock. */
struct txn_time {
    int64_t mono_ms;
    int64_t wall_ms;       /* since 1970 */
    int64_t wall_error_ms; /* it may be so far ahead, and expiry waits that much longer */
};

struct txn_config {
    int32_t max_timeout_ms;       /* transaction.max.timeout.ms */
    int64_t expiration_ms;        /* transactional.id.expiration.ms */
    int64_t timeout_interval_ms;  /* transaction.abort.timed.out.transaction.cleanup.interval.ms */
    int64_t expiry_interval_ms;   /* transaction.remove.expired.transaction.cleanup.interval.ms */
    int16_t level;                /* the finalized transaction.version */
    int64_t (*new_id)(void *arg); /* a producer id nobody has had; −1: none at hand, ask later */
    void *new_id_arg;
    uint64_t first_connection; /* the first that was accepted after the shard's election */
};

/* Kafka's defaults, level 2, no producer ids. */
struct txn_config txn_config_defaults(void);

/* ---- effects ---- */

/* A transaction that was decided. */
struct txn_marker {
    struct txn_marker *next;
    uint64_t id; /* for txn_shard_marked() */
    int64_t producer_id;
    int16_t producer_epoch;
    bool v2; /* the epoch is newer than all that the transaction wrote */
    bool commit;
    bool is_last; /* of its producer id: to be sent with the highest coordinator epoch */
    const struct txn_partition *partitions;
    size_t partitions_count; /* at least 1 */
};

struct txn_reply {
    struct txn_reply *next;
    void *token;
    enum err error;
    int64_t producer_id; /* of init and end: to be used from now on; −1 with an error */
    int16_t producer_epoch;
};

/* `struct txn_effects out = {0};` … txn_effects_clear(&out). Steps only add. Everything it points
 * to lives until it is cleared. */
struct txn_effects {
    struct shard_append *appends;
    struct txn_marker *markers;
    struct txn_reply *replies;
    struct arena arena;
    /* private */
    struct shard_append *appends_last;
    struct txn_marker *markers_last;
    struct txn_reply *replies_last;
};

void txn_effects_clear(struct txn_effects *out);

/* ---- life ---- */

/* `log` may be NULL; it and nothing else is borrowed. Never NULL. */
struct txn_shard *txn_shard_new(const struct txn_config *config, const struct log *log);

/* Nothing may wait for an answer: unload first, unless no request was ever given. */
void txn_shard_free(struct txn_shard *shard);

/* Applies one record of the log while LOADING; value null = tombstone. Unknown types are skipped.
 * Errors: CORRUPT (logged; the shard is unchanged and loading can go on). */
enum err txn_shard_replay(struct txn_shard *shard, struct slice key, struct slice value) MUST_USE;

/* While LOADING: records may be missing at this point of the log. */
void txn_shard_replay_loss(struct txn_shard *shard);

void txn_shard_loaded(struct txn_shard *shard, struct txn_time now, struct txn_effects *out);
void txn_shard_unload(struct txn_shard *shard, struct txn_effects *out);

/* transaction.version has changed. */
void txn_shard_set_level(struct txn_shard *shard, int16_t level);

/* ---- events ---- */

/* Where a client's request came from. */
struct txn_origin {
    uint64_t connection;   /* its number, see proto/kafka/sender.h; 0: unknown */
    bool retries;          /* HABIT_RETRIES_TXN_REQUESTS */
    bool finishes_commits; /* HABIT_FINISHES_COMMITS */
};

struct txn_request {
    void *token;     /* the driver's name of the request, given back in the reply */
    struct slice id; /* the transactional id, not empty */
    int64_t producer_id;
    int16_t producer_epoch;
    bool v2;                                /* add, end: the client speaks the second protocol */
    int32_t timeout_ms;                     /* init */
    const struct txn_partition *partitions; /* add; at least one */
    size_t partitions_count;
    bool commit;              /* end: false aborts */
    struct txn_origin origin; /* add, end */
};

/* InitProducerId; producer_id −1: the client names none. A transaction that is open is aborted, and
 * the answer is CONCURRENT_TRANSACTIONS until that is done.
 * Errors: COORDINATOR_LOAD_IN_PROGRESS (also when there is no producer id at hand),
 * NOT_COORDINATOR, COORDINATOR_NOT_AVAILABLE, INVALID_TRANSACTION_TIMEOUT, CONCURRENT_TRANSACTIONS,
 * PRODUCER_FENCED. */
void txn_shard_init(struct txn_shard *shard, const struct txn_request *request, struct txn_time now,
                    struct txn_effects *out);

/* AddPartitionsToTxn, AddOffsetsToTxn: all of the partitions or none.
 * Errors: as above, INVALID_PRODUCER_ID_MAPPING, PRODUCER_FENCED, CONCURRENT_TRANSACTIONS,
 * NETWORK_EXCEPTION (the request may be a delayed one). */
void txn_shard_add(struct txn_shard *shard, const struct txn_request *request, struct txn_time now,
                   struct txn_effects *out);

/* Would txn_shard_add() refuse it only because a change is under way, such as the end of the
 * producer's last transaction? Never for a producer that is fenced. */
bool txn_shard_add_is_early(const struct txn_shard *shard, const struct txn_request *request);

/* EndTxn. The answer comes when it is decided, before the markers are written.
 * Errors: as above, INVALID_TXN_STATE. */
void txn_shard_end(struct txn_shard *shard, const struct txn_request *request, struct txn_time now,
                   struct txn_effects *out);

/* AddPartitionsToTxn with VerifyOnly: is each partition of the request in the producer's open
 * transaction? Answers at once, whatever is on its way: `each` has room for an error a partition,
 * TRANSACTION_ABORTABLE for one that is not. Errors of the whole as above. */
enum err txn_shard_ask(const struct txn_shard *shard, const struct txn_request *request,
                       enum err *each) MUST_USE;

/* Does this error end the client's transaction? If txn_shard_ask() gave one, the driver passes it
 * on only after txn_shard_confirm() has replied NONE: the shard had no successor at that moment.
 * Errors: NOT_COORDINATOR, COORDINATOR_NOT_AVAILABLE. */
bool txn_error_is_final(enum err error);
void txn_shard_confirm(struct txn_shard *shard, const struct txn_request *request,
                       struct txn_time now, struct txn_effects *out);

/* The fate of an append. An unknown id is ignored (the shard was unloaded). */
void txn_shard_append_done(struct txn_shard *shard, uint64_t append_id, enum err error,
                           struct txn_time now, struct txn_effects *out);

/* A partition has its marker, or is gone and needs none. Unknown ones are ignored. */
void txn_shard_marked(struct txn_shard *shard, uint64_t marker_id,
                      const struct txn_partition *partition, struct txn_time now,
                      struct txn_effects *out);

/* A partition has refused its marker, because it knows a newer producer epoch or coordinator epoch.
 * Either the shard has a successor, or its log is behind that partition. It writes the decision
 * again, which only commits in the second case. Then it sends the missing markers with `is_last`,
 * and the id gets a new producer id. A partition that refuses again is past the transaction. */
void txn_shard_refused(struct txn_shard *shard, uint64_t marker_id,
                       const struct txn_partition *partition, struct txn_time now,
                       struct txn_effects *out);

/* Runs what is due at `now`: transactions without end, ids without use. */
void txn_shard_tick(struct txn_shard *shard, struct txn_time now, struct txn_effects *out);

/* Monotonic time of the next tick; INT64_MAX: none. */
int64_t txn_shard_deadline(const struct txn_shard *shard);

/* ---- queries ---- */

/* NONE when the shard is ACTIVE; else why it cannot answer. */
enum err txn_shard_error(const struct txn_shard *shard) MUST_USE;

struct txn_info {
    struct slice id;
    enum txn_state state;
    int64_t producer_id;
    int16_t producer_epoch;
    int32_t timeout_ms;
    int64_t start_ms;                       /* wall clock; −1: no transaction is or was open */
    const struct txn_partition *partitions; /* still without a marker */
    size_t partitions_count;
};

/* What it borrows lives until the next event. TRANSACTIONAL_ID_NOT_FOUND, or txn_shard_error(). */
enum err txn_shard_describe(const struct txn_shard *shard, struct slice id,
                            struct txn_info *out) MUST_USE;

/* Does a transaction of this ACTIVE shard still owe the partition a marker of that producer? */
bool txn_shard_owes_marker(const struct txn_shard *shard, int64_t producer_id,
                           const struct txn_partition *partition);

/* The number of transactional ids in memory. */
size_t txn_shard_count(const struct txn_shard *shard);

/* All ids, one a call; start with *at = 0. False: no more. */
bool txn_shard_next(const struct txn_shard *shard, size_t *at, struct txn_info *out);

/* Asserts every invariant (O(all)); for tests and simulations. */
void txn_shard_verify(const struct txn_shard *shard);

/* A canonical text of everything that a reload restores, sorted. For tests and debugging. */
void txn_shard_dump(const struct txn_shard *shard, struct buf *out);

#endif
