/* From an offset to a place in a segment: the last appends in memory, else index and headers. */
#include "store/log/log_private.h"

void log_recent_clear(struct store_log *log)
{
    log->recent_count = 0;
    log->recent_next = 0;
}

void log_recent_add(struct store_log *log, const struct store_batch *batch, uint32_t position)
{
    log->recent[log->recent_next] = (struct recent_batch){
        batch->base_offset, (uint32_t)(batch->last_offset - batch->base_offset) & INT32_MAX,
        batch->leader_epoch >= 0, position};
    log->recent_next = (uint8_t)((log->recent_next + 1) % RECENT_MAX);
    log->recent_count = (uint8_t)min_size(log->recent_count + 1u, RECENT_MAX);
}

/* The i-th newest of the ring, 0 the last appended. */
static const struct recent_batch *recent_get(const struct store_log *log, uint32_t i)
{
    return &log->recent[(log->recent_next + 2 * RECENT_MAX - 1 - i) % RECENT_MAX];
}

/* Finds the batch among the recent ones; false: look at the disk. */
static bool recent_find(struct store_log *log, int64_t offset, struct place *out)
{
    uint32_t end = log_active(log)->size;
    const struct recent_batch *hit = NULL;
    for (uint32_t i = 0; i < log->recent_count; i++) {
        const struct recent_batch *b = recent_get(log, i);
        if (b->base + b->delta < offset) {
            break;
        }
        if (hit != NULL) {
            end = hit->position;
        }
        hit = b;
        if (b->base <= offset) {
            break;
        }
    }
    /* A hit that begins behind the offset is only right if the batch before it is known to end
     * before; the oldest of the ring does not tell. */
    bool oldest = hit == recent_get(log, log->recent_count - 1u) && hit->base > offset;
    if (hit == NULL || (oldest && hit->position > 0)) {
        return false;
    }
    *out = (struct place){log->segment_count - 1, hit->position,       hit->base,
                          hit->base + hit->delta, end - hit->position, hit->has_epoch};
    return true;
}

/* Slot −1 is the beginning of the segment. */
static enum err position_of_slot(struct segment *seg, int64_t slot, uint32_t *position)
{
    uint8_t entry[INDEX_OFFSET_ENTRY];
    *position = 0;
    if (slot >= 0) {
        TRY(index_get(&seg->offsets, (uint32_t)slot, entry));
        *position = load_u32(entry + 4);
    }
    return *position < seg->size || *position == 0 ? ERR_NONE : ERR_CORRUPT;
}

static enum err slot_floor(struct store_log *log, struct segment *seg, int64_t offset,
                           int64_t *slot)
{
    TRY(segment_load(log, seg));
    return index_floor(&seg->offsets, offset - seg->base, slot);
}

enum err segment_position_floor(struct store_log *log, struct segment *seg, int64_t offset,
                                uint32_t *position)
{
    int64_t slot = -1;
    TRY(slot_floor(log, seg, offset, &slot));
    return position_of_slot(seg, slot, position);
}

struct search {
    int64_t offset;
    bool verifies_gap;
    bool found;
    struct store_batch batch;  /* the first that ends at or behind the offset */
    struct store_batch before; /* size 0: the walk has passed none */
};

static enum err walk_to(struct walk *walk, struct search *s)
{
    TRY(walk_next(walk, &s->batch, &s->found));
    while (s->found && s->batch.last_offset < s->offset) {
        s->before = s->batch;
        TRY(walk_next(walk, &s->batch, &s->found));
    }
    /* If no batch holds the offset, either compaction has removed it or the header of the batch
     * before is damaged; only the CRC tells. Older formats do not say where a batch begins. */
    bool is_gap =
        !s->found || (s->batch.base_offset > s->offset && s->batch.magic == WIRE_BATCH_MAGIC);
    if (!is_gap || !s->verifies_gap) {
        return ERR_NONE;
    }
    TRY(s->before.size > 0 ? batch_verify(&s->before, walk->nowait) : ERR_NONE);
    /* Or the base offset behind the gap is too high, which shows in the batch after it. */
    struct store_batch after;
    bool got = false;
    TRY(walk_next(walk, &after, &got));
    return got && after.base_offset <= s->batch.last_offset ? ERR_CORRUPT : ERR_NONE;
}

static enum err search_from(struct store_log *log, struct segment *seg, int64_t slot,
                            struct search *s)
{
    struct walk walk;
    uint32_t from = 0;
    TRY(position_of_slot(seg, slot, &from));
    TRY(walk_segment(&walk, log, seg, from));
    enum err e = walk_to(&walk, s);
    walk_end(&walk);
    return e;
}

/* The index has no checksum. An entry that leads to no batch, or past the offset, is not trusted:
 * the search begins again at the one before. */
static enum err search_disk(struct store_log *log, struct segment *seg, struct search *s)
{
    int64_t slot = -1;
    TRY(slot_floor(log, seg, s->offset, &slot));
    for (;; slot--) {
        enum err e = search_from(log, seg, slot, s);
        bool misses = e == ERR_CORRUPT || (e == ERR_NONE && s->batch.base_offset > s->offset);
        if (slot < 0 || s->before.size > 0 || !misses) {
            return e;
        }
    }
}

static enum err locate(struct store_log *log, uint32_t i, struct search s, struct place *out,
                       bool *found)
{
    *found = false;
    if (log->segments[i].size == 0) {
        return ERR_NONE;
    }
    if (i == log->segment_count - 1) {
        if (s.offset >= log->end) {
            return ERR_NONE;
        }
        *found = log->segments[i].damage_count == 0 && recent_find(log, s.offset, out);
        if (*found) {
            return ERR_NONE;
        }
    }
    TRY(search_disk(log, &log->segments[i], &s));
    *found = s.found;
    if (s.found) {
        const struct store_batch *b = &s.batch;
        *out = (struct place){i,       b->position,         b->base_offset, b->last_offset,
                              b->size, b->leader_epoch >= 0};
    }
    return ERR_NONE;
}

enum err segment_locate(struct store_log *log, uint32_t i, int64_t offset, struct place *out,
                        bool *found)
{
    return locate(log, i, (struct search){.offset = offset}, out, found);
}

enum err log_locate(struct store_log *log, int64_t offset, struct place *out, bool *found)
{
    /* Compaction may have taken the end of a segment: then the next one has the batch. */
    *found = false;
    for (uint32_t i = log_segment_floor(log, offset); i < log->segment_count && !*found; i++) {
        const struct store_damage *damage = segment_damage_from(&log->segments[i], offset);
        if (damage != NULL && damage->from <= max_i64(offset, log->segments[i].base)) {
            return ERR_CORRUPT;
        }
        TRY(locate(log, i, (struct search){.offset = offset, .verifies_gap = true}, out, found));
        if (damage != NULL && (!*found || out->position >= damage->position)) {
            return ERR_CORRUPT;
        }
    }
    return ERR_NONE;
}
