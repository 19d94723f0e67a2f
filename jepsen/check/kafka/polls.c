/* Checks of what consumers saw: each reads a log from where it stood, without gaps and without
 * going back, unless its partitions were given away meanwhile.
 *
 * Polls of operations that failed count, too: what a consumer is shown is never a matter of whether
 * its own transaction takes place. But only :ok operations move it on. */
#include "jepsen/check/kafka/check.h"

/* `op` polled `to` after `from`, which `last_op` had polled. */
struct step {
    uint32_t key;
    uint32_t from;
    uint32_t to;
    uint32_t last_op;
    uint32_t op;
};

static void tell(struct kafka_check *check, const struct step *step, bool back)
{
    bool inside = step->op == step->last_op;
    static const char *const types[2][2] = {{"poll-skip", "nonmonotonic-poll"},
                                            {"int-poll-skip", "int-nonmonotonic-poll"}};
    static const char *const meanings[2][2] = {
        {"a consumer skipped values between two polls",
         "a consumer went back, or repeated an offset"},
        {"an operation's polls left values out",
         "an operation's polls went back, or repeated an offset"}};
    struct finding *finding =
        kafka_find(check, types[inside][back], meanings[inside][back], step->key);
    if (finding != NULL) {
        buf_printf(&finding->text, "process %" PRIu32 " polled ",
                   check->history.ops[step->op].process);
        kafka_put_value(check, finding, step->to);
        buf_put_str(&finding->text, " next after ");
        kafka_put_value(check, finding, step->from);
        int64_t distance = kafka_distance(&check->history, step->from, step->to);
        if (back) {
            buf_printf(&finding->text, ", which is %" PRId64 " back", -distance);
        } else {
            buf_printf(&finding->text, ", and not %" PRId64 " between them", distance - 1);
        }
        kafka_prove(check, finding, step->last_op);
        kafka_prove(check, finding, step->op);
    }
}

static void check_step(struct kafka_check *check, const struct step *step)
{
    int64_t distance = kafka_distance(&check->history, step->from, step->to);
    if (distance != 1) {
        tell(check, step, distance < 1);
    }
}

static void check_own(struct kafka_check *check, uint32_t op, const struct kafka_group *group)
{
    for (uint32_t i = 0; i < group->count; i++) {
        if (check->history.messages[group->messages[i]].writer != op) {
            continue;
        }
        struct finding *finding =
            kafka_find(check, "precommitted-read",
                       "an operation polled what it had sent and not yet committed", group->key);
        if (finding != NULL) {
            kafka_put_value(check, finding, group->messages[i]);
            buf_put_str(&finding->text, " was sent and polled by one operation");
            kafka_prove(check, finding, op);
        }
        return;
    }
}

void kafka_check_polled(struct kafka_check *check, struct kafka_last *last, uint32_t op,
                        const struct kafka_group *group)
{
    const struct kafka_op *o = &check->history.ops[op];
    struct step step = {
        .key = group->key, .op = op, .last_op = last->polled_by, .from = last->polled};
    step.to = group->messages[0];
    if (last->polled != KAFKA_NONE) {
        check_step(check, &step);
    }
    step.last_op = op;
    for (uint32_t i = 1; i < group->count && !group->rebalanced; i++) {
        step.from = group->messages[i - 1];
        step.to = group->messages[i];
        check_step(check, &step);
    }
    if (o->type == OP_OK) {
        last->polled = group->messages[group->count - 1];
        last->polled_by = op;
    }
    if (o->f == NAME_TXN) {
        check_own(check, op, group);
    }
}
