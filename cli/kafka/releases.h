/* The feature levels of Kafka's releases, as kafka-features and kafka-storage show them. */
#ifndef CLI_KAFKA_RELEASES_H
#define CLI_KAFKA_RELEASES_H

#include "cli/kafka/tool.h"

/* The metadata.version that an option names ("4.4", "4.4-IV2"), or the command ends. */
int16_t releases_read(struct cli *cli, const char *option);

/* Whether the level of a feature follows from the release. */
bool releases_have(const char *feature);

/* The subcommands version-mapping and feature-dependencies. */
void releases_print_levels(struct cli *cli);
void releases_print_dependencies(struct cli *cli);

#endif
