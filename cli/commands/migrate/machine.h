/* One broker's machine in `craft migrate run` and in its rollback: its two services, its log
 * directories, and its view of what the machines have agreed on (migrate/cutover.h). */
#ifndef CLI_COMMANDS_MIGRATE_MACHINE_H
#define CLI_COMMANDS_MIGRATE_MACHINE_H

#include "cli/commands/migrate/handover.h"
#include "cli/commands/migrate/remote.h"
#include "cli/commands/migrate/service.h"

#define MACHINE_UNIT_OPTION ARGS_TEXT("kafka-unit", "NAME", "Apache Kafka's unit; default: kafka")

#define MACHINE_SERVICE_OPTIONS \
    REMOTE_CONFIG_OPTION, MACHINE_UNIT_OPTION, \
        ARGS_TEXT("stop-kafka", "COMMAND", "with --start-kafka, in place of a unit"), \
        ARGS_TEXT("start-kafka", "COMMAND", "it must return once the broker is launched"), \
        ARGS_TEXT("stop-craft", "COMMAND", "with --start-craft, in place of craft-broker@ID"), \
        ARGS_TEXT("start-craft", "COMMAND", "it must return once the broker is launched"), \
        ARGS_TEXT("user", "NAME", \
                  "the user that craft runs as, who gets the log directories;\n" \
                  "default: craft with the unit, no change with --start-craft"), \
        ARGS_TEXT("kafka-user", "NAME", \
                  "Apache Kafka's user, for a broker whose disks are new since the cutover")

#define MACHINE_OPTIONS \
    MACHINE_SERVICE_OPTIONS, \
        ARGS_NUMBER("give-up-after", "SECONDS", 1, 86400, \
                    "the time from the stop to the decision, and for Apache Kafka to\n" \
                    "start again; default: 60"), \
        ARGS_TEXT("absent", "ID", "a broker that is down and is not waited for; may be repeated")

#define MACHINE_NO_CRAFT "craft-broker is not running: see its log"

struct machine {
    struct migration *m;
    struct cli *cli;
    int32_t id; /* of its broker */
    char *const *dirs;
    struct service kafka;
    struct service craft;
    const struct passwd *user; /* NULL: the owner stays */
    struct migrate_ids absent;
    int64_t timeout_ms; /* of --give-up-after */
    struct remote remote;
    struct migrate_cutover cutover;
    struct migrate_view view;
    struct migrate_ids started; /* the controllers that have left the waiting stage */
    bool has_compared;          /* this command found that the settings of both brokers agree */
    bool can_start;             /* craft's user could, with the new settings */
    const char *step;           /* that lines of progress begin with */

    /* Private. */
    struct passwd user_entry;
    int64_t began_ms;
    const char *said; /* the last line of progress */
};

/* After migration_read(). Reads the options, checks the units, and reads the cutover. */
void machine_open(struct migration *m, struct machine *out);
void machine_close(struct machine *machine);

/* The names of the two units. */
const char *machine_kafka_unit(struct cli *cli);
const char *machine_craft_unit(struct cli *cli, int32_t id);

/* For SIGPIPE and SIGHUP: a terminal that goes away must not leave the cluster stopped. */
void machine_ignore_signal(int number);

/* Prints a line of progress, unless it repeats the last one. */
void machine_say(struct machine *machine, const char *step, const char *fmt, ...) PRINTF_LIKE(3, 4);

/* "broker 1", "brokers 1 and 2"; valid until the cutover is read again. */
const char *machine_brokers_text(struct machine *machine, const struct migrate_ids *ids);

/* The interval at which everything is polled. */
void machine_pause(void);

/* ---- ZooKeeper ----
 * These wait for as long as it cannot be reached, since no machine may decide alone. */

/* The command ends if a guard of another migration is there. */
void machine_read_cutover(struct machine *machine);

/* False: the write may not have happened. */
bool machine_write_cutover(struct machine *machine);

/* migrate_zookeeper_glance(). */
void machine_glance(struct machine *machine, struct migrate_tree *tree);

/* migration_read(), with its findings in place of the earlier ones. */
void machine_read_tree(struct machine *machine);

/* The brokers with replicas in that image, and those of `running`, but for the absent ones. The
 * command ends if an absent one is running. */
struct migrate_ids machine_wanted(struct machine *machine, const struct metadata_image *image,
                                  const struct migrate_ids *running);

/* ---- the broker ----
 * The actions of migrate/protocol/member.h on this machine. Errors have a sentence in cli->why. */

enum err machine_mark(struct machine *machine) MUST_USE;
enum err machine_disable_kafka(struct machine *machine) MUST_USE;
enum err machine_stop_kafka(struct machine *machine) MUST_USE;
enum err machine_start_craft(struct machine *machine) MUST_USE;
enum err machine_enable_craft(struct machine *machine) MUST_USE;
enum err machine_stop_craft(struct machine *machine) MUST_USE;
enum err machine_disable_craft(struct machine *machine) MUST_USE;
enum err machine_finish_stop(struct machine *machine) MUST_USE;
enum err machine_restore_dirs(struct machine *machine) MUST_USE;
enum err machine_start_kafka(struct machine *machine) MUST_USE;
enum err machine_enable_kafka(struct machine *machine) MUST_USE;
enum err machine_await_kafka(struct machine *machine) MUST_USE;
enum err machine_unmark(struct machine *machine) MUST_USE;

/* Whether the marker still shows that the settings were compared. An interrupted way back leaves it
 * behind, so unless craft has the directories, neither broker's file may have changed since. */
bool machine_has_valid_mark(const struct machine *machine);

#endif
