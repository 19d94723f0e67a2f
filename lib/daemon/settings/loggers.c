/* The root logger; see loggers.h. */
#include "daemon/settings/loggers.h"

#include <stdio.h>

#include "metadata/record/record.h"
#include "proto/kafka/wire.h"

enum { SOURCE_DYNAMIC_BROKER_LOGGER = 6 };

static const char root[] = "root";

/* Nothing is logged above ERROR, so the last two are silent. */
static const char *const levels[] = {
    [LOG_TRACE] = "TRACE", [LOG_DEBUG] = "DEBUG",     [LOG_INFO] = "INFO",    [LOG_WARN] = "WARN",
    [LOG_ERROR] = "ERROR", [LOG_ERROR + 1] = "FATAL", [LOG_ERROR + 2] = "OFF"};

static enum err read_level(const struct metadata_config_change *change, size_t *level,
                           struct buf *why)
{
    if (!slice_eq_str(change->name, root)) {
        buf_printf(why, "Logger %.*s does not exist! The only logger is %s.",
                   SLICE_ARG(change->name), root);
        return ERR_INVALID_CONFIG;
    }
    if (change->op != METADATA_CONFIG_SET || slice_is_null(change->value)) {
        buf_printf(why, "The level of the %s logger can only be set.", root);
        return ERR_INVALID_REQUEST;
    }
    for (*level = 0; *level < ARRAY_LEN(levels); (*level)++) {
        if (slice_eq_str(change->value, levels[*level])) {
            return ERR_NONE;
        }
    }
    buf_printf(why, "%.*s is not a log level: TRACE, DEBUG, INFO, WARN, ERROR, FATAL and OFF are.",
               SLICE_ARG(change->value));
    return ERR_INVALID_CONFIG;
}

enum err daemon_loggers_alter(struct log *log, const struct metadata_config_change *changes,
                              size_t count, bool validate_only, struct buf *why)
{
    size_t level = 0;
    for (size_t i = 0; i < count; i++) {
        TRY(read_level(&changes[i], &level, why));
    }
    if (count > 1) {
        buf_printf(why, "Error due to duplicate config keys: %s", root);
        return ERR_INVALID_REQUEST;
    }
    if (count == 1 && !validate_only) {
        /* At any level: the line explains the silence that may follow. */
        log_line(log, LOG_WARN, "daemon", "log level changed", "from=%s to=%s", levels[log->level],
                 levels[level]);
        log->level = (enum log_level)level;
    }
    return ERR_NONE;
}

enum err daemon_loggers_check_name(struct slice name, int32_t node_id, struct buf *why)
{
    char id[16];
    (void)snprintf(id, sizeof id, "%" PRId32, node_id);
    if (slice_eq_str(name, id)) {
        return ERR_NONE;
    }
    buf_printf(why,
               "Unexpected node id, expected %s, but received \"%.*s\": a node knows only its own "
               "loggers.",
               id, SLICE_ARG(name));
    return ERR_INVALID_REQUEST;
}

void daemon_loggers_describe(const struct log *log, int32_t node_id, struct arena *arena,
                             struct wire_describe_configs_response *response)
{
    for (int32_t i = 0; i < response->results_count; i++) {
        struct wire_describe_configs_response_results *result = &response->results[i];
        if (result->resource_type != METADATA_CONFIG_BROKER_LOGGER) {
            continue;
        }
        struct buf why = {0};
        enum err e = daemon_loggers_check_name(result->resource_name, node_id, &why);
        result->error_code = err_wire(e);
        result->error_message = e == ERR_NONE ? SLICE_NULL : arena_dup(arena, buf_slice(&why));
        buf_fini(&why);
        if (e == ERR_NONE) {
            WIRE_ALLOC(result->configs, describe_configs_response_results_configs, arena, 1);
            result->configs->name = slice_str(root);
            result->configs->value = slice_str(levels[log->level]);
            result->configs->config_source = SOURCE_DYNAMIC_BROKER_LOGGER;
        }
    }
}
