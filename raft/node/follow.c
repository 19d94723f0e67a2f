/* Passes the events of one of two nodes on to the follower; see follow.h. */
#include "raft/node/follow.h"

#include "base/mem.h"
#include "raft/node/private.h"
#include "store/fs/fs_memory.h"

struct source {
    struct node_follower *follower;
    struct node *node;
};

struct node_follower {
    struct node_listener listener;
    struct source disk;
    struct source memory;  /* without a node unless it is the source */
    struct node_mark told; /* the last record that the listener has */
    bool loads;            /* the listener is getting the source's snapshot */
    struct node_snapshot_place loading;
};

static struct source *current(struct node_follower *f)
{
    return f->memory.node != NULL ? &f->memory : &f->disk;
}

struct node *node_source(struct node *node)
{
    return node->following == NULL ? node : current(node->following)->node;
}

/* ---- events ---- */

static void on_leader(void *arg, int32_t leader_id, int32_t epoch, const char *host, uint16_t port)
{
    struct source *from = arg;
    struct node_follower *f = from->follower;
    if (from == current(f)) {
        f->listener.on_leader(f->listener.arg, leader_id, epoch, host, port);
    }
}

/* Each node checks its own deliveries. This checks that one continues those of the other. */
static bool continues(struct node_follower *f, const struct source *from)
{
    return node_history_require(from->node, f->told);
}

static void on_snapshot_begin(void *arg, const struct node_snapshot_place *place)
{
    struct source *from = arg;
    struct node_follower *f = from->follower;
    if (from != current(f)) {
        return;
    }
    f->loads =
        (f->told.end_offset == 0 || place->end_offset > f->told.end_offset) && continues(f, from);
    f->loading = *place;
    f->loading.continues = node_history_confirms(from->node, f->told);
    if (f->loads) {
        f->listener.on_snapshot_begin(f->listener.arg, &f->loading);
    }
}

static void on_snapshot(void *arg, const struct node_batch *batch)
{
    struct source *from = arg;
    struct node_follower *f = from->follower;
    if (from == current(f) && f->loads) {
        f->listener.on_snapshot(f->listener.arg, batch);
    }
}

static void on_snapshot_end(void *arg, const struct node_snapshot_place *place)
{
    (void)place;
    struct source *from = arg;
    struct node_follower *f = from->follower;
    if (from == current(f) && f->loads) {
        f->loads = false;
        f->told = node_history_last(from->node);
        f->listener.on_snapshot_end(f->listener.arg, &f->loading);
    }
}

static void return_to_disk(struct node_follower *f)
{
    struct node *node = f->disk.node;
    log_info(node->options.log, "raft", "the metadata log on the disk has caught up",
             "node=%d end=%" PRId64, node->options.node_id, node->delivered);
    node_free(f->memory.node);
    f->memory.node = NULL;
    f->loads = false;
    const struct node_address *leader = node_address_find(&node->addresses, node->told_leader);
    on_leader(&f->disk, node->told_leader, node->told_epoch, leader == NULL ? NULL : leader->host,
              leader == NULL ? 0 : leader->port);
}

static void on_commit(void *arg, const struct node_batch *batch)
{
    struct source *from = arg;
    struct node_follower *f = from->follower;
    if (batch->base_offset != f->told.end_offset || !continues(f, from)) {
        return;
    }
    if (from != current(f) && !node_waits_for_space(from->node)) {
        return_to_disk(f);
    }
    if (from == current(f)) {
        f->told = node_history_last(from->node);
        f->listener.on_commit(f->listener.arg, batch);
    }
}

/* The owner of the node on the disk must hear of a failure too. */
static void on_fatal(void *arg, enum err error, const char *what)
{
    struct source *from = arg;
    struct node_follower *f = from->follower;
    if (from == &f->memory) {
        node_break(f->disk.node, error, what);
    } else {
        f->listener.on_fatal(f->listener.arg, error, what);
    }
}

static struct node_listener listener_of(struct source *source)
{
    return (struct node_listener){.arg = source,
                                  .on_snapshot_begin = on_snapshot_begin,
                                  .on_snapshot = on_snapshot,
                                  .on_snapshot_end = on_snapshot_end,
                                  .on_commit = on_commit,
                                  .on_leader = on_leader,
                                  .on_fatal = on_fatal};
}

/* ---- the node in memory ---- */

/* A controller may know the quorum only from its files. */
static int known_addresses(struct node *node, struct node_voter out[RAFT_VOTERS_MAX])
{
    const struct node_voter *voters;
    int count = 0;
    for (int i = node_voters(node, &voters); i-- > 0;) {
        if (voters[i].host != NULL) {
            out[count++] =
                (struct node_voter){.id = -1, .host = voters[i].host, .port = voters[i].port};
        }
    }
    return count;
}

static void begin_in_memory(void *arg)
{
    struct node_follower *f = arg;
    struct node *disk = f->disk.node;
    if (f->memory.node != NULL || disk->broken) {
        return;
    }
    struct node_voter addresses[RAFT_VOTERS_MAX];
    struct store_fs *fs = store_fs_memory_new();
    struct node_options options = disk->options;
    options.fs = fs;
    options.dir_locked = true;
    options.node_id = RAFT_READER;
    options.directory_id = UUID_ZERO;
    options.is_controller = options.auto_join = false;
    options.retention.bytes = 1;
    options.log = NULL;
    options.listener = listener_of(&f->memory);
    if (options.voter_count == 0) {
        options.voters = addresses;
        options.voter_count = known_addresses(disk, addresses);
    }
    if (node_new(&options, &f->memory.node) != ERR_NONE) { /* no voter is known */
        store_fs_memory_free(fs);
        return;
    }
    log_info(disk->options.log, "raft", "follows the metadata in memory", "node=%d",
             disk->options.node_id);
    f->memory.node->memory_fs = fs;
    f->loads = false;
    node_expect(f->memory.node, node_mark(disk));
    node_start(f->memory.node);
}

void node_follow(struct node *node, const struct node_listener *follower)
{
    struct node_follower *f = node->following;
    if (follower == NULL) {
        net_timer_stop(&node->no_space);
        node_free(f->memory.node);
        mem_free(f);
        node->following = NULL;
        node->follower = (struct node_listener){0};
        return;
    }
    ASSERT(!node->started && f == NULL);
    f = MEM_NEW(struct node_follower);
    f->listener = *follower;
    f->disk = (struct source){f, node};
    f->memory = (struct source){f, NULL};
    node->following = f;
    node->follower = listener_of(&f->disk);
    net_timer_init(&node->no_space, node->options.loop, begin_in_memory, f);
}
