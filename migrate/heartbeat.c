/* See heartbeat.h. */
#include "migrate/heartbeat.h"

#include <poll.h>
#include <pthread.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "base/crash.h"
#include "base/mem.h"

enum { INTERVAL_MS = 1000, SILENT_BEATS = 10 };

/* The last change of another machine's znode. */
struct peer {
    int32_t id;
    int32_t version;
    int32_t own_version; /* at that time */
};

struct migrate_heartbeat {
    struct migrate_zookeeper *zookeeper;
    const char *path;
    pthread_t thread;
    int stop_fd; /* an eventfd */
    struct arena arena;
    struct map peers;
};

static const char *path_of(int32_t id, struct arena *arena)
{
    return arena_printf(arena, "/" MIGRATE_CUTOVER_ZNODE "/%" PRId32, id);
}

/* The command itself reports a ZooKeeper that cannot be reached. */
static void beat(const struct migrate_heartbeat *h, struct migrate_zookeeper **session)
{
    struct migrate_change change = {MIGRATE_PUT, slice_str(h->path), SLICE_NULL};
    struct buf why = {0};
    if (*session != NULL ||
        migrate_zookeeper_open_another(h->zookeeper, session, &why) == ERR_NONE) {
        (void)!migrate_zookeeper_write(*session, &change, 1, &why);
    }
    buf_fini(&why);
}

static bool waits_for_interval(struct migrate_heartbeat *h)
{
    struct pollfd stop = {.fd = h->stop_fd, .events = POLLIN};
    return poll(&stop, 1, INTERVAL_MS) <= 0;
}

static void *run(void *arg)
{
    void *signal_stack = crash_thread_begin();
    struct migrate_zookeeper *session = NULL;
    while (waits_for_interval(arg)) {
        beat(arg, &session);
    }
    migrate_zookeeper_close(session);
    crash_thread_end(signal_stack);
    return NULL;
}

struct migrate_heartbeat *migrate_heartbeat_new(struct migrate_zookeeper *zookeeper, int32_t id)
{
    struct migrate_heartbeat *h = MEM_NEW(struct migrate_heartbeat);
    h->zookeeper = zookeeper;
    h->path = path_of(id, &h->arena);
    beat(h, &zookeeper);
    h->stop_fd = eventfd(0, EFD_CLOEXEC);
    ASSERT(h->stop_fd >= 0);
    int error = pthread_create(&h->thread, NULL, run, h);
    ASSERT(error == 0);
    return h;
}

void migrate_heartbeat_free(struct migrate_heartbeat *heartbeat)
{
    if (heartbeat == NULL) {
        return;
    }
    (void)eventfd_write(heartbeat->stop_fd, 1);
    (void)pthread_join(heartbeat->thread, NULL);
    close(heartbeat->stop_fd);
    map_fini(&heartbeat->peers);
    arena_fini(&heartbeat->arena);
    mem_free(heartbeat);
}

static bool is_silent(struct migrate_heartbeat *h, struct peer now)
{
    struct peer *last = map_get(&h->peers, MAP_KEY(now.id));
    if (last == NULL) {
        last = ARENA_NEW(&h->arena, struct peer);
        *last = now;
        (void)map_put(&h->peers, MAP_KEY(last->id), last);
    } else if (last->version != now.version) {
        *last = now;
    }
    return now.own_version - last->own_version >= SILENT_BEATS;
}

struct migrate_ids migrate_heartbeat_silent(struct migrate_heartbeat *heartbeat,
                                            const struct migrate_ids *members, struct arena *arena)
{
    struct migrate_ids silent = {NULL, 0};
    struct migrate_tree tree = {.znodes = {0}};
    struct buf why = {0};
    enum err e = migrate_zookeeper_read_heartbeats(heartbeat->zookeeper, &tree, &why);
    const struct migrate_znode *own = migrate_tree_at(&tree, heartbeat->path);
    for (size_t i = 0; e == ERR_NONE && own != NULL && i < members->count; i++) {
        int32_t id = members->items[i];
        const struct migrate_znode *other = migrate_tree_at(&tree, path_of(id, &tree.arena));
        if (other != NULL &&
            is_silent(heartbeat, (struct peer){id, other->version, own->version})) {
            migrate_ids_add(&silent, id, arena);
        }
    }
    buf_fini(&why);
    migrate_tree_fini(&tree);
    return silent;
}
