/* What can lose the acknowledged records of topics (health/exposure.h), without a whole survey. */
#ifndef CLI_CLIENT_ADMIN_EXPOSURE_H
#define CLI_CLIENT_ADMIN_EXPOSURE_H

#include "cli/client/cluster.h"

/* Puts all topics into cli->metadata, though not for cluster_find(), or the command ends.
 * Returns a text for each: the causes, "nothing", or "unknown" where a
 * setting or a reassignment cannot be read. It leaves out the files of fenced brokers and
 * of controllers that are down. */
const struct slice *exposure_of_topics(struct cli *cli);

#endif
