/* Members with epochs, and their admission; see roster.h. */
#include "broker/group/roster.h"

#include <stdlib.h>

#include "broker/group/type.h"

void group_roster_member_init(struct group_roster_member *m, struct slice id)
{
    *m = (struct group_roster_member){.id = group_own(id),
                                      .client_id = group_own(slice_str("")),
                                      .client_host = group_own(slice_str(""))};
}

void group_roster_member_fini(struct group_roster_member *m)
{
    ASSERT(!group_timer_armed(&m->session));
    group_disown(&m->id);
    group_disown(&m->instance_id);
    group_disown(&m->rack_id);
    group_disown(&m->client_id);
    group_disown(&m->client_host);
}

void group_roster_member_set_epoch(struct group_roster_member *m, int32_t epoch)
{
    m->previous_epoch = m->epoch;
    m->epoch = epoch;
}

bool group_roster_member_set_client(struct group_roster_member *m, const struct group_request *rq)
{
    struct slice client_id = slice_is_null(rq->client_id) ? slice_str("") : rq->client_id;
    if (slice_cmp(m->client_id, client_id) == 0 &&
        slice_cmp(m->client_host, rq->client_host) == 0) {
        return false;
    }
    group_own_replace(&m->client_id, client_id);
    group_own_replace(&m->client_host, rq->client_host);
    return true;
}

/* ---- the roster ---- */

void group_roster_fini(struct group_roster *roster)
{
    ASSERT(roster->members.count == 0);
    map_fini(&roster->members);
    map_fini(&roster->statics);
}

static void add_instance(struct group_roster *roster, struct group_roster_member *m)
{
    if (!slice_is_null(m->instance_id)) {
        map_put(&roster->statics, m->instance_id, m);
    }
}

static void remove_instance(struct group_roster *roster, const struct group_roster_member *m)
{
    if (!slice_is_null(m->instance_id) && map_get(&roster->statics, m->instance_id) == m) {
        map_remove(&roster->statics, m->instance_id);
    }
}

void group_roster_add(struct group_roster *roster, struct group_roster_member *m)
{
    void *twin = map_put(&roster->members, m->id, m);
    ASSERT(twin == NULL);
    add_instance(roster, m);
}

void group_roster_remove(struct group_roster *roster, struct group_roster_member *m,
                         struct heap *timers)
{
    group_timer_cancel(timers, &m->session);
    map_remove(&roster->members, m->id);
    remove_instance(roster, m);
}

void group_roster_set_instance(struct group_roster *roster, struct group_roster_member *m,
                               struct slice instance_id)
{
    remove_instance(roster, m);
    group_own_replace(&m->instance_id, instance_id);
    add_instance(roster, m);
}

static int by_id(const void *a, const void *b)
{
    return slice_cmp((*(const struct group_roster_member *const *)a)->id,
                     (*(const struct group_roster_member *const *)b)->id);
}

void *group_roster_sorted(const struct group_roster *roster, struct arena *arena)
{
    void **members = ARENA_ARRAY(arena, roster->members.count, void *);
    size_t count = 0;
    size_t at = 0;
    for (void *m; (m = map_next(&roster->members, &at)) != NULL;) {
        members[count++] = m;
    }
    if (count > 1) {
        qsort(members, count, sizeof(void *), by_id);
    }
    return members;
}

void group_roster_verify(const struct group_roster *roster)
{
    size_t statics = 0;
    size_t at = 0;
    for (const struct group_roster_member *m; (m = map_next(&roster->members, &at)) != NULL;) {
        ASSERT(map_get(&roster->members, m->id) == m);
        ASSERT(slice_is_null(m->instance_id) || map_get(&roster->statics, m->instance_id) == m);
        ASSERT(group_timer_armed(&m->session));
        statics += !slice_is_null(m->instance_id);
    }
    ASSERT(statics == roster->statics.count);
}

/* ---- admission ---- */

struct admitting {
    const struct group_roster *roster;
    const struct group *g;
    const struct group_applicant *a;
    struct arena *arena;
    struct group_admission *out;
};

static enum err refuse(const struct admitting *d, enum err error, const char *why)
{
    d->out->why = slice_str(why);
    return error;
}

