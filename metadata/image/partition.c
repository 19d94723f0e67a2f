/* Partitions: sixteen of a topic packed into one allocation, and reading them.
 *
 * Each takes 20 bytes plus its broker lists. An ISR that equals the replicas is not stored, nor are
 * unassigned directories. Directory ids have no limit, since there is one per disk; unused ones are
 * dropped at a restart. */
#include "metadata/image/private.h"

#include "base/mem.h"
#include "base/search.h"

/* Flags of a packed partition: what is so common that it is not stored. */
enum {
    ISR_IS_REPLICAS = 1, /* same brokers in the same order */
    HAS_DIRS = 2,        /* else all directories are unassigned */
};

/* The reserved ids are their own numbers; real directories come after them. */
enum { DIR_MIGRATING = 0, DIR_UNASSIGNED = 1, DIR_LOST = 2, DIR_FIRST = 3 };

_Static_assert(_Alignof(struct metadata_partition) == _Alignof(int32_t), "packed as words");
_Static_assert(sizeof(struct metadata_partition) == 5 * sizeof(int32_t), "without padding");

/* ---- reading ---- */

/* Where the words of partition `i` end. */
static size_t chunk_end(const struct metadata_chunk *chunk, size_t i)
{
    return i + 1 < chunk->count ? chunk->start[i + 1] : chunk->used;
}

const struct metadata_partition *metadata_chunk_partition(const struct metadata_chunk *chunk,
                                                          size_t i)
{
    if (chunk == NULL || i >= chunk->count || chunk->start[i] == chunk_end(chunk, i)) {
        return NULL;
    }
    return (const struct metadata_partition *)&chunk->words[chunk->start[i]];
}

const struct metadata_partition *metadata_partition(const struct metadata_topic *topic,
                                                    int32_t index)
{
    if (index < 0) {
        return NULL;
    }
    uint32_t number = (uint32_t)index / METADATA_CHUNK_PARTITIONS;
    return metadata_chunk_partition(pmap_get(&topic->chunks, &number),
                                    (size_t)index % METADATA_CHUNK_PARTITIONS);
}

/* How many words of each array are stored, in their order. */
struct layout {
    size_t dirs;
    size_t isr;
};

static struct layout layout_of(const struct metadata_partition *p)
{
    return (struct layout){.dirs = (p->flags & HAS_DIRS) != 0 ? p->replica_count : 0,
                           .isr = (p->flags & ISR_IS_REPLICAS) != 0 ? 0 : p->isr_count};
}

struct metadata_ids metadata_replicas(const struct metadata_partition *p)
{
    return (struct metadata_ids){.items = p->data, .count = p->replica_count};
}

struct metadata_ids metadata_isr(const struct metadata_partition *p)
{
    if ((p->flags & ISR_IS_REPLICAS) != 0) {
        return metadata_replicas(p);
    }
    struct layout l = layout_of(p);
    return (struct metadata_ids){.items = p->data + p->replica_count + l.dirs,
                                 .count = p->isr_count};
}

struct metadata_ids metadata_removing_replicas(const struct metadata_partition *p)
{
    struct layout l = layout_of(p);
    return (struct metadata_ids){.items = p->data + p->replica_count + l.dirs + l.isr,
                                 .count = p->removing_count};
}

struct metadata_ids metadata_adding_replicas(const struct metadata_partition *p)
{
    struct metadata_ids before = metadata_removing_replicas(p);
    return (struct metadata_ids){.items = before.items + before.count, .count = p->adding_count};
}

struct metadata_ids metadata_elr(const struct metadata_partition *p)
{
    struct metadata_ids before = metadata_adding_replicas(p);
    return (struct metadata_ids){.items = before.items + before.count, .count = p->elr_count};
}

struct metadata_ids metadata_last_known_elr(const struct metadata_partition *p)
{
    struct metadata_ids before = metadata_elr(p);
    return (struct metadata_ids){.items = before.items + before.count,
                                 .count = p->last_known_elr_count};
}

static struct metadata_ids tail_of(const struct metadata_partition *p)
{
    struct metadata_ids before = metadata_last_known_elr(p);
    return (struct metadata_ids){.items = before.items + before.count, .count = p->tail_words};
}

struct metadata_ids metadata_former_elr(const struct metadata_partition *p)
{
    return p->tail_words == 0 ? tail_of(p) : metadata_partition_unpack(p).former_elr;
}

