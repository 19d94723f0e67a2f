/* Which brokers have replicas, and which of them serve with craft. */
#ifndef CLI_COMMANDS_MIGRATE_MOVED_H
#define CLI_COMMANDS_MIGRATE_MOVED_H

#include "cli/commands/migrate/migration.h"

struct moved_broker {
    int32_t id;
    const char *state; /* "serves", or why not */
    bool serves;
};

struct moved {
    struct moved_broker *brokers; /* by id, in the command's arena */
    size_t count;
    size_t serving;
};

/* `image` is from the log of a controller. */
void moved_take(struct migration *m, const struct metadata_image *image, struct moved *out);

/* A line for each of them. */
void moved_print(const struct moved *moved, struct buf *out);

#endif
