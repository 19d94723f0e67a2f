/* What lies beneath objects.h: single attempts, without retries, deadlines or queues.
 *
 * objects.c starts an attempt, and the backend fills in its outcome and calls
 * objects_attempt_done() on the attempt's loop, once, and never from within `start`. The directory
 * store and S3 are backends, and so is the simulator's bucket. */
#ifndef OBJECTS_BACKEND_H
#define OBJECTS_BACKEND_H

#include <stdatomic.h>

#include "base/arena.h"
#include "objects/objects.h"

enum objects_verb { OBJECTS_PUT, OBJECTS_GET, OBJECTS_LIST, OBJECTS_DELETE };
enum { OBJECTS_VERBS = OBJECTS_DELETE + 1 };

/* Each lane has its own limit of attempts at a time, so that none waits behind another. */
enum objects_lane { OBJECTS_SMALL, OBJECTS_UPLOADS, OBJECTS_DOWNLOADS, OBJECTS_LANES };

enum {
    OBJECTS_WHY_MAX = 1024,
    /* Of a get. Well above the largest segment; a foreign object must not exhaust memory. */
    OBJECTS_BODY_MAX = 1 << 30,
};

/* Keys are whole: they begin with craft.remote.prefix. */
struct objects_request {
    enum objects_verb verb;
    enum objects_lane lane;
    const char *key;            /* put, get; list: the prefix */
    struct slice body;          /* put */
    struct objects_range range; /* get */
    bool shallow;               /* list */
    const char *page;           /* list */
    const char *const *keys;    /* delete */
    size_t count;
};

/* All zero at the start of an attempt. */
struct objects_outcome {
    enum err error; /* those of objects.h */
    bool retriable; /* another attempt may succeed */
    char why[OBJECTS_WHY_MAX];
    struct buf body; /* get; shorter than the range if the object is */
    struct objects_entry *entries;
    size_t count;
    const char *next_page;
    struct arena arena; /* for the three above */
};

/* Between `start` and objects_attempt_done() any one thread of the backend may use it. */
struct objects_attempt {
    struct net_loop *loop;
    struct objects_request request;
    struct objects_outcome outcome;
    atomic_bool has_moved; /* set by the backend when bytes move; it extends the deadline */
    size_t keys_deleted;   /* for the backend to resume a delete; kept between attempts */
    void *backend_data;
};

struct objects_backend {
    void *state;
    const char *name; /* for objects_health() */
    void (*start)(void *state, struct objects_attempt *attempt);
    /* The outcome is no longer wanted. True: the backend has forgotten the attempt. False:
     * objects_attempt_done() is still to come, at the latest during `close`. */
    bool (*cancel)(void *state, struct objects_attempt *attempt);
    /* After all attempts have been cancelled. May be NULL. */
    void (*close)(void *state);
};

void objects_attempt_done(struct objects_attempt *attempt);

/* Sets the error and its sentence. ERR_IO is retriable; the others are not. */
void objects_fail(struct objects_outcome *outcome, enum err error, const char *fmt, ...)
    PRINTF_LIKE(3, 4);

/* Appends to a listing; copies the key. False: the page is full. */
bool objects_add_entry(struct objects_outcome *outcome, struct slice key, uint64_t size);

/* Frees what it holds, and zeroes it. */
void objects_outcome_reset(struct objects_outcome *outcome);

#endif
