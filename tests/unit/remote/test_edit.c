/* Lists of remote segments against a plain array, with retention and the sweep's verdicts. */
#include "remote/remote.h"

#include <stdio.h>

#include "base/grow.h"
#include "base/prng.h"
#include "tests/unit/unit.h"

enum { SEEDS = 8, STEPS = 60, MODEL_MAX = STEPS * 300, GENERATION = 2, EPOCH = 5 };

static const struct remote_partition PARTITION = {{500, 600}, {700, 800}, 3};

struct world {
    struct prng random;
    struct arena arena;
    struct remote_manifest manifest;
    struct remote_manifest *pages; /* all that were ever written */
    size_t page_count;
    struct remote_segment *model;
    size_t count;
    int64_t start;
};

static struct metadata_object_id new_id(void *world)
{
    return (struct metadata_object_id){GENERATION, EPOCH,
                                       prng_next(&((struct world *)world)->random)};
}

static const struct remote_manifest *page_of(const struct world *w, struct metadata_object_id id)
{
    size_t i = 0;
    while (!metadata_object_id_eq(w->pages[i].id, id)) {
        i++;
    }
    return &w->pages[i];
}

/* `count` segments of about equal size that cover the range. */
static struct remote_segment *cover(struct world *w, int64_t from, int64_t to, size_t count)
{
    struct remote_segment *segments = ARENA_ARRAY(&w->arena, count, struct remote_segment);
    for (int64_t i = 0, n = (int64_t)count; i < n; i++) {
        segments[i] = (struct remote_segment){.id = new_id(w),
                                              .base_offset = from + (to - from) * i / n,
                                              .end_offset = from + (to - from) * (i + 1) / n,
                                              .bytes = (uint32_t)prng_below(&w->random, 1000)};
    }
    return segments;
}

static bool apply(struct world *w, const struct remote_segment *segments, size_t count)
{
    struct remote_manifest opened[3];
    struct remote_edit edit = {w->start, segments, count, false, opened, new_id, w};
    size_t opens = 0;
    for (size_t i = 0; i < w->manifest.page_count; i++) {
        if (remote_edit_opens(&edit, &w->manifest.pages[i])) {
            ck_assert_uint_lt(opens, ARRAY_LEN(opened));
            opened[opens++] = *page_of(w, w->manifest.pages[i].id);
        }
    }
    struct remote_edited edited;
    if (!remote_edit_apply(&edit, &w->manifest, &w->arena, &edited)) {
        return false;
    }
    /* A commit writes in proportion to what it changes. */
    ck_assert_uint_le(edited.page_count, opens + 2 + count / REMOTE_PAGE_SEGMENTS);
    for (size_t i = 0; i < edited.page_count; i++) {
        w->pages = GROW(&w->arena, w->pages, w->page_count);
        w->pages[w->page_count++] = edited.pages[i];
    }
    w->manifest = edited.manifest;
    return true;
}

/* Replaces the model's [first, behind). */
static void splice(struct world *w, size_t first, size_t behind, const struct remote_segment *with,
                   size_t count)
{
    memmove(w->model + first + count, w->model + behind, (w->count - behind) * sizeof *w->model);
    for (size_t i = 0; i < count; i++) {
        w->model[first + i] = with[i];
    }
    w->count = w->count - (behind - first) + count;
}

static void step(struct world *w)
{
    size_t first = w->count;
    size_t behind = w->count;
    size_t count = 1 + prng_below(&w->random, 300);
    int64_t from = w->count == 0 ? w->start : w->model[w->count - 1].end_offset;
    int64_t to = from + 10 * (int64_t)count;
    if (w->count > 0 && prng_chance(&w->random, 1, 3)) {
        first = prng_below(&w->random, w->count);
        behind = first + 1 + prng_below(&w->random, min_size(w->count - first, 600));
        from = w->model[first].base_offset;
        to = w->model[behind - 1].end_offset;
        count = min_size(count, (size_t)(to - from));
        if (w->model[first].end_offset > from + 1) {
            ck_assert(!apply(w, cover(w, from + 1, to, 1), 1));
        }
    } else if (w->count > 0) {
        ck_assert(!apply(w, cover(w, from + 1, to, 1), 1));
    }
    if (prng_chance(&w->random, 1, 4)) {
        w->start = min_i64(w->start + prng_range(&w->random, 0, 4000), max_i64(to - 1, w->start));
    }
    struct remote_segment *segments = cover(w, from, to, count);
    ck_assert(apply(w, segments, count));
    splice(w, first, behind, segments, count);
    size_t dropped = 0;
    while (w->model[dropped].end_offset <= w->start) {
        dropped++;
    }
    splice(w, 0, dropped, NULL, 0);
}

