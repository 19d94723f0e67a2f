/* Files of offsets: lines "topic,partition,offset" or "group,topic,partition,offset". */
#ifndef CLI_FORMATS_RESET_CSV_H
#define CLI_FORMATS_RESET_CSV_H

#include "cli/client/admin/reset.h"

/* Reads them as spreadsheets save them, too: with semicolons or tabs, blanks around the fields,
 * empty lines and columns, and above the first row a header or a title. All rows need their group
 * if `with_groups`, or if one has it. Errors: INVALID_REQUEST with a sentence
 * in `why` that names the line. Pure. */
enum err reset_read_csv(struct slice text, bool with_groups, struct arena *arena,
                        struct reset_rows *out, struct buf *why) MUST_USE;

/* Does any row apply to the group? */
bool reset_csv_has_group(const struct reset_rows *rows, struct slice group);

/* A line; the group may be null. */
void reset_put_csv(const struct reset_row *row, struct slice group, struct buf *out);

#endif
