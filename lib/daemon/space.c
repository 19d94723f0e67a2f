/* Watching the free space of a directory; see space.h. */
#include "daemon/space.h"

#include "base/mem.h"
#include "metadata/metadata.h"

enum { CHECK_MS = 1000 };

struct daemon_space {
    struct daemon_space_options options;
    struct net_work_queue *queue;
    struct net_timer check_timer;
    struct net_timer changed_timer;
    struct store_disk_state state;
    bool held;
    bool outdated;                   /* a write has failed since the check under way began */
    struct store_disk_state checked; /* belongs to the thread during a check */
};

void daemon_space_use_reserves(struct store_fs *fs, const struct settings *settings,
                               const char *const *dirs)
{
    fs->reserve_bytes = (uint64_t)settings_long(settings, "craft.disk.reserve.bytes");
    fs->reserve_dirs = dirs;
}

static void set_state(struct daemon_space *space, struct store_disk_state next)
{
    const struct daemon_space_options *o = &space->options;
    next.full |= space->held;
    next.spare &= !space->held;
    if (next.full && !space->state.full) {
        log_error(o->log, "disk", "disk is full",
                  "dir=%s hint=\"no records are written here until there is free space: delete "
                  "topics or records, lower retention, or grow the disk\"",
                  o->dir);
    } else if (!next.full && space->state.full) {
        log_info(o->log, "disk", "disk has free space again", "dir=%s", o->dir);
    }
    if (next.full != space->state.full || (next.full && next.spare != space->state.spare)) {
        net_timer_set(&space->changed_timer, 0);
    }
    space->state = next;
}

/* A directory that cannot be read is found by those who use it. */
static void check(void *arg)
{
    struct daemon_space *space = arg;
    enum err ignored = store_disk_check(space->options.fs, space->options.dir, &space->checked);
    (void)ignored;
}

static void on_checked(void *arg)
{
    struct daemon_space *space = arg;
    if (!space->outdated) {
        set_state(space, space->checked);
    }
    net_timer_set(&space->check_timer, CHECK_MS);
}

static void begin_check(void *arg)
{
    struct daemon_space *space = arg;
    space->checked = space->state;
    space->outdated = false;
    net_work_on(space->queue, check, on_checked, space);
}

struct daemon_space *daemon_space_new(const struct daemon_space_options *options)
{
    struct daemon_space *space = MEM_NEW(struct daemon_space);
    space->options = *options;
    space->queue = net_work_queue_new(options->loop, "craft-space", 1);
    net_timer_init(&space->check_timer, options->loop, begin_check, space);
    net_timer_init(&space->changed_timer, options->loop, options->changed, options->arg);
    check(space);
    on_checked(space);
    net_timer_stop(&space->changed_timer);
    return space;
}

void daemon_space_free(struct daemon_space *space)
{
    if (space != NULL) {
        net_work_queue_free(space->queue);
        net_timer_stop(&space->check_timer);
        net_timer_stop(&space->changed_timer);
        mem_free(space);
    }
}

void daemon_space_note_failure(struct daemon_space *space, size_t bytes)
{
    if (space != NULL) {
        struct store_disk_state next = space->state;
        next.full = true;
        next.wanted_bytes = max_size(next.wanted_bytes, bytes);
        space->outdated = true;
        set_state(space, next);
    }
}

void daemon_space_hold(struct daemon_space *space, bool held)
{
    ASSERT(space != NULL || !held);
    if (space != NULL) {
        space->held = held;
        set_state(space, space->state);
    }
}

struct store_disk_state daemon_space_state(const struct daemon_space *space)
{
    return space == NULL ? (struct store_disk_state){0} : space->state;
}
