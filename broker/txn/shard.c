/* The shard: its life, its ids, its timers, and what it tells of them. */
#include "broker/txn/private.h"

struct txn_config txn_config_defaults(void)
{
    return (struct txn_config){.max_timeout_ms = 900000,
                               .expiration_ms = 604800000,
                               .timeout_interval_ms = 10000,
                               .expiry_interval_ms = 3600000,
                               .level = 2};
}

const char *txn_state_name(enum txn_state state)
{
    static const char *const NAMES[TXN_STATES] = {
        "Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort"};
    return NAMES[state];
}

/* ---- ids ---- */

struct txn *txn_find(const struct txn_shard *shard, struct slice id)
{
    return map_get(&shard->txns, id);
}

struct txn *txn_find_or_create(struct txn_shard *shard, struct slice id)
{
    struct txn *t = txn_find(shard, id);
    if (t == NULL) {
        t = MEM_NEW(struct txn);
        t->id = slice_of(slice_dup_str(id), id.len);
        t->data = (struct txn_data){.state = TXN_STATE_EMPTY,
                                    .producer_epoch = -1,
                                    .last_epoch = -1,
                                    .producer_id = -1,
                                    .previous_id = -1,
                                    .next_id = -1,
                                    .retired_id = -1,
                                    .start_ms = -1};
        list_init(&t->in_open);
        list_init(&t->in_decided);
        list_init(&t->in_unfinished);
        map_put(&shard->txns, t->id, t);
    }
    return t;
}

void txn_forget(struct txn_shard *shard, struct txn *t)
{
    ASSERT(t->change == NULL);
    map_remove(&shard->txns, t->id);
    txn_forget_markers(shard, t);
    list_remove(&t->in_open);
    list_remove(&t->in_decided);
    list_remove(&t->in_unfinished);
    txn_partitions_fini(&t->data.partitions);
    mem_free((void *)(uintptr_t)t->id.data);
    mem_free(t);
}

bool txn_is_busy(const struct txn *t)
{
    return t->change != NULL || t->data.state == TXN_STATE_PREPARE_COMMIT ||
           t->data.state == TXN_STATE_PREPARE_ABORT;
}

enum err txn_other_producer_error(const struct txn *t, const struct txn_request *rq)
{
    bool is_retired = rq->producer_id >= 0 && rq->producer_id == t->data.retired_id;
    return is_retired ? ERR_PRODUCER_FENCED : ERR_INVALID_PRODUCER_ID_MAPPING;
}

enum err txn_note_connection(const struct txn_shard *shard, struct txn *t,
                             const struct txn_request *rq)
{
    struct sender request = {rq->producer_id, rq->origin.connection, rq->producer_epoch};
    if (rq->v2 || request.connection == 0 || rq->producer_id != t->data.producer_id ||
        rq->producer_epoch != t->data.producer_epoch) {
        return ERR_NONE;
    }
    bool began_elsewhere =
        t->data.state == TXN_STATE_ONGOING && !sender_is_known(&t->newest, request);
    return sender_note(&t->newest, request,
                       began_elsewhere && rq->origin.retries ? shard->config.first_connection : 0);
}

void txn_settle(struct txn_shard *shard, struct txn *t, int64_t open_since_ms)
{
    list_remove(&t->in_decided);
    if (txn_is_busy(t)) {
        list_add_tail(&shard->decided, &t->in_decided);
    }
    if (t->data.state != TXN_STATE_ONGOING) {
        list_remove(&t->in_open);
    } else if (list_empty(&t->in_open)) {
        list_add_tail(&shard->open, &t->in_open);
        t->open_since_ms = open_since_ms;
    }
}

/* ---- life ---- */

struct txn_shard *txn_shard_new(const struct txn_config *config, const struct log *log)
{
    struct txn_shard *shard = MEM_NEW(struct txn_shard);
    shard->config = *config;
    shard->log = log;
    shard->next_append_id = 1;
    shard->next_marker_id = 1;
    list_init(&shard->open);
    list_init(&shard->decided);
    list_init(&shard->unfinished);
    list_init(&shard->changes);
    return shard;
}

void txn_shard_free(struct txn_shard *shard)
{
    ASSERT(list_empty(&shard->changes));
    size_t at = 0;
    for (struct txn *t; (t = map_next(&shard->txns, &at)) != NULL;) {
        txn_forget(shard, t);
    }
    map_fini(&shard->txns);
    map_fini(&shard->marking);
    mem_free(shard);
}

static enum err replay(struct txn_shard *shard, struct slice key, struct slice value,
                       struct arena *arena)
{
    struct slice id;
    struct txn_data data;
    TRY(txn_record_key(key, arena, &id));
    if (slice_is_null(id)) {
        return ERR_NONE;
    }
    struct txn *t = txn_find(shard, id);
    if (slice_is_null(value)) {
        if (t != NULL) {
            txn_forget(shard, t);
        }
        return ERR_NONE;
    }
    TRY(txn_record_value(value, arena, &data));
    t = txn_find_or_create(shard, id);
    if (t->data.producer_id == data.producer_id) {
        data.may_be_behind = t->data.may_be_behind;
        data.retired_id = t->data.retired_id;
    } else if (t->data.producer_epoch < TXN_EPOCH_EXHAUSTED) {
        data.retired_id = t->data.producer_id;
    }
    txn_partitions_fini(&t->data.partitions);
    t->data = data;
    return ERR_NONE;
}

