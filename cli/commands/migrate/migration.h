/* craft migrate: what its commands share. */
#ifndef CLI_COMMANDS_MIGRATE_MIGRATION_H
#define CLI_COMMANDS_MIGRATE_MIGRATION_H

#include "cli/frame/cli.h"
#include "migrate/migrate.h"

/* The migration that the options and its state file name. */
struct migration {
    struct cli *cli;
    const char *dir; /* of the state */
    struct migrate_state state;
    struct migrate_broker *brokers; /* whose settings files are on this machine */
    size_t broker_count;
    struct migrate_broker config;    /* of --zookeeper-config; its directories are not here */
    struct migrate_broker **sources; /* that one, if there is one, then the brokers */
    size_t source_count;
    /* This machine has no state of a migration under way, and the options name a ZooKeeper: the
     * migration is the one that guards it. */
    bool is_joining;
    bool is_rolling;    /* the command is for a rolling migration */
    bool plans_rolling; /* see migrate_image_options */
    struct migrate_credentials credentials;
    const char *connect; /* of the ZooKeeper, or NULL */
    struct migrate_zookeeper *zookeeper;
    struct migrate_tree tree;
    struct metadata_image *image; /* what the tree says; NULL: no cluster */
    struct migrate_guard guard;
    struct migrate_tree guard_tree; /* that it was read from, if not `tree` */
    struct migrate_findings findings;
    const char **skipped; /* of `rollback --skip`, with NULL at the end; or NULL */
};

#define MIGRATION_STATE_OPTION \
    ARGS_TEXT("state", "DIR", "where the migration's progress is saved;\ndefault: craft-migration")

#define MIGRATION_SOURCE_OPTIONS \
    ARGS_TEXT("broker", "FILE", \
              "the server.properties of a broker whose log directories are on this\n" \
              "machine; may be repeated"), \
        ARGS_TEXT("override", "NAME=VALUE", "as Apache Kafka is started with; may be repeated"), \
        ARGS_TEXT("zookeeper", "HOST:PORT,…/PATH", "default: zookeeper.connect of the brokers"), \
        ARGS_TEXT("zookeeper-config", "FILE", \
                  "the server.properties of a broker on another machine, for\n" \
                  "zookeeper.connect, zookeeper.ssl.* and password.encoder.secret"), \
        ARGS_TEXT("jaas", "FILE", \
                  "the brokers' JAAS file, whose section Client authenticates at ZooKeeper;\n" \
                  "default: the one that KAFKA_OPTS names"), \
        ARGS_TEXT("zookeeper-login", "FILE", \
                  "has user:password for ZooKeeper's scheme digest, which is not SASL"), \
        ARGS_TEXT("tree", "FILE", "read a saved dump instead of ZooKeeper")

#define MIGRATION_IGNORE_OPTION \
    ARGS_TEXT("ignore", "NAME", "continue without this setting and its effect; may be repeated")

/* Of commands that ask no cluster: those have a --timeout of their own. */
#define MIGRATION_TIMEOUT_OPTION \
    ARGS_NUMBER("timeout", "SECONDS", 1, 86400, "how long to wait for ZooKeeper; default: 10")

/* Whether an option says where ZooKeeper is. */
bool migration_names_zookeeper(const struct cli *cli);

/* The names of --ignore, separated by commas. */
const char *migration_ignored(struct migration *m);

/* Adds the findings of migrate/tree/support.h. */
void migration_check_support(struct migration *m);

/* Reads the state. */
void migration_begin(struct cli *cli, struct migration *m);

/* In place of that, for a command that keeps no state. */
void migration_join(struct cli *cli, struct migration *m);

/* The whole path of a file, so that the state is good from anywhere. */
struct slice migration_path(struct cli *cli, const char *file);

/* The file of that option, which the state then remembers; or else the remembered one, if it is on
 * this machine; or else NULL. */
const char *migration_file(struct migration *m, const char *option, struct slice *remembered);

/* The same for --controller, which may be repeated; NULL at the end. */
const char **migration_controller_files(struct migration *m);

/* Is it a file with craft.migration.rolling=true? Only craft writes those. `file` may be NULL. */
bool migration_says_rolling(struct cli *cli, const char *file);

/* Reads the settings of the brokers that the options name, or else the state. */
void migration_read_brokers(struct migration *m);

/* Reads the tree, again if need be, and what a cluster of craft begins with. */
void migration_read(struct migration *m);
enum err migration_try_read(struct migration *m) MUST_USE; /* errors: a sentence in cli->why */

/* migrate_image() of another tree, with this migration's options. */
struct metadata_image *migration_image(struct migration *m, const struct migrate_tree *tree,
                                       struct migrate_findings *findings);

/* In place of what was found until then: what Apache Kafka's own migration to KRaft would stumble
 * over. Running brokers are asked for their release. */
void migration_check_online(struct migration *m);

/* Writes the state with that stage, unless this machine has none. */
void migration_enter(struct migration *m, enum migrate_stage stage);

/* Saves the tree beside the state. */
void migration_keep_tree(struct migration *m);

/* Whether Apache Kafka has elected a controller since the tree was saved, or that is not known. */
bool migration_kafka_has_run(struct migration *m);

/* Whether controllers follow this ZooKeeper, or have done so. The second ends the command then. */
bool migration_rolling_has_begun(const struct migration *m);
void migration_need_no_rolling(const struct migration *m);

/* The command ends unless the tree is of this migration's cluster, and no other holds it. */
void migration_need_own(struct migration *m);

/* The command ends unless this migration's guard is there. */
void migration_need_guard(struct migration *m);

/* Reads the guard again, which must be there. */
void migration_read_guard(struct migration *m);

/* Writes m->guard. False: another machine has changed it, and it has been read again. */
bool migration_update_guard(struct migration *m);

/* The command ends unless the migration is in that stage, or is being joined; it says what comes
 * first. */
void migration_need_stage(struct migration *m, enum migrate_stage stage);

/* The settings file of a controller, which the command cannot do without. */
struct settings *migration_controller(struct migration *m, const char *file);
int32_t migration_controller_id(struct migration *m, const char *file);

/* Frees everything and ends the session. */
void migration_end(struct migration *m);

/* Prints findings of that severity under a title; returns how many there are. */
size_t migration_print(const struct migrate_findings *findings, enum migrate_severity severity,
                       const char *title, struct buf *out);

/* All of them; json_decref() it. */
json_t *migration_findings_json(const struct migrate_findings *findings);

/* The command ends if something stands in the way. */
void migration_need_clear(struct migration *m);

/* The same as ERR_INVALID_REQUEST, with the list in cli->why. */
enum err migration_check_clear(struct migration *m) MUST_USE;

/* Turns the sentence in cli->why into a MIGRATE_STOP. */
void migration_find_why(struct migration *m, const char *about);

/* Ids as "1, 2 and 3". */
const char *migration_ids(struct migration *m, const int32_t *ids, size_t count);

#endif
