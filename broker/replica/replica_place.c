/* Placement of replicas over the log directories. */
#include "broker/replica/replica_place.h"

#include "base/mem.h"
#include "broker/replica/logdir/watchdog.h"
#include "broker/replica/replicas_private.h"

/* A directory that is to be set aside by a thread. */
struct aside {
    struct broker *broker;
    char *path;
};

char *replica_path_in(const struct replica *r, const struct broker_dir *dir)
{
    struct store_dir_text name = store_dir_format(slice_str(r->topic), r->index);
    struct buf path = {0};
    buf_printf(&path, "%s/%s%c", dir->path, name.text, '\0');
    return (char *)path.data;
}

struct uuid replica_assigned_dir(const struct replica *r)
{
    return replica_dir_of(r, r->broker->id);
}

bool replica_is_assigned_to(const struct replica *r, struct uuid dir)
{
    bool is_last =
        uuid_eq(r->assign.sent, UUID_ZERO) || (uuid_eq(r->assign.sent, dir) && r->assign.answered);
    return is_last && uuid_eq(replica_assigned_dir(r), dir);
}

/* Was the log of the partition found there when the broker started? (Others of its name had been
 * set aside by then.) A future log is none, whatever the metadata say: it may lack records. */
static bool holds(const struct replica *r, const struct broker_dir *dir)
{
    struct store_dir_text name = store_dir_format(slice_str(r->topic), r->index);
    const struct replicas_checkpoint *c = replicas_checkpoint_find(dir, name.text);
    return c != NULL && c->is_log && !c->used;
}

static void set_aside(void *arg)
{
    struct aside *aside = arg;
    enum err ignored = replicas_set_aside(aside->broker, aside->path); /* logged there */
    (void)ignored;
    mem_free(aside->path);
    mem_free(aside);
}

static int64_t checkpointed_hw(const struct replica *r, const struct broker_dir *dir)
{
    struct store_dir_text name = store_dir_format(slice_str(r->topic), r->index);
    return replicas_checkpoint_find(dir, name.text)->high_watermark;
}

/* A crash between the two renames that end a move leaves both. The metadata know of the new one
 * since before. During a later move they name neither, and the old one has committed less. */
static struct broker_dir *choose(struct replica *r, struct broker_dir *a, struct broker_dir *b)
{
    struct uuid assigned = replica_assigned_dir(r);
    bool second = uuid_eq(b->id, assigned) ||
                  (!uuid_eq(a->id, assigned) && checkpointed_hw(r, b) > checkpointed_hw(r, a));
    struct broker_dir *loser = second ? a : b;
    struct aside *aside = MEM_NEW(struct aside);
    aside->broker = r->broker;
    aside->path = replica_path_in(r, loser);
    log_warn(r->broker->log, "replicas", "partition is in two directories",
             "partition=%s-%d kept=%s other=%s", r->topic, r->index, (second ? b : a)->path,
             loser->path);
    struct disk_op_type type = {"rename", set_aside, NULL, NULL};
    disk_watchdog_run(loser, loser->queue, type, aside);
    return second ? b : a;
}

static struct broker_dir *find(struct replica *r)
{
    const struct broker_dirs *dirs = r->broker->dirs;
    struct broker_dir *found = NULL;
    for (size_t i = 0; i < dirs->count; i++) {
        struct broker_dir *dir = dirs->items[i];
        if (dir->online && holds(r, dir)) {
            found = found == NULL ? dir : choose(r, found, dir);
        }
    }
    return found;
}

/* Metadata's words for "anywhere" (KIP-858). */
static bool is_anywhere(struct uuid id)
{
    return uuid_eq(id, METADATA_DIR_UNASSIGNED) || uuid_eq(id, METADATA_DIR_MIGRATING);
}

static struct broker_dir *take_preferred(struct replica *r)
{
    struct map *map = &r->broker->replicas->preferred;
    struct store_dir_text name = store_dir_format(slice_str(r->topic), r->index);
    struct replica_preference *wanted = map_remove(map, slice_str(name.text));
    struct broker_dir *dir = wanted == NULL ? NULL : wanted->dir;
    mem_free(wanted);
    return dir != NULL && dir->online ? dir : NULL;
}

/* Then a log that is found elsewhere may be the old one of a move. */
static bool may_be_in_offline_dir(const struct replica *r)
{
    struct uuid id = replica_assigned_dir(r);
    const struct broker_dir *assigned = broker_dir_by_id(r->broker, id);
    return !is_anywhere(id) && (assigned == NULL || !assigned->online) &&
           !broker_dirs_are_whole(r->broker);
}

enum err replica_place(struct replica *r, struct broker_dir **out)
{
    struct broker *broker = r->broker;
    *out = broker->dirs->count == 1 ? broker->dirs->items[0] : find(r);
    if (may_be_in_offline_dir(r)) {
        return ERR_KAFKA_STORAGE_ERROR;
    }
    if (*out != NULL) {
        return (*out)->online ? ERR_NONE : ERR_KAFKA_STORAGE_ERROR;
    }
    *out = broker_dir_by_id(broker, replica_assigned_dir(r));
    if (*out != NULL && (*out)->online) {
        return ERR_NONE;
    }
    *out = take_preferred(r);
    if (*out == NULL) {
        *out = broker_dir_emptiest(broker);
    }
    return *out == NULL ? ERR_KAFKA_STORAGE_ERROR : ERR_NONE;
}

void replica_place_prefer(struct broker *broker, struct slice topic, int32_t index,
                          struct broker_dir *dir)
{
    struct replica_preference *preference = MEM_NEW(struct replica_preference);
    preference->name = store_dir_format(topic, index);
    preference->dir = dir;
    struct map *map = &broker->replicas->preferred;
    if (map->count >= PREFERENCES_MAX) {
        size_t at = 0;
        struct replica_preference *oldest = map_next(map, &at);
        map_remove(map, slice_str(oldest->name.text));
        mem_free(oldest);
    }
    mem_free(map_put(map, slice_str(preference->name.text), preference));
}
