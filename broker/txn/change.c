/* Changes on their way: decided, recorded, and only then true and answered. */
#include "broker/txn/private.h"

/* ---- replies ---- */

static void add_reply(struct step *s, const struct txn_reply *reply)
{
    struct txn_reply *copy = ARENA_NEW(&s->out->arena, struct txn_reply);
    *copy = *reply;
    copy->next = NULL;
    if (s->out->replies_last == NULL) {
        s->out->replies = copy;
    } else {
        s->out->replies_last->next = copy;
    }
    s->out->replies_last = copy;
}

static struct txn_reply refusal(void *token, enum err error)
{
    return (struct txn_reply){
        .token = token, .error = error, .producer_id = -1, .producer_epoch = -1};
}

/* Who the producer is from now on. */
static struct txn_reply identity(void *token, const struct txn_data *data)
{
    bool another = data->next_id >= 0;
    return (struct txn_reply){.token = token,
                              .error = ERR_NONE,
                              .producer_id = another ? data->next_id : data->producer_id,
                              .producer_epoch = another ? 0 : data->producer_epoch};
}

/* What a client is told when an append failed. */
static enum err client_error(enum err error)
{
    switch ((int)error) {
    case ERR_UNKNOWN_TOPIC_OR_PARTITION:
    case ERR_REQUEST_TIMED_OUT:
    case ERR_NOT_ENOUGH_REPLICAS:
    case ERR_NOT_ENOUGH_REPLICAS_AFTER_APPEND:
        return ERR_COORDINATOR_NOT_AVAILABLE;
    case ERR_NOT_COORDINATOR:
    case ERR_NOT_LEADER_OR_FOLLOWER:
    case ERR_KAFKA_STORAGE_ERROR:
        return ERR_NOT_COORDINATOR;
    default:
        return ERR_UNKNOWN_SERVER_ERROR;
    }
}

/* ---- appends ---- */

static void add_append(struct step *s, struct txn_change *c, struct shard_record *records,
                       size_t count)
{
    struct shard_append *append = ARENA_NEW(&s->out->arena, struct shard_append);
    c->append_id = s->shard->next_append_id++;
    append->id = c->append_id;
    append->producer_id = -1;
    append->producer_epoch = -1;
    append->records = records;
    append->records_count = count;
    if (s->out->appends_last == NULL) {
        s->out->appends = append;
    } else {
        s->out->appends_last->next = append;
    }
    s->out->appends_last = append;
    list_add_tail(&s->shard->changes, &c->node);
}

struct txn_change *txn_change_new(struct step *s, struct txn *t, enum txn_state state)
{
    ASSERT(t->change == NULL);
    struct txn_change *c = MEM_NEW(struct txn_change);
    c->txn = t;
    c->next = t->data;
    c->next.partitions = (struct txn_partitions){0};
    c->next.state = state;
    c->next.previous_id = t->data.producer_id;
    c->next.next_id = -1;
    c->next.update_ms = s->now.wall_ms;
    return c;
}

void txn_change_drop(struct txn_change *c)
{
    txn_partitions_fini(&c->next.partitions);
    mem_free(c->forgotten);
    mem_free(c);
}

void txn_change_submit(struct step *s, struct txn_change *c, const struct txn_request *rq,
                       enum err error)
{
    struct shard_record *record = ARENA_NEW(&s->out->arena, struct shard_record);
    *record = txn_record_encode(c->txn->id, &c->next, s->shard->config.level, &s->out->arena);
    c->txn->change = c;
    c->answers = rq != NULL;
    if (c->answers) {
        c->reply = error == ERR_NONE ? identity(rq->token, &c->next) : refusal(rq->token, error);
    }
    add_append(s, c, record, 1);
}

void txn_change_forget(struct step *s, struct txn **txns, size_t count)
{
    struct shard_record *records = ARENA_ARRAY(&s->out->arena, count, struct shard_record);
    struct txn_change *c = MEM_NEW(struct txn_change);
    c->forgotten = mem_zalloc(count, sizeof(struct txn *));
    c->forgotten_count = count;
    for (size_t i = 0; i < count; i++) {
        c->forgotten[i] = txns[i];
        txns[i]->change = c;
        records[i] = txn_record_tombstone(txns[i]->id, &s->out->arena);
    }
    add_append(s, c, records, count);
}

/* ---- responses that change nothing ---- */

/* A coordinator that has not learned of its successor decides from an old state. So `reply` waits
 * for an append, which such a one cannot commit: a tombstone of the empty id, which nobody has. */
