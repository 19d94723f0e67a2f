/* See client_settings.h. */
#include "cli/kafka/client_settings.h"

#include "base/text.h"

enum { DELIVERY_TIMEOUT_MS = CLIENT_RECORDS_TIMEOUT_S * 1000 };

static noreturn void refuse(const struct properties *p, const char *name, const char *valid)
{
    tool_fail(p->cli,
              "org.apache.kafka.common.config.ConfigException: Invalid value %.*s for "
              "configuration %s: String must be one of: %s",
              SLICE_ARG(properties_get(p, name, "")), name, valid);
}

void client_settings_open(struct properties *p, const char *client_id, int64_t timeout_ms)
{
    timeout_ms = min_i64(timeout_ms, INT32_MAX); /* Long.MAX_VALUE is usual for "never" */
    properties_add_value(p, "bootstrap.servers", cli_text(p->cli, "bootstrap-server"));
    const char *servers = properties_text(p, "bootstrap.servers");
    const char *id = properties_text(p, "client.id");
    client_open(p->cli,
                &(struct client_options){.name = "bootstrap-server",
                                         .servers = servers == NULL ? "" : servers,
                                         .timeout_ms = timeout_ms,
                                         .properties = {properties_text, p},
                                         .client_id = id == NULL || id[0] == '\0' ? client_id : id,
                                         .tells_of_waiting = true});
    client_enable_stall_reports(p->cli);
    client_outlast_failures(p->cli, timeout_ms);
}

void client_settings_producer(const struct properties *p, struct sender_options *sender)
{
    struct slice acks = properties_get(p, "acks", "all");
    if (!wire_compression_parse(properties_get(p, "compression.type", "none"),
                                &sender->compression)) {
        refuse(p, "compression.type", "none, gzip, snappy, lz4, zstd");
    }
    if (!tool_lists("all,-1,0,1", acks)) {
        refuse(p, "acks", "all, -1, 0, 1");
    }
    sender->acks = tool_lists("all,-1", acks) ? -1 : 1;
    sender->timeout_ms =
        max_i64(properties_number(p, "delivery.timeout.ms", 0, DELIVERY_TIMEOUT_MS), 1);
    sender->request_ms = properties_number(p, "request.timeout.ms", 0, 0);
}

/* Every group of Java's clients supports "range", the only assignor here. */
static void check_assignor(const struct properties *p)
{
    struct slice protocol = properties_get(p, "group.protocol", "classic");
    struct slice list = properties_get(p, "partition.assignment.strategy", "");
    cli_require(p->cli, text_eq_any_case(protocol, slice_str("classic")),
                "group.protocol=%.*s is not supported, only classic", SLICE_ARG(protocol));
    cli_require(p->cli, list.len == 0 || text_has(list, "RangeAssignor"),
                "partition.assignment.strategy=%.*s is not supported, only "
                "org.apache.kafka.clients.consumer.RangeAssignor",
                SLICE_ARG(list));
}

void client_settings_consumer(struct properties *p, struct member_options *member,
                              struct puller_options *puller)
{
    properties_check(p, (const char *const[]){"group.instance.id", "interceptor.classes", NULL});
    check_assignor(p);
    member->session_timeout_ms = properties_number(p, "session.timeout.ms", 1, 45000);
    member->heartbeat_ms = properties_number(p, "heartbeat.interval.ms", 1, 3000);
    member->rebalance_timeout_ms = properties_number(p, "max.poll.interval.ms", 1, 300000);
    member->commit_ms = properties_number(p, "auto.commit.interval.ms", 0, 5000);
    member->metadata_ms =
        min_i64(properties_number(p, "metadata.max.age.ms", 1, 300000), INT32_MAX);
    puller->request_ms = properties_number(p, "request.timeout.ms", 0, 0);
    struct slice level = properties_get(p, "isolation.level", "read_uncommitted");
    if (!tool_lists("read_committed,read_uncommitted", level)) {
        refuse(p, "isolation.level", "read_committed, read_uncommitted");
    }
    puller->reads_committed = slice_eq_str(level, "read_committed");
}

struct slice client_settings_group(const struct properties *p, const char *file_option)
{
    struct slice given = slice_str(cli_text(p->cli, "group"));
    struct slice property = properties_get(p, "group.id", NULL);
    cli_require(p->cli,
                slice_is_null(given) || slice_is_null(property) || slice_eq(given, property),
                "The group ids provided in different places (directly using '--group', via "
                "'--consumer-property', or via '%s') do not match. Detected group ids: '%.*s', "
                "'%.*s'",
                file_option, SLICE_ARG(given), SLICE_ARG(property));
    struct slice group = slice_is_null(given) ? property : given;
    cli_require(p->cli, slice_is_null(group) || text_strip(group, " ").len > 0,
                "org.apache.kafka.common.errors.InvalidGroupIdException: The configured group.id "
                "should not be an empty string or whitespace.");
    return group;
}
