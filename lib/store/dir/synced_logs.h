/* The removal of a log directory's STORE_SYNCED_LOGS_FILE, after which its next broker does not
 * tell the controller that a crash has taken nothing from its logs. */
#ifndef STORE_DIR_SYNCED_LOGS_H
#define STORE_DIR_SYNCED_LOGS_H

#include "store/fs/fs.h"

/* Durably. `inside` is the path of any entry of that log directory, such as a log. */
enum err store_synced_logs_remove(const struct store_fs *fs, const char *inside) MUST_USE;

#endif