struct metadata_ids metadata_partition_dirs(const struct metadata_partition *p)
{
    return (struct metadata_ids){.items = p->data + p->replica_count, .count = layout_of(p).dirs};
}

static struct uuid dir_uuid(const struct metadata_image *image, int32_t number)
{
    if (number < DIR_FIRST) {
        return (struct uuid){0, (uint64_t)number};
    }
    const struct metadata_dir *dir = pmap_get(&image->dirs_by_number, &number);
    ASSERT(dir != NULL);
    return dir->id;
}

struct uuid metadata_directory(const struct metadata_image *image,
                               const struct metadata_partition *p, size_t replica)
{
    ASSERT(replica < p->replica_count);
    if ((p->flags & HAS_DIRS) == 0) {
        return METADATA_DIR_UNASSIGNED;
    }
    return dir_uuid(image, p->data[p->replica_count + replica]);
}

struct uuid metadata_directory_of(const struct metadata_image *image,
                                  const struct metadata_partition *p, int32_t broker_id)
{
    struct metadata_ids replicas = metadata_replicas(p);
    for (size_t i = 0; i < replicas.count; i++) {
        if (replicas.items[i] == broker_id) {
            return metadata_directory(image, p, i);
        }
    }
    return METADATA_DIR_UNASSIGNED;
}

bool metadata_ids_contain(struct metadata_ids ids, int32_t id)
{
    return ids_contain(ids.items, (int32_t)ids.count, id);
}

bool metadata_dirs_contain(struct metadata_dirs dirs, struct uuid dir)
{
    for (size_t i = 0; i < dirs.count; i++) {
        if (uuid_eq(dirs.items[i], dir)) {
            return true;
        }
    }
    return false;
}

bool metadata_ids_within(struct metadata_ids part, struct metadata_ids whole)
{
    for (size_t i = 0; i < part.count; i++) {
        if (!metadata_ids_contain(whole, part.items[i])) {
            return false;
        }
    }
    return true;
}

bool metadata_ids_equal(struct metadata_ids a, struct metadata_ids b)
{
    return a.count == b.count &&
           (a.count == 0 || memcmp(a.items, b.items, a.count * sizeof *a.items) == 0);
}

/* ---- packing ---- */

/* All unassigned is not stored, so that the same state always packs to the same words. */
static bool dirs_needed(struct metadata_ids dirs)
{
    for (size_t i = 0; i < dirs.count; i++) {
        if (dirs.items[i] != DIR_UNASSIGNED) {
            return true;
        }
    }
    return false;
}

static int32_t *put_ids(int32_t *at, struct metadata_ids ids)
{
    if (ids.count > 0) {
        memcpy(at, ids.items, ids.count * sizeof *ids.items);
    }
    return at + ids.count;
}

static size_t words_of(const struct metadata_field *field)
{
    ASSERT(field->kind < METADATA_FIELD_TEXT);
    return (field->value.size + sizeof(int32_t) - 1) / sizeof(int32_t);
}

/* A list of brokers is its count and its ids, any other field its bytes. A tail of zeros is not
 * stored, so a field that is rarely set takes no memory. */
static uint8_t pack_tail(const struct metadata_partition_record *state, int32_t *words)
{
    size_t used = 0;
    for (const struct metadata_field *f = metadata_partition_tail; f->name != NULL; f++) {
        const void *from = metadata_member_at(f->value, state);
        ASSERT(used + 1 + METADATA_REPLICAS_MAX <= UINT8_MAX);
        if (f->kind == METADATA_FIELD_IDS) {
            const struct metadata_ids *ids = from;
            words[used] = (int32_t)ids->count;
            used = (size_t)(put_ids(words + used + 1, *ids) - words);
        } else {
            words[used] = 0;
            memcpy(words + used, from, f->value.size);
            used += words_of(f);
        }
    }
    for (size_t i = 0; i < used; i++) {
        if (words[i] != 0) {
            return (uint8_t)used;
        }
    }
    return 0;
}

