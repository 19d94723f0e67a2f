/* Renames a first segment whose name claims offsets that it does not have.
 *
 * A recall lowers the log start to the base of the first segment (prefix.h), and downloads only
 * what lies below. Up to release 0.4.0, a move between log directories could leave a first segment
 * whose batches begin far above its base. The offsets in between would be lost. */
#ifndef STORE_REBASE_H
#define STORE_REBASE_H

#include "store/log/log_private.h"

/* Before recovery: raises the base of the first segment to its first batch, but not above
 * `log_start`. ERR_EXISTS: it was renamed, so the log must be opened again. */
enum err log_rebase_first(struct store_log *log, int64_t log_start) MUST_USE;

#endif
