/* Checks of where producers' values went: later ones stand behind earlier ones. Values of others
 * between those of a transaction are told, and allowed: Kafka does not isolate writes. */
#include "jepsen/check/kafka/check.h"

static void tell(struct kafka_check *check, uint32_t from, uint32_t to, const char *type,
                 const char *meaning)
{
    const struct kafka_history *h = &check->history;
    struct finding *finding = kafka_find(check, type, meaning, h->messages[to].key);
    if (finding != NULL) {
        int64_t distance = kafka_distance(h, from, to);
        kafka_put_value(check, finding, to);
        buf_put_str(&finding->text, " was sent next after ");
        kafka_put_value(check, finding, from);
        buf_printf(&finding->text, " and lies %" PRId64 " %s it",
                   distance < 0 ? -distance : distance, distance < 1 ? "before" : "behind");
        kafka_prove(check, finding, h->messages[from].writer);
        kafka_prove(check, finding, h->messages[to].writer);
    }
}

static void check_inside(struct kafka_check *check, const struct kafka_group *group)
{
    for (uint32_t i = 1; i < group->count; i++) {
        uint32_t from = group->messages[i - 1];
        uint32_t to = group->messages[i];
        int64_t distance = kafka_distance(&check->history, from, to);
        if (distance > 1) {
            tell(check, from, to, "int-send-skip",
                 "other records lie between two sends of one transaction");
        } else if (distance < 1) {
            tell(check, from, to, "int-nonmonotonic-send",
                 "an operation's values appear in another order than it sent them");
        }
    }
}

static void check_across(struct kafka_check *check, struct kafka_last *last,
                         const struct kafka_group *group)
{
    if (last->sent != KAFKA_NONE &&
        kafka_distance(&check->history, last->sent, group->messages[0]) < 1) {
        tell(check, last->sent, group->messages[0], "nonmonotonic-send",
             "a process's later value appears before its earlier one");
    }
    last->sent = group->messages[group->count - 1];
}

void kafka_check_sent(struct kafka_check *check, struct kafka_last *last, uint32_t op,
                      const struct kafka_group *group)
{
    check_inside(check, group);
    if (check->history.ops[op].type != OP_FAIL) {
        check_across(check, last, group);
    }
}
