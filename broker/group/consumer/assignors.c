/* The assignors, and the members' vote among them. */
#include "broker/group/consumer/consumer.h"

static const struct consumer_assignor ASSIGNORS[CONSUMER_ASSIGNORS] = {
    {"uniform", consumer_assign_uniform},
    {"range", consumer_assign_range},
};

const struct consumer_assignor *consumer_assignor_find(struct slice name)
{
    for (size_t i = 0; i < ARRAY_LEN(ASSIGNORS); i++) {
        if (slice_eq_str(name, ASSIGNORS[i].name)) {
            return &ASSIGNORS[i];
        }
    }
    return NULL;
}

/* A record of Apache Kafka may name a custom assignor; that vote does not count. */
void consumer_member_set_assignor(struct consumer_member *m, struct slice name)
{
    for (size_t i = 0; i < ARRAY_LEN(ASSIGNORS); i++) {
        m->group->votes[i] += slice_eq_str(name, ASSIGNORS[i].name);
        m->group->votes[i] -= slice_eq_str(m->assignor, ASSIGNORS[i].name);
    }
    group_own_replace(&m->assignor, name);
}

const struct consumer_assignor *consumer_group_assignor(const struct consumer_group *cg)
{
    const struct consumer_assignor *best =
        consumer_assignor_find(slice_str(cg->group->shard->config.consumer_assignor));
    ASSERT(best != NULL);
    for (size_t i = 0; i < ARRAY_LEN(ASSIGNORS); i++) {
        if (cg->votes[i] > cg->votes[best - ASSIGNORS]) {
            best = &ASSIGNORS[i];
        }
    }
    return best;
}
