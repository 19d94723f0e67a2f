/* The positions of a group shard's share groups, for its backup and its restore. They are read
 * from and written to the share coordinators, so that one object has all of a group. */
#ifndef BROKER_COORDINATOR_SHARE_OFFSETS_H
#define BROKER_COORDINATOR_SHARE_OFFSETS_H

#include "broker/coordinator/share_ask.h"
#include "broker/group/records.h"

struct share_position {
    int64_t start_offset;
    struct slice finished; /* see proto/kafka/share_finished.h */
};

struct share_offset {
    struct share_ask ask; /* has the key */
    struct share_position position;
    struct share_offsets *owner;
};

/* The owner sets the first three members, and zeroes the rest. */
struct share_offsets {
    struct broker *broker;
    void (*done)(void *arg, enum err e);
    void *arg;

    struct arena arena;
    struct share_offset *items;
    size_t count;
    size_t waiting;
    enum err error;
};

/* Copies its arguments. A partition that the image lacks is left out. */
void share_offsets_add(struct share_offsets *offsets, struct share_key key,
                       struct share_position position);

/* Sorts the items by key, and reads (SHARE_CALL_SUMMARY) or writes (SHARE_CALL_INITIALIZE) their
 * positions. Without items `done` is called at once. */
void share_offsets_call(struct share_offsets *offsets, enum share_call call);

/* After a call: the position of the key, or offset 0. A read that fails leaves it as it was. */
struct share_position share_offsets_get(const struct share_offsets *offsets, struct share_key key);

/* The records of the group whose items begin at `at`. Returns where the next group begins. */
size_t share_offsets_records(const struct share_offsets *offsets, size_t at, struct arena *arena,
                             struct shard_record out[GROUP_SHARE_RECORDS]);

/* Cancels the calls, and frees the items. */
void share_offsets_clear(struct share_offsets *offsets);

#endif
