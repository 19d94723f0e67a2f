/* From a container's environment to the settings of its node.
 *
 * The rules are those of the images apache/kafka, confluentinc/cp-kafka and bitnami/kafka;
 * docs/operators/containers.md has them for users. Strongest first: KAFKA_CFG_ variables, KAFKA_
 * variables, a mounted server.properties, defaults. Pure: files and the host's name come from
 * callbacks. */
#ifndef CLI_COMMANDS_RUN_PLAN_H
#define CLI_COMMANDS_RUN_PLAN_H

#include "cli/commands/run/container.h"

/* Everything in `out` is from the arena. Errors: ERR_CONFIG; `why` names the variable or file. */
enum err run_plan_make(const struct run_container *container, struct arena *arena,
                       struct run_plan *out, struct buf *why) MUST_USE;

/* Appends the settings that count as a properties file, one on each line. */
void run_plan_write(const struct run_plan *plan, bool hides_secrets, struct buf *out);

#endif