static void unpack_tail(struct metadata_ids tail, struct metadata_partition_record *state)
{
    const int32_t *at = tail.items;
    for (const struct metadata_field *f = metadata_partition_tail; f->name != NULL; f++) {
        void *to = metadata_member_at(f->value, state);
        if (f->kind == METADATA_FIELD_IDS) {
            *(struct metadata_ids *)to = (struct metadata_ids){at + 1, (size_t)*at};
            at += 1 + *at;
        } else {
            memcpy(to, at, f->value.size);
            at += words_of(f);
        }
    }
    ASSERT(at == tail.items + tail.count);
}

size_t metadata_partition_pack(const struct metadata_partition_record *state,
                               struct metadata_ids dirs, int32_t *words)
{
    ASSERT(dirs.count == 0 || dirs.count == state->replicas.count);
    struct metadata_partition *p = (struct metadata_partition *)words;
    bool same = metadata_ids_equal(state->isr, state->replicas);
    bool has_dirs = dirs_needed(dirs);
    *p = (struct metadata_partition){
        .leader = state->leader,
        .leader_epoch = state->leader_epoch,
        .partition_epoch = state->partition_epoch,
        .recovering = state->leader_recovery == METADATA_RECOVERING,
        .replica_count = (uint8_t)state->replicas.count,
        .isr_count = (uint8_t)state->isr.count,
        .removing_count = (uint8_t)state->removing_replicas.count,
        .adding_count = (uint8_t)state->adding_replicas.count,
        .elr_count = (uint8_t)state->elr.count,
        .last_known_elr_count = (uint8_t)state->last_known_elr.count,
        .flags = (same ? ISR_IS_REPLICAS : 0) | (has_dirs ? HAS_DIRS : 0),
    };
    int32_t *at = put_ids(p->data, state->replicas);
    at = has_dirs ? put_ids(at, dirs) : at;
    at = same ? at : put_ids(at, state->isr);
    at = put_ids(at, state->removing_replicas);
    at = put_ids(at, state->adding_replicas);
    at = put_ids(at, state->elr);
    at = put_ids(at, state->last_known_elr);
    p->tail_words = pack_tail(state, at);
    return (size_t)(at - words) + p->tail_words;
}

struct metadata_partition_record metadata_partition_unpack(const struct metadata_partition *p)
{
    struct metadata_partition_record state = {
        .leader = p->leader,
        .leader_epoch = p->leader_epoch,
        .partition_epoch = p->partition_epoch,
        .leader_recovery = p->recovering != 0 ? METADATA_RECOVERING : METADATA_RECOVERED,
        .replicas = metadata_replicas(p),
        .isr = metadata_isr(p),
        .removing_replicas = metadata_removing_replicas(p),
        .adding_replicas = metadata_adding_replicas(p),
        .elr = metadata_elr(p),
        .last_known_elr = metadata_last_known_elr(p),
    };
    if (p->tail_words > 0) {
        unpack_tail(tail_of(p), &state);
    }
    return state;
}

/* ---- chunks ---- */

static size_t chunk_size(size_t words)
{
    return sizeof(struct metadata_chunk) + words * sizeof(int32_t);
}

/* Makes the chunk at `slot` unshared, with room for `words`. It keeps its old words. */
static struct metadata_chunk *chunk_own(struct metadata_chunk **slot, size_t words)
{
    struct metadata_chunk *old = *slot;
    words = max_size(words, old->used);
    if (ref_shared(&old->refs)) {
        *slot = metadata_item_copy(old, chunk_size(old->used), chunk_size(words));
        metadata_chunk_ops.unref(old);
    } else if (words > old->used) {
        *slot = mem_realloc(old, chunk_size(words));
    }
    return *slot;
}

static struct metadata_chunk **chunk_slot(struct metadata_topic *topic, int32_t index)
{
    uint32_t number = (uint32_t)index / METADATA_CHUNK_PARTITIONS;
    void **slot = pmap_edit(&topic->chunks, &number);
    if (slot == NULL) {
        struct metadata_chunk *chunk = mem_zalloc(1, sizeof *chunk);
        ref_init(&chunk->refs);
        chunk->number = number;
        pmap_put(&topic->chunks, chunk);
        slot = pmap_edit(&topic->chunks, &number);
    }
    return (struct metadata_chunk **)slot;
}

