/* A survey of the unfenced brokers in the quorum's metadata. It connects as one broker does to
 * another. */
#ifndef CLI_COMMANDS_MIGRATE_SURVEY_H
#define CLI_COMMANDS_MIGRATE_SURVEY_H

#include "cli/commands/migrate/remote.h"
#include "health/health.h"

/* In the command's arena. */
struct migration_survey {
    const char *failure;          /* NULL: some broker has responded, or none is unfenced */
    struct health_report refused; /* clients with unsupported versions */
    struct health_report outlook; /* of health/outlook.h */
    struct health_report exposed; /* once the features are raised */
    const char *held;             /* see below */
};

struct migration_survey migration_survey(struct remote *remote, const struct metadata_image *image);

/* A sentence about replicas that hold committed records which their leaders lack, or NULL. Nothing
 * may go back to Apache Kafka then: its brokers would truncate them, and its controller cannot
 * restore them. */
const char *migration_held_records(const struct health_facts *facts, struct arena *arena);

#endif
