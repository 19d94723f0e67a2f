/* The log level of a running node as the resource BROKER_LOGGER (KIP-412).
 *
 * A node has one logger, `root`. Its level is not stored: a restart goes back to --log-level. */
#ifndef DAEMON_LOGGERS_H
#define DAEMON_LOGGERS_H

#include "base/buf.h"
#include "base/err.h"
#include "base/log.h"
#include "metadata/settings/config_change.h"
#include "proto/kafka/messages.h"

/* Errors, with a sentence in `why`: ERR_INVALID_CONFIG (no such logger or level),
 * ERR_INVALID_REQUEST (anything but SET). */
enum err daemon_loggers_alter(struct log *log, const struct metadata_config_change *changes,
                              size_t count, bool validate_only, struct buf *why) MUST_USE;

/* A node answers for its own loggers only. Errors: ERR_INVALID_REQUEST with a sentence in `why`. */
enum err daemon_loggers_check_name(struct slice name, int32_t node_id, struct buf *why) MUST_USE;

/* Fills in the results for BROKER_LOGGER, which metadata_describe_configs() has refused. */
void daemon_loggers_describe(const struct log *log, int32_t node_id, struct arena *arena,
                             struct wire_describe_configs_response *response);

#endif
