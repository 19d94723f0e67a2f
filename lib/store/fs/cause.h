/* Why a call on a file failed, for people. */
#ifndef STORE_CAUSE_H
#define STORE_CAUSE_H

#include "base/err.h"

/* Like err_text(), but ERR_IO does not blame the disk for a wrong path or a missing permission.
 * It reads errno, so call it right after the failure. */
const char *store_cause(enum err e);

#endif
