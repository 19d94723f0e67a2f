/* Streams groups as a type of group (broker/group/type.h). */
#include "broker/group/streams/streams.h"

/* The first version whose clients know member epochs (KIP-848). */
enum { COMMIT_V_MEMBER_EPOCH = 9 };

static const char *state(const struct group *g)
{
    return streams_group_state(g->streams);
}

static void loaded(struct step *s, struct group *g)
{
    size_t at = 0;
    for (struct streams_member *m; (m = map_next(&g->streams->roster.members, &at)) != NULL;) {
        streams_member_touch(s, m);
        streams_member_time_revocation(s, m);
    }
    /* Members still have the last coordinator's number, which must not match by accident. */
    g->streams->endpoints_epoch = (int32_t)(prng_next(&s->shard->prng) % INT32_MAX);
}

/* ---- offsets ---- */

/* NULL: the topology does not read the topic. */
static const struct streams_subtopology *reader_of_topic(const struct streams_group *sg,
                                                         struct slice name)
{
    const struct streams_topic *topic =
        sg->topology == NULL ? NULL : map_get(&sg->topology->topics, name);
    return topic == NULL ? NULL : topic->reader;
}

static bool subscribes(const struct group *g, struct slice topic)
{
    return group_member_count(g) > 0 && reader_of_topic(g->streams, topic) != NULL;
}

static enum err check_fetch(const struct group *g, struct slice member_id, int32_t epoch)
{
    const struct streams_member *m = streams_member_find(g->streams, member_id);
    if (m == NULL) {
        return ERR_UNKNOWN_MEMBER_ID;
    }
    return epoch == m->base.epoch ? ERR_NONE : ERR_STALE_MEMBER_EPOCH;
}

static enum err check_commit(const struct group *g, struct group_committer *c)
{
    if (c->generation < 0 &&
        (group_member_count(g) == 0 || (c->transactional && c->member_id.len == 0))) {
        return ERR_NONE; /* an administrator, or a producer that is too old to name a member */
    }
    const struct streams_member *m = streams_member_find(g->streams, c->member_id);
    if (m == NULL) {
        return ERR_UNKNOWN_MEMBER_ID;
    }
    if (!c->transactional && c->version < COMMIT_V_MEMBER_EPOCH) {
        return ERR_UNSUPPORTED_VERSION;
    }
    if (c->generation < m->base.epoch) {
        c->late = m;
        c->late_error = ERR_STALE_MEMBER_EPOCH;
    }
    return c->generation > m->base.epoch ? ERR_STALE_MEMBER_EPOCH : ERR_NONE;
}

/* A commit may cross the heartbeat that raises the member's epoch. It is safe if the task has been
 * active on the member ever since the commit's epoch. */
static bool may_commit(const struct group_committer *c, struct slice topic, int32_t partition)
{
    const struct streams_member *m = c->late;
    const struct streams_subtopology *sub = reader_of_topic(m->group, topic);
    if (sub == NULL) {
        return false;
    }
    struct streams_task key = {.subtopology = sub->sent->subtopology_id, .partition = partition};
    const struct streams_task *task = streams_tasks_find(&m->assigned, &key, STREAMS_ACTIVE);
    if (task == NULL) {
        task = streams_tasks_find(&m->revoking, &key, STREAMS_ACTIVE);
    }
    return task != NULL && task->epoch <= c->generation;
}

/* ---- for tests ---- */

static void add_active(struct streams_tasks *all, const struct streams_tasks *set)
{
    for (size_t i = 0; i < set->count && set->at[i].role == STREAMS_ACTIVE; i++) {
        streams_tasks_add(all, set->at[i]);
    }
}

static void assert_distinct(struct streams_tasks *take)
{
    size_t count = take->count;
    streams_tasks_sort(take);
    ASSERT(take->count == count);
    streams_tasks_free(take);
}

