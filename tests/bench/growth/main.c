/* Runs one case of growth.h, for scripts/bench/growth.py.
 *
 *     build/opt/tests/growth              lists the cases: name, size, bound
 *     build/opt/tests/growth NAME SIZE    runs one in the working directory */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/bench/growth/growth.h"
#include "tests/unit/unit.h"

/* `make check` reads this file on machines without valgrind. */
#if __has_include(<valgrind/callgrind.h>)
#include <valgrind/callgrind.h>
#else
#define CALLGRIND_START_INSTRUMENTATION ck_abort_msg("built without valgrind/callgrind.h")
#define CALLGRIND_TOGGLE_COLLECT (void)0
#endif

static const struct growth_case *const subjects[] = {
    growth_groups, growth_segments, growth_tenants, growth_transactions, NULL,
};

static const struct growth_case *chosen;
static uint32_t chosen_size;

/* Until the first section nothing is instrumented, so that a large state is built quickly. */
void growth_begin(void)
{
    CALLGRIND_START_INSTRUMENTATION;
    CALLGRIND_TOGGLE_COLLECT;
}

void growth_end(void)
{
    CALLGRIND_TOGGLE_COLLECT;
}

START_TEST(run_chosen)
{
    chosen->run(chosen_size);
}
END_TEST

int main(int argc, char **argv)
{
    for (size_t i = 0; subjects[i] != NULL; i++) {
        for (const struct growth_case *c = subjects[i]; c->name != NULL; c++) {
            if (argc == 1) {
                printf("%s %u %d\n", c->name, c->size, (int)c->bound);
            } else if (argc == 3 && strcmp(c->name, argv[1]) == 0) {
                chosen = c;
                chosen_size = (uint32_t)strtoul(argv[2], NULL, 10);
                return unit_run_alone(chosen->name, run_chosen);
            }
        }
    }
    if (argc > 1) {
        (void)fprintf(stderr, "usage: growth [NAME SIZE]; without arguments it lists the names\n");
    }
    return argc == 1 ? EXIT_SUCCESS : EXIT_FAILURE;
}
