/* One broker's machine in `craft migrate run` and in its rollback: its two services, its log
 * directories, and its view of what the machines have agreed on (migrate/cutover.h).
 *
 * Every step can be repeated, and the next one follows from ZooKeeper, the directories' locks and
 * their marker (handover.h). So a command that was killed continues when it is run again. */
#ifndef CLI_COMMANDS_MIGRATE_MACHINE_H
#define CLI_COMMANDS_MIGRATE_MACHINE_H

#include "cli/commands/migrate/handover.h"
#include "cli/commands/migrate/remote.h"
#include "cli/commands/migrate/service.h"

#define MACHINE_OPTIONS \
    REMOTE_CONFIG_OPTION, ARGS_TEXT("kafka-unit", "NAME", "Apache Kafka's unit; default: kafka"), \
        ARGS_TEXT("stop-kafka", "COMMAND", "with --start-kafka, in place of a unit"), \
        ARGS_TEXT("start-kafka", "COMMAND", "it must return once the broker is launched"), \
        ARGS_TEXT("stop-craft", "COMMAND", "with --start-craft, in place of craft-broker@ID"), \
        ARGS_TEXT("start-craft", "COMMAND", "it must return once the broker is launched"), \
        ARGS_TEXT("user", "NAME", \
                  "the user that craft runs as, who gets the log directories;\n" \
                  "default: craft with the unit, no change with --start-craft"), \
        ARGS_NUMBER("give-up-after", "SECONDS", 1, 86400, \
                    "the time from the stop to the decision, and for Apache Kafka to\n" \
                    "start again; default: 60"), \
        ARGS_TEXT("absent", "ID", "a broker that is down and is not waited for; may be repeated")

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

    /* Private. */
    struct passwd user_entry;
    int64_t began_ms;
    const char *said; /* the last line of progress */
};

/* After migration_read(). Reads the options, checks the units, and reads the cutover. The command
 * ends if a guard of another migration is there, or if that of this one was removed by hand. */
void machine_open(struct migration *m, struct machine *out);
void machine_close(struct machine *machine);

/* For SIGPIPE and SIGHUP: a terminal that goes away must not leave the cluster stopped. */
void machine_ignore_signal(int number);

/* Prints a line of progress, unless it repeats the last one. */
void machine_say(struct machine *machine, const char *step, const char *fmt, ...) PRINTF_LIKE(3, 4);

/* "broker 1", "brokers 1 and 2": those of `all` that are not in `done`. NULL: there are none. */
const char *machine_missing(struct machine *machine, const struct migrate_ids *all,
                            const struct migrate_ids *done);

/* The interval at which everything is polled. */
void machine_pause(void);

/* ---- ZooKeeper ----
 * These wait for as long as it cannot be reached, since no machine may decide alone. */

void machine_read_cutover(struct machine *machine, const char *step);

/* Pauses, and reads the cutover again. */
void machine_wait(struct machine *machine, const char *step);

/* Writes the cutover and reads it again. False: the write may not have happened. */
bool machine_write_cutover(struct machine *machine, const char *step);

/* migration_read(), with its findings in place of the earlier ones. */
void machine_read_tree(struct machine *machine, const char *step);

/* The barrier, in the present phase. A machine that joins clears `ready`, and the others add
 * themselves again, so that a command that has died does not count. When all of `wanted` are
 * ready, the last one calls `begin` to change the phase in the same write. Returns when the phase
 * has changed. */
void machine_gather(struct machine *machine, const struct migrate_ids *wanted,
                    void (*begin)(struct machine *machine));

/* The brokers with replicas in that image, and those of `running`, but for the absent ones. The
 * command ends if an absent one is running. */
struct migrate_ids machine_wanted(struct machine *machine, const struct metadata_image *image,
                                  const struct migrate_ids *running);

/* ---- the broker ---- */

/* Runs the stop command. Its failure counts only while that broker holds the directories. */
enum err machine_stop(struct machine *machine, enum handover_holder whom) MUST_USE;

/* Stops craft and waits until it has exited, or the command ends. */
void machine_stop_craft(struct machine *machine, const char *step);

/* Decides against craft, unless the decision has been made. */
void machine_abort(struct machine *machine, const char *step, const char *reason);

/* Whether the decision was for craft, and no rollback has ended since. */
bool machine_is_for_craft(const struct machine *machine);

/* After a decision against craft, or a rollback: undoes all that was done on this machine, starts
 * Apache Kafka, waits until it has registered, and sees to it that the guard is gone; or the
 * command ends. */
void machine_return_to_kafka(struct machine *machine);

#endif