static enum err admit_known(const struct admitting *d, struct group_roster_member *m)
{
    const struct group_applicant *a = d->a;
    *d->out = (struct group_admission){.verdict = GROUP_ADMIT_KNOWN, .member = m};
    if (a->epoch == GROUP_EPOCH_JOIN || a->epoch == m->epoch ||
        (a->epoch == m->previous_epoch && (a->may_lag == NULL || a->may_lag(m, a->may_lag_arg)))) {
        return ERR_NONE;
    }
    return refuse(
        d, ERR_FENCED_MEMBER_EPOCH,
        arena_printf(
            d->arena,
            "The %s group member has a %s member epoch (%d) than the one known by the "
            "group coordinator (%d). The member must abandon all its partitions and rejoin.",
            group_type_of(d->g)->name, a->epoch > m->epoch ? "greater" : "smaller", a->epoch,
            m->epoch));
}

static enum err admit_new(const struct admitting *d)
{
    d->out->verdict = GROUP_ADMIT_NEW;
    if (d->roster->members.count < (size_t)d->a->size_max) {
        return ERR_NONE;
    }
    return refuse(d, ERR_GROUP_MAX_SIZE_REACHED,
                  arena_printf(d->arena,
                               "The %s group has reached its maximum capacity of %d members.",
                               group_type_of(d->g)->name, d->a->size_max));
}

/* A member id belongs to one member: nobody else's instance can have it. */
static enum err check_new_id(const struct admitting *d)
{
    if (map_get(&d->roster->members, d->a->member_id) == NULL) {
        return ERR_NONE;
    }
    return refuse(d, ERR_INVALID_REQUEST,
                  arena_printf(d->arena, "Member %.*s is in the group without instance id %.*s.",
                               SLICE_ARG(d->a->member_id), SLICE_ARG(d->a->instance_id)));
}

static enum err admit_static(const struct admitting *d)
{
    const struct group_applicant *a = d->a;
    struct group_roster_member *m = map_get(&d->roster->statics, a->instance_id);
    if (m == NULL) {
        if (!a->joins) {
            return refuse(d, ERR_UNKNOWN_MEMBER_ID, "Instance id is unknown.");
        }
        TRY(check_new_id(d));
        return admit_new(d);
    }
    if (map_get(&d->roster->members, a->member_id) == m) {
        return admit_known(d, m);
    }
    if (!a->joins) {
        return refuse(d, ERR_FENCED_INSTANCE_ID,
                      arena_printf(d->arena,
                                   "Static member %.*s with instance id %.*s was fenced by member "
                                   "%.*s.",
                                   SLICE_ARG(a->member_id), SLICE_ARG(a->instance_id),
                                   SLICE_ARG(m->id)));
    }
    if (m->epoch != GROUP_EPOCH_STATIC_LEAVE && !a->takes_over) {
        return refuse(d, ERR_UNRELEASED_INSTANCE_ID,
                      arena_printf(d->arena,
                                   "Static member %.*s with instance id %.*s cannot join the group "
                                   "because the instance id is owned by member %.*s.",
                                   SLICE_ARG(a->member_id), SLICE_ARG(a->instance_id),
                                   SLICE_ARG(m->id)));
    }
    *d->out = (struct group_admission){.verdict = GROUP_ADMIT_REPLACE, .member = m};
    return check_new_id(d);
}

enum err group_roster_admit(const struct group_roster *roster, const struct group *g,
                            const struct group_applicant *a, struct arena *arena,
                            struct group_admission *out)
{
    const struct admitting d = {roster, g, a, arena, out};
    *out = (struct group_admission){0};
    if (!slice_is_null(a->instance_id)) {
        return admit_static(&d);
    }
    struct group_roster_member *m = map_get(&roster->members, a->member_id);
    if (m != NULL) {
        return admit_known(&d, m);
    }
    if (a->joins) {
        return admit_new(&d);
    }
    return refuse(&d, ERR_UNKNOWN_MEMBER_ID,
                  arena_printf(arena, "Member %.*s is not a member of group %.*s.",
                               SLICE_ARG(a->member_id), SLICE_ARG(g->id)));
}
