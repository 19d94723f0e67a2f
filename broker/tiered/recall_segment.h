/* One remote segment on its way in front of a replica's log: downloaded, checked and written on a
 * thread, and added on the main loop. */
#ifndef BROKER_TIERED_RECALL_SEGMENT_H
#define BROKER_TIERED_RECALL_SEGMENT_H

#include "broker/replica/replica.h"
#include "remote/remote.h"

struct recall_segment;

/* All is copied. */
struct recall_source {
    struct remote_segment segment; /* with the offset below the log's base */
    const struct remote_footer *footer;
    const struct remote_footer *footer_before; /* NULL: it is the oldest one */
};

/* ERR_NONE also if the log has changed meanwhile, and nothing was added. ERR_NO_SPACE: the disk
 * would be left too full. Other errors are those of the store and the disk. */
typedef void recall_segment_fn(void *arg, enum err e);

/* The replica is online, and the broker has a store. `done` is called once, later. */
struct recall_segment *recall_segment_new(struct replica *r, const struct recall_source *source,
                                          recall_segment_fn *done, void *arg);

/* At any time; `done` is not called afterwards. NULL is allowed. */
void recall_segment_free(struct recall_segment *s);

#endif
