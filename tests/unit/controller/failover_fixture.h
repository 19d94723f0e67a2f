/* A world with sessions and reports, on which failover plans are made and carried out. */
#ifndef TESTS_UNIT_CONTROLLER_FAILOVER_FIXTURE_H
#define TESTS_UNIT_CONTROLLER_FAILOVER_FIXTURE_H

#include "controller/decide/failover.h"
#include "controller/decide/leaders.h"
#include "tests/unit/controller/world.h"

#define SESSION_MS INT64_C(9000)
#define GRACE_MS INT64_C(1000)

enum { BROKERS_MAX = 4, START_MS = 100000 };

enum disk { DISK_WORKS, DISK_STALLS, DISK_HANGS };

static struct world world;
static struct decide_links links;
static struct uuid topic;
static struct failover_session sessions[BROKERS_MAX]; /* of the brokers 1, 2, … */
static struct failover_view view;
static enum disk disks[BROKERS_MAX + 1]; /* by id */
static enum wire_disk_speed speeds[BROKERS_MAX + 1];

/* All brokers are connected. Without `links.holds.session_ms` reports neither age nor settle. */
static inline void forget_reports(void)
{
    decide_links_clear(&links);
    memset(disks, 0, sizeof disks);
    memset(speeds, 0, sizeof speeds);
    view.now_ms = START_MS;
    view.resumed_ms = FAILOVER_NEVER;
    view.standby_count = 0;
    view.is_heartbeat = true;
    decide_links_set_time(&links, view.now_ms);
    for (int32_t i = 0; i < BROKERS_MAX; i++) {
        sessions[i] = (struct failover_session){.broker_id = i + 1,
                                                .has_deadline = true,
                                                .is_connected = true,
                                                .was_heard = true,
                                                .heartbeat_ms = view.now_ms,
                                                .fetch_ms = FAILOVER_NEVER,
                                                .answered_ms = FAILOVER_NEVER,
                                                .refused_ms = FAILOVER_NEVER};
    }
}

static inline void set_up(int32_t brokers, const char *replicas, const char *min_isr)
{
    world_init_with(&world, 1, true);
    links = (struct decide_links){0};
    world.links = &links;
    for (int32_t id = 1; id <= brokers; id++) {
        world_broker(&world, id, NULL);
    }
    topic = world_topic(&world, "t", replicas);
    world_config(&world, "t", "min.insync.replicas", min_isr);
    view = (struct failover_view){.session_ms = SESSION_MS,
                                  .grace_ms = GRACE_MS,
                                  .sessions = sessions,
                                  .session_count = (size_t)brokers};
    forget_reports();
}

static inline void tear_down(void)
{
    decide_links_clear(&links);
    world_fini(&world);
}

static inline const char *state(void)
{
    return world_show(&world, topic, 0);
}

/* A heartbeat with a letter for each of the brokers 1, 2, …; NULL: the sender reports no links. */
static inline void note(int32_t from, const char *states)
{
    static const char letters[] = "-+rsL"; /* in the order of enum wire_link_state */
    struct wire_broker_heartbeat_request_links rows[BROKERS_MAX];
    struct wire_broker_heartbeat_request request = {
        .broker_id = from,
        .broker_epoch = metadata_broker(world.image, from)->epoch,
        .links = rows,
        .disk_speed = (int8_t)speeds[from],
        .slow_sync_ms = 3000,
        .disk_stalls = disks[from] != DISK_WORKS,
        .fence_reason = slice_str(disks[from] == DISK_HANGS ? "its disk hangs" : "")};
    request.links_count = states == NULL ? -1 : (int32_t)strlen(states);
    for (int32_t i = 0; i < request.links_count; i++) {
        rows[i] = (struct wire_broker_heartbeat_request_links){
            i + 1, metadata_broker(world.image, i + 1)->epoch,
            (int8_t)(strchr(letters, states[i]) - letters)};
    }
    decide_links_set_time(&links, view.now_ms);
    decide_links_note(&links, &request);
    sessions[from - 1].heartbeat_ms = view.now_ms;
    sessions[from - 1].is_connected = true;
}

/* Valid until the world's next decision. */
static inline struct failover_plan plan_for(int32_t sender)
{
    world_begin(&world);
    struct decide_input in = world_input(&world);
    for (size_t i = 0; i < view.session_count; i++) {
        sessions[i].has_deadline = !metadata_broker(world.image, sessions[i].broker_id)->fenced;
    }
    view.sender = sender;
    decide_links_set_time(&links, view.now_ms);
    return decide_failover(&in, &view);
}

/* Returns the number of records. */
static inline size_t carry_out(const struct failover_plan *plan)
{
    struct decide_input in = world_input(&world);
    decide_failover_records(&in, plan, &world.decision);
    return world_apply(&world);
}

static inline size_t balance(void)
{
    struct decision *out = world_begin(&world);
    struct decide_input in = world_input(&world);
    decide_balance_leaders(&in, out);
    return world_apply(&world);
}

#endif
