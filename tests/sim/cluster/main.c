/* sim_cluster: simulates whole clusters, one per seed, and checks them. See
 * tests/sim/cluster/cluster.h.
 *
 *     sim_cluster --seeds 200               seeds 1 to 200
 *     sim_cluster --seconds 60 --jobs 2     as many seeds as fit, on two cores
 *     sim_cluster --seed 2 --step 5 --seeds 40      seeds 2, 7, 12, …: those with tiered storage
 *     sim_cluster --synced --seeds 200      the same seeds, with brokers that sync every append
 *     sim_cluster --seed 17 -v              one seed with its trace; -vv: with all logs
 *     sim_cluster --seed 17 --print-scenario
 *     sim_cluster --single-faults           progress during each lasting fault of one link or node
 *     sim_cluster --fault-pairs             the same for each pair of those faults
 *     sim_cluster --fault-pairs --seed 2 --step 7       the second of seven shards
 *     sim_cluster --shared-faults           no election for a fault of all nodes at once
 *     sim_cluster --operator-acts           old images, removed files, full disks, skewed clocks
 *     sim_cluster --scenario FILE [-v]
 *     sim_cluster --scenario FILE --seeds 20      with other seeds than its own
 *
 * Now and then a seed is run a second time and must leave the same trace; --twice does it always.
 * The first seed that fails ends the search, unless --keep-going is given.
 * Exit status 1 and one command that replays it when a run fails; status 2 for a wrong command. */
#include <getopt.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "tests/sim/cluster/cluster.h"
#include "store/store.h"
#include "tests/sim/cluster/command/command.h"

static int usage(const char *program)
{
    fprintf(stderr,
            "usage: %s [--seed FIRST] [--seeds COUNT | --seconds S] [--jobs N] [--twice] "
            "[--keep-going] [--step N]\n"
            "       %s [--scenario FILE | --single-faults | --fault-pairs | --shared-faults | "
            "--operator-acts | --synced] [--seed N] [--print-scenario] [-v[v]]\n",
            program, program);
    return 2;
}

static const struct option options[] = {{"seed", required_argument, NULL, 's'},
                                        {"seeds", required_argument, NULL, 'n'},
                                        {"seconds", required_argument, NULL, 'd'},
                                        {"step", required_argument, NULL, 'e'},
                                        {"jobs", required_argument, NULL, 'j'},
                                        {"scenario", required_argument, NULL, 'f'},
                                        {"print-scenario", no_argument, NULL, 'p'},
                                        {"twice", no_argument, NULL, 't'},
                                        {"keep-going", no_argument, NULL, 'k'},
                                        {"single-faults", no_argument, NULL, '1'},
                                        {"operator-acts", no_argument, NULL, 'o'},
                                        {"fault-pairs", no_argument, NULL, '2'},
                                        {"shared-faults", no_argument, NULL, 'a'},
                                        {"synced", no_argument, NULL, 'y'},
                                        {NULL, 0, NULL, 0}};

static const struct enumeration synced = {" --synced", sim_draw_synced, NULL};
static const struct enumeration single_faults = {" --single-faults", sim_draw_single_fault,
                                                 sim_single_fault_count};
static const struct enumeration fault_pairs = {" --fault-pairs", sim_draw_fault_pair,
                                               sim_fault_pair_count};
static const struct enumeration shared_faults = {" --shared-faults", sim_draw_shared_fault,
                                                 sim_shared_fault_count};
static const struct enumeration operator_acts = {" --operator-acts", sim_draw_operator_act,
                                                 sim_operator_act_count};

static bool read_number(const char *text, uint64_t *out)
{
    char *end = NULL;
    *out = strtoull(text, &end, 10);
    return end != text && *end == '\0';
}

/* False: unknown or wrong. */
static bool take_option(struct command *c, int option, const char *text)
{
    switch (option) {
    case 's':
        return read_number(text, &c->first);
    case 'n':
        return read_number(text, &c->count);
    case 'd':
        c->count = UINT64_MAX;
        return read_number(text, &c->seconds);
    case 'j':
        return read_number(text, &c->jobs) && c->jobs > 0;
    case 'e':
        return read_number(text, &c->step) && c->step > 0;
    case 'f':
        c->file = text;
        return true;
    case '1':
        c->enumeration = &single_faults;
        return true;
    case '2':
        c->enumeration = &fault_pairs;
        return true;
    case 'a':
        c->enumeration = &shared_faults;
        return true;
    case 'o':
        c->enumeration = &operator_acts;
        return true;
    case 'y':
        c->enumeration = &synced;
        return true;
    case 'p':
        c->print = true;
        return true;
    case 't':
        c->twice = true;
        return true;
    case 'k':
        c->keep_going = true;
        return true;
    case 'v':
        c->verbose++;
        return true;
    default:
        return false;
    }
}

int main(int argc, char **argv)
{
    struct command c = {.program = argv[0], .count = 0, .step = 1, .jobs = 1};
    int option;
    setvbuf(stdout, NULL, _IOLBF, 0);
    while ((option = getopt_long(argc, argv, "v", options, NULL)) != -1) {
        if (!take_option(&c, option, optarg)) {
            return usage(argv[0]);
        }
    }
    bool has_cases = c.enumeration != NULL && c.enumeration->count != NULL;
    if (has_cases && (c.first == 0 || c.step > 1) && c.count == 0) {
        uint64_t skipped = c.first == 0 ? 0 : (c.first - 1) % c.enumeration->count();
        c.count = (c.enumeration->count() - skipped + c.step - 1) / c.step;
    }
    c.first = c.first == 0 && (c.file == NULL || c.count > 0) ? 1 : c.first;
    if (c.count == 0 && (c.file != NULL || c.print || c.verbose > 0)) {
        return command_one(&c);
    }
    c.count = c.count == 0 ? 1 : c.count;
    return command_many(&c);
}
