/* Lookups in the facts; see facts.h. */
#include "health/facts.h"

#include <stdlib.h>

static int compare_id(const void *key, const void *item)
{
    const int32_t *id = key;
    const struct health_broker *broker = item;
    return (*id > broker->id) - (*id < broker->id);
}

const struct health_broker *health_find_broker(const struct health_facts *facts, int32_t id)
{
    if (facts->broker_count == 0) {
        return NULL;
    }
    return bsearch(&id, facts->brokers, facts->broker_count, sizeof *facts->brokers, compare_id);
}

const struct health_voter *health_find_voter(const struct health_facts *facts, int32_t id)
{
    for (size_t i = 0; i < facts->quorum.voter_count; i++) {
        if (facts->quorum.voters[i].id == id) {
            return &facts->quorum.voters[i];
        }
    }
    return NULL;
}

bool health_has_topic(const struct health_facts *facts, const char *name)
{
    for (size_t i = 0; i < facts->partition_count; i++) {
        if (slice_eq_str(facts->partitions[i].topic, name)) {
            return true;
        }
    }
    return false;
}

size_t health_count_unfenced(const struct health_facts *facts)
{
    size_t count = 0;
    for (size_t i = 0; i < facts->broker_count; i++) {
        count += !facts->brokers[i].is_fenced;
    }
    return count;
}

bool health_broker_responds(const struct health_facts *facts, const struct health_broker *broker)
{
    return broker->error == ERR_NONE && !broker->is_other_broker &&
           slice_cmp(broker->cluster_id, facts->cluster_id) == 0;
}

bool health_broker_is_tiered(const struct health_broker *broker)
{
    return broker->stats != NULL &&
           (broker->stats->has_archive || !slice_is_null(broker->stats->store_name));
}

enum health_voter_state health_voter_state(const struct health_voter *voter, int64_t now_ms,
                                           int64_t late_ms)
{
    if (voter->fetched_ms < 0 || now_ms - voter->fetched_ms > late_ms) {
        return HEALTH_VOTER_SILENT;
    }
    bool lags = voter->caught_up_ms < 0 || now_ms - voter->caught_up_ms > late_ms;
    return lags ? HEALTH_VOTER_LAGS : HEALTH_VOTER_FOLLOWS;
}

bool health_voter_is_confirmed(const struct health_quorum *quorum, const struct health_voter *voter)
{
    return voter->id == quorum->leader_id ||
           (voter->fetched_ms > quorum->watched_ms &&
            health_voter_state(voter, quorum->now_ms, HEALTH_VOTER_LATE_MS) ==
                HEALTH_VOTER_FOLLOWS);
}

int64_t health_lag(int64_t committed, int64_t start, int64_t end, bool has_record)
{
    return has_record ? max_i64(end - max_i64(committed, start), 0) : 0;
}