void metadata_topic_put_partition(struct metadata_topic *topic, int32_t index, const int32_t *words,
                                  size_t count)
{
    ASSERT(index >= 0);
    struct metadata_chunk **slot = chunk_slot(topic, index);
    size_t i = (size_t)index % METADATA_CHUNK_PARTITIONS;
    size_t begin = i < (*slot)->count ? (*slot)->start[i] : (*slot)->used;
    size_t end = chunk_end(*slot, i);
    size_t total = (*slot)->used - (end - begin) + count;
    struct metadata_chunk *chunk = chunk_own(slot, total);
    memmove(&chunk->words[begin + count], &chunk->words[end],
            (chunk->used - end) * sizeof(int32_t));
    memcpy(&chunk->words[begin], words, count * sizeof(int32_t));
    for (size_t j = i + 1; j < chunk->count; j++) {
        chunk->start[j] = (uint16_t)(chunk->start[j] + count - (end - begin));
    }
    for (size_t j = chunk->count; j <= i; j++) {
        chunk->start[j] = (uint16_t)begin; /* those between are missing yet */
    }
    chunk->count = (uint16_t)max_size(chunk->count, i + 1);
    chunk->used = (uint16_t)total;
    if (index == topic->partition_count) {
        topic->partition_count++;
        bool may_go_on = i + 1 < chunk->count || i + 1 == METADATA_CHUNK_PARTITIONS;
        while (may_go_on && metadata_partition(topic, topic->partition_count) != NULL) {
            topic->partition_count++; /* it was behind a gap */
        }
    }
}

int32_t metadata_topic_next_index(const struct metadata_topic *topic, int32_t from)
{
    uint32_t number = (uint32_t)from / METADATA_CHUNK_PARTITIONS;
    struct pmap_iter it = pmap_seek(&topic->chunks, &number);
    void *item;
    while (pmap_next(&it, &item)) {
        const struct metadata_chunk *chunk = item;
        int32_t first = (int32_t)chunk->number * METADATA_CHUNK_PARTITIONS;
        for (size_t i = from > first ? (size_t)(from - first) : 0; i < chunk->count; i++) {
            if (metadata_chunk_partition(chunk, i) != NULL) {
                return first + (int32_t)i;
            }
        }
    }
    return -1;
}

/* ---- directories ---- */

static int32_t find_or_add_dir(struct metadata_image *image, struct uuid id)
{
    const struct metadata_dir *known = pmap_get(&image->dirs_by_id, &id);
    if (known != NULL) {
        return known->number;
    }
    struct metadata_dir *dir = MEM_NEW(struct metadata_dir);
    ref_init(&dir->refs);
    dir->number = (int32_t)image->dirs_by_id.count + DIR_FIRST;
    dir->id = id;
    ref_get(&dir->refs);
    pmap_put(&image->dirs_by_id, dir);
    pmap_put(&image->dirs_by_number, dir);
    return dir->number;
}

int32_t metadata_dir_number(struct metadata_delta *d, struct uuid id)
{
    if (id.hi == 0 && id.lo < DIR_FIRST) {
        return (int32_t)id.lo;
    }
    struct metadata_recent_dir *recent =
        &metadata_recent(d)->dirs[(id.hi ^ id.lo) % METADATA_RECENT];
    if (!uuid_eq(recent->id, id)) {
        *recent = (struct metadata_recent_dir){id, find_or_add_dir(d->image, id)};
    }
    return recent->number;
}

static bool dirs_equal(const struct metadata_image *image_a, const struct metadata_partition *a,
                       const struct metadata_image *image_b, const struct metadata_partition *b)
{
    for (size_t i = 0; i < a->replica_count; i++) {
        if (!uuid_eq(metadata_directory(image_a, a, i), metadata_directory(image_b, b, i))) {
            return false;
        }
    }
    return true;
}

bool metadata_partition_equal(const struct metadata_image *image_a,
                              const struct metadata_partition *a,
                              const struct metadata_image *image_b,
                              const struct metadata_partition *b)
{
    /* Equal states pack to equal words, except that each image numbers directories its own way. */
    size_t rest = a->replica_count + layout_of(a).dirs;
    size_t end = (size_t)(tail_of(a).items - a->data) + a->tail_words;
    return memcmp(a, b, sizeof *a) == 0 &&
           metadata_ids_equal(metadata_replicas(a), metadata_replicas(b)) &&
           memcmp(a->data + rest, b->data + rest, (end - rest) * sizeof *a->data) == 0 &&
           dirs_equal(image_a, a, image_b, b);
}
