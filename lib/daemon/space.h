/* Whether the disk of a directory is full. It is a state that the node enters and leaves by itself.
 *
 * A thread checks the directory every second and keeps its reserve (store/fs/disk_reserve.h). Each
 * change of the state is logged once. Everything here is called on the main loop. */
#ifndef DAEMON_SPACE_H
#define DAEMON_SPACE_H

#include "net/net.h"
#include "store/store.h"

struct daemon_space;
struct settings;

/* Makes `fs` use the reserves of these directories. `dirs` ends with NULL and outlives `fs`. */
void daemon_space_use_reserves(struct store_fs *fs, const struct settings *settings,
                               const char *const *dirs);

/* All of it outlives the watch. */
struct daemon_space_options {
    struct net_loop *loop;
    const struct store_fs *fs;
    const struct log *log;
    const char *dir;
    net_fn *changed; /* `full` or, while it is full, `spare` has; not for the first state */
    void *arg;
};

/* Checks once before it returns: call it at the start, when the directory is locked. */
struct daemon_space *daemon_space_new(const struct daemon_space_options *options);

/* Waits for a check under way. NULL is allowed, here and below: a disk that is never full. */
void daemon_space_free(struct daemon_space *space);

/* A write of so many bytes (0: not known) has failed for lack of space: the disk is full from now
 * on. `changed` is called later, from the loop. */
void daemon_space_note_failure(struct daemon_space *space, size_t bytes);

/* While held, the disk counts as full and without a spare reserve, so no record is appended. */
void daemon_space_hold(struct daemon_space *space, bool held);

struct store_disk_state daemon_space_state(const struct daemon_space *space);

#endif
