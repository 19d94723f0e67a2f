/* What the files of tests/sim/fs/ know of a disk. Private to tests/sim/fs/. */
#ifndef TESTS_SIM_FS_PRIVATE_H
#define TESTS_SIM_FS_PRIVATE_H

#include <pthread.h>

#include "base/list.h"
#include "tests/sim/fs/sim_fs.h"

enum { SIM_OP_COUNT = 10 };

struct sim_inode;

struct sim_fd {
    struct sim_inode *inode; /* NULL: free, or its process is gone */
    struct sim_disk *disk;   /* NULL: free */
    char *path;              /* as it was opened, for rules */
    bool holds_lock;
    bool is_watch;        /* it does not count as a descriptor */
    uint32_t errors_seen; /* of the inode's */
    uint32_t disk_errors_seen;
};

struct sim_fs {
    struct sim_fs_options options;
    bool standalone;       /* it has one disk, which owns it */
    pthread_mutex_t mutex; /* if standalone; recursive, as a listing calls back */
    struct sim_fd *fds;
    uint32_t fd_count;
    uint32_t fd_used;
    uint32_t fd_next; /* where to look for a free one: numbers come back late */
    uint64_t faults[SIM_FAULT_KINDS];
    uint64_t failed[SIM_OP_COUNT]; /* calls of each kind */
    uint64_t died[SIM_OP_COUNT];   /* in which the process or machine ended */
};

struct sim_disk {
    struct store_fs store;
    struct store_fs_ops ops;
    struct sim_fs *fs;
    struct prng prng;
    struct sim_inode *root;
    struct list dirty; /* inodes with something to lose */
    uint64_t used_pages;
    uint64_t pages_max;  /* UINT64_MAX: no end */
    uint64_t size_pages; /* what healing sets pages_max to */
    uint32_t open_count;
    struct sim_rule rules[SIM_RULES_MAX];
    uint64_t struck;
    uint32_t errors; /* of writeback, in all files */
    uint64_t calls[SIM_OP_COUNT];
    int64_t now_ms;
    int64_t us_min;
    int64_t us_max;
    const char *slow_path;     /* NULL: any */
    int64_t sync_us;           /* of syncs alone */
    int64_t write_bytes_per_s; /* 0: writes take no time */
    uint32_t halt_after;
    uint32_t halt_ops; /* the calls that count */
    bool shows_damage;
    bool observed;
    bool bypasses_cache;
    bool keeps_pages;
    bool halts; /* `halt_after` counts */
    bool halted;
    void (*on_halted)(void *arg);
    void *on_halted_arg;
};

static inline struct sim_fs *sim_disk_lock(const struct sim_disk *disk)
{
    if (disk->fs->standalone) {
        pthread_mutex_lock(&disk->fs->mutex);
    }
    return disk->fs;
}

static inline void sim_fs_unlock(struct sim_fs *const *fs)
{
    if ((*fs)->standalone) {
        pthread_mutex_unlock(&(*fs)->mutex);
    }
}

/* Excludes other threads until the end of the block. */
#define SIM_DISK_LOCK(disk) \
    struct sim_fs *locked __attribute__((cleanup(sim_fs_unlock), unused)) = sim_disk_lock(disk)

/* Sets errno to what `e` stands for. */
enum err sim_disk_error(enum err e);

/* Before each call: asks the rules and the halt. */
enum err sim_disk_pass(struct sim_disk *disk, enum sim_op op, const char *path);

void sim_disk_report(const struct sim_disk *disk, enum sim_op op, const char *path, enum err e);

uint64_t sim_disk_dirty_bytes(struct sim_disk *disk);
void sim_disk_sync_all(struct sim_disk *disk);

void sim_rules_clear(struct sim_disk *disk);

/* The calls of store/fs/fs.h. */
extern const struct store_fs_ops sim_disk_ops;

static inline void sim_fault(struct sim_disk *disk, enum sim_disk_fault fault)
{
    disk->fs->faults[fault]++;
}

#endif
