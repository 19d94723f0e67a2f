/* What the files of this folder share. A shard owns its transactional ids and the changes that are
 * on their way; effects copy what they need, so that nothing in them points into state. */
#ifndef BROKER_TXN_PRIVATE_H
#define BROKER_TXN_PRIVATE_H

#include "base/list.h"
#include "base/map.h"
#include "base/mem.h"
#include "broker/txn/txn.h"
#include "proto/kafka/sender.h"

enum {
    /* The last epoch of a producer id is kept for the end of its last transaction, so one before it
     * a producer goes on with another id. */
    TXN_EPOCH_LAST = INT16_MAX,
    TXN_EPOCH_EXHAUSTED = INT16_MAX - 1,
};

/* What the log says of a transactional id. */
struct txn_data {
    enum txn_state state;
    bool v2;                /* the transaction is one of the second protocol */
    int16_t producer_epoch; /* −1: nothing is in the log yet */
    int16_t last_epoch;     /* what a client may name that did not hear of its new one; −1: none.
                               In the log since transaction.version 1 */
    bool may_be_behind;     /* a partition may know a newer epoch. Not in the log */
    bool is_behind;         /* Prepare*: a partition has refused its marker. Not in the log */
    int32_t timeout_ms;
    int64_t producer_id;
    int64_t previous_id; /* before the last change; −1: none */
    int64_t next_id;     /* Prepare*: the one to go on with, −1: the same */
    int64_t retired_id;  /* replaced because it was behind; -1: none, or compacted away */
    int64_t start_ms;    /* wall clock; −1: none since the producer began */
    int64_t update_ms;
    struct txn_partitions partitions; /* without their marker yet */
};

struct txn {
    struct slice id;
    struct txn_data data;
    struct txn_change *change; /* on its way, or NULL */
    uint64_t marker_id;        /* Prepare*: of its markers; else 0 */
    struct sender newest;      /* the connection that its producer uses */
    int64_t open_since_ms;     /* Ongoing: monotonic clock */
    struct list in_open;       /* of shard->open while Ongoing */
    struct list in_decided;    /* of shard->decided while Prepare* */
    struct list in_unfinished; /* of shard->unfinished: its next record could not be written */
};

/* A change that the log has not confirmed: the next state of one id, the end of several, or
 * nothing but a response that waits for the log. */
struct txn_change {
    struct list node; /* of shard->changes, in the order of appends */
    uint64_t append_id;
    struct txn *txn; /* NULL: tombstones */
    struct txn_data next;
    struct txn **forgotten;
    size_t forgotten_count;
    bool answers; /* a request waits for it */
    struct txn_reply reply;
};

enum txn_phase { TXN_PHASE_LOADING, TXN_PHASE_ACTIVE, TXN_PHASE_UNLOADED };

struct txn_shard {
    struct txn_config config;
    const struct log *log;
    enum txn_phase phase;
    struct map txns;    /* struct txn by id */
    struct map marking; /* those with markers on their way, by marker_id */
    struct list open;
    struct list decided;
    struct list unfinished;
    struct list changes;
    uint64_t next_append_id;
    uint64_t next_marker_id;
    int64_t timeouts_due_ms; /* monotonic */
    int64_t expiry_due_ms;
    int64_t unfinished_due_ms;
    size_t expiry_at; /* where the look through all ids goes on */
};

/* One call from outside: the shard, the time, and where effects go. */
struct step {
    struct txn_shard *shard;
    struct txn_time now;
    struct txn_effects *out;
};

/* ---- shard.c ---- */

struct txn *txn_find(const struct txn_shard *shard, struct slice id);
struct txn *txn_find_or_create(struct txn_shard *shard, struct slice id);
void txn_forget(struct txn_shard *shard, struct txn *t);
/* Its state is about to be another, or is decided and not carried out: everybody has to wait. */
bool txn_is_busy(const struct txn *t);
/* The error for a request that names another producer id than the current one. */
enum err txn_other_producer_error(const struct txn *t, const struct txn_request *rq) MUST_USE;
/* Applies the rule of proto/kafka/sender.h. Errors: NETWORK_EXCEPTION. */
enum err txn_note_connection(const struct txn_shard *shard, struct txn *t,
                             const struct txn_request *rq) MUST_USE;
/* Its list and its clock follow its state. */
void txn_settle(struct txn_shard *shard, struct txn *t, int64_t open_since_ms);

/* ---- change.c ---- */

void txn_refuse(struct step *s, const struct txn_request *rq, enum err error);
void txn_reply_identity(struct step *s, const struct txn_request *rq, const struct txn_data *data);
/* The next state of `t`: as it is, but for `state` and the time. The caller changes change->next
 * and submits or drops it. */
struct txn_change *txn_change_new(struct step *s, struct txn *t, enum txn_state state);
void txn_change_drop(struct txn_change *c);
/* `rq` NULL: nobody waits. If it commits the answer is `error`, with the producer id and epoch that
 * go on from there if that is NONE. */
void txn_change_submit(struct step *s, struct txn_change *c, const struct txn_request *rq,
                       enum err error);
/* Tombstones for `count` ids. */
void txn_change_forget(struct step *s, struct txn **txns, size_t count);
void txn_change_unload_all(struct step *s);

/* ---- end.c ---- */

/* The coordinator ends an open transaction by itself and fences its producer.
 * Errors: COORDINATOR_LOAD_IN_PROGRESS: no producer id at hand; nothing has changed. */
enum err txn_abort(struct step *s, struct txn *t, const struct txn_request *rq) MUST_USE;

/* ---- markers.c ---- */

/* A transaction is decided: its markers go out, or it is complete if it needs none. */
void txn_send_markers(struct step *s, struct txn *t);
void txn_forget_markers(struct txn_shard *shard, struct txn *t);
/* The next record of a decided transaction was not written: it is tried again. */
void txn_complete_later(struct step *s, struct txn *t);
void txn_complete_unfinished(struct step *s);

/* ---- records.c ---- */

/* Encoded in `arena`; level as in txn_config. */
struct shard_record txn_record_encode(struct slice id, const struct txn_data *data, int16_t level,
                                      struct arena *arena);
struct shard_record txn_record_tombstone(struct slice id, struct arena *arena);
/* `*id` null: a record of a type that is not known. Borrows from `key`. Errors: CORRUPT. */
enum err txn_record_key(struct slice key, struct arena *arena, struct slice *id) MUST_USE;
/* Errors: CORRUPT; `out` needs no txn_partitions_fini() then. */
enum err txn_record_value(struct slice value, struct arena *arena, struct txn_data *out) MUST_USE;

#endif
