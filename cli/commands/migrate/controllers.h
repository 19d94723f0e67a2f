/* The controllers of a migration that are on this machine, and their metadata logs. */
#ifndef CLI_COMMANDS_MIGRATE_CONTROLLERS_H
#define CLI_COMMANDS_MIGRATE_CONTROLLERS_H

#include "cli/commands/migrate/migration.h"

#define MIGRATION_CONTROLLER_OPTION \
    ARGS_TEXT("controller", "FILE", \
              "the settings of a controller of craft whose directories are on this\n" \
              "machine; may be repeated")

struct local_controller {
    const char *file;
    const char *dir;
    struct settings *settings;
    struct metadata_image *image; /* at the end of its log, which may not be committed */
    struct migrate_log_end end;
    struct node_survey_voters voters;
};

struct local_controllers {
    struct local_controller *items; /* the newest log first */
    size_t count;
};

/* Reads those of --controller, or else of the state. One whose settings file is not on this machine
 * or whose directory is not formatted is left out. A log of another cluster ends the command. */
struct local_controllers controllers_read(struct migration *m);
void controllers_fini(struct local_controllers *all);

/* Fills `image` and `end` from `dir`, for a log that has no settings file. */
void controller_read_log(struct migration *m, struct local_controller *c);

/* Whether the log is still as `craft migrate copy` wrote it. */
static inline bool controller_is_unused(const struct migrate_log_end *end)
{
    return end->offset <= MIGRATE_END_OFFSET;
}

/* Whether the log is left from an earlier attempt, after which Apache Kafka went on. */
bool controller_is_stale(const struct migration *m, const struct local_controller *c);

/* The metadata that the log began with; one reference is the caller's. */
struct metadata_image *controller_first_image(struct migration *m,
                                              const struct local_controller *c);

/* The newest log; the command ends if there is none. */
const struct local_controller *controllers_newest(struct migration *m,
                                                  const struct local_controllers *all);

/* The command ends if a broker of this migration has been started with craft, as far as the
 * directories on this machine show it, or if the migration is finalized or being rolled back. */
void controllers_need_unserved(struct migration *m, const struct local_controllers *all);

/* The same as a sentence that says what to do; NULL: nothing of that. */
const char *controllers_served(struct migration *m, const struct local_controllers *all);

#endif
