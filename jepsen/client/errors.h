/* What an error of a client says about the operation: whether it can have happened. */
#ifndef JEPSEN_CLIENT_ERRORS_H
#define JEPSEN_CLIENT_ERRORS_H

#include <librdkafka/rdkafka.h>

#include "base/buf.h"
#include "jepsen/client/history.h"

/* How a write ended of which the answer was an error: OP_FAIL, it did not happen and never will,
 * or OP_INFO, nobody knows. What is not in the table of errors.c is open. */
enum op_type error_outcome(rd_kafka_resp_err_t err);

/* The same of a delivery report: it is open as well if any attempt may have reached the log. A
 * broker's non-retriable error is definite if the record was surely sent only once. */
enum op_type error_outcome_sent(rd_kafka_resp_err_t err, rd_kafka_msg_status_t status,
                                bool is_first_attempt);

/* Appends " :error [:name \"text\"]". */
void error_put(struct buf *out, rd_kafka_resp_err_t err, const char *text);

/* If an error has ended the client, appends it likewise as " :fatal […]" and returns true. */
bool error_put_fatal(struct buf *out, rd_kafka_t *client);

#endif
