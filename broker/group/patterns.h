/* The topic names that match each subscription pattern, for all groups of a broker.
 *
 * A pattern is matched once with each name, regardless of ACLs; a group authorizes the result. One
 * name can take tens of milliseconds, so the driver runs every scan on another thread, in steps.
 * The first scan has all names, and a later one only the new names. Meanwhile the last result
 * counts. Except for group_pattern_run(), everything belongs to the thread of the shards. */
#ifndef BROKER_GROUP_PATTERNS_H
#define BROKER_GROUP_PATTERNS_H

#include "base/buf.h"
#include "base/map.h"

enum { GROUP_PATTERN_BYTES_MAX = 4096 };

struct group_matches {
    const struct metadata_image *image; /* owns the names */
    uint64_t serial;                    /* that of the patterns, for this image; 0: none */
    struct buf matched;                 /* struct slice */
    struct buf too_costly;              /* struct slice */
    bool is_invalid;                    /* the pattern does not compile */
};

struct group_pattern {
    struct group_patterns *all;
    struct slice text;
    size_t holders; /* a group that keeps the pointer counts itself here */
    /* During the first scan its serial is 0, and it has the too costly names found so far. */
    struct group_matches result;
    /* The rest is private. */
    bool was_requested; /* since the last sweep */
    bool is_dropped;
    bool is_listed;
    struct group_matches next; /* it has an image while a scan is under way */
    struct buf unmatched;      /* struct slice */
};

/* Zeroed but for `schedule`, which must have group_pattern_run() and then group_pattern_ran()
 * called, at once or later. */
struct group_patterns {
    void (*schedule)(struct group_pattern *pattern);
    const struct metadata_image *image;
    uint64_t serial; /* grows when the topics change */
    struct map by_text;
};

/* No pattern may have a holder. Steps that are scheduled must still end. */
void group_patterns_fini(struct group_patterns *all);

/* Takes a reference. If topics have changed, the shards must be told that too. */
void group_patterns_set_image(struct group_patterns *all, const struct metadata_image *image,
                              bool topics_changed);

/* Finds the pattern, or adds it and begins its scan. Valid until the next sweep, or while held. */
struct group_pattern *group_patterns_get(struct group_patterns *all, struct slice text);

/* Drops the patterns that nobody holds or has requested since the last sweep, with their scans. */
void group_patterns_sweep(struct group_patterns *all);

static inline bool group_pattern_is_current(const struct group_pattern *pattern)
{
    return pattern->result.serial == pattern->all->serial;
}

/* Any thread: one step of a scan. It matches one name, and more while `has_time` says so. */
void group_pattern_run(struct group_pattern *pattern, bool (*has_time)(void *arg), void *arg);

/* Publishes the result, or schedules the next step. It frees a pattern that was dropped. */
void group_pattern_ran(struct group_pattern *pattern);

#endif
