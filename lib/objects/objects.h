/* An object store: S3, or a directory that behaves like one.
 *
 *     struct objects_op *op = objects_get(store, key, range, on_done, arg);
 *     … on_done(arg, result) runs later, on the store's loop …
 *
 * An object appears whole or not at all, and a finished write is seen by every later read and
 * listing. Keys are relative to craft.remote.prefix, and are made of letters, digits and "-_./".
 *
 * No call waits. The store repeats what may succeed the next time (a broken connection, SlowDown,
 * a short body) for up to craft.remote.timeout.ms; a transfer that makes progress gets three
 * attempts, however long they take. A put or delete that has failed or was cancelled may have taken
 * effect, or may still do so later.
 *
 * Errors: ERR_NOT_FOUND (no such key), ERR_CONFIG (wrong credentials, no such bucket: an operator
 * has to act), ERR_CORRUPT (the object is shorter than the range), ERR_IO (everything else). */
#ifndef OBJECTS_OBJECTS_H
#define OBJECTS_OBJECTS_H

#include "base/buf.h"
#include "base/err.h"

struct log;
struct net_loop;
struct objects;
struct objects_backend;
struct objects_op;
struct settings;
struct store_fs;

/* Keys in one delete, and in one page of a listing. */
enum { OBJECTS_KEYS_MAX = 1000 };

struct objects_entry {
    const char *key; /* whole; a common prefix ends with '/' */
    uint64_t size;
};

/* What follows this in `why` differs each time. */
#define OBJECTS_REQUEST_ID "request id "

/* Valid during the callback, which may take `body` over and leave an empty one in its place. */
struct objects_result {
    enum err error;
    const char *why;                     /* on an error: a sentence without secrets */
    struct buf body;                     /* get */
    const struct objects_entry *entries; /* list; in no promised order */
    size_t count;
    const char *next_page; /* list; NULL: this was the last page. Others may be short or empty. */
};

/* Called once, never from within the call that began the operation. */
typedef void objects_fn(void *arg, struct objects_result *result);

struct objects_range {
    uint64_t position;
    uint64_t length; /* 0: the whole object */
};

struct objects_listing {
    const char *prefix; /* empty, or ends with '/' */
    bool shallow;       /* what lies below a further '/' is one entry, the common prefix */
    const char *page;   /* NULL, or next_page of the page before */
};

/* Takes `*body` over and leaves it empty. All other arguments are copied. */
struct objects_op *objects_put(struct objects *store, const char *key, struct buf *body,
                               objects_fn *done, void *arg);
struct objects_op *objects_get(struct objects *store, const char *key, struct objects_range range,
                               objects_fn *done, void *arg);
struct objects_op *objects_list(struct objects *store, const struct objects_listing *listing,
                                objects_fn *done, void *arg);

/* A key that does not exist counts as deleted. After an error any of them may be left. */
struct objects_op *objects_delete(struct objects *store, const char *const *keys, size_t count,
                                  objects_fn *done, void *arg);

/* Before `done` has begun; it is not called then. NULL is allowed. */
void objects_cancel(struct objects_op *op);

/* ---- life ---- */

struct objects_options {
    struct net_loop *loop;
    const struct log *log;
    const struct settings *settings; /* craft.remote.*; read during the call */
    const struct store_fs *fs;       /* for a directory store */
    uint64_t seed;                   /* of the jitter of retries */
    /* Not NULL: used in place of what the settings name (backend.h). For the simulator. */
    const struct objects_backend *backend;
};

/* `*out` is NULL if remote.log.storage.system.enable is off, or if no store is configured, which is
 * logged as a warning. Sends nothing.
 * Errors: ERR_CONFIG, with a sentence in `why`. */
enum err objects_open(const struct objects_options *options, struct objects **out,
                      struct buf *why) MUST_USE;

/* Cancels what is under way. NULL is allowed. */
void objects_close(struct objects *store);

/* ---- health ---- */

struct objects_health {
    const char *name;         /* "s3://bucket/prefix at host:port", or the directory */
    int64_t failing_since_ms; /* wall clock; −1: each verb has worked when last used */
    const char *last_error;   /* the cause while it fails; NULL: there was no error */
    uint64_t requests;        /* attempts */
    uint64_t errors;
    bool refuses_reads;
};

/* Its strings are valid until the loop goes on. */
struct objects_health objects_health(const struct objects *store);

/* A reader has found an object missing or corrupt. The store counts as failing for a minute,
 * whatever other requests do. */
void objects_report_damage(struct objects *store, const char *why);

/* Writes a small object, reads it back, and deletes it. Embedded in its owner, who sets the first
 * four members, and may end it with objects_cancel(probe->op). */
struct objects_probe {
    struct objects *store;
    const char *key;  /* borrowed. Use the same each time: a failed probe may leave its object. */
    objects_fn *done; /* gets the first error; ERR_CORRUPT: other bytes came back */
    void *arg;

    struct objects_op *op; /* NULL: it has ended */
    bool has_read_back;
    int writes;
};

void objects_probe_start(struct objects_probe *probe);

#endif
