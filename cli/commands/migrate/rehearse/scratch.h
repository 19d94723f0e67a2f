/* The cluster of a rehearsal: a controller, the broker on the sample of its logs, and an empty
 * follower.
 *
 * It knows no address, key or password of the real cluster's nodes. Its settings are written anew,
 * and the brokers' dynamic settings are left out of its metadata. There, each sampled partition has
 * the broker and the follower as its replicas; the other partitions stay offline. */
#ifndef CLI_COMMANDS_MIGRATE_REHEARSE_SCRATCH_H
#define CLI_COMMANDS_MIGRATE_REHEARSE_SCRATCH_H

#include <sys/types.h>

#include "cli/client/parts.h"
#include "cli/frame/cli.h"
#include "migrate/migrate.h"

#define SCRATCH_HOST "127.0.0.1"

enum scratch_role { SCRATCH_CONTROLLER, SCRATCH_BROKER, SCRATCH_FOLLOWER, SCRATCH_NODES };

struct scratch_node {
    const char *name;
    int32_t id;
    int port;
    const char *log_dirs;
    pid_t pid;        /* 0: it does not run */
    off_t log_offset; /* up to which its log was checked */
};

/* The caller sets the first four fields and the broker's `log_dirs`, and zeroes the rest. */
struct scratch {
    struct cli *cli;
    const char *dir;
    const struct migrate_broker *original;
    struct migrate_findings *findings;
    struct scratch_node nodes[SCRATCH_NODES];
    size_t problems; /* errors in the logs of the nodes, and exits */
};

/* Writes the settings, and formats the controller with metadata made from `image`. Partitions that
 * `image` does not assign to the broker are removed from `sampled`. */
void scratch_format(struct scratch *s, const struct metadata_image *image, struct parts *sampled);

void scratch_start(struct scratch *s, enum scratch_role role);

/* Asks the node to stop; scratch_check() notices when it has. */
void scratch_stop(struct scratch *s, enum scratch_role role);

/* Turns new errors in the nodes' logs, and exits with a failure, into findings. False: there have
 * been some. The command ends if the scratch disk is full, since nothing can be concluded then. */
bool scratch_check(struct scratch *s);

#endif