static void confirm(struct step *s, struct txn_reply reply)
{
    struct shard_record *record = ARENA_NEW(&s->out->arena, struct shard_record);
    struct txn_change *c = MEM_NEW(struct txn_change);
    *record = txn_record_tombstone(slice_str(""), &s->out->arena);
    c->answers = true;
    c->reply = reply;
    add_append(s, c, record, 1);
}

bool txn_error_is_final(enum err error)
{
    return error == ERR_INVALID_PRODUCER_ID_MAPPING || error == ERR_PRODUCER_FENCED ||
           error == ERR_INVALID_TXN_STATE || error == ERR_TRANSACTION_ABORTABLE;
}

void txn_refuse(struct step *s, const struct txn_request *rq, enum err error)
{
    struct txn_reply reply = refusal(rq->token, error);
    if (txn_error_is_final(error)) {
        confirm(s, reply);
    } else {
        add_reply(s, &reply);
    }
}

/* In the first protocol an old state may be that of an earlier transaction with the same epoch. */
void txn_reply_identity(struct step *s, const struct txn_request *rq, const struct txn_data *data)
{
    struct txn_reply reply = identity(rq->token, data);
    if (rq->v2) {
        add_reply(s, &reply);
    } else {
        confirm(s, reply);
    }
}

void txn_shard_confirm(struct txn_shard *shard, const struct txn_request *rq, struct txn_time now,
                       struct txn_effects *out)
{
    struct step s = {shard, now, out};
    ASSERT(shard->phase == TXN_PHASE_ACTIVE);
    confirm(&s, refusal(rq->token, ERR_NONE));
}

/* ---- the fate of changes ---- */

static void answer(struct step *s, struct txn_change *c, enum err error)
{
    if (c->answers) {
        struct txn_reply refused = refusal(c->reply.token, client_error(error));
        add_reply(s, error == ERR_NONE ? &c->reply : &refused);
        c->answers = false;
    }
}

static void commit(struct step *s, struct txn_change *c)
{
    struct txn *t = c->txn;
    log_debug(s->shard->log, "txn", "state",
              "id=%.*s from=%s to=%s producer=%" PRId64 " epoch=%d partitions=%zu",
              SLICE_ARG(t->id), txn_state_name(t->data.state), txn_state_name(c->next.state),
              c->next.producer_id, c->next.producer_epoch, c->next.partitions.count);
    txn_partitions_fini(&t->data.partitions);
    t->data = c->next;
    c->next.partitions = (struct txn_partitions){0};
    txn_settle(s->shard, t, s->now.mono_ms);
    answer(s, c, ERR_NONE);
    if (txn_is_busy(t)) {
        txn_send_markers(s, t);
    }
}

static void fail(struct step *s, struct txn_change *c, enum err error)
{
    struct txn *t = c->txn;
    answer(s, c, error);
    if (txn_is_busy(t)) {
        txn_complete_later(s, t); /* nobody would ask for it again */
    } else if (t->data.producer_epoch < 0) {
        txn_forget(s->shard, t); /* its first record */
    }
}

static void finish(struct step *s, struct txn_change *c, enum err error)
{
    list_remove(&c->node);
    for (size_t i = 0; i < c->forgotten_count; i++) {
        c->forgotten[i]->change = NULL;
        if (error == ERR_NONE) {
            txn_forget(s->shard, c->forgotten[i]);
        }
    }
    if (c->txn != NULL) {
        c->txn->change = NULL;
        if (error == ERR_NONE) {
            commit(s, c);
        } else {
            fail(s, c, error);
        }
    } else {
        answer(s, c, error);
    }
    txn_change_drop(c);
}

void txn_shard_append_done(struct txn_shard *shard, uint64_t append_id, enum err error,
                           struct txn_time now, struct txn_effects *out)
{
    struct step s = {shard, now, out};
    LIST_EACH(node, &shard->changes)
    {
        struct txn_change *c = LIST_ENTRY(node, struct txn_change, node);
        if (c->append_id == append_id) {
            finish(&s, c, error);
            return;
        }
    }
}

void txn_change_unload_all(struct step *s)
{
    LIST_EACH(node, &s->shard->changes)
    {
        struct txn_change *c = LIST_ENTRY(node, struct txn_change, node);
        answer(s, c, ERR_NOT_COORDINATOR);
        for (size_t i = 0; i < c->forgotten_count; i++) {
            c->forgotten[i]->change = NULL;
        }
        if (c->txn != NULL) {
            c->txn->change = NULL;
        }
        list_remove(&c->node);
        txn_change_drop(c);
    }
}
