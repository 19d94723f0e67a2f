/* The command sim_cluster: one run with all of its trace, or many runs on several cores. */
#ifndef TESTS_SIM_CLUSTER_COMMAND_COMMAND_H
#define TESTS_SIM_CLUSTER_COMMAND_COMMAND_H

#include "tests/sim/cluster/cluster.h"

/* A search with its own draws. Its seeds enumerate cases, unless `count` is NULL. */
struct enumeration {
    const char *option;
    void (*draw)(struct sim_scenario *s, uint64_t seed);
    uint64_t (*count)(void);
};

struct command {
    const char *program;
    uint64_t first;   /* seed; 0: not given */
    uint64_t count;   /* of seeds */
    uint64_t step;    /* from one seed to the next */
    uint64_t seconds; /* 0: as long as it takes */
    uint64_t jobs;
    const char *file;                      /* NULL: seeds */
    const struct enumeration *enumeration; /* NULL: seeds are those of sim_draw() */
    bool print;
    bool twice;
    bool keep_going; /* after a seed that fails */
    int verbose;
};

/* What to run with this seed: drawn from it, or the file's with this seed in place of its own (0:
 * its own). ERR_CONFIG, ERR_NOT_FOUND, …: `why`. Finish with sim_scenario_fini() in any case. */
enum err command_scenario(const struct command *c, uint64_t seed, struct sim_scenario *s,
                          struct buf *why) MUST_USE;

/* Both return the exit status. */
int command_one(const struct command *c);
int command_many(const struct command *c);

/* The end of a run that failed: what, and the line that replays it. */
void command_tell_failure(const struct command *c, uint64_t seed,
                          const struct sim_cluster_report *report);

/* The summary of many runs. */
void command_report(const struct sim_cluster_report *sum, double seconds);

/* Of consecutive seeds: did enough happen to prove anything? Prints what did not. */
bool command_check_floors(const struct sim_cluster_report *sum);

#endif
