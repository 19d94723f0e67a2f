/* What depends on a coordinator's partition that is given up (X-LOST-COORDINATOR). */
#include "base/grow.h"
#include "broker/group/group.h"
#include "broker/partition/producer.h"
#include "broker/share_state/shard.h"
#include "tests/sim/cluster/check/state.h"

/* NULL: the topic does not exist yet. */
static const struct check_partition *partition_of(struct sim_checks *checks, const char *name,
                                                  struct slice key)
{
    const struct metadata_topic *topic = metadata_topic_by_name(checks->image, slice_str(name));
    return topic == NULL ? NULL
                         : check_partition_find(checks, topic->id,
                                                group_partition_for(key, topic->partition_count));
}

static enum check_standing standing_of(struct sim_checks *checks, const char *name,
                                       struct slice key)
{
    const struct check_partition *p = partition_of(checks, name, key);
    return p == NULL ? CHECK_KEPT : p->standing;
}

enum check_standing sim_check_group_standing(struct sim_checks *checks, const char *group)
{
    return standing_of(checks, "__consumer_offsets", slice_str(group));
}

enum check_standing sim_check_share_standing(struct sim_checks *checks, const char *group,
                                             struct uuid topic_id, int32_t index)
{
    struct arena arena = {0};
    struct share_key key = {.group = slice_str(group), .topic_id = topic_id, .partition = index};
    enum check_standing standing =
        standing_of(checks, "__share_group_state", share_key_text(key, &arena));
    arena_fini(&arena);
    return standing;
}

/* ---- transactions ---- */

bool sim_check_is_txn_lost(struct sim_checks *checks, const char *id)
{
    return standing_of(checks, "__transaction_state", slice_str(id)) != CHECK_KEPT;
}

uint32_t sim_check_txn_clocks(struct sim_checks *checks, const char *id, int64_t since_us)
{
    const struct check_partition *p = partition_of(checks, "__transaction_state", slice_str(id));
    return p == NULL ? 0 : check_clocks(p, CHECK_LEADER, since_us);
}

void sim_check_note_txn_producer(struct sim_checks *checks, const char *id, int64_t producer_id)
{
    struct arena *arena = &checks->world->arena;
    for (int i = 0; i < checks->txn_producer_count; i++) {
        if (checks->txn_producers[i].producer_id == producer_id) {
            return;
        }
    }
    checks->txn_producers = GROW(arena, checks->txn_producers, checks->txn_producer_count);
    checks->txn_producers[checks->txn_producer_count++] =
        (struct check_txn_producer){arena_printf(arena, "%s", id), producer_id};
}

void check_note_hanging(struct sim_checks *checks, struct check_partition *p,
                        const struct broker_server_partition *view)
{
    /* The last reads may already have stopped at a transaction that has ended since. */
    p->hangs_from = checks->world->phase == SIM_PHASE_READ ? p->hangs_from : INT64_MAX;
    for (int i = 0; i < checks->txn_producer_count; i++) {
        const struct check_txn_producer *known = &checks->txn_producers[i];
        const struct producer *producer = producers_find(view->producers, known->producer_id);
        if (producer != NULL && producer->txn != NULL && sim_check_is_txn_lost(checks, known->id)) {
            p->hangs_from = min_i64(p->hangs_from, producer->txn->first_offset);
        }
    }
}

int64_t sim_check_hangs_from(const struct check_partition *p)
{
    return p->hangs_from;
}