static size_t verify(const struct group *g)
{
    const struct streams_group *sg = g->streams;
    ASSERT(sg->group == g);
    ASSERT(sg->target_epoch <= sg->epoch);
    ASSERT(sg->roster.members.count > 0 || !group_timer_armed(&sg->initial_delay));
    group_roster_verify(&sg->roster);
    struct streams_tasks active = {0};
    struct streams_tasks targeted = {0};
    size_t at = 0;
    for (const struct streams_member *m; (m = map_next(&sg->roster.members, &at)) != NULL;) {
        ASSERT(m->group == sg);
        ASSERT(m->base.epoch <= sg->target_epoch);
        ASSERT(m->revoking.count == 0 || m->state == STREAMS_MEMBER_UNREVOKED ||
               m->state == STREAMS_MEMBER_UNKNOWN);
        ASSERT(group_timer_armed(&m->revocation) ==
               (m->state == STREAMS_MEMBER_UNREVOKED && m->revoking.count > 0));
        add_active(&active, &m->assigned);
        add_active(&active, &m->revoking);
        add_active(&targeted, &m->target);
    }
    assert_distinct(&active);
    assert_distinct(&targeted);
    return 0;
}

static void dump_tasks(const struct streams_tasks *set, const char *name, struct buf *out)
{
    static const char *const roles[STREAMS_ROLES] = {"active", "standby", "warmup"};
    buf_printf(out, " %s=", name);
    for (size_t i = 0; i < set->count; i++) {
        const struct streams_task *task = &set->at[i];
        buf_printf(out, "%s:%.*s_%d@%d,", roles[task->role], SLICE_ARG(task->subtopology),
                   task->partition, task->role == STREAMS_ACTIVE ? task->epoch : 0);
    }
}

static void dump_member(const struct streams_member *m, struct buf *out)
{
    const struct group_roster_member *base = &m->base;
    buf_printf(out,
               "member %.*s of %.*s instance=%.*s rack=%.*s client=%.*s host=%.*s rebalance=%d "
               "topology=%d process=%.*s endpoint=%.*s:%d epoch=%d previous=%d state=%d",
               SLICE_ARG(base->id), SLICE_ARG(m->group->group->id), SLICE_ARG(base->instance_id),
               SLICE_ARG(base->rack_id), SLICE_ARG(base->client_id), SLICE_ARG(base->client_host),
               m->rebalance_timeout_ms, m->topology_epoch, SLICE_ARG(m->process_id),
               SLICE_ARG(m->endpoint.host), m->endpoint.port, base->epoch, base->previous_epoch,
               (int)m->state);
    for (int32_t i = 0; i < m->tags_count; i++) {
        buf_printf(out, " tag=%.*s:%.*s", SLICE_ARG(m->tags[i].key), SLICE_ARG(m->tags[i].value));
    }
    dump_tasks(&m->assigned, "assigned", out);
    dump_tasks(&m->revoking, "revoking", out);
    dump_tasks(&m->target, "target", out);
    buf_put_str(out, "\n");
}

static void dump(const struct group *g, struct buf *out)
{
    const struct streams_group *sg = g->streams;
    buf_printf(out,
               "group %.*s state=%s epoch=%d target_epoch=%d target_ms=%" PRId64 " hash=%" PRId64
               " validated=%d standbys=%d tags=%.*s topology=%" PRIx64 "\n",
               SLICE_ARG(g->id), streams_group_state(sg), sg->epoch, sg->target_epoch,
               sg->target_ms, sg->metadata_hash, sg->validated_topology_epoch, sg->standbys,
               SLICE_ARG(sg->required_tags),
               sg->topology == NULL ? 0 : map_hash(sg->topology->value));
    size_t at = 0;
    for (const struct streams_member *m; (m = map_next(&sg->roster.members, &at)) != NULL;) {
        dump_member(m, out);
    }
}

const struct group_type STREAMS_TYPE = {
    .name = "streams",
    .records = STREAMS_RECORDS,
    .last_key = STREAMS_KEY_GROUP,
    .has_offsets = true,
    .yields_to_classic = true,
    .was_skipped = true,
    .state = state,
    .init = streams_group_init,
    .add_member = streams_member_new,
    .loaded = loaded,
    .free = streams_group_free,
    .record_all = streams_record_all,
    .tombstones = streams_tombstones_group,
    .subscribes = subscribes,
    .check_commit = check_commit,
    .may_commit = may_commit,
    .check_fetch = check_fetch,
    .verify = verify,
    .dump = dump,
};
