/* What kafka-console-consumer and kafka-console-share-consumer have in common: the formatter, the
 * limits, and how they end. */
#ifndef CLI_KAFKA_CONSOLE_PRINTER_H
#define CLI_KAFKA_CONSOLE_PRINTER_H

#include "cli/client/consumer/consumer.h"
#include "cli/kafka/console/message_formatter.h"

#define PRINTER_OPTIONS \
    ARGS_TEXT("max-messages", "N", "stop after N records"), \
        ARGS_TEXT("timeout-ms", "MS", "stop after this long without a record"), \
        ARGS_TEXT( \
            "property,formatter-property", "NAME=VALUE", \
            "print.timestamp, print.key, print.offset, print.partition, print.headers, " \
            "print.value,\n" \
            "print.delivery, key.separator, line.separator, headers.separator, null.literal,\n" \
            "key.deserializer, value.deserializer, headers.deserializer"), \
        ARGS_TEXT("formatter-config", "FILE", "a file of formatter properties"), \
        ARGS_TEXT("formatter", "CLASS", \
                  "Default-, Logging-, NoOp-, Offsets-, GroupMetadata- or " \
                  "TransactionLogMessageFormatter\n" \
                  "of org.apache.kafka.tools.consumer"), \
        ARGS_TEXT("key-deserializer", "CLASS", "as key.deserializer"), \
        ARGS_TEXT("value-deserializer", "CLASS", "as value.deserializer"), \
        ARGS_TEXT("consumer-property,command-property", "NAME=VALUE", \
                  "a property of the consumer"), \
        ARGS_FLAG("enable-systest-events", "print shutdown_complete at the end")

struct printer {
    struct cli *cli;
    struct message_formatter *formatter;
    bool skips_errors;   /* a record that cannot be printed does not end the command */
    int64_t records_max; /* INT64_MAX: no limit */
    int64_t silence_ms;  /* negative: no limit */
};

/* Reads PRINTER_OPTIONS. */
void printer_init(struct printer *printer, struct cli *cli);

/* Opens the client, which waits no longer than --timeout-ms. */
void printer_connect(const struct printer *printer, struct properties *properties,
                     const char *client_id);

/* The options with the limits and the callback. */
struct consumer_options printer_consumer_options(struct printer *printer);

/* Prints the summary and exits. Silence, and a reader that left, are no failures in Kafka. */
noreturn void printer_end(const struct printer *printer, const struct consumer *consumer,
                          enum consumer_end end);

/* For `complain`. */
void printer_complain(struct cli *cli, const char *about, enum err e, const char *text);

#endif
