/* The group's epoch and its target assignment: when they move, and their records. */
#include "broker/group/streams/assign.h"
#include "broker/group/streams/streams.h"
#include "broker/group/topics.h"
#include "metadata/settings/group.h"

/* ---- the epoch ---- */

static int64_t hash_topics(const struct streams_group *sg)
{
    const struct map *topics = &sg->topology->topics;
    struct group_known_topic *known = mem_zalloc(topics->count + 1, sizeof *known);
    size_t count = 0;
    size_t at = 0;
    for (const struct streams_topic *topic; (topic = map_next(topics, &at)) != NULL;) {
        group_topics_add(sg->group->shard, &topic->name, 1, known, &count);
    }
    int64_t hash = group_topics_hash(known, count);
    mem_free(known);
    return hash;
}

void streams_group_update_layout(struct streams_group *sg)
{
    const struct group_shard *shard = sg->group->shard;
    if (sg->has_layout && sg->layout_serial == shard->metadata_serial) {
        return;
    }
    int64_t hash = hash_topics(sg);
    sg->layout_serial = shard->metadata_serial;
    if (sg->has_layout && hash == sg->layout_hash) {
        return;
    }
    size_t at = 0;
    for (const struct streams_member *m; (m = map_next(&sg->roster.members, &at)) != NULL;) {
        streams_member_endpoint_changed(m); /* it lists only partitions that exist */
    }
    streams_layout_fini(&sg->layout);
    streams_layout_init(&sg->layout, sg->topology, shard->image);
    sg->layout_hash = hash;
    sg->has_layout = true;
    if (sg->layout.status != STREAMS_READY) {
        log_info(shard->log, "group", "topology is not ready", "group=%.*s reason=\"%.*s\"",
                 SLICE_ARG(sg->group->id), SLICE_ARG(sg->layout.detail));
    }
}

/* Takes over the topics and settings of now; true if the epoch was based on others. */
static bool update_basis(struct streams_group *sg, struct arena *arena)
{
    struct settings_view view = group_settings_view(sg->group->shard);
    const char *names =
        settings_group_str(&view, sg->group->id, "streams." STREAMS_CONFIG_TAGS, arena);
    struct slice tags = names == NULL || names[0] == '\0' ? SLICE_NULL : slice_str(names);
    int32_t standbys = group_setting(sg->group, "streams." STREAMS_CONFIG_STANDBYS);
    int32_t validated = sg->layout.status == STREAMS_READY ? sg->topology->epoch : -1;
    if (sg->metadata_hash == sg->layout_hash && sg->validated_topology_epoch == validated &&
        sg->standbys == standbys && slice_eq(sg->required_tags, tags)) {
        return false;
    }
    sg->metadata_hash = sg->layout_hash;
    sg->validated_topology_epoch = validated;
    sg->standbys = standbys;
    group_own_replace(&sg->required_tags, tags);
    return true;
}

static void raise_epoch(struct group_change *c)
{
    c->g->streams->epoch++;
    streams_record_group(c->g->streams, c->append);
}

/* ---- the target ---- */

static void set_target_epoch(struct group_change *c, int64_t wall_ms)
{
    struct streams_group *sg = c->g->streams;
    sg->target_epoch = sg->epoch;
    sg->target_ms = wall_ms;
    streams_record_target_epoch(sg, c->append);
}

/* While the topics do not fit the topology, every target is empty. */
static void compute_target(struct group_change *c)
{
    struct streams_group *sg = c->g->streams;
    struct arena arena = {0};
    size_t count = sg->roster.members.count;
    struct streams_member **members =
        (struct streams_member **)group_roster_sorted(&sg->roster, &arena);
    struct streams_assignee *assignees = ARENA_ARRAY(&arena, count, struct streams_assignee);
    for (size_t i = 0; i < count; i++) {
        assignees[i] = (struct streams_assignee){.process_id = members[i]->process_id,
                                                 .previous = &members[i]->target,
                                                 .offsets = members[i]->offsets.at,
                                                 .offsets_count = members[i]->offsets.count};
    }
    if (sg->layout.status == STREAMS_READY) {
        streams_assign_sticky(&(struct streams_assign){sg->topology, sg->layout.tasks, sg->standbys,
                                                       assignees, count});
    }
    for (size_t i = 0; i < count; i++) {
        bool changed =
            !members[i]->has_target || !streams_tasks_eq(&members[i]->target, &assignees[i].target);
        streams_tasks_free(&members[i]->target);
        members[i]->target = assignees[i].target;
        members[i]->has_target = true;
        streams_group_intern_tasks(sg, &members[i]->target);
        if (changed) {
            streams_record_target(members[i], c->append);
        }
    }
    set_target_epoch(c, c->s->now.wall_ms);
    log_info(c->s->shard->log, "group", "tasks assigned", "group=%.*s epoch=%d members=%zu",
             SLICE_ARG(c->g->id), sg->epoch, count);
    arena_fini(&arena);
}

const char *streams_group_advance(struct group_change *c, bool members_changed)
{
    struct streams_group *sg = c->g->streams;
    streams_group_update_layout(sg);
    if (update_basis(sg, &c->append->arena) || members_changed) {
        raise_epoch(c);
    }
    if (group_timer_armed(&sg->initial_delay)) {
        return "The first assignment waits for streams.initial.rebalance.delay.ms.";
    }
    if (sg->epoch > sg->target_epoch) {
        if (!group_assignment_is_due(c->s, sg->target_ms,
                                     group_setting(c->g, "streams.assignment.interval.ms"))) {
            return "The next assignment waits for streams.assignment.interval.ms.";
        }
        compute_target(c);
    }
    return NULL;
}

void streams_group_initial_delay_ended(struct step *s, struct streams_group *sg)
{
    struct group_change c = group_change_begin(s, sg->group->id);
    c.g = sg->group;
    streams_group_advance(&c, false);
    group_change_finish(&c, NULL, NULL);
}

/* ---- members that go ---- */

void streams_group_remove(struct group_change *c, struct streams_member *m)
{
    struct streams_group *sg = c->g->streams;
    streams_member_endpoint_changed(m);
    streams_tombstones_member(m, c->append);
    streams_member_remove(m);
    raise_epoch(c);
    if (sg->roster.members.count == 0) {
        /* No heartbeat will come to compute the target, and the next member need not wait for the
         * assignment interval. */
        set_target_epoch(c, 0);
        group_timer_cancel(&c->s->shard->timers, &sg->initial_delay);
        group_disown(&sg->shutdown_by);
    }
}

void streams_member_expel(struct step *s, struct streams_member *m, const char *why)
{
    struct group *g = m->group->group;
    log_info(s->shard->log, "group", why, "group=%.*s member=%.*s epoch=%d", SLICE_ARG(g->id),
             SLICE_ARG(m->base.id), m->base.epoch);
    struct group_change c = group_change_begin(s, g->id);
    c.g = g;
    streams_group_remove(&c, m);
    group_change_finish(&c, NULL, NULL);
}
