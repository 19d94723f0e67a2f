/* The JSON of the guard, for the znode that is written together with it. */
#ifndef MIGRATE_GUARD_PRIVATE_H
#define MIGRATE_GUARD_PRIVATE_H

#include <jansson.h>

#include "migrate/guard.h"

struct migrate_ids guard_read_ids(const json_t *array, struct arena *arena);
json_t *guard_ids_json(const struct migrate_ids *ids);
json_t *guard_text_json(struct slice text); /* null for the null slice, and for invalid UTF-8 */

/* The caller frees the text. */
char *guard_encode(const struct migrate_guard *guard);

#endif
