/* Tells garbage from objects in use; see garbage.h. */
#include "remote/garbage.h"

#include "base/mem.h"

enum { SLOTS_MIN = 64 };

void remote_sweep_fini(struct remote_sweep *sweep)
{
    mem_free(sweep->used);
    sweep->used = NULL;
    sweep->slots = 0;
    sweep->count = 0;
}

static uint64_t value_of(struct metadata_object_id id)
{
    return id.random == 0 ? 1 : id.random;
}

/* The slot that has the value, or the free one where it belongs. */
static uint64_t *find_slot(const struct remote_sweep *sweep, uint64_t value)
{
    size_t at = (size_t)(value * 0x9e3779b97f4a7c15U >> 32) & (sweep->slots - 1);
    while (sweep->used[at] != 0 && sweep->used[at] != value) {
        at = (at + 1) & (sweep->slots - 1);
    }
    return &sweep->used[at];
}

static void enlarge(struct remote_sweep *sweep)
{
    uint64_t *old = sweep->used;
    size_t old_slots = sweep->slots;
    sweep->slots = max_size(SLOTS_MIN, 2 * old_slots);
    sweep->used = mem_zalloc(sweep->slots, sizeof *sweep->used);
    for (size_t i = 0; i < old_slots; i++) {
        if (old[i] != 0) {
            *find_slot(sweep, old[i]) = old[i];
        }
    }
    mem_free(old);
}

void remote_sweep_spare(struct remote_sweep *sweep, struct metadata_object_id id)
{
    if (4 * sweep->count >= 3 * sweep->slots) {
        enlarge(sweep);
    }
    uint64_t *slot = find_slot(sweep, value_of(id));
    sweep->count += *slot == 0;
    *slot = value_of(id);
}

void remote_sweep_spare_listed(struct remote_sweep *sweep, const struct remote_manifest *manifest)
{
    remote_sweep_spare(sweep, manifest->id);
    for (size_t i = 0; i < manifest->page_count; i++) {
        remote_sweep_spare(sweep, manifest->pages[i].id);
    }
    for (size_t i = 0; i < manifest->segment_count; i++) {
        remote_sweep_spare(sweep, manifest->segments[i].id);
    }
}

enum remote_verdict remote_sweep_judge(const struct remote_sweep *sweep, const char *key,
                                       struct remote_object *object)
{
    if (!remote_key_parse(key, object) ||
        !uuid_eq(object->partition.archive, sweep->partition.archive) ||
        !uuid_eq(object->partition.topic_id, sweep->partition.topic_id) ||
        object->partition.index != sweep->partition.index) {
        return REMOTE_FOREIGN;
    }
    struct metadata_object_id id = object->id;
    if (id.generation > sweep->generation ||
        (id.generation == sweep->generation && id.leader_epoch > sweep->leader_epoch)) {
        return REMOTE_OF_SUCCESSOR;
    }
    bool is_used = sweep->count > 0 && *find_slot(sweep, value_of(id)) != 0;
    return is_used ? REMOTE_IN_USE : REMOTE_GARBAGE;
}
