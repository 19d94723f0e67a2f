/* The history: EDN in Jepsen's form, one operation a line, in the order of its times.
 *
 * A line is written whole and at once, before the operation begins and when it has ended: whatever
 * kills the program, nothing was done that the history does not know. */
#ifndef JEPSEN_CLIENT_HISTORY_H
#define JEPSEN_CLIENT_HISTORY_H

#include <pthread.h>

#include "base/buf.h"

struct history {
    int fd;
    int64_t start_ns;
    pthread_mutex_t lock;
};

enum op_type { OP_INVOKE, OP_OK, OP_FAIL, OP_INFO };

/* One line. `value` and `more` are EDN; `more` holds further fields, " :error :timeout", or is
 * empty. */
struct event {
    int64_t process;
    enum op_type type;
    const char *f;
    struct slice value; /* null: nil */
    struct slice more;
};

/* A broker sent a batch that fails its CRC. The harness decides whether X-DAMAGE allows that. */
struct damage {
    int key;
    int32_t broker;
    int64_t since_ns; /* of clock_ns(): the response arrived after this */
};

/* Appends the field " :damaged [KEY BROKER SINCE]", with SINCE in the history's time. */
void history_put_damage(const struct history *history, struct buf *out,
                        const struct damage *damage);

/* False, with a message, if the file cannot be written. */
bool history_open(struct history *history, const char *path, int64_t start_ns);

/* `scratch` is the caller's, emptied. */
void history_write(struct history *history, struct buf *scratch, const struct event *event);

/* No line comes after this: for the end of the program. */
void history_end(struct history *history);

/* CLOCK_MONOTONIC. */
int64_t clock_ns(void);

#endif
