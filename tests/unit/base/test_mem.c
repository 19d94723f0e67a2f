/* When a trim of the heap is requested. */
#include <pthread.h>

#include "base/mem.h"
#include "base/mem_trim.h"
#include "tests/unit/unit.h"

enum { MIB = 1 << 20, BLOCK_BYTES = 4096, BLOCKS = 16 * MIB / BLOCK_BYTES };

static void *blocks[BLOCKS];

static void allocate_blocks(void)
{
    for (int i = 0; i < BLOCKS; i++) {
        blocks[i] = i % 2 == 0 ? mem_alloc(BLOCK_BYTES) : mem_zalloc(1, BLOCK_BYTES);
    }
}

static void *free_blocks(void *arg)
{
    for (int i = 0; i < BLOCKS; i++) {
        mem_free(blocks[i]);
    }
    return arg;
}

START_TEST(growth_and_turnover_request_no_trim)
{
    allocate_blocks();
    for (int i = 0; i < BLOCKS; i++) {
        mem_free(blocks[i]);
        blocks[i] = mem_realloc(mem_alloc(BLOCK_BYTES / 2), BLOCK_BYTES);
    }
    ck_assert(!mem_take_trim_request());
    free_blocks(NULL);
}
END_TEST

START_TEST(a_burst_requests_one_trim_whichever_thread_frees_it)
{
    pthread_t thread;
    allocate_blocks();
    ck_assert_int_eq(pthread_create(&thread, NULL, free_blocks, NULL), 0);
    ck_assert_int_eq(pthread_join(thread, NULL), 0);
    ck_assert(mem_take_trim_request());
    ck_assert(!mem_take_trim_request());
}
END_TEST

START_TEST(a_large_heap_waits_for_a_sixteenth)
{
    void *large = mem_alloc((size_t)300 * MIB);
    void *rest = mem_alloc((size_t)8 * MIB);
    allocate_blocks();
    free_blocks(NULL);
    ck_assert(!mem_take_trim_request());
    mem_free(rest);
    ck_assert(mem_take_trim_request());
    mem_free(large);
}
END_TEST

UNIT_MAIN("mem", growth_and_turnover_request_no_trim,
          a_burst_requests_one_trim_whichever_thread_frees_it, a_large_heap_waits_for_a_sixteenth)
