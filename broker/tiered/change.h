/* A change of a partition's list of remote segments, made by its leader:
 *
 *     change = tiered_change_new(r, on_done, arg);
 *     tiered_change_put(change, &object, &segment);        // any number; on_done after each
 *     tiered_change_commit(change, &edit);                 // once; on_done
 *     tiered_change_free(change);
 *
 * Any number of changes may be open. They are committed one at a time, each on top of the pointer
 * of that moment. The sweep spares a change's objects until it is freed, and deletes them later
 * unless they were committed; it also deletes what a commit has dropped or replaced. */
#ifndef BROKER_TIERED_CHANGE_H
#define BROKER_TIERED_CHANGE_H

#include "broker/replica/replica.h"
#include "remote/upkeep/verify.h"

struct tiered_change;

/* A put or the commit has ended. Never called from within a tiered_change_…() call. After a commit
 * with ERR_NONE, `r->remote->pointer` is the new one. Errors: those of the store and of the
 * controller; ERR_BUSY: the edit no longer fits the list.
 *
 * When the leader epoch ends, it is called with ERR_NOT_LEADER_OR_FOLLOWER even if nothing is under
 * way. After that error the change must be freed during the call. */
typedef void tiered_change_fn(void *arg, enum err e);

/* `r->remote->leader` is not NULL. */
struct tiered_change *tiered_change_new(struct replica *r, tiered_change_fn *done, void *arg);

/* At any time; `done` is not called afterwards. A commit that was sent may still take effect. NULL
 * is allowed. */
void tiered_change_free(struct tiered_change *change);

/* Uploads a sealed segment, and gives it an id. Takes `*object` over. The broker has a store. */
void tiered_change_put(struct tiered_change *change, struct buf *object,
                       struct remote_segment *segment);

enum tiered_edit_kind {
    /* `segments` begin at the pointer's end; `end_epoch` is that of their last offset. */
    TIERED_EDIT_APPEND,
    /* `segments` replace those that cover the same range, and `offset` is the new cleaned_offset,
     * or −1. The range may begin with segments that retention has dropped meanwhile. */
    TIERED_EDIT_REPLACE,
    /* Records the damage of `report`, which may be none. Needs no store. */
    TIERED_EDIT_SET_DAMAGE,
    /* `segments` replace all those of the pointer of `report`. */
    TIERED_EDIT_REPAIR,
    /* Raises the log start to `offset`, at most the high watermark. Needs no store. */
    TIERED_EDIT_RAISE_START,
    /* Drops the segments that end at or below the log start. */
    TIERED_EDIT_DROP_PREFIX,
    /* Leaves an empty pointer at the local start, which becomes the log start. Needs no store. */
    TIERED_EDIT_DROP_ALL
};

struct tiered_edit {
    enum tiered_edit_kind kind;
    const struct remote_segment *segments; /* copied; neighbours meet */
    size_t count;
    int64_t offset;
    int32_t end_epoch;
    const struct remote_report *report; /* borrowed */
};

/* All puts have ended. */
void tiered_change_commit(struct tiered_change *change, const struct tiered_edit *edit);

#endif
