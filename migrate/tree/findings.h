/* What there is to say about a cluster that is to move, for people and programs. */
#ifndef MIGRATE_TREE_FINDINGS_H
#define MIGRATE_TREE_FINDINGS_H

#include "base/arena.h"

enum migrate_severity {
    MIGRATE_STOP,   /* nothing goes on before it is mended */
    MIGRATE_CHANGE, /* to be done before craft-broker is started there */
    MIGRATE_LOSS,   /* it is not moved, or works in another way */
    MIGRATE_NOTE,   /* good to know */
};

struct migrate_finding {
    enum migrate_severity severity;
    struct slice about; /* a znode, a file, a setting */
    struct slice text;  /* a sentence without a period */
};

/* `struct migrate_findings findings = {0};` … migrate_findings_fini(&findings). */
struct migrate_findings {
    struct arena arena;
    struct migrate_finding *items; /* in the order in which they were found */
    size_t count;
    size_t stops; /* how many of them are MIGRATE_STOP */
};

void migrate_findings_fini(struct migrate_findings *findings);

void migrate_find(struct migrate_findings *findings, enum migrate_severity severity,
                  struct slice about, const char *fmt, ...) PRINTF_LIKE(4, 5);

bool migrate_is_found(const struct migrate_findings *findings, struct slice about);

void migrate_findings_add_stops(struct migrate_findings *findings,
                                const struct migrate_findings *from);

#endif