enum err txn_shard_replay(struct txn_shard *shard, struct slice key, struct slice value)
{
    ASSERT(shard->phase == TXN_PHASE_LOADING);
    struct arena arena = {0};
    enum err error = replay(shard, key, value, &arena);
    arena_fini(&arena);
    if (error != ERR_NONE) {
        log_error(shard->log, "txn", "record is not readable", "key_bytes=%zu value_bytes=%zu",
                  key.len, value.len);
    }
    return error;
}

void txn_shard_replay_loss(struct txn_shard *shard)
{
    ASSERT(shard->phase == TXN_PHASE_LOADING);
    size_t at = 0;
    for (struct txn *t; (t = map_next(&shard->txns, &at)) != NULL;) {
        t->data.may_be_behind = true;
    }
}

void txn_shard_loaded(struct txn_shard *shard, struct txn_time now, struct txn_effects *out)
{
    ASSERT(shard->phase == TXN_PHASE_LOADING);
    struct step s = {shard, now, out};
    shard->phase = TXN_PHASE_ACTIVE;
    shard->timeouts_due_ms = now.mono_ms + shard->config.timeout_interval_ms;
    shard->expiry_due_ms = now.mono_ms + shard->config.expiry_interval_ms;
    size_t at = 0;
    for (struct txn *t; (t = map_next(&shard->txns, &at)) != NULL;) {
        int64_t age = now.wall_ms - now.wall_error_ms - t->data.start_ms;
        /* As old as its own clock says, within reason. */
        txn_settle(shard, t, now.mono_ms - min_i64(max_i64(age, 0), t->data.timeout_ms));
        if (txn_is_busy(t)) {
            txn_send_markers(&s, t);
        }
    }
}

void txn_shard_unload(struct txn_shard *shard, struct txn_effects *out)
{
    struct step s = {.shard = shard, .out = out};
    txn_change_unload_all(&s);
    shard->phase = TXN_PHASE_UNLOADED;
}

void txn_shard_set_level(struct txn_shard *shard, int16_t level)
{
    shard->config.level = level;
}

void txn_effects_clear(struct txn_effects *out)
{
    arena_fini(&out->arena);
    *out = (struct txn_effects){0};
}

/* ---- queries ---- */

enum err txn_shard_error(const struct txn_shard *shard)
{
    static const enum err ERRORS[] = {[TXN_PHASE_LOADING] = ERR_COORDINATOR_LOAD_IN_PROGRESS,
                                      [TXN_PHASE_ACTIVE] = ERR_NONE,
                                      [TXN_PHASE_UNLOADED] = ERR_NOT_COORDINATOR};
    return ERRORS[shard->phase];
}

static struct txn_info info_of(const struct txn *t)
{
    return (struct txn_info){.id = t->id,
                             .state = t->data.state,
                             .producer_id = t->data.producer_id,
                             .producer_epoch = t->data.producer_epoch,
                             .timeout_ms = t->data.timeout_ms,
                             .start_ms = t->data.start_ms,
                             .partitions = t->data.partitions.at,
                             .partitions_count = t->data.partitions.count};
}

enum err txn_shard_describe(const struct txn_shard *shard, struct slice id, struct txn_info *out)
{
    TRY(txn_shard_error(shard));
    const struct txn *t = txn_find(shard, id);
    if (t == NULL || t->data.producer_epoch < 0) {
        return ERR_TRANSACTIONAL_ID_NOT_FOUND;
    }
    *out = info_of(t);
    return ERR_NONE;
}

static bool includes(const struct txn *t, int64_t producer_id, const struct txn_partition *p)
{
    return t->data.producer_id == producer_id && txn_partitions_has(&t->data.partitions, p);
}

bool txn_shard_owes_marker(const struct txn_shard *shard, int64_t producer_id,
                           const struct txn_partition *partition)
{
    ASSERT(shard->phase == TXN_PHASE_ACTIVE);
    LIST_EACH(node, &shard->open)
    {
        if (includes(LIST_ENTRY(node, struct txn, in_open), producer_id, partition)) {
            return true;
        }
    }
    LIST_EACH(node, &shard->decided)
    {
        if (includes(LIST_ENTRY(node, struct txn, in_decided), producer_id, partition)) {
            return true;
        }
    }
    return false;
}

size_t txn_shard_count(const struct txn_shard *shard)
{
    return shard->txns.count;
}

bool txn_shard_next(const struct txn_shard *shard, size_t *at, struct txn_info *out)
{
    for (const struct txn *t; (t = map_next(&shard->txns, at)) != NULL;) {
        if (t->data.producer_epoch >= 0) {
            *out = info_of(t);
            return true;
        }
    }
    return false;
}
