/* A plan while it is made: what plan.c shares with the files of its steps. */
#ifndef CLI_COMMANDS_RUN_DRAFT_H
#define CLI_COMMANDS_RUN_DRAFT_H

#include "cli/commands/run/container.h"

#define RUN_SETTINGS_FILE "/mnt/shared/config/server.properties"

struct run_draft {
    const struct run_container *container;
    struct run_plan *plan;
    struct arena *arena;
    struct buf *why;
    bool is_bitnami; /* the container is written for Bitnami's image */
    /* KAFKA_ variables that are no settings, under the names that they would have as settings. */
    struct settings_lines other_variables;
};

/* The value of a variable; NULL if it is not set or empty. */
const char *run_draft_variable(const struct run_draft *d, const char *name);

/* The value of a setting so far; NULL if it is not set or empty. */
const char *run_draft_get(const struct run_draft *d, const char *name);

void run_draft_set(struct run_draft *d, const char *name, const char *value, const char *origin);

/* Sets it unless it has a value. */
void run_draft_default(struct run_draft *d, const char *name, const char *value);

/* Sets it to a value with the escapes of a properties file, into which the other images copy it.
 * Unlike there, a line break is a part of the value. Errors: ERR_CONFIG. */
enum err run_draft_set_escaped(struct run_draft *d, const char *name, const char *value,
                               const char *origin) MUST_USE;

/* The text of a file without the line breaks at its end. Errors: ERR_CONFIG; `origin` is named. */
enum err run_draft_read(struct run_draft *d, const char *path, const char *origin,
                        const char **out) MUST_USE;

bool run_draft_exists(const struct run_draft *d, const char *path);

static inline bool begins(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

#endif
