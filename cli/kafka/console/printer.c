/* See printer.h. */
#include "cli/kafka/console/printer.h"

#include <stdio.h>

#include "cli/kafka/client_settings.h"

enum {
    API_TIMEOUT_MS = 60000, /* default.api.timeout.ms */
    MESSAGES_ANY = -1,
};

void printer_init(struct printer *printer, struct cli *cli)
{
    struct properties properties = {.cli = cli};
    printer->cli = cli;
    printer->silence_ms = tool_long(cli, "timeout-ms", -1);
    properties_add_file(&properties, "formatter-config");
    properties_add_value(&properties, "key.deserializer", cli_text(cli, "key-deserializer"));
    properties_add_value(&properties, "value.deserializer", cli_text(cli, "value-deserializer"));
    properties_add_pairs(&properties, "property");
    printer->formatter = message_formatter_new(cli_text(cli, "formatter"), &properties);
    int32_t records_max = tool_int(cli, "max-messages", MESSAGES_ANY);
    printer->records_max = records_max == MESSAGES_ANY ? INT64_MAX : records_max;
}

void printer_connect(const struct printer *printer, struct properties *properties,
                     const char *client_id)
{
    int64_t silence_ms = printer->silence_ms < 0 ? INT64_MAX : max_i64(printer->silence_ms, 1);
    client_settings_open(properties, client_id, min_i64(silence_ms, API_TIMEOUT_MS));
    printer->cli->creates_topics = properties_is_true(properties, "allow.auto.create.topics", true);
}

static bool print(void *arg, const struct puller_record *record, struct buf *out)
{
    const struct printer *printer = arg;
    struct buf *why = &printer->cli->why;
    buf_reset(why);
    if (message_formatter_print(printer->formatter, record, out, why)) {
        return true;
    }
    tool_say("org.apache.kafka.common.errors.SerializationException: %.*s",
             SLICE_ARG(buf_slice(why)));
    return printer->skips_errors;
}

struct consumer_options printer_consumer_options(struct printer *printer)
{
    return (struct consumer_options){.records_max = printer->records_max,
                                     .silence_ms = printer->silence_ms,
                                     .print = print,
                                     .arg = printer};
}

void printer_end(const struct printer *printer, const struct consumer *consumer,
                 enum consumer_end end)
{
    if (end == CONSUMER_SILENT) {
        tool_say("org.apache.kafka.common.errors.TimeoutException");
    } else if (end == CONSUMER_UNREAD) {
        tool_say("Unable to write to standard out, closing consumer.");
    }
    tool_say("Processed a total of %" PRId64 " messages", consumer_count(consumer));
    if (cli_has(printer->cli, "enable-systest-events")) {
        puts("shutdown_complete");
    }
    cli_end(printer->cli, end == CONSUMER_UNREAD ? CLI_OK : consumer_exit(end));
}

void printer_complain(struct cli *cli, const char *about, enum err e, const char *text)
{
    (void)about;
    cli_complain(cli, "org.apache.kafka.common.errors.%s: %s", tool_error_class(e),
                 text == NULL ? tool_error_text(e) : text);
}
