/* Why a call on a file failed, for people. */
#ifndef STORE_CAUSE_H
#define STORE_CAUSE_H

#include "store/fs/fs.h"

/* Like err_text(), but ERR_IO does not blame the disk for a wrong path or a missing permission.
 * It reads errno, so call it right after the failure. */
const char *store_cause(enum err e);

/* The reason to report for a failure in `dir`: `reason`, unless this process may not write there.
 * Then it is a sentence in `out` that names the owner. */
const char *store_cause_in(const struct store_fs *fs, const char *dir, const char *reason,
                           struct store_error *out);

#endif
