/* Appends for tests that do not care what happens meanwhile: they run the loop until the end. */
#ifndef TESTS_UNIT_BROKER_TEST_APPENDING_H
#define TESTS_UNIT_BROKER_TEST_APPENDING_H

#include <check.h>

#include "broker/replica/log/append.h"
#include "tests/lib/wait.h"

struct appending {
    struct replica_append append;
    bool done;
    enum err result;
};

static inline void appending_done(struct replica_append *append, struct replica *r, enum err e)
{
    (void)r;
    struct appending *a = container_of(append, struct appending, append);
    a->done = true;
    a->result = e;
}

static inline enum err append_and_wait(struct replica *r, struct replica_append *append)
{
    struct appending a = {.append = *append};
    a.append.done = appending_done;
    TRY(replica_append(r, &a.append));
    WAIT_UNTIL(r->broker->loop, a.done);
    *append = a.append;
    return a.result;
}

/* `*end`: the offset behind the marker. */
static inline enum err append_marker_and_wait(struct replica *r,
                                              const struct replica_marker *marker, int64_t *end)
{
    struct replica_append append = {.kind = REPLICA_APPEND_MARKER, .acks = -1, .marker = marker};
    enum err e = append_and_wait(r, &append);
    *end = append.required_offset;
    return e;
}

/* Until the replica's queue is empty, or a job runs. */
static inline void wait_for_writes(struct replica *r)
{
    WAIT_UNTIL(r->broker->loop, replica_queue_first(r) == NULL || r->job != NULL);
}

#endif
