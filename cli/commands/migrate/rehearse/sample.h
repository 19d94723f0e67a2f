/* Copies a sample of a running broker's logs. The originals are only opened for reading.
 *
 * The logs of the coordinators are copied whole. Of every other partition, the beginning of the
 * first and of the last segment is copied, in whole batches: the oldest and the newest that the
 * partition has. Indexes and producer snapshots would not match, and are left out. */
#ifndef CLI_COMMANDS_MIGRATE_REHEARSE_SAMPLE_H
#define CLI_COMMANDS_MIGRATE_REHEARSE_SAMPLE_H

#include "cli/frame/cli.h"
#include "cli/client/parts.h"
#include "migrate/migrate.h"

/* The caller sets the first three fields and zeroes the rest. */
struct sample {
    struct cli *cli;
    struct migrate_findings *findings; /* damaged batch headers, unreadable files */
    uint64_t segment_bytes;            /* how much of a segment is copied */
    struct parts partitions;           /* each with the end offset of its copy */
    uint64_t bytes;
};

/* Roughly the disk space that one copy of the sample of that log directory takes. */
uint64_t sample_size(struct sample *sample, const char *log_dir);

/* Creates the directory `to`. The command ends if it cannot be written. */
void sample_copy(struct sample *sample, const char *log_dir, const char *to);

#endif
