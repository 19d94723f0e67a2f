/* The damaged ranges that a log knows of; see damage.h. */
#include "base/mem.h"
#include "store/log/log_private.h"

uint64_t segment_damaged_bytes(const struct segment *seg)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < seg->damage_count; i++) {
        bytes += seg->damage[i].end_position - seg->damage[i].position;
    }
    return bytes;
}

void segment_add_damage(struct segment *seg, struct store_damage range)
{
    struct store_damage *list = mem_zalloc(seg->damage_count + 1, sizeof *list);
    uint32_t count = 0;
    uint32_t i = 0;
    for (; i < seg->damage_count && seg->damage[i].end_position < range.position; i++) {
        list[count++] = seg->damage[i];
    }
    for (; i < seg->damage_count && seg->damage[i].position <= range.end_position; i++) {
        const struct store_damage *old = &seg->damage[i];
        range = (struct store_damage){min_i64(range.from, old->from), max_i64(range.to, old->to),
                                      (uint32_t)min_size(range.position, old->position),
                                      (uint32_t)max_size(range.end_position, old->end_position),
                                      old->reason};
    }
    list[count++] = range;
    for (; i < seg->damage_count; i++) {
        list[count++] = seg->damage[i];
    }
    mem_free(seg->damage);
    seg->damage = list;
    seg->damage_count = count;
}

const struct store_damage *segment_damage_from(const struct segment *seg, int64_t offset)
{
    for (uint32_t i = 0; i < seg->damage_count; i++) {
        if (seg->damage[i].to > max_i64(offset, seg->damage[i].from)) {
            return &seg->damage[i];
        }
    }
    return NULL;
}

uint32_t segment_skip_damage(const struct segment *seg, uint32_t *position)
{
    for (uint32_t i = 0; i < seg->damage_count; i++) {
        if (seg->damage[i].position > *position) {
            return seg->damage[i].position;
        }
        *position = (uint32_t)max_size(*position, seg->damage[i].end_position);
    }
    return seg->size;
}

uint32_t segment_truncate_damage(struct segment *seg, int64_t offset, uint32_t size)
{
    while (seg->damage_count > 0 && seg->damage[seg->damage_count - 1].from >= offset) {
        size = (uint32_t)min_size(size, seg->damage[--seg->damage_count].position);
    }
    if (seg->damage_count > 0) {
        struct store_damage *last = &seg->damage[seg->damage_count - 1];
        last->to = min_i64(last->to, offset);
    }
    return size;
}

struct store_damaged_segment store_log_damage(const struct store_log *log, int64_t offset)
{
    uint32_t first = offset == INT64_MAX ? log->segment_count : log_segment_floor(log, offset);
    for (uint32_t i = first; i < log->segment_count; i++) {
        const struct segment *seg = &log->segments[i];
        if (seg->damage_count > 0) {
            int64_t end = i + 1 < log->segment_count ? seg[1].base : INT64_MAX;
            return (struct store_damaged_segment){seg->base, end, seg->damage, seg->damage_count};
        }
    }
    return (struct store_damaged_segment){0};
}

int64_t store_log_skipped_from(const struct store_log *log)
{
    return log->has_skipped ? log->skipped_from : INT64_MAX;
}
