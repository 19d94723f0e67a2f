/* Which errors are definite, and why the others are not (X-UNKNOWN). */
#include "jepsen/client/errors.h"

#include <ctype.h>

#define ERR(name) RD_KAFKA_RESP_ERR_##name

static const struct {
    rd_kafka_resp_err_t err;
    enum op_type outcome;
    const char *why;
} rules[] = {
    /* Nobody has an answer. */
    {ERR(_TIMED_OUT), OP_INFO, "the request or its response may be in flight"},
    {ERR(_MSG_TIMED_OUT), OP_INFO, "an earlier attempt may have been appended"},
    {ERR(_TIMED_OUT_QUEUE), OP_INFO, "an earlier attempt may have been sent"},
    {ERR(_TRANSPORT), OP_INFO, "the connection ended before the response"},
    {ERR(_PURGE_INFLIGHT), OP_INFO, "it was sent"},
    {ERR(_PURGE_QUEUE), OP_INFO, "it waited for another attempt"},
    {ERR(_DESTROY), OP_INFO, "the client ended while it waited"},

    /* An answer that leaves it open. */
    {ERR(REQUEST_TIMED_OUT), OP_INFO, "it was appended; its followers were slow"},
    {ERR(NETWORK_EXCEPTION), OP_INFO, "the broker lost its connection to the one that does it"},
    {ERR(UNKNOWN), OP_INFO, "it is unknown how far the broker came"},
    {ERR(NOT_LEADER_FOR_PARTITION), OP_INFO,
     "said, too, by a leader that is deposed while it waits for followers, and those may have the "
     "record (KAFKA-13574)"},
    {ERR(NOT_ENOUGH_REPLICAS_AFTER_APPEND), OP_INFO, "it was appended"},
    {ERR(NOT_ENOUGH_REPLICAS), OP_INFO,
     "said before the append, but librdkafka has tried before: it does not tell of a leader that "
     "was deposed"},
    {ERR(KAFKA_STORAGE_ERROR), OP_INFO, "the disk may have it nevertheless"},
    {ERR(NOT_CONTROLLER), OP_INFO,
     "said, too, by a controller that is deposed before its records are committed, and the next "
     "one may have them"},
    {ERR(NOT_COORDINATOR), OP_INFO, "likewise a coordinator"},
    {ERR(COORDINATOR_NOT_AVAILABLE), OP_INFO, "likewise"},
    {ERR(COORDINATOR_LOAD_IN_PROGRESS), OP_INFO, "an earlier attempt may have reached another one"},
    {ERR(TOPIC_ALREADY_EXISTS), OP_INFO,
     "a broker asks the controller again when it has no response: it may be there by this request"},
    {ERR(UNKNOWN_TOPIC_OR_PART), OP_INFO,
     "likewise it may be gone by this request, or after a first attempt"},
    {ERR(OUT_OF_ORDER_SEQUENCE_NUMBER), OP_INFO, "an earlier attempt may have been appended"},
    {ERR(INVALID_PRODUCER_EPOCH), OP_INFO, "likewise"},
    {ERR(UNKNOWN_PRODUCER_ID), OP_INFO, "likewise"},

    /* Refused for what the request says, by every broker and at every attempt. */
    {ERR(MSG_SIZE_TOO_LARGE), OP_FAIL, "no broker takes it"},
    {ERR(INVALID_MSG_SIZE), OP_FAIL, "no broker takes it"},
    {ERR(INVALID_RECORD), OP_FAIL, "no broker takes it"},
    {ERR(INVALID_REQUIRED_ACKS), OP_FAIL, "no broker takes it"},
    {ERR(TOPIC_EXCEPTION), OP_FAIL, "the name is none"},
    {ERR(INVALID_PARTITIONS), OP_FAIL, "the controller checks it first"},
    {ERR(INVALID_REPLICATION_FACTOR), OP_FAIL, "the controller checks it first"},
    {ERR(INVALID_CONFIG), OP_FAIL, "the controller checks it first"},
    {ERR(POLICY_VIOLATION), OP_FAIL, "the controller checks it first"},
    {ERR(TOPIC_AUTHORIZATION_FAILED), OP_FAIL, "this client is not authorized"},
    {ERR(GROUP_AUTHORIZATION_FAILED), OP_FAIL, "this client is not authorized"},
    {ERR(CLUSTER_AUTHORIZATION_FAILED), OP_FAIL, "this client is not authorized"},
    {ERR(TRANSACTIONAL_ID_AUTHORIZATION_FAILED), OP_FAIL, "this client is not authorized"},
    {ERR(UNSUPPORTED_VERSION), OP_FAIL, "no broker understands it"},

    /* Refused by librdkafka when it was asked: nothing was queued. */
    {ERR(_QUEUE_FULL), OP_FAIL, "it was not queued"},
    {ERR(_INVALID_ARG), OP_FAIL, "it was not queued"},
    {ERR(_STATE), OP_FAIL, "it was not queued"},
    {ERR(_UNSUPPORTED_FEATURE), OP_FAIL, "it was not queued"},
};

enum op_type error_outcome(rd_kafka_resp_err_t err)
{
    for (size_t i = 0; i < ARRAY_LEN(rules); i++) {
        if (rules[i].err == err) {
            return rules[i].outcome;
        }
    }
    return OP_INFO;
}

enum op_type error_outcome_sent(rd_kafka_resp_err_t err, rd_kafka_msg_status_t status,
                                bool is_first_attempt)
{
    /* The status does not help here: it is POSSIBLY_PERSISTED after some refusals, and
     * NOT_PERSISTED after an attempt at a leader that was deposed. */
    bool is_refusal = err == ERR(OUT_OF_ORDER_SEQUENCE_NUMBER) ||
                      err == ERR(INVALID_PRODUCER_EPOCH) || err == ERR(UNKNOWN_PRODUCER_ID) ||
                      error_outcome(err) == OP_FAIL;
    if (is_refusal && is_first_attempt) {
        return OP_FAIL;
    }
    return status == RD_KAFKA_MSG_STATUS_NOT_PERSISTED ? error_outcome(err) : OP_INFO;
}

static void put_field(struct buf *out, const char *field, rd_kafka_resp_err_t err, const char *text)
{
    const char *name = rd_kafka_err2name(err);
    buf_printf(out, " :%s [:", field);
    for (name += *name == '_'; *name != 0; name++) {
        buf_put_u8(out, *name == '_' ? '-' : (uint8_t)tolower((unsigned char)*name));
    }
    buf_put_str(out, " \"");
    for (; *text != 0; text++) {
        if (*text == '"' || *text == '\\') {
            buf_put_u8(out, '\\');
        }
        buf_put_u8(out, (unsigned char)*text < ' ' ? ' ' : (uint8_t)*text);
    }
    buf_put_str(out, "\"]");
}

void error_put(struct buf *out, rd_kafka_resp_err_t err, const char *text)
{
    put_field(out, "error", err, text);
}

bool error_put_fatal(struct buf *out, rd_kafka_t *client)
{
    char why[320];
    size_t len = (size_t)snprintf(why, sizeof why, "librdkafka %.40s: ", rd_kafka_version_str());
    rd_kafka_resp_err_t err = rd_kafka_fatal_error(client, why + len, sizeof why - len);
    if (err != ERR(NO_ERROR)) {
        put_field(out, "fatal", err, why);
    }
    return err != ERR(NO_ERROR);
}
