/* What the files of the bridge share. */
#ifndef MIGRATE_ROLLING_PRIVATE_H
#define MIGRATE_ROLLING_PRIVATE_H

#include "migrate/rolling/bridge.h"
#include "migrate/rolling/claim.h"
#include "migrate/rolling/mirror.h"
#include "migrate/tree/change.h"
#include "migrate/tree/reading.h"

#define BRIDGE_CONTROLLER "/controller"
#define BRIDGE_UNASSIGNED "/isr" /* a key of the problems that is no topic's name */
#define BRIDGE_REASSIGNMENT "/admin/reassign_partitions"

/* A step runs on the main loop. If it outlasted the quorum's fetch timeout, each new leader would
 * begin the same step and be deposed. So it ends at about this many partitions, in whole topics. */
enum { BRIDGE_STEP_PARTITIONS = 5000 };

struct migrate_bridge {
    struct migrate_bridge_options options;
    struct mirror mirror;
    struct mirror notifications; /* read only after the takeover */
    bool wants_sync;
    bool has_claimed;
    bool has_written_back;
    bool *on_success; /* is set if the outstanding writes succeed; may be NULL */
    int conflicts;    /* of writes in a row */

    /* What may differ between the mirror and the log. */
    bool all_changed;
    unsigned changed_parts;    /* a bit for each row in copy_parts.c */
    struct map changed_topics; /* names, on the heap */
    unsigned unlisted_parts;   /* they stay as they are, since some znodes may be unknown */
    bool has_stood_in;         /* at the last step that copied */
    bool must_review;          /* after the takeover: the sentences below may be outdated */

    struct map unassigned; /* the partitions whose ISR has a member that is not assigned */

    /* Sentences by the name of a topic or the path of a part. */
    struct map broken_topics; /* the log does not have their present states */
    struct map problems;
    struct map unlisted;
    struct map ignored; /* changes since the takeover, which a hand back would undo or apply */
};

/* The first component of a relative path. */
static inline struct slice bridge_first_name(struct slice path)
{
    const uint8_t *slash = memchr(path.data, '/', path.len);
    return slash == NULL ? path : slice_of(path.data, (size_t)(slash - path.data));
}

/* ---- step.c ---- */

void step_add(struct migrate_step *step, struct metadata_record record);
#define STEP_REFUSE(step, ...) ((step)->obstacle = arena_printf(&(step)->arena, __VA_ARGS__))

/* The image with the records from `first` on. NULL: they contradict it, which is a finding. */
struct metadata_image *step_replay(const struct migrate_step *step, size_t first,
                                   struct migrate_findings *findings);

/* A reading of the mirror into an empty image. It lives as long as the step. */
struct reading *step_reading(struct migrate_step *step, const struct migrate_bridge *b);

/* Begins a transaction that succeeds only while this bridge has the claim. `about` is for errors.
 */
void step_begin_write(struct migrate_step *step, const struct migrate_bridge *b, const char *about);
/* The same, unless the last one has capacity for that many more bytes. */
void step_continue_write(struct migrate_step *step, const struct migrate_bridge *b, size_t bytes);

/* Sets the znode at the version in the mirror, or creates it. */
void step_put(struct migrate_step *step, const struct migrate_bridge *b, const char *path,
              struct slice data);
struct slice step_json(struct migrate_step *step, json_t *take_value);

/* Keeps the first finding that stops under that key, or forgets the key. */
void bridge_note(struct map *notes, struct slice key, const struct migrate_findings *findings);
void bridge_note_text(struct map *notes, struct slice key, struct slice about, struct slice text);
void bridge_clear(struct map *of_heap_values);

/* ---- claim.c ---- */

/* False: the step has the write of the claim, or an obstacle. */
bool bridge_claim(struct migrate_bridge *b, struct migrate_step *step);

/* ---- moved.c ---- */

/* False: the znodes are new or were copied, and the step has what follows from that. */
bool bridge_knows_znodes(const struct migrate_bridge *b, struct migrate_step *step);

/* ---- guard.c ---- */

/* Our own, since the claim is held. */
bool bridge_has_guard(const struct migrate_bridge *b, struct migrate_step *step);
void bridge_put_guard(const struct migrate_bridge *b, struct migrate_step *step);
void bridge_record_guard(const struct migrate_bridge *b, struct migrate_step *step);

/* Kafka has had no controller since the guard was recorded. */
bool bridge_guard_has_held(const struct migrate_bridge *b, struct migrate_step *step);
#define BRIDGE_GUARD_BROKEN \
    "Apache Kafka has had a controller since the takeover. The logs of its brokers may have " \
    "diverged, so the cluster cannot be handed back"

/* ---- copy_*.c: the records that make the log say what the mirror says ---- */

void bridge_copy_brokers(struct migrate_bridge *b, struct migrate_step *step);
/* Takes as many topics out of changed_topics as fit into a step. */
void bridge_copy_topics(struct migrate_bridge *b, struct migrate_step *step);
void bridge_mark_topic(struct migrate_bridge *b, struct slice name);
void bridge_copy_parts(struct migrate_bridge *b, struct migrate_step *step);
unsigned bridge_parts_at(struct slice path);
void bridge_copy_settings(struct migrate_step *step, const struct metadata_config_resource *before,
                          const struct metadata_config_resource *after);

const struct migrate_znode *bridge_broker_znode(const struct migrate_bridge *b, int32_t id);
const struct migrate_znode *bridge_running_kafka(const struct migrate_bridge *b); /* any, or NULL */
/* No broker of Apache Kafka has a session, and the guard is not in place. */
bool bridge_stands_in(const struct migrate_bridge *b);
bool bridge_is_being_deleted(const struct migrate_bridge *b, struct slice topic);

/* ---- elect.c: these yield calls, once the log says what the mirror says ---- */

void bridge_elect(const struct migrate_bridge *b, struct migrate_step *step);

/* For each partition that is copied. Its replicas behind that count are only in its ISR. */
void bridge_note_assigned(struct migrate_bridge *b, const struct metadata_partition_record *p,
                          size_t assigned_count);
void bridge_remove_unassigned(struct migrate_bridge *b, struct migrate_step *step);

/* ---- write.c ---- */

/* The records are changes of ISRs. */
void bridge_write_isrs(const struct migrate_bridge *b, struct migrate_step *step,
                       const struct metadata_record *records, size_t count);

/* It succeeds only if Kafka has elected no controller since. A missing parent takes a step. */
void bridge_write_state(const struct migrate_bridge *b, struct migrate_step *step,
                        struct slice topic, const struct metadata_partition_record *state);

/* Adds the changes as compare-and-set operations, in as many transactions as they need. */
void bridge_write_changes(const struct migrate_bridge *b, struct migrate_step *step,
                          const struct migrate_changes *changes);

/* Yields an obstacle unless ZooKeeper can hold the ACL. */
void bridge_check_acl(struct migrate_step *step, const struct metadata_acl *acl);

/* ---- the stages, once the mirror is up to date and the claim is held ---- */

void bridge_follow(struct migrate_bridge *b, struct migrate_step *step);
void bridge_take_over(struct migrate_bridge *b, struct migrate_step *step);
void bridge_watch(struct migrate_bridge *b, struct migrate_step *step);
void bridge_hand_back(struct migrate_bridge *b, struct migrate_step *step);

#endif
