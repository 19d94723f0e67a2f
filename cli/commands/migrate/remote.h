/* The controllers of a migration, over the network (daemon/migration.h).
 *
 * The command connects and authenticates as a node of craft does, with that node's settings. Each
 * call makes one attempt of a few seconds; after an error cli->why has a sentence. */
#ifndef CLI_COMMANDS_MIGRATE_REMOTE_H
#define CLI_COMMANDS_MIGRATE_REMOTE_H

#include "cli/commands/migrate/controllers.h"
#include "daemon/migration.h"

#define REMOTE_CONFIG_DIR "/etc/craft"
#define REMOTE_CONFIG_OPTION \
    ARGS_TEXT("config", "FILE", \
              "this machine's settings of craft, for the controllers' addresses and\n" \
              "credentials; default: /etc/craft/broker-ID.properties")

/* How a node with certain settings connects to a listener. */
struct remote_security {
    const struct net_security *net;
    struct net_loop *loop;
    struct daemon_secure *secure;
    const char *listener;
    struct settings *settings; /* NULL, or those of running_security(), which the fini frees */
};

/* The settings are borrowed. Errors: CONFIG, with a sentence in `why`; the fini is still due. */
enum err remote_security_init(struct remote_security *out, const struct settings *settings,
                              const char *listener, struct buf *why) MUST_USE;
void remote_security_fini(struct remote_security *security);

struct remote {
    struct migration *m;
    const char *file;
    struct settings *settings;
    struct metadata_quorum_address *controllers;
    int count;
    struct slice voters;     /* controller.quorum.voters; empty: there are no static voters */
    struct slice cluster_id; /* by ZooKeeper; without that the caller sets it */
    struct slice attempt;    /* set by the caller */
    int64_t token;           /* the same; of ROLL_BACK and RESUME */
    struct remote_security security;
};

/* Where `plan --write DIR` puts the settings of that broker. */
const char *remote_broker_file(struct migration *m, const char *dir, int32_t id);

/* The file of --config, or the default for the first --broker; NULL: neither is given. */
const char *remote_config_file(struct migration *m);

/* Returns the options with which a printed command reaches the broker at `address`, as a node with
 * these settings does. Without a `file` they name craft's on this machine, or else Kafka's. */
const char *const *remote_broker_connection(struct migration *m, const struct settings *settings,
                                            struct metadata_address address, const char *file);

/* After migration_read(). Settings that cannot be used end the command. Sets cli->client, which
 * uses `out` until it is closed or the process exits. */
void remote_open(struct migration *m, const char *file, struct remote *out);
void remote_close(struct remote *remote);

/* ---- each controller ---- */

/* That every controller waits for the copy. One that still has the log of a migration that was
 * rolled back is reset, so no guard may exist. */
enum err remote_check_waiting(struct remote *remote) MUST_USE;

/* That every controller is accepted by all others, so that they will form a quorum. */
enum err remote_probe(struct remote *remote) MUST_USE;

enum err remote_store(struct remote *remote, const struct metadata_image *image) MUST_USE;

/* Starts the controllers that are not in `started`, beginning with the one at `first`, and adds
 * those that have left the waiting stage. cli->why says why one has not. */
void remote_start(struct remote *remote, size_t first, struct migrate_ids *started);

/* Lets the controllers wait again after a rollback, as far as they can be reached. */
void remote_reset(struct remote *remote);

/* ---- the active controller ---- */

/* FINALIZE, ROLL_BACK or RESUME. ERR_INVALID_REQUEST: refused for good. */
enum err remote_decide(struct remote *remote, enum daemon_migrate_action action) MUST_USE;

/* The same with the response, which is also set with ERR_INVALID_REQUEST. */
enum err remote_order(struct remote *remote, enum daemon_migrate_action action, int32_t broker_id,
                      const struct wire_migrate_response **out) MUST_USE;

/* Ends the command if the quorum responds and is in charge, while ZooKeeper shows no sign of that,
 * as after a restore. */
void remote_need_current_zookeeper(struct remote *remote);

/* The same with a remote of its own, if this machine has settings for one. */
void remote_check_zookeeper(struct migration *m);

/* Appends the options with which another command reaches the controllers. They name all of them,
 * since any may be the one that is down. */
void remote_put_connection(const struct remote *remote, struct buf *out);

/* Raises kraft.version to 1, so that a controller that loses its disk can be replaced. It may be at
 * 1 already. That needs all voters; after a failure cli->why has lines that say what to do. */
enum err remote_make_voters_dynamic(struct remote *remote) MUST_USE;

/* The same for each command that gives a broker to craft. A failure is only a warning. */
void remote_prepare_voters(struct remote *remote);

/* If not, cli->why says what is missing. */
bool remote_serves(struct remote *remote, int32_t broker_id);

/* Fetches the committed log. The caller owns one reference of out->image. */
enum err remote_fetch(struct remote *remote, struct local_controller *out) MUST_USE;

/* Says what a controller waits for before it votes, if one that responds does. */
void remote_say_awaited(struct remote *remote);

/* For a command that needs the log on any machine: opens a remote if this machine has settings for
 * it and a guard exists, and puts the quorum's log in front of the local ones. A quorum that
 * cannot be reached is reported on stderr. NULL: none was opened. */
struct remote *remote_add_log(struct migration *m, struct local_controllers *all);

#endif
