/* The keys of a test: small integers, each one partition, and what this program knows of them.
 *
 * Ten keys are written at a time, the newest the most. A key that has been written often enough
 * makes way for a new one, so that no log becomes too long to be read again and again. All
 * functions may be called by any thread. */
#ifndef JEPSEN_CLIENT_KEYS_H
#define JEPSEN_CLIENT_KEYS_H

#include <pthread.h>

#include "base/prng.h"
#include "jepsen/client/names.h"
#include "jepsen/key/key.h"

enum { ACTIVE_KEYS = 10, TOPIC_NAME_MAX = NAME_SIZE };

/* Its topic takes the writes that only test whether a write is possible. Nobody reads it. */
enum { PROBE_KEY = KEYS_MAX - PARTITIONS_PER_TOPIC };

struct key_state {
    int64_t written;
    int64_t sent;   /* the highest offset that was acknowledged, -1: none */
    int64_t polled; /* the highest one that was read */
};

struct keys {
    pthread_mutex_t lock;
    int64_t writes_max; /* of a key */
    int64_t value_step;
    int64_t value_first;
    int active[ACTIVE_KEYS]; /* the newest last */
    int count;               /* keys that there are */
    struct key_state states[KEYS_MAX];
};

void keys_init(struct keys *keys, int64_t writes_max, int64_t value_first, int64_t value_step);

/* With the prefix of names.h. -1: not a topic of ours. */
void key_topic(int key, char name[TOPIC_NAME_MAX]);
int key_of(const char *topic, int32_t partition);

/* One of those that are written. `due`: it was written often enough; keys_renew() when its
 * successor has a topic. */
int keys_draw(struct keys *keys, struct prng *random, bool *due);

/* The one at `index` of those that are written, below ACTIVE_KEYS. */
int keys_active(struct keys *keys, int index);

/* A value that no program of the test sends to this key again. */
int64_t keys_next_value(struct keys *keys, int key);

/* Does its topic exist, as far as this program knows? */
bool keys_exists(struct keys *keys, int key);

/* The key that comes next; -1: there are enough. */
int keys_next(struct keys *keys);

/* `next` takes the place of `old`, unless another thread was first. */
void keys_renew(struct keys *keys, int old, int next);

/* Offsets of operations that are done. */
void keys_saw(struct keys *keys, int key, int64_t offset, bool sent);

/* Forgets the key's offsets, and returns the highest. */
int64_t keys_forget(struct keys *keys, int key);

/* Keys of which something was acknowledged that nobody has read; returns how many. */
int keys_unread(struct keys *keys, int *out, int max);

/* The offsets to which all must be read, -1: nothing is there. Returns how many keys there are. */
int keys_targets(struct keys *keys, int64_t targets[KEYS_MAX]);

/* The highest offset of the key that anybody has read. */
int64_t keys_polled(struct keys *keys, int key);

#endif
