/* A mirror between two sites: the requests of `craft mirror`, and what each command promises. */
#ifndef TESTS_UNIT_SIM_HOUSE_MIRROR_FIXTURE_H
#define TESTS_UNIT_SIM_HOUSE_MIRROR_FIXTURE_H

#include "metadata/mirror.h"
#include "proto/kafka/mirror.h"
#include "tests/unit/sim/house/sites_load_fixture.h"

#define MIRROR "dr"

enum { CHECKPOINT_MS = 1000, MARGIN = 1000, BACKLOG = 16, ROUND_MS = 200, NO_THROTTLE = 0 };

/* Those of the site that has the load. */
static struct writer producer;
static struct writer transformer;

/* ---- the load ---- */

static inline void move_load_to(enum site site)
{
    producer = writer_new(site, NULL);
    transformer = writer_new(site, "transformer");
}

/* Every third transaction aborts. */
static inline void run_load(int rounds, bool with_table)
{
    for (int i = 0; i < rounds; i++) {
        write_one(&producer, IN, 0);
        if (with_table) {
            write_one(&producer, TABLE, i % HOT_KEYS);
        }
        EXPECT(begin_transform(&transformer), "a transaction is refused");
        end_txn(&transformer, i % 3 != 1);
        run_ms(ROUND_MS);
    }
}

/* ---- the metadata ---- */

static inline const struct metadata_mirror *mirror_at(enum site site)
{
    return metadata_mirror_by_name(image_of(site), slice_str(MIRROR));
}

static inline bool is_stopped(enum site site)
{
    return mirror_at(site) != NULL && mirror_at(site)->state == METADATA_MIRROR_STOPPED;
}

static inline struct metadata_mirrored_partition record_of(enum site site, enum part part)
{
    return metadata_mirrored_partition(image_of(site), topic_of(site, part)->id, parts[part].index);
}

static inline int64_t checkpoint_ms(enum site site)
{
    return metadata_mirror_checkpoint(image_of(site), mirror_at(site)->id).time_ms - WALL_MS;
}

static inline bool covers_all(enum site site)
{
    for (enum part part = IN; part < PARTS; part++) {
        const struct metadata_topic *topic = topic_of(site, part);
        if (topic == NULL || !metadata_mirrored_topic(image_of(site), topic->id).is_covered) {
            return false;
        }
    }
    return true;
}

/* `failed` may be PARTS. */
static inline void expect_no_failure_but(enum site site, enum part failed)
{
    for (enum part part = IN; part < PARTS; part++) {
        int32_t failure = record_of(site, part).failure;
        EXPECT(part == failed || failure == METADATA_MIRROR_NO_FAILURE,
               "a partition fails without cause (%s: %s)", parts[part].topic,
               metadata_mirror_failure_text(failure));
    }
}

/* ---- commands ---- */

static inline struct wire_alter_mirror_request request_for(enum wire_mirror_action action)
{
    struct wire_alter_mirror_request request;
    wire_init(&wire_msg_alter_mirror_request, &request);
    request.action = (int8_t)action;
    request.name = slice_str(MIRROR);
    request.margin = action == WIRE_MIRROR_FAILOVER ? MARGIN : 0;
    return request;
}

static inline void command(enum site site, enum wire_mirror_action action)
{
    struct wire_alter_mirror_request request = request_for(action);
    call(site, WIRE_API_ALTER_MIRROR, 0, &request);
}

/* It is a reverse if the other site has a mirror. -1: that option is not given. */
static inline struct wire_probe_mirror_request probe_for(enum site site, int64_t rate_bytes,
                                                         int8_t own_retention)
{
    struct wire_probe_mirror_request probe = {.name = slice_str(MIRROR),
                                              .is_reverse = mirror_at(other(site)) != NULL,
                                              .options = request_for(WIRE_MIRROR_CREATE).options};
    probe.options.servers =
        slice_str(site == PRIMARY ? "xb1:9092,xb2:9092,xb3:9092" : "b1:9092,b2:9092,b3:9092");
    probe.options.checkpoint_interval_ms = CHECKPOINT_MS;
    probe.options.rate_bytes = rate_bytes;
    probe.options.own_retention = own_retention;
    return probe;
}

