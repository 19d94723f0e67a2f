/* The table of the types of group, and the classic type's row. */
#include "broker/group/types.h"

#include "broker/group/consumer/consumer.h"
#include "broker/group/records.h"
#include "broker/group/share/share.h"
#include "broker/group/streams/streams.h"

static const char *classic_state(const struct group *g)
{
    return group_state_name(g->state);
}

static void classic_loaded(struct step *s, struct group *g)
{
    size_t at = 0;
    for (struct group_member *m; (m = map_next(&g->members, &at)) != NULL;) {
        group_member_touch(s, m);
    }
    g->was_loaded_empty = g->members.count == 0;
    if (g->members.count > (size_t)s->shard->config.max_size) {
        /* The limit was lowered: give members a chance to commit, then join again. */
        group_rebalance_prepare(s, g, "the loaded group is over group.max.size");
    } else if (g->is_leaderless) {
        group_rebalance_prepare(s, g, "the loaded group has no leader");
    }
}

static void classic_unload(struct step *s, struct group *g)
{
    size_t at = 0;
    for (struct group_member *m; (m = map_next(&g->members, &at)) != NULL;) {
        group_member_refuse(s, m, m->id, ERR_NOT_COORDINATOR);
    }
}

static void classic_tombstones(const struct group *g, struct group_pending_append *p)
{
    group_append_record(p, group_records_group_tombstone(g->id, &p->arena));
}

/* Its state is part of `struct group`, and its one record is written whole each time, so it needs
 * no `init`, `add_member`, `free`, `records` or `record_all`. */
static const struct group_type CLASSIC_TYPE = {
    .name = "classic",
    .last_key = GROUP_CLASSIC_KEY,
    .has_offsets = true,
    .state = classic_state,
    .loaded = classic_loaded,
    .unload = classic_unload,
    .tombstones = classic_tombstones,
    .subscribes = group_subscriptions_include,
    .check_commit = group_classic_check_commit,
    .verify = group_classic_verify,
    .dump = group_classic_dump,
};

const struct group_type *const GROUP_TYPES[GROUP_TYPE_COUNT] = {
    [GROUP_TYPE_CLASSIC] = &CLASSIC_TYPE,
    [GROUP_TYPE_CONSUMER] = &CONSUMER_TYPE,
    [GROUP_TYPE_SHARE] = &SHARE_GROUP_TYPE,
    [GROUP_TYPE_STREAMS] = &STREAMS_TYPE,
};
