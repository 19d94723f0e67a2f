/* Properties of Kafka's clients: of a file, and "name=value" of the command line, which goes
 * before. */
#ifndef CLI_KAFKA_PROPERTIES_H
#define CLI_KAFKA_PROPERTIES_H

#include "cli/kafka/tool.h"
#include "metadata/settings/lines.h"

struct properties {
    struct cli *cli; /* its arena has the texts */
    struct settings_lines lines;
};

/* What makes no sense is told by tool_fail(). */

/* Adds what the file of `option` says, if that was given. */
void properties_add_file(struct properties *p, const char *option);

/* Adds the pairs that `option` was given with; one without "=" has an empty value. */
void properties_add_pairs(struct properties *p, const char *option);

/* Adds one; NULL or an empty text: nothing. */
void properties_add_value(struct properties *p, const char *name, const char *value);

/* The value that was added last; `usual` if there is none. */
struct slice properties_get(const struct properties *p, const char *name, const char *usual);

/* The same as a text, or NULL, for struct client_properties; `arg` is the properties. */
const char *properties_text(void *arg, const char *name);

/* "true", whatever its case; `usual` if there is none. Anything else is false, as in Java. */
bool properties_is_true(const struct properties *p, const char *name, bool usual);

/* A number that is at least `min`; `usual` if there is none. */
int64_t properties_number(const struct properties *p, const char *name, int64_t min, int64_t usual);

/* For the properties of a client, when all are added. Replaces placeholders of config providers.
 * The properties may not ask for one of `refused`, names with NULL at the end; numbers and booleans
 * must be such. Protocols are looked at by client_open(). */
void properties_check(struct properties *p, const char *const *refused);

#endif
