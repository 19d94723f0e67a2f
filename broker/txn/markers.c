/* A transaction that is decided is carried out: a marker in each partition, then its last record.
 */
#include "broker/txn/private.h"

enum { AGAIN_MS = 100 /* until a last record that was refused is tried again */ };

static void complete(struct step *s, struct txn *t)
{
    bool committed = t->data.state == TXN_STATE_PREPARE_COMMIT;
    bool retires = t->data.is_behind && t->data.next_id < 0;
    int64_t next_id =
        retires ? s->shard->config.new_id(s->shard->config.new_id_arg) : t->data.next_id;
    if (retires && next_id < 0) {
        txn_complete_later(s, t);
        return;
    }
    struct txn_change *c =
        txn_change_new(s, t, committed ? TXN_STATE_COMPLETE_COMMIT : TXN_STATE_COMPLETE_ABORT);
    if (next_id >= 0) {
        c->next.producer_id = next_id;
        c->next.producer_epoch = 0;
        c->next.may_be_behind = false;
        c->next.is_behind = false;
    }
    if (retires) {
        c->next.retired_id = t->data.producer_id;
        c->next.last_epoch = -1;
    }
    txn_change_submit(s, c, NULL, ERR_NONE);
}

void txn_send_markers(struct step *s, struct txn *t)
{
    const struct txn_partitions *set = &t->data.partitions;
    if (set->count == 0) {
        complete(s, t);
        return;
    }
    struct txn_partition *partitions =
        ARENA_ARRAY(&s->out->arena, set->count, struct txn_partition);
    for (size_t i = 0; i < set->count; i++) {
        partitions[i] =
            (struct txn_partition){arena_dup(&s->out->arena, set->at[i].topic), set->at[i].index};
    }
    struct txn_marker *marker = ARENA_NEW(&s->out->arena, struct txn_marker);
    t->marker_id = s->shard->next_marker_id++;
    map_put(&s->shard->marking, MAP_KEY(t->marker_id), t);
    *marker = (struct txn_marker){.id = t->marker_id,
                                  .producer_id = t->data.producer_id,
                                  .producer_epoch = t->data.producer_epoch,
                                  .v2 = t->data.v2,
                                  .commit = t->data.state == TXN_STATE_PREPARE_COMMIT,
                                  .is_last = t->data.is_behind,
                                  .partitions = partitions,
                                  .partitions_count = set->count};
    if (s->out->markers_last == NULL) {
        s->out->markers = marker;
    } else {
        s->out->markers_last->next = marker;
    }
    s->out->markers_last = marker;
}

void txn_forget_markers(struct txn_shard *shard, struct txn *t)
{
    if (t->marker_id != 0) {
        map_remove(&shard->marking, MAP_KEY(t->marker_id));
        t->marker_id = 0;
    }
}

void txn_shard_marked(struct txn_shard *shard, uint64_t marker_id,
                      const struct txn_partition *partition, struct txn_time now,
                      struct txn_effects *out)
{
    struct step s = {shard, now, out};
    struct txn *t = map_get(&shard->marking, MAP_KEY(marker_id));
    if (t == NULL || shard->phase != TXN_PHASE_ACTIVE) {
        return;
    }
    txn_partitions_remove(&t->data.partitions, partition);
    if (t->data.partitions.count == 0) {
        txn_forget_markers(shard, t);
        complete(&s, t);
    }
}

void txn_shard_refused(struct txn_shard *shard, uint64_t marker_id,
                       const struct txn_partition *partition, struct txn_time now,
                       struct txn_effects *out)
{
    struct step s = {shard, now, out};
    struct txn *t = map_get(&shard->marking, MAP_KEY(marker_id));
    if (t == NULL || shard->phase != TXN_PHASE_ACTIVE) {
        return;
    }
    if (t->data.is_behind) {
        txn_shard_marked(shard, marker_id, partition, now, out);
        return;
    }
    txn_forget_markers(shard, t);
    struct txn_change *c = txn_change_new(&s, t, t->data.state);
    txn_partitions_copy(&c->next.partitions, &t->data.partitions);
    c->next.next_id = t->data.next_id;
    c->next.is_behind = true;
    txn_change_submit(&s, c, NULL, ERR_NONE);
}

void txn_complete_later(struct step *s, struct txn *t)
{
    list_remove(&t->in_unfinished);
    list_add_tail(&s->shard->unfinished, &t->in_unfinished);
    s->shard->unfinished_due_ms = s->now.mono_ms + AGAIN_MS;
}

void txn_complete_unfinished(struct step *s)
{
    /* One that has to wait again moves the deadline, which ends the loop. */
    while (!list_empty(&s->shard->unfinished) && s->shard->unfinished_due_ms <= s->now.mono_ms) {
        struct txn *t = LIST_ENTRY(s->shard->unfinished.next, struct txn, in_unfinished);
        list_remove(&t->in_unfinished);
        txn_send_markers(s, t);
    }
}
