/* What craft doctor has found so far. */
#ifndef CLI_COMMANDS_DOCTOR_FINDING_H
#define CLI_COMMANDS_DOCTOR_FINDING_H

#include "cli/client/cluster.h"

enum doctor_verdict { DOCTOR_GOOD, DOCTOR_DOUBTFUL, DOCTOR_BAD };

struct doctor {
    struct cli *cli;
    int bad;
};

/* What a check found. */
struct finding {
    const char *check;
    const char *target;
    enum doctor_verdict verdict;
    int64_t start_ms;
    const char *text;
    const char *advice; /* NULL: nothing to do */
};

void doctor_add(struct doctor *d, const struct finding *f);

/* When a check begins: each has the whole time of --timeout. */
int64_t doctor_begin(struct doctor *d);

/* What went wrong with the last call, kept. */
char *doctor_why(struct doctor *d);

/* It could not be looked at. */
void doctor_add_failure(struct doctor *d, struct finding *f, enum err e);

#endif
