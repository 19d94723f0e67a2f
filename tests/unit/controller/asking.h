/* A controller that queries the replicas of one partition for their logs. */
#ifndef TESTS_UNIT_CONTROLLER_ASKING_H
#define TESTS_UNIT_CONTROLLER_ASKING_H

#include "controller/decide/leaders.h"
#include "controller/decide/unclean.h"
#include "tests/unit/controller/world.h"

enum { WAIT_MS = 9000, FENCED_WAIT_MS = 30000 };

struct asking {
    struct world w;
    struct decide_unclean unclean;
    int64_t now_ms;
    struct uuid t; /* 1,2,3, unclean */
};

/* The questions of the last decision are asked. */
static inline size_t ask(struct asking *a)
{
    for (size_t i = 0; i < a->w.decision.wanted_count; i++) {
        decide_unclean_want(&a->unclean, &a->w.decision.wanted[i], a->now_ms);
    }
    return a->w.decision.wanted_count;
}

static inline void heard(struct asking *a, int32_t id, bool answers)
{
    decide_unclean_heard(&a->unclean, id, metadata_broker(a->w.image, id)->epoch, answers);
}

static inline void set_up_with(struct asking *a, bool elr)
{
    *a = (struct asking){
        .unclean.wait_ms = WAIT_MS, .unclean.fenced_wait_ms = FENCED_WAIT_MS, .now_ms = 1000};
    world_init_with(&a->w, 1, elr);
    a->w.unclean = &a->unclean;
    for (int32_t id = 1; id <= 3; id++) {
        world_broker(&a->w, id, NULL);
        heard(a, id, true);
    }
    a->t = world_topic(&a->w, "t", "1,2,3");
    world_config(&a->w, "t", "unclean.leader.election.enable", "true");
}

static inline void tear_down(struct asking *a)
{
    decide_unclean_clear(&a->unclean);
    world_fini(&a->w);
}

static inline bool told_by(struct asking *a, int32_t id, int64_t broker_epoch,
                           struct decide_unclean_log log)
{
    const struct metadata_partition *p = partition_of(a->w.image, a->t, 0);
    return decide_unclean_told(
        &a->unclean,
        &(struct decide_unclean_wanted){a->t, 0, p->leader_epoch, id, broker_epoch, false, {0, 0}},
        &log);
}

/* Looks at partitions without a leader again. */
static inline const char *elect_again(struct asking *a)
{
    struct decision *out = world_begin(&a->w);
    struct decide_input in = world_input(&a->w);
    decide_elect_unled(&in, out);
    world_apply(&a->w);
    ask(a);
    return world_show(&a->w, a->t, 0);
}

static inline const struct wire_elect_leaders_response *elect_by_hand(struct asking *a)
{
    int32_t index = 0;
    struct wire_elect_leaders_request_topic_partitions topic = {
        .topic = slice_str("t"), .partitions = &index, .partitions_count = 1};
    struct wire_elect_leaders_request request = {
        .election_type = 1, .topic_partitions = &topic, .topic_partitions_count = 1};
    struct decision *out = world_begin(&a->w);
    struct decide_input in = world_input(&a->w);
    decide_elect_leaders(&in, &request, out);
    world_apply(&a->w);
    ask(a);
    return out->response;
}

static inline void unfence(struct asking *a, int32_t id)
{
    world_beat(&a->w, id, (struct beat){0});
    ask(a);
}

static inline int32_t leader_now(struct asking *a)
{
    elect_again(a);
    return partition_of(a->w.image, a->t, 0)->leader;
}

#endif
