/* The records of the balancer's steps; see balance.h. A round saw an older image, so each step is
 * checked again. */
#include "controller/balance/private.h"
#include "controller/decide/drained.h"
#include "controller/decide/elect.h"
#include "controller/decide/reassign.h"
#include "metadata/moves.h"

static void unmark(const struct decide_input *in, struct slice mark, struct decision *out)
{
    decision_add(out, METADATA_RECORD_CONFIG)->config =
        metadata_move_unmark(arena_dup(in->arena, mark));
}

static void explain(const struct balance_step *step, struct metadata_ids from,
                    struct metadata_ids to, struct decision *out)
{
    out->reason =
        decide_text(out->arena, "%.*s: replicas %s become %s", SLICE_ARG(step->reason),
                    metadata_ids_text(from, out->arena), metadata_ids_text(to, out->arena));
}

static bool can_receive(const struct decide_input *in, struct metadata_ids brokers)
{
    struct metadata_ids drained = decide_drained(in->settings, in->image, in->arena);
    for (size_t i = 0; i < brokers.count; i++) {
        const struct metadata_broker *broker = metadata_broker(in->image, brokers.items[i]);
        if (!metadata_broker_is_active(broker) || !metadata_broker_has_room(broker) ||
            metadata_ids_contain(drained, broker->id)) {
            return false;
        }
    }
    return true;
}

/* A change of order alone ends at once, and needs no mark. */
static void begin(const struct decide_input *in, const struct balance_step *step,
                  struct decision *out)
{
    const struct metadata_topic *topic = metadata_topic_by_id(in->image, step->topic_id);
    const struct metadata_partition *p =
        topic == NULL ? NULL : metadata_partition(topic, step->index);
    struct metadata_ids adding = decide_ids_without(in->arena, step->target, step->origin);
    if (p == NULL || p->leader == METADATA_NO_LEADER || metadata_is_reassigning(p) ||
        !metadata_ids_equal(metadata_replicas(p), step->origin) || !can_receive(in, adding) ||
        !balance_is_enabled(in->settings, in->image)) {
        return;
    }
    struct decide_change change = decide_change_begin(topic, step->index, p);
    struct slice refusal;
    change.election = DECIDE_ELECT_PREFERRED;
    if (decide_reassign(in, &change, step->target, out, &refusal) != ERR_NONE) {
        return;
    }
    if (adding.count > 0) {
        decision_add(out, METADATA_RECORD_CONFIG)->config = metadata_move_mark(
            arena_dup(in->arena, step->mark), step->origin, step->target, in->arena);
    }
    explain(step, step->origin, step->target, out);
}

bool balance_may_go_back(const struct metadata_partition *p, struct arena *arena)
{
    struct metadata_ids adding = metadata_adding_replicas(p);
    return decide_ids_without(arena, metadata_isr(p), adding).count > 0;
}

static bool share_rack(const struct metadata_image *image, int32_t a, int32_t b)
{
    const struct metadata_broker *x = metadata_broker(image, a);
    const struct metadata_broker *y = metadata_broker(image, b);
    return x != NULL && y != NULL && slice_cmp(x->rack, y->rack) == 0;
}

/* A new replica that is in sync is not given up for a leaving one that is not: it replaces that one
 * in move->origin, if possible one of its rack. */
static void keep_copies(const struct metadata_image *image, struct metadata_move *move)
{
    struct metadata_ids isr = metadata_isr(move->partition);
    struct metadata_ids adding = metadata_adding_replicas(move->partition);
    struct metadata_ids removing = metadata_removing_replicas(move->partition);
    for (size_t i = 0; i < adding.count; i++) {
        int32_t *replaced = NULL;
        for (size_t k = 0; k < move->origin.count; k++) {
            int32_t id = move->origin.items[k];
            if (metadata_ids_contain(removing, id) && !metadata_ids_contain(isr, id) &&
                (replaced == NULL || share_rack(image, id, adding.items[i]))) {
                replaced = &move->origin.items[k];
            }
        }
        if (replaced != NULL && metadata_ids_contain(isr, adding.items[i])) {
            *replaced = adding.items[i];
        }
    }
}

/* A move that cannot go back stays; with the balancer off it is left to end unthrottled. */
static void cancel(const struct decide_input *in, const struct balance_step *step,
                   struct decision *out)
{
    struct metadata_move move;
    if (!metadata_move_is_running(in->image, step->mark, &move)) {
        return;
    }
    keep_copies(in->image, &move);
    struct decide_change change = decide_change_begin(move.topic, move.index, move.partition);
    struct metadata_ids origin = metadata_list_ids(&move.origin);
    struct slice refusal;
    change.election = DECIDE_ELECT_PREFERRED;
    if (balance_may_go_back(move.partition, in->arena) &&
        decide_reassign(in, &change, origin, out, &refusal) == ERR_NONE) {
        explain(step, metadata_replicas(move.partition), origin, out);
        unmark(in, step->mark, out);
    } else if (!balance_is_enabled(in->settings, in->image)) {
        unmark(in, step->mark, out);
    }
}

/* The first replica of the target could not lead until now. */
static void finish(const struct decide_input *in, const struct balance_step *step,
                   struct decision *out)
{
    struct metadata_move move;
    if (!metadata_move_is_marked(in->image, step->mark) ||
        metadata_move_is_running(in->image, step->mark, &move)) {
        return;
    }
    const struct metadata_partition *p = move.partition;
    if (p != NULL && p->leader != METADATA_NO_LEADER && !metadata_is_reassigning(p) &&
        metadata_ids_equal(metadata_replicas(p), metadata_list_ids(&move.target))) {
        struct decide_change change = decide_change_begin(move.topic, move.index, p);
        change.election = DECIDE_ELECT_PREFERRED;
        decide_change_build(in, &change, out);
    }
    unmark(in, step->mark, out);
    out->reason = slice_str("the move has ended");
}

void decide_balance_step(const struct decide_input *in, const struct balance_step *step,
                         struct decision *out)
{
    static void (*const kinds[])(const struct decide_input *, const struct balance_step *,
                                 struct decision *) = {
        [BALANCE_BEGIN] = begin, [BALANCE_CANCEL] = cancel, [BALANCE_FINISH] = finish};
    decision_atomic_begin(out);
    kinds[step->kind](in, step, out);
    decision_atomic_end(out);
}
