/* The controllers of a migration, over the network (daemon/migration.h).
 *
 * The command connects and authenticates as a node of craft does, with that node's settings. Each
 * call makes one attempt of a few seconds; after an error cli->why has a sentence. */
#ifndef CLI_COMMANDS_MIGRATE_REMOTE_H
#define CLI_COMMANDS_MIGRATE_REMOTE_H

#include "cli/commands/migrate/controllers.h"
#include "daemon/migration.h"

#define REMOTE_CONFIG_OPTION \
    ARGS_TEXT("config", "FILE", \
              "this machine's settings of craft, for the controllers' addresses and\n" \
              "credentials; default: /etc/craft/broker-ID.properties")

struct remote {
    struct migration *m;
    const char *file;
    struct settings *settings;
    struct metadata_quorum_address *controllers;
    int count;
    struct slice voters;     /* controller.quorum.voters; empty: there are no static voters */
    struct slice cluster_id; /* by ZooKeeper */
    struct slice attempt;    /* set by the caller */
    struct net_loop *loop;
    struct daemon_secure *secure;
};

/* The file of --config, or the default for the first --broker; NULL: neither is given. */
const char *remote_config_file(struct migration *m);

/* After migration_read(). Settings that cannot be used end the command. Sets cli->client, which
 * uses `out` until the process exits. */
void remote_open(struct migration *m, const char *file, struct remote *out);

/* ---- each controller ---- */

/* That every controller waits for the copy. One that still has the log of a migration that was
 * rolled back is reset, so no guard may exist. */
enum err remote_check_waiting(struct remote *remote) MUST_USE;

enum err remote_store(struct remote *remote, const struct metadata_image *image) MUST_USE;

/* Starts the controllers that are not in `started`, beginning with the one at `first`, and adds
 * those that have left the waiting stage. */
void remote_start(struct remote *remote, size_t first, struct migrate_ids *started);

/* Lets the controllers wait again after a rollback, as far as they can be reached. */
void remote_reset(struct remote *remote);

/* ---- the active controller ---- */

/* FINALIZE or ROLL_BACK. ERR_INVALID_REQUEST: refused for good. */
enum err remote_decide(struct remote *remote, enum daemon_migrate_action action) MUST_USE;

bool remote_serves(struct remote *remote, int32_t broker_id);

/* Fetches the committed log. The caller owns one reference of out->image. */
enum err remote_fetch(struct remote *remote, struct local_controller *out) MUST_USE;

/* For a command that needs the log on any machine: opens a remote if this machine has settings for
 * it and a guard exists, and puts the quorum's log in front of the local ones. A quorum that
 * cannot be reached is reported on stderr. NULL: none was opened. */
struct remote *remote_add_log(struct migration *m, struct local_controllers *all);

#endif
