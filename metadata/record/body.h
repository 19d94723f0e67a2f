/* Copying, comparing and changing the body of a record by its table (fields.h). */
#ifndef METADATA_RECORD_BODY_H
#define METADATA_RECORD_BODY_H

#include "metadata/record/fields.h"

/* Allocates `head` zeroed bytes (mem_free()), followed by copies of the body's texts and lists, and
 * makes the body point to the copies. Texts end with a NUL; a null one that is not `nullable`
 * becomes empty, as in the log. A struct metadata_since is not copied. */
void *metadata_body_keep(enum metadata_record_type type, void *body, size_t head);

bool metadata_body_equal(enum metadata_record_type type, const void *a, const void *b);

/* Copies the fields of a change that have `sets` into the body that it changes, which then borrows
 * them. Those that are absent or at their default are skipped, but a list without `has` never is.
 */
void metadata_body_apply(enum metadata_record_type type, const void *change, void *body);

#endif