static inline const struct wire_probe_mirror_response *
probe_source(enum site site, int64_t rate_bytes, int8_t own_retention)
{
    struct wire_probe_mirror_request probe = probe_for(site, rate_bytes, own_retention);
    return call(site, WIRE_API_PROBE_MIRROR, 0, &probe);
}

/* `probed` is the last response. */
static inline void create_probed(enum site site, const struct wire_probe_mirror_response *probed)
{
    struct wire_alter_mirror_request request = request_for(WIRE_MIRROR_CREATE);
    struct net_kept *kept = world.kept;
    world.kept = NULL;
    request.mirror_id =
        (struct uuid){site + 1, mirror_at(site) == NULL ? 1 : mirror_at(site)->id.lo + 1};
    request.probed_topics = probed->topics;
    request.probed_topics_count = probed->topics_count;
    request.options = probed->options;
    request.source_cluster_id = probed->source_cluster_id;
    request.adopted = probed->adopted;
    request.adopted_count = probed->adopted_count;
    call(site, WIRE_API_ALTER_MIRROR, 0, &request);
    net_kept_free(kept);
}

static inline void create_mirror(enum site site, int64_t rate_bytes)
{
    create_probed(site, probe_source(site, rate_bytes, -1));
}

/* ---- promises ---- */

/* A mirror promises nothing for earlier entries, which are from before the last change of
 * direction. */
static const struct entry *first_copied = ledger;

static inline void owe_all(enum site site)
{
    EACH_ENTRY(e)
    {
        e->is_owed[site] |= e >= first_copied && e->is_owed[other(site)];
    }
}

static inline void await_checkpoint(enum site site)
{
    int64_t since_ms = now_ms();
    UNTIL(covers_all(site) && checkpoint_ms(site) > since_ms)
    owe_all(site);
}

static inline void expect_read_only(enum site site)
{
    struct writer w = writer_new(site, NULL);
    for (enum part part = IN; part < PARTS; part++) {
        EXPECT(try_write(&w, part, 0) == NULL, "a read-only topic takes a write");
    }
}

/* Writes to each partition as soon as it has stopped, and waits for the end of the command. */
static inline void await_stop(enum site site)
{
    struct writer w = writer_new(site, NULL);
    for (enum part part = IN; part < PARTS; part++) {
        UNTIL(try_write(&w, part, KEYS - 1) != NULL)
    }
    UNTIL(is_stopped(site))
}

static inline void expect_promoted(enum site site)
{
    owe_all(site);
    expect_ledger(site);
    expect_no_failure_but(site, PARTS);
    expect_read_only(other(site));
    int64_t offset = group_offset(site);
    EXPECT(offset == group_offset(other(site)), "the group's offsets differ after a promotion");
}

static inline void promote(enum site site)
{
    command(site, WIRE_MIRROR_PROMOTE);
    await_stop(site);
    expect_promoted(site);
}

/* The standby owes what was committed before its checkpoint, and the output for all input that the
 * group has passed there. */
static inline void expect_failed_over(void)
{
    int64_t position = group_offset(STANDBY);
    EACH_ENTRY(e)
    {
        bool is_covered = e->committed_ms < checkpoint_ms(STANDBY);
        bool is_output = e->input >= 0 && e->committed_ms != INT64_MAX;
        if (is_output && e->input < position) {
            EXPECT_OF(e, e->offset < record_of(STANDBY, e->part).end_offset,
                      "the group is ahead of its output");
            e->is_owed[STANDBY] = true;
        }
        EXPECT_OF(e, !is_output || !is_covered || e->input < position,
                  "the group is behind the checkpoint");
        e->is_owed[STANDBY] |= is_covered;
    }
    expect_ledger(STANDBY);
    expect_no_failure_but(STANDBY, PARTS);
}

static inline void fail_over(void)
{
    command(STANDBY, WIRE_MIRROR_FAILOVER);
    await_stop(STANDBY);
}

/* ---- beginnings ---- */

static inline void begin_load(void)
{
    sites_init();
    create_topic(IN);
    create_topic(OUT_1);
    create_topic(TABLE);
    move_load_to(PRIMARY);
    for (int i = 0; i < BACKLOG; i++) {
        write_one(&producer, IN, 0);
    }
    run_load(8, true);
}

static inline void begin_mirror(void)
{
    begin_load();
    create_mirror(STANDBY, NO_THROTTLE);
    run_load(4, true);
    await_checkpoint(STANDBY);
}

#endif
