/* Placement of replicas over the log directories. */
#include "broker/replica/replica_place.h"

#include "base/mem.h"
#include "broker/replica/copies.h"
#include "broker/replica/replicas_private.h"

char *replica_path_in(const struct replica *r, const struct broker_dir *dir)
{
    struct store_dir_text name = store_dir_format(slice_str(r->topic), r->index);
    return store_path_new(dir->path, name.text);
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

bool replica_may_be_assigned_to(const struct replica *r, struct uuid dir)
{
    bool was_sent = !uuid_eq(r->assign.sent, UUID_ZERO);
    return uuid_eq(replica_assigned_dir(r), dir) ||
           (was_sent && (!r->assign.answered || uuid_eq(r->assign.sent, dir)));
}

/* What the scan has found, as far as its directories are still online. NULL: nothing. */
static struct log_copies *take_copies(struct replica *r)
{
    struct store_dir_text name = store_dir_format(slice_str(r->topic), r->index);
    struct log_copies *copies = map_remove(&r->broker->replicas->found, slice_str(name.text));
    for (int i = copies == NULL ? 0 : copies->count; i-- > 0;) {
        struct log_copy *copy = &copies->items[i];
        const struct replicas_checkpoint *known = replicas_checkpoint_find(copy->dir, name.text);
        if (copy->dir->online && known != NULL) {
            copy->is_assigned = uuid_eq(copy->dir->id, replica_assigned_dir(r));
            copy->checkpoint = known->entry;
            r->assign.moved |= copy->is_future && copy->is_assigned;
        } else {
            mem_free(log_copies_take(copies, i).path);
        }
    }
    return copies;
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
    ASSERT(r->copies == NULL);
    r->copies = take_copies(r);
    struct log_copies none = {0};
    struct log_copies *copies = r->copies == NULL ? &none : r->copies;
    copies->chosen = log_copies_choose(copies->items, copies->count, may_be_in_offline_dir(r));
    if (copies->chosen == COPY_OFFLINE) {
        return ERR_KAFKA_STORAGE_ERROR;
    }
    if (copies->chosen != COPY_NONE) {
        *out = copies->items[copies->chosen].dir;
        return ERR_NONE;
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
