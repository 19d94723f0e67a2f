/* kafka-topics --describe. */
#ifndef CLI_KAFKA_TOPICS_DESCRIBE_H
#define CLI_KAFKA_TOPICS_DESCRIBE_H

#include "cli/kafka/tool.h"

/* Prints topics, whose names are put into Kafka's order. */
void topics_describe(struct cli *cli, struct slice *names, int32_t count);

#endif
