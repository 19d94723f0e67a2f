/* Which small segments are merged, what that costs over time, and the footer of the result. */
#include "remote/remote.h"

#include "store/clean/period.h"
#include "tests/lib/txn_batches.h"
#include "tests/unit/unit.h"

enum { SEGMENTS_MAX = 64, INPUTS = 3, SLOW_BYTES = 10000 };

static const struct remote_merge_limits unlimited = {.bytes = INT64_MAX};
static struct remote_segment segments[SEGMENTS_MAX];

static struct remote_segment slow_segment(int64_t offset)
{
    return (struct remote_segment){.base_offset = offset,
                                   .end_offset = offset + 1,
                                   .max_timestamp = offset,
                                   .bytes = SLOW_BYTES};
}

static struct remote_run choose(struct remote_merge_limits limits, size_t count, bool grows)
{
    return remote_merge_choose(
        &limits, &(struct remote_manifest){.segments = segments, .segment_count = count}, grows);
}

START_TEST(a_run_stays_within_what_retention_deletes_together)
{
    for (int i = 0; i < 10; i++) {
        segments[i] = slow_segment(i);
    }
    ck_assert_uint_eq(choose(unlimited, 7, true).count, 0);
    ck_assert_uint_eq(choose(unlimited, 7, false).count, 7);
    ck_assert_uint_eq(choose(unlimited, 10, true).count, 10);
    ck_assert_ptr_eq(
        choose((struct remote_merge_limits){1, INT64_MAX, CLEAN_PERIOD_ANY}, 10, true).segments,
        &segments[1]);
    ck_assert_uint_eq(
        choose((struct remote_merge_limits){0, 55000, CLEAN_PERIOD_ANY}, 10, true).count, 5);
    ck_assert_uint_eq(choose((struct remote_merge_limits){0, INT64_MAX, 6}, 10, true).count, 6);
    segments[5].max_timestamp = -1;
    ck_assert_uint_eq(choose(unlimited, 10, true).count, 5);
    segments[4].bytes = REMOTE_BLOCK_BYTES / 2;
    ck_assert_uint_eq(choose(unlimited, 10, true).count, 4);
}
END_TEST

START_TEST(a_slow_partition_keeps_few_objects_and_rewrites_little)
{
    enum { COPIES = 2000 };
    size_t count = 0;
    int64_t rewritten = 0;
    int merges = 0;
    for (int64_t i = 0; i < COPIES; i++) {
        segments[count++] = slow_segment(i);
        struct remote_run run = choose(unlimited, count, true);
        if (run.count > 0) {
            ck_assert_ptr_eq(run.segments + run.count, segments + count);
            count -= run.count - 1;
            for (size_t k = 1; k < run.count; k++) {
                segments[count - 1].bytes += run.segments[k].bytes;
            }
            rewritten += segments[count - 1].bytes;
            merges++;
        }
        ck_assert_int_le((int64_t)count, 7 + (i * SLOW_BYTES >> 20));
    }
    ck_assert_int_le(rewritten, (int64_t)5 * COPIES * SLOW_BYTES);
    ck_assert_int_le(merges, COPIES / 5);
}
END_TEST

/* Input i has the offset i. */
static enum err merge(const struct remote_state states[INPUTS], int damaged,
                      struct remote_merged *out)
{
    struct buf objects[INPUTS] = {0};
    for (int i = 0; i < INPUTS; i++) {
        segments[i] =
            (struct remote_segment){.base_offset = i, .end_offset = i + 1, .copied_ms = i % 2};
        txn_batch_put(&objects[i], (struct txn_batch){.offset = i});
        ck_assert_int_eq(remote_segment_seal(&objects[i], &states[i], &segments[i]), ERR_NONE);
        objects[i].data[WIRE_BATCH_PREFIX] ^= i == damaged; /* outside the batch's own CRC */
    }
    enum err e = remote_merge((struct remote_run){segments, INPUTS}, objects, out);
    for (int i = 0; i < INPUTS; i++) {
        buf_fini(&objects[i]);
    }
    return e;
}

static const struct store_aborted_txn aborted[] = {{1, 0, 1, 0}, {2, 1, 7, 0}};

START_TEST(damage_and_footers_that_disagree_are_not_merged)
{
    struct remote_merged merged;
    ck_assert_int_eq(merge((struct remote_state[INPUTS]){0}, 2, &merged), ERR_CORRUPT);
    ck_assert_uint_eq(merged.input, 2);
    buf_fini(&merged.object);
    for (int lister = 0; lister < 2; lister++) {
        struct remote_state states[INPUTS] = {0};
        states[lister] = (struct remote_state){.aborted = aborted, .aborted_count = 1};
        ck_assert_int_eq(merge(states, -1, &merged), ERR_UNSUPPORTED);
        buf_fini(&merged.object);
    }
}
END_TEST

START_TEST(the_result_has_each_abort_once_and_the_state_at_its_end)
{
    const struct store_producer_entry producer = {.producer_id = 2};
    const struct remote_state states[INPUTS] = {
        {.aborted = aborted, .aborted_count = 1},
        {.aborted = aborted, .aborted_count = 2},
        {.aborted = &aborted[1], .aborted_count = 1, .producers = &producer, .producer_count = 1}};
    struct remote_merged merged;
    struct remote_footer footer;
    struct arena arena = {0};
    const struct remote_segment *s = &merged.segment;
    ck_assert_int_eq(merge(states, -1, &merged), ERR_NONE);
    ck_assert(s->end_offset == INPUTS && s->copied_ms == 1 &&
              s->bytes == INPUTS * segments[0].bytes);
    ck_assert_int_eq(remote_footer_decode(slice_of(merged.object.data + s->bytes, s->footer_bytes),
                                          s, &arena, &footer),
                     ERR_NONE);
    ck_assert(footer.state.aborted_count == 2 && footer.state.producer_count == 1);
    ck_assert_int_eq(memcmp(footer.state.aborted, aborted, sizeof aborted), 0);
    arena_fini(&arena);
    buf_fini(&merged.object);
}
END_TEST

UNIT_MAIN("merge", a_run_stays_within_what_retention_deletes_together,
          a_slow_partition_keeps_few_objects_and_rewrites_little,
          damage_and_footers_that_disagree_are_not_merged,
          the_result_has_each_abort_once_and_the_state_at_its_end)
