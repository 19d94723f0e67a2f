/* What a rehearsal does with its scratch cluster. */
#ifndef CLI_COMMANDS_MIGRATE_REHEARSE_STEPS_H
#define CLI_COMMANDS_MIGRATE_REHEARSE_STEPS_H

#include "cli/commands/migrate/migration.h"
#include "cli/commands/migrate/rehearse/scratch.h"

struct rehearsal {
    struct migration m;
    struct migrate_findings findings;
    struct scratch scratch;
    struct parts partitions;    /* of the sample, each with its end offset */
    enum scratch_role stopping; /* the node that was last told to stop */
    /* The results. */
    uint64_t sample_bytes;
    uint64_t retention_bytes; /* that the first pass would delete from the real logs */
    int32_t groups;
    int32_t transactions;
    size_t znodes;    /* that the rollback has changed, in memory */
    int64_t read_ms;  /* to read ZooKeeper */
    int64_t copy_ms;  /* to write the metadata log */
    int64_t start_ms; /* from the start of the broker until its groups are loaded */
};

/* A step returns false, with a finding, if the later ones cannot be taken. */
struct rehearsal_step {
    const char *name;  /* for programs */
    const char *about; /* for people */
    bool (*take)(struct rehearsal *r);
};

enum { REHEARSAL_STEPS = 5 };
extern const struct rehearsal_step rehearsal_steps[REHEARSAL_STEPS];

#endif
