/* AddressSanitizer reports bugs that are injected into the use of our own allocators. Other builds
 * do not notice them. */
#include "base/arena.h"
#include "base/sanitizer.h"
#include "net/loop/loop_struct.h"
#include "tests/lib/dying.h"
#include "tests/unit/unit.h"

static void touch(void *at, ptrdiff_t index)
{
    ((volatile uint8_t *)at)[index] = 1;
}

static void expect_report(void (*bug)(void))
{
    struct buf said = {0};
    ck_assert_int_eq(dying_run(bug, &said) != 0, SANITIZER_IS_ON);
    if (SANITIZER_IS_ON) {
        unit_says(&said, "ERROR: AddressSanitizer");
    }
    buf_fini(&said);
}

static struct access {
    size_t size;
    ptrdiff_t index;
} injected;

static void touch_between_neighbors(void)
{
    struct arena arena = {0};
    arena_alloc(&arena, 16);
    void *middle = arena_alloc(&arena, injected.size);
    arena_alloc(&arena, 16);
    touch(middle, injected.index);
}

START_TEST(an_overrun_within_a_block)
{
    static const struct access cases[] = {{0, 0}, {5, 5}, {16, 16}, {16, -1}, {96, 150}};
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        injected = cases[i];
        expect_report(touch_between_neighbors);
    }
}
END_TEST

static void touch_a_reset_arena(void)
{
    struct arena arena = {0};
    void *old = arena_alloc(&arena, 16);
    arena_reset(&arena);
    arena_alloc(&arena, 16);
    touch(old, 0);
}

static void touch_a_reset_buffer(void)
{
    struct buf buf = {0};
    void *old = buf_extend(&buf, 16);
    buf_reset(&buf);
    buf_extend(&buf, 16);
    touch(old, 0);
}

START_TEST(a_use_after_a_reset_even_if_the_space_is_taken_again)
{
    expect_report(touch_a_reset_arena);
    expect_report(touch_a_reset_buffer);
}
END_TEST

static void touch_a_recycled_frame(void)
{
    struct net_loop *loop = net_loop_new(&(struct net_loop_options){0});
    struct frame_buf *frame = frame_buf_new(&loop->pool, 100);
    frame_buf_unref(frame);
    ASSERT(loop->pool.bytes > 0);
    touch(frame->data, 0);
}

START_TEST(a_use_of_a_recycled_frame)
{
    expect_report(touch_a_recycled_frame);
}
END_TEST

UNIT_MAIN("poison", an_overrun_within_a_block, a_use_after_a_reset_even_if_the_space_is_taken_again,
          a_use_of_a_recycled_frame)
