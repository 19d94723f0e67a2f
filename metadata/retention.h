/* The topic settings that decide which records are deleted. Their defaults may come from a broker's
 * file, which a restored cluster does not have. So leaders of tiered partitions report them, and
 * the metadata backup holds them as settings of those brokers. */
#ifndef METADATA_RETENTION_H
#define METADATA_RETENTION_H

enum metadata_retention {
    METADATA_CLEANUP_POLICY,
    METADATA_RETENTION_MS,
    METADATA_RETENTION_BYTES,
    METADATA_DELETE_RETENTION_MS, /* this and the next matter only under compaction */
    METADATA_MIN_COMPACTION_LAG_MS,
    METADATA_RETENTION_SETTINGS
};

static const struct {
    const char *of_topic;
    const char *of_broker;
} METADATA_RETENTION_NAMES[METADATA_RETENTION_SETTINGS] = {
    {"cleanup.policy", "log.cleanup.policy"},
    {"retention.ms", "log.retention.ms"},
    {"retention.bytes", "log.retention.bytes"},
    {"delete.retention.ms", "log.cleaner.delete.retention.ms"},
    {"min.compaction.lag.ms", "log.cleaner.min.compaction.lag.ms"},
};

#endif
