/* See share_finished.h. */
#include "proto/kafka/share_finished.h"

#include "base/buf.h"
#include "base/grow.h"

enum { RANGE_BYTES_MAX = 20 };

static bool is_finished(const struct share_range *range)
{
    return range->state == SHARE_ACKNOWLEDGED || range->state == SHARE_ARCHIVED;
}

static void put_varlong(struct buf *bytes, int64_t value)
{
    ASSERT(value >= 0);
    buf_put_base128(bytes, (uint64_t)value << 1);
}

static struct slice encode(const struct share_state *state, int64_t end_offset, struct arena *arena)
{
    const struct share_range *ranges = state->ranges;
    struct buf bytes = {0};
    int64_t end = 0;
    for (size_t i = 0; i < state->ranges_count && ranges[i].first < end_offset &&
                       bytes.len + RANGE_BYTES_MAX <= SHARE_FINISHED_BYTES_MAX;
         i++) {
        int64_t first = ranges[i].first;
        if (!is_finished(&ranges[i])) {
            continue;
        }
        while (i + 1 < state->ranges_count && is_finished(&ranges[i + 1]) &&
               ranges[i + 1].first == ranges[i].last + 1) {
            i++;
        }
        put_varlong(&bytes, first - end);
        end = min_i64(ranges[i].last + 1, end_offset);
        put_varlong(&bytes, end - first);
    }
    struct slice finished = bytes.len == 0 ? slice_str("") : arena_dup(arena, buf_slice(&bytes));
    buf_fini(&bytes);
    return finished;
}

struct slice share_finished_of(const struct share_state *state, struct arena *arena)
{
    return encode(state, INT64_MAX, arena);
}

/* The ranges get the state and the count that override all others, as in broker/share/store.c. */
struct share_state share_finished_state(int64_t start_offset, struct slice finished,
                                        struct arena *arena)
{
    struct reader bytes =
        reader_of(slice_of(finished.data, min_size(finished.len, SHARE_FINISHED_BYTES_MAX)));
    struct share_range *ranges = NULL;
    size_t count = 0;
    for (int64_t end = 0; reader_left(&bytes) > 0;) {
        int64_t distance = reader_varlong(&bytes);
        int64_t length = reader_varlong(&bytes);
        if (bytes.bad || distance < 0 || length <= 0 || distance > INT64_MAX - end - length) {
            break;
        }
        end += distance + length;
        ranges = GROW(arena, ranges, count);
        ranges[count++] = (struct share_range){end - length, end - 1, SHARE_ARCHIVED, INT16_MAX};
    }
    return (struct share_state){
        .start_offset = start_offset, .ranges = ranges, .ranges_count = count};
}

struct slice share_finished_below(struct slice finished, int64_t end_offset, struct arena *arena)
{
    struct arena scratch = {0};
    struct share_state state = share_finished_state(0, finished, &scratch);
    struct slice below = encode(&state, end_offset, arena);
    arena_fini(&scratch);
    return below;
}
