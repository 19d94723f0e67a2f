/* A streams group as a whole. */
#include "broker/group/streams/streams.h"

void streams_group_init(struct group *g)
{
    struct streams_group *sg = MEM_NEW(struct streams_group);
    *sg = (struct streams_group){.group = g,
                                 .epoch = STREAMS_EPOCH_FIRST,
                                 .validated_topology_epoch = -1,
                                 .standbys = -1,
                                 .stored_description_epoch = -1,
                                 .failed_description_epoch = -1,
                                 .target_epoch = STREAMS_EPOCH_FIRST};
    g->streams = sg;
    group_set_type(g, GROUP_TYPE_STREAMS, &sg->roster);
}

void streams_group_free(struct group *g)
{
    struct streams_group *sg = g->streams;
    size_t at = 0;
    for (struct streams_member *m; (m = map_next(&sg->roster.members, &at)) != NULL;) {
        streams_member_remove(m);
    }
    group_roster_fini(&sg->roster);
    group_timer_cancel(&sg->group->shard->timers, &sg->initial_delay);
    streams_layout_fini(&sg->layout);
    streams_topology_free(sg->topology);
    group_disown(&sg->required_tags);
    group_disown(&sg->shutdown_by);
    map_fini(&sg->ids);
    arena_fini(&sg->ids_arena);
    g->streams = NULL;
    group_set_type(g, GROUP_TYPE_CLASSIC, NULL);
    mem_free(sg);
}

const char *streams_group_state(const struct streams_group *sg)
{
    if (sg->roster.members.count == 0) {
        return "Empty";
    }
    if (sg->topology == NULL || sg->validated_topology_epoch != sg->topology->epoch) {
        return "NotReady";
    }
    if (sg->epoch > sg->target_epoch) {
        return "Assigning";
    }
    size_t at = 0;
    for (const struct streams_member *m; (m = map_next(&sg->roster.members, &at)) != NULL;) {
        if (m->state != STREAMS_MEMBER_STABLE || m->base.epoch != sg->target_epoch) {
            return "Reconciling";
        }
    }
    return "Stable";
}

struct slice streams_group_intern(struct streams_group *sg, struct slice id)
{
    struct slice *copy = map_get(&sg->ids, id);
    if (copy == NULL) {
        copy = ARENA_NEW(&sg->ids_arena, struct slice);
        *copy = arena_dup(&sg->ids_arena, id);
        map_put(&sg->ids, *copy, copy);
    }
    return *copy;
}

void streams_group_intern_tasks(struct streams_group *sg, struct streams_tasks *set)
{
    for (size_t i = 0; i < set->count; i++) {
        set->at[i].subtopology = streams_group_intern(sg, set->at[i].subtopology);
    }
}