static enum remote_verdict verdict(const char *key)
{
    struct remote_object object;
    return remote_judge_unused(&PARTITION, (struct metadata_object_id){GENERATION, EPOCH, 0}, key,
                               &object);
}

static void compare(const struct world *w)
{
    size_t at = 0;
    bool equal = true;
    for (size_t p = 0; p <= w->manifest.page_count; p++) {
        const struct remote_manifest *list =
            p < w->manifest.page_count ? page_of(w, w->manifest.pages[p].id) : &w->manifest;
        ck_assert_uint_le(list->segment_count, REMOTE_PAGE_SEGMENTS);
        for (size_t i = 0; i < list->segment_count; i++) {
            equal = equal && at < w->count &&
                    metadata_object_id_eq(list->segments[i].id, w->model[at++].id);
        }
    }
    ck_assert(equal && at == w->count);
    ck_assert_uint_eq(remote_manifest_summary(&w->manifest).segments, w->count);
}

START_TEST(a_list_follows_its_model)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct world w = {0};
        printf("seed %" PRIu64 "\n", seed);
        prng_init(&w.random, seed);
        w.model = ARENA_ARRAY(&w.arena, MODEL_MAX, struct remote_segment);
        for (int i = 0; i < STEPS; i++) {
            step(&w);
            compare(&w);
        }
        w.start = w.model[w.count - 1].end_offset;
        ck_assert(apply(&w, NULL, 0));
        ck_assert_int_eq(w.manifest.id.generation, 0);
        ck_assert_uint_eq(w.manifest.page_count + w.manifest.segment_count, 0);
        arena_fini(&w.arena);
    }
}

START_TEST(only_keys_of_this_or_an_earlier_leader_are_garbage)
{
    const struct {
        struct metadata_object_id id;
        enum remote_verdict verdict;
    } rows[] = {{{GENERATION, EPOCH + 1, 1}, REMOTE_OF_SUCCESSOR},
                {{GENERATION + 1, 0, 1}, REMOTE_OF_SUCCESSOR},
                {{GENERATION, EPOCH, 1}, REMOTE_GARBAGE},
                {{GENERATION, 0, 0}, REMOTE_GARBAGE},
                {{GENERATION - 1, EPOCH + 1, 1}, REMOTE_GARBAGE}};
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct remote_object object = {PARTITION, REMOTE_SEGMENT, rows[i].id};
        ck_assert_int_eq(verdict(remote_key(&object).text), rows[i].verdict);
    }
    struct remote_object other = {PARTITION, REMOTE_SEGMENT, rows[2].id};
    other.partition.index++;
    ck_assert_int_eq(verdict(remote_key(&other).text), REMOTE_FOREIGN);
    ck_assert_int_eq(verdict("notes.txt"), REMOTE_FOREIGN);
}

START_TEST(retention_stops_at_the_first_segment_that_stays)
{
    const struct remote_segment segments[] = {{.bytes = 10, .max_timestamp = 100, .copied_ms = 900},
                                              {.bytes = 0, .max_timestamp = -1, .copied_ms = 900},
                                              {.bytes = 10, .max_timestamp = -1, .copied_ms = 300},
                                              {.bytes = 10, .max_timestamp = 200}};
    const struct {
        struct remote_retention retention;
        size_t count;
    } rows[] = {{{INT64_MIN, 0}, 0},  {{INT64_MIN, 9}, 0},  {{INT64_MIN, 10}, 1},
                {{INT64_MIN, 19}, 2}, {{INT64_MIN, 30}, 4}, {{100, 0}, 0},
                {{300, 0}, 2},        {{301, 0}, 4},        {{101, 19}, 2},
                {{201, 20}, 4}};
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        ck_assert_uint_eq(remote_retention_count(rows[i].retention, segments, ARRAY_LEN(segments)),
                          rows[i].count);
    }
}

UNIT_MAIN("remote lists", only_keys_of_this_or_an_earlier_leader_are_garbage,
          retention_stops_at_the_first_segment_that_stays, a_list_follows_its_model)
