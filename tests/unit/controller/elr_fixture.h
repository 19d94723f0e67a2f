/* Brokers with eligible leader replicas, for test_elr.c and test_elr_random.c. */
#ifndef TESTS_UNIT_CONTROLLER_ELR_FIXTURE_H
#define TESTS_UNIT_CONTROLLER_ELR_FIXTURE_H

#include "tests/unit/controller/world.h"

#include "controller/decide/configs.h"

enum { SET = 0, DELETE = 1 };

/* Three brokers; min.insync.replicas is 2 for all. */
static inline void set_up(struct world *w)
{
    world_init_with(w, 1, true);
    for (int32_t id = 1; id <= 3; id++) {
        world_broker(w, id, NULL);
    }
}

static inline int alter(struct world *w, int8_t type, const char *resource, int8_t op,
                        const char *value)
{
    struct wire_incremental_alter_configs_request_resources_configs config = {
        slice_str("min.insync.replicas"), op, slice_str(value)};
    struct wire_incremental_alter_configs_request_resources one = {.resource_type = type,
                                                                   .resource_name =
                                                                       slice_str(resource),
                                                                   .configs = &config,
                                                                   .configs_count = 1};
    struct wire_incremental_alter_configs_request request = {.resources = &one,
                                                             .resources_count = 1};
    struct decision *out = world_begin(w);
    struct decide_input in = world_input(w);
    decide_incremental_alter_configs(&in, &request, out);
    int code =
        ((struct wire_incremental_alter_configs_response *)out->response)->responses[0].error_code;
    world_apply(w);
    return code;
}

static inline struct uuid topic_of_three(struct world *w)
{
    ck_assert_int_eq(alter(w, METADATA_CONFIG_BROKER, "", SET, "2"), 0);
    return world_topic(w, "t", "1,2,3");
}

/* A new process of the broker, which waits to be unfenced. */
static inline void come_back(struct world *w, int32_t id, bool clean)
{
    w->clean = clean;
    struct uuid incarnation = {(uint64_t)id + 1, prng_next(&w->prng)};
    ck_assert_int_eq(world_register(w, id, NULL, incarnation, false), 0);
}

static inline void unfence(struct world *w, int32_t id)
{
    ck_assert_int_eq(world_beat(w, id, (struct beat){0}), DECIDE_BROKER_UNFENCED);
}

#endif
