/* Checks of the logs: is what was acknowledged there, once, in one place, and nothing else? */
#include "jepsen/check/kafka/check.h"

/* The end of a key's places. */
static uint32_t log_end(const struct kafka_order *order, uint32_t key)
{
    uint32_t end = order->keys[key + 1];
    while (end > order->keys[key] && order->log[end - 1].message == KAFKA_NONE) {
        end--;
    }
    return end;
}

static void tell_inconsistent(struct kafka_check *check, uint32_t key, uint32_t at, uint32_t end)
{
    const struct kafka_place *log = check->order.log;
    struct finding *finding =
        kafka_find(check, "inconsistent-offsets", "one offset held several values", key);
    if (finding == NULL) {
        return;
    }
    buf_printf(&finding->text, "offset %" PRId64 " held ", log[at].offset);
    for (uint32_t i = at; i < end && i < at + REPORT_OPS; i++) {
        buf_put_str(&finding->text, i == at ? "" : " and ");
        kafka_put_value(check, finding, log[i].message);
        kafka_prove(check, finding, check->history.messages[log[i].message].writer);
    }
}

static void check_offsets(struct kafka_check *check, uint32_t key, uint32_t end)
{
    const struct kafka_place *log = check->order.log;
    uint32_t next;
    for (uint32_t at = check->order.keys[key]; at < end; at = next) {
        for (next = at + 1; next < end && log[next].offset == log[at].offset; next++) {
        }
        if (next - at > 1) {
            tell_inconsistent(check, key, at, next);
        }
    }
}

static void tell_duplicate(struct kafka_check *check, uint32_t message)
{
    const struct kafka_place *log = check->order.log;
    uint32_t key = check->history.messages[message].key;
    struct finding *finding =
        kafka_find(check, "duplicate", "one value appears at several offsets", key);
    if (finding == NULL) {
        return;
    }
    kafka_put_value(check, finding, message);
    const char *and = " at offsets ";
    for (uint32_t at = check->order.keys[key]; at < check->order.keys[key + 1]; at++) {
        if (log[at].message == message) {
            buf_printf(&finding->text, "%s%" PRId64, and, log[at].offset);
            and = " and ";
        }
    }
    kafka_prove(check, finding, check->history.messages[message].writer);
    kafka_prove(check, finding, kafka_reader_of(&check->history, message));
}

static void tell_lost(struct kafka_check *check, uint32_t key, uint32_t message, uint32_t read)
{
    struct kafka_history *h = &check->history;
    struct finding *finding = kafka_find(
        check, "lost-write", "a value that was sent, and that polls passed over for good", key);
    if (finding != NULL) {
        kafka_put_value(check, finding, message);
        buf_put_str(&finding->text, " was sent; ");
        kafka_put_value(check, finding, read);
        buf_put_str(&finding->text, " behind it was polled, and it never was");
        kafka_prove(check, finding, h->messages[message].writer);
        kafka_prove(check, finding, kafka_reader_of(h, read));
    }
}

/* Some poll reached a place: whatever took place up to there must have been polled, too. */
static void check_lost(struct kafka_check *check, uint32_t key, uint32_t end)
{
    const struct kafka_history *h = &check->history;
    const struct kafka_place *log = check->order.log;
    uint32_t reached = KAFKA_NONE; /* the message that was polled furthest behind */
    uint32_t begin = check->order.keys[key];
    for (uint32_t at = begin; at < end; at++) {
        const struct kafka_message *message = &h->messages[log[at].message];
        if (message->seen &&
            (reached == KAFKA_NONE || message->first > h->messages[reached].first)) {
            reached = log[at].message;
        }
    }
    uint32_t position = 0;
    for (uint32_t at = begin; at < end && reached != KAFKA_NONE; at++) {
        position += at > begin && log[at].offset != log[at - 1].offset;
        const struct kafka_message *message = &h->messages[log[at].message];
        if (!message->seen && message->last == position && position <= h->messages[reached].first &&
            message->writer != KAFKA_NONE && kafka_op_happened(h, message->writer)) {
            tell_lost(check, key, log[at].message, reached);
        }
    }
}

static void tell_message(struct kafka_check *check, uint32_t message, const char *type,
                         const char *meaning, const char *text)
{
    const struct kafka_message *m = &check->history.messages[message];
    struct finding *finding = kafka_find(check, type, meaning, m->key);
    if (finding != NULL) {
        kafka_put_value(check, finding, message);
        buf_put_str(&finding->text, text);
        kafka_prove(check, finding, m->writer);
        kafka_prove(check, finding, kafka_reader_of(&check->history, message));
    }
}

static void check_message(struct kafka_check *check, uint32_t message)
{
    const struct kafka_message *m = &check->history.messages[message];
    if (m->first != m->last) {
        tell_duplicate(check, message);
    }
    if (m->writer == KAFKA_NONE) {
        if (m->polled != KAFKA_NO_OFFSET || m->seen) {
            tell_message(check, message, "no-writer-of-value", "a value that was never sent",
                         " was polled, and no operation sent it");
        }
        return;
    }
    enum op_type writer = check->history.ops[m->writer].type;
    if (writer == OP_FAIL && m->seen) {
        tell_message(check, message, "G1a", "an aborted value was polled",
                     " was polled, and the operation that sent it failed");
    } else if (writer == OP_OK && !m->seen) {
        tell_message(check, message, "unseen", "an acknowledged value that no poll returned",
                     " was acknowledged, and no poll returned it");
    }
}

void kafka_check_logs(struct kafka_check *check)
{
    for (uint32_t key = 0; key < check->history.key_count; key++) {
        uint32_t end = log_end(&check->order, key);
        check_offsets(check, key, end);
        check_lost(check, key, end);
    }
    for (uint32_t message = 0; message < check->history.message_count; message++) {
        check_message(check, message);
    }
}
