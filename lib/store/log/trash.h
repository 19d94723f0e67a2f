/* Freeing a log's deleted files when somebody waits for their space. */
#ifndef STORE_TRASH_H
#define STORE_TRASH_H

#include "store/log/log.h"

/* store_trash_empty(), and a sync of the log's directory: a file system may keep the blocks of an
 * unlinked file until the unlink is durable. */
void store_trash_empty_durably(struct store_trash *trash);

#endif
