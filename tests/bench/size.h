/* CRAFT_SIZE for the benchmarks in C; see tests/size.py. */
#ifndef TESTS_BENCH_SIZE_H
#define TESTS_BENCH_SIZE_H

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

/* A small run judges no bound on time, as it may share a slow machine. */
static inline bool bench_is_small(void)
{
    const char *size = getenv("CRAFT_SIZE");
    return size != NULL && strcmp(size, "small") == 0;
}

#endif
