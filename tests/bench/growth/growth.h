/* How the work of the main loop grows with the data: the cases of `make bench-growth`.
 *
 * A case builds a state of a given size and puts growth_begin() and growth_end() around the
 * operation in question. scripts/bench/growth.py runs it under callgrind, at its size and at a
 * tenth of that, and compares the instructions. A case runs inside a Check test, so it can use
 * ck_assert() and the fixtures of unit tests. Its working directory is empty and is removed later.
 *
 * To add a subject: a file with a table of cases, its line here, and its line in main.c. */
#ifndef TESTS_BENCH_GROWTH_GROWTH_H
#define TESTS_BENCH_GROWTH_GROWTH_H

#include <check.h>
#include <stdint.h>

/* What ten times the size may cost. */
enum growth_bound {
    GROWTH_FLAT = 2,    /* a fixed number of operations: constant or logarithmic */
    GROWTH_LINEAR = 12, /* the operation concerns every item, or is repeated for each */
};

struct growth_case {
    const char *name; /* subject/operation; NULL ends a table */
    uint32_t size;
    enum growth_bound bound;
    void (*run)(uint32_t size);
};

/* Only the calling thread is counted. Several sections add up. */
void growth_begin(void);
void growth_end(void);

extern const struct growth_case growth_groups[];
extern const struct growth_case growth_segments[];
extern const struct growth_case growth_tenants[];
extern const struct growth_case growth_transactions[];

#endif
