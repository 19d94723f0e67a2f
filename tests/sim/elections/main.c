/* sim_elections: searches all orders of events in small clusters; see state.h. */
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "tests/sim/elections/state.h"

static const char usage[] =
    "sim_elections [--states N] [--exceptions] [--first] [--list] [WORD…]\n"
    "\n"
    "Searches the configurations whose names hold one of the words, or all of them.\n"
    "  --states N     stop a search with three replicas or more after N states (200000)\n"
    "  --exceptions   also print the shortest trace that needs each exception of the guarantees\n"
    "  --first        end at the first violation\n"
    "  --list         print the names\n";

enum { COMPLETE_STATES_MAX = 2000000 }; /* five times the largest search with two replicas */

enum {
    POWER = BIT(DISK_LOST_ONE) | BIT(DISK_LOST_ALL),
    NEW = BIT(DISK_NEW),
    IMAGE = BIT(DISK_IMAGE),
    EMPTIED = BIT(DISK_EMPTIED),
};

/* Each is searched with min.insync.replicas 1 and 2, with and without eligible leader replicas. */
static const struct config families[] = {
    {"2/clean", "12", .writes = 3},
    {"2/power", "12", .writes = 2, .kills = true, .losses = 1, .disks = POWER},
    {"2/blackout", "12", .writes = 1, .kills = true, .losses = 2, .disks = POWER | NEW},
    {"2/disks", "12", .writes = 2, .losses = 1, .disks = NEW | EMPTIED},
    {"2/image", "12", .writes = 2, .losses = 1, .disks = IMAGE},
    {"2/unclean", "12", .writes = 2, .kills = true, .unclean = true},
    {"2/synced", "12", .writes = 1, .kills = true, .syncs = true, .losses = 1, .disks = NEW},
    {"2/slow-elections", "12", .writes = 1, .kills = true, .losses = 1, .disks = POWER,
     .slow_elections = true},
    {"2/slow-fetches", "12", .writes = 2, .losses = 1, .disks = NEW | EMPTIED,
     .slow_fetches = true},
    {"3/clean", "123", .writes = 2},
    {"3/tails", "123", .writes = 3, .catches_up = true},
    {"3/power", "123", .writes = 1, .kills = true, .losses = 2, .disks = POWER},
    {"3/disks", "123", .writes = 2, .losses = 1, .disks = NEW | EMPTIED, .catches_up = true},
    {"3/image", "123", .writes = 2, .losses = 1, .disks = IMAGE, .catches_up = true},
    {"3/unclean", "123", .writes = 2, .kills = true, .unclean = true, .catches_up = true},
    {"3/synced", "123", .writes = 1, .kills = true, .syncs = true, .losses = 1, .disks = NEW},
    {"3/slow", "123", .writes = 2, .kills = true, .losses = 1, .disks = POWER | NEW,
     .unclean = true, .slow_elections = true, .slow_fetches = true},
    {"4/move", "12", "34", .writes = 1, .kills = true, .losses = 1, .disks = POWER,
     .catches_up = true},
};

struct options {
    struct search_options search;
    bool lists;
    char **words;
    int word_count;
};

static bool is_wanted(const struct options *o, const char *name)
{
    bool found = o->word_count == 0;
    for (int i = 0; i < o->word_count; i++) {
        found |= strstr(name, o->words[i]) != NULL;
    }
    return found;
}

/* Returns whether no invariant was violated. */
static bool run(const struct options *o, const struct config *config)
{
    clock_t start = clock();
    bool must_complete = strlen(config->replicas) == 2 && config->target == NULL;
    struct search_options options = o->search;
    options.states_max = must_complete ? COMPLETE_STATES_MAX : options.states_max;
    struct result r = search_run(config, &options);
    bool is_ok = r.violations == 0 && (r.is_complete || !must_complete);
    printf("%-4s %-30s %9zu states %6.1f s  ", is_ok ? "ok" : "FAIL", config->name, r.states,
           (double)(clock() - start) / CLOCKS_PER_SEC);
    printf(r.is_complete ? "complete" : "depth %2d", r.depth);
    for (enum excuse e = 0; e < EXCUSES; e++) {
        if ((r.excuses & BIT(e)) != 0) {
            printf(" %s", check_excuse_text(e));
        }
    }
    printf("\n");
    fflush(stdout);
    return is_ok;
}

static bool parse(int argc, char **argv, struct options *o)
{
    int at = 1;
    for (; at < argc && argv[at][0] == '-'; at++) {
        if (strcmp(argv[at], "--states") == 0 && at + 1 < argc) {
            o->search.states_max = strtoul(argv[++at], NULL, 10);
        } else if (strcmp(argv[at], "--exceptions") == 0) {
            o->search.shows_excuses = true;
        } else if (strcmp(argv[at], "--first") == 0) {
            o->search.ends_at_first = true;
        } else if (strcmp(argv[at], "--list") == 0) {
            o->lists = true;
        } else {
            return false;
        }
    }
    o->words = argv + at;
    o->word_count = argc - at;
    return o->search.states_max > 0;
}

int main(int argc, char **argv)
{
    struct options o = {.search.states_max = 200000};
    if (!parse(argc, argv, &o)) {
        fputs(usage, stderr);
        return 2;
    }
    int passed = 0;
    int failed = 0;
    for (size_t i = 0; i < 4 * ARRAY_LEN(families) && !(failed && o.search.ends_at_first); i++) {
        char name[64];
        struct config config = families[i / 4];
        config.min_isr = 1 + (int)(i / 2 % 2);
        config.has_elr = i % 2 == 0;
        snprintf(name, sizeof name, "%s/min-%d/%s", config.name, config.min_isr,
                 config.has_elr ? "elr" : "no-elr");
        config.name = name;
        if (is_wanted(&o, name) && o.lists) {
            puts(name);
        } else if (is_wanted(&o, name)) {
            ++*(run(&o, &config) ? &passed : &failed);
        }
    }
    if (!o.lists) {
        printf("%d passed, %d failed, 0 skipped\n", passed, failed);
    }
    return o.lists || (failed == 0 && passed > 0) ? 0 : 1;
}
