/* What Bitnami's image makes of its variables for TLS and SASL. Its default users and passwords
 * are public, so they do not exist here. */
#ifndef CLI_COMMANDS_RUN_BITNAMI_H
#define CLI_COMMANDS_RUN_BITNAMI_H

#include "cli/commands/run/draft.h"

/* Whether the variable is one of these, or of the image's others that are no settings. */
bool run_bitnami_has_variable(const char *name);

/* The value of NAME, or the text of the file NAME_FILE; NULL: neither. Errors: ERR_CONFIG. */
enum err run_bitnami_variable(struct run_draft *d, const char *name, const char **out) MUST_USE;

/* A file of its settings directory. One in the volume hides one in the image. */
const char *run_bitnami_path(struct run_draft *d, const char *name);

/* Adds key stores, JAAS entries and the users of SCRAM for the listeners that need them. Settings
 * that were given stay. Errors: ERR_CONFIG. */
enum err run_bitnami_secure(struct run_draft *d) MUST_USE;

#endif
