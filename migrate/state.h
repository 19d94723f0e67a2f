/* What one machine knows of a migration: one small file, written atomically after each step.
 *
 * The directory that --state names has it, as state.json, and beside it tree.json: the ZooKeeper as
 * it was before anything was changed (tree/tree_text.h). That has the keys of SCRAM. */
#ifndef MIGRATE_STATE_H
#define MIGRATE_STATE_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"

struct store_fs;

#define MIGRATE_TREE_FILE "tree.json"

enum migrate_stage {
    MIGRATE_NOT_BEGUN,
    MIGRATE_COPYING,      /* ZooKeeper is guarded; the controllers' directories are being written */
    MIGRATE_COPIED,       /* they are ready */
    MIGRATE_ROLLING_BACK, /* ZooKeeper is being given back */
    MIGRATE_ROLLED_BACK,
    MIGRATE_FINALIZED,
};

const char *migrate_stage_name(enum migrate_stage stage);

struct migrate_state {
    enum migrate_stage stage;
    struct slice attempt; /* an id of its own for each copy */
    struct slice cluster_id;
    struct slice zookeeper; /* the connect string; null: a file was read */
    struct slice config;    /* files with what it takes to connect; null: none */
    struct slice jaas;
    struct slice login;
    struct slice *brokers; /* settings files of the brokers that are on this machine */
    size_t broker_count;
    struct slice *controllers; /* and of the controllers */
    size_t controller_count;
};

/* Texts are in the arena. A missing file is MIGRATE_NOT_BEGUN. Errors: CORRUPT, IO with a sentence
 * in `why`. */
enum err migrate_state_read(const struct store_fs *fs, const char *dir, struct arena *arena,
                            struct migrate_state *out, struct buf *why) MUST_USE;

/* Makes the directory if need be. Errors: IO, NO_SPACE, with a sentence in `why`. */
enum err migrate_state_write(const struct store_fs *fs, const char *dir,
                             const struct migrate_state *state, struct buf *why) MUST_USE;

/* The other file: what was read before the first change stays. */
enum err migrate_state_keep_tree(const struct store_fs *fs, const char *dir, struct slice text,
                                 struct buf *why) MUST_USE;

#endif
