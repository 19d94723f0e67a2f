/* Assignments and committed offsets of groups; see commits.h. */
#include "tests/sim/cluster/check/commits.h"

#include <stdio.h>

#include "base/grow.h"
#include "broker/group/group.h"
#include "broker/partition/partition.h"
#include "metadata/defaults.h"
#include "tests/sim/cluster/check/ledger.h"
#include "tests/sim/cluster/check/state.h"

/* A claim's floor, as it was last while its group's partition had that leader epoch. */
struct past_floor {
    int32_t epoch;
    int64_t floor;
};

/* One partition in one group. */
struct claim {
    struct sim_owner owner;  /* the newest; generation −1: none yet */
    int64_t floor;           /* when the last commit that took effect was sent */
    struct past_floor *past; /* by ascending epoch */
    int past_count;
};

/* Times are ticks of commits->clock. */
struct commit {
    int claim;
    struct sim_owner owner;
    int64_t offset;
    int64_t sent;
    int64_t over; /* 0: not yet */
    bool must_fail;
    bool refused;
    bool acknowledged;
    const struct sim_machine *sent_to; /* if it got no response: that process may still have it */
    uint32_t life;
};

struct growth {
    struct uuid topic_id;
    int32_t from;
    int64_t sent;
};

/* A floor below every commit: the offset that the coordinator gives to an added partition. */
enum { FLOOR_ADDED = 1 };

struct sim_commits {
    struct sim_world *world;
    struct growth *growths;
    int growth_count;
    int64_t clock;
    struct claim *claims;
    int claim_count;
    struct commit *commits;
    int64_t count;
};

struct sim_commits *sim_commits_new(struct sim_world *world)
{
    struct sim_commits *commits = ARENA_NEW(&world->arena, struct sim_commits);
    commits->world = world;
    commits->clock = FLOOR_ADDED;
    return commits;
}

static int find_claim(struct sim_commits *commits, const struct sim_owner *owner)
{
    for (int i = 0; i < commits->claim_count; i++) {
        const struct sim_owner *known = &commits->claims[i].owner;
        if (known->log == owner->log && strcmp(known->group, owner->group) == 0) {
            return i;
        }
    }
    commits->claims = GROW(&commits->world->arena, commits->claims, commits->claim_count);
    commits->claims[commits->claim_count] =
        (struct claim){.owner = {.group = arena_printf(&commits->world->arena, "%s", owner->group),
                                 .log = owner->log,
                                 .generation = -1,
                                 .member = ""}};
    return commits->claim_count++;
}

/* A copy that outlives the client. */
static struct sim_owner keep(struct sim_commits *commits, const struct claim *claim,
                             const struct sim_owner *owner)
{
    struct sim_owner kept = *owner;
    kept.group = claim->owner.group;
    kept.member = strcmp(owner->member, claim->owner.member) == 0
                      ? claim->owner.member
                      : arena_printf(&commits->world->arena, "%s", owner->member);
    return kept;
}

static void fail(const struct sim_commits *commits, const char *invariant,
                 const struct sim_owner *owner, int64_t offset)
{
    const struct sim_ledger *ledger = commits->world->ledger;
    bool is_kept = sim_check_group_standing(commits->world->checks, owner->group) == CHECK_KEPT;
    /* X-LOST-COORDINATOR. Offsets go with their topic (X-DELETED). */
    if (is_kept && !sim_check_is_deleted(sim_ledger_partition(ledger, owner->log))) {
        sim_fail(commits->world, invariant, "group %s %s generation %d member %s offset %" PRId64,
                 owner->group, sim_ledger_name(ledger, owner->log), owner->generation,
                 owner->member, offset);
    }
}

/* ---- owners ---- */

/* X-LATE-COMMIT: with KIP-848 a new epoch alone ends nothing (KIP-1251), but a removal does,
 * although the member joins again with the same id. */
static bool is_superseded(const struct sim_owner *old, const struct sim_owner *by)
{
    bool other = strcmp(old->member, by->member) != 0;
    bool is_over = old->classic || (by->removed_in > 0 && old->generation <= by->removed_in);
    return other ? by->generation >= old->generation : is_over && by->generation > old->generation;
}

/* Ends the open commits of the claim that can no longer arrive, or be accepted. */
static void close_commits(struct sim_commits *commits, int claim)
{
    for (int64_t i = 0; i < commits->count; i++) {
        struct commit *c = &commits->commits[i];
        if (c->claim == claim && c->over == 0 &&
            (is_superseded(&c->owner, &commits->claims[claim].owner) ||
             (c->sent_to != NULL && c->sent_to->life != c->life))) {
            c->over = ++commits->clock;
        }
    }
}

void sim_commits_assigned(struct sim_commits *commits, const struct sim_owner *owner)
{
    int at = find_claim(commits, owner);
    struct claim *claim = &commits->claims[at];
    const struct sim_owner *known = &claim->owner;
    bool same_instance = owner->instance != NULL && known->instance != NULL &&
                         strcmp(owner->instance, known->instance) == 0;
    sim_tally(commits->world->report, "load partitions assigned", 1);
    if (known->generation == owner->generation && strcmp(known->member, owner->member) != 0) {
        sim_tally(commits->world->report, "load static members replaced", 1);
        if (!same_instance) {
            fail(commits, "NoDoubleClientAssignment: a partition has two owners", owner, -1);
        }
    }
    if (owner->generation >= known->generation) {
        claim->owner = keep(commits, claim, owner);
        close_commits(commits, at);
    }
}

bool sim_commits_is_handed_on(struct sim_commits *commits, const struct sim_owner *owner)
{
    int at = find_claim(commits, owner);
    const struct sim_owner *known = &commits->claims[at].owner;
    return known->generation > owner->generation && strcmp(known->member, owner->member) != 0;
}

/* ---- commits ---- */

struct sim_commit_id sim_commits_send(struct sim_commits *commits, const struct sim_owner *owner,
                                      int64_t offset)
{
    struct arena *arena = &commits->world->arena;
    int at = find_claim(commits, owner);
    const struct claim *claim = &commits->claims[at];
    close_commits(commits, at);
    commits->commits = GROW(arena, commits->commits, commits->count);
    commits->commits[commits->count] =
        (struct commit){.claim = at,
                        .owner = keep(commits, claim, owner),
                        .offset = offset,
                        .sent = ++commits->clock,
                        .must_fail = is_superseded(owner, &claim->owner)};
    int64_t number = commits->count++;
    return (struct sim_commit_id){number, slice_str(arena_printf(arena, "%" PRId64, number))};
}

/* NULL: no group has a partition yet. */
static const struct metadata_topic *find_offsets(const struct sim_commits *commits,
                                                 const char *group, int32_t *index)
{
    const struct metadata_topic *topic = metadata_topic_by_name(
        sim_checks_image(commits->world->checks), slice_str("__consumer_offsets"));
    *index = topic == NULL ? -1 : group_partition_for(slice_str(group), topic->partition_count);
    return topic;
}

static void raise_floor(struct sim_commits *commits, struct claim *claim, int64_t floor)
{
    int32_t index;
    const struct metadata_topic *topic = find_offsets(commits, claim->owner.group, &index);
    int32_t epoch = topic == NULL ? 0 : metadata_partition(topic, index)->leader_epoch;
    claim->floor = max_i64(claim->floor, floor);
    if (claim->past_count == 0 || claim->past[claim->past_count - 1].epoch != epoch) {
        claim->past = GROW(&commits->world->arena, claim->past, claim->past_count);
        claim->past_count++;
    }
    claim->past[claim->past_count - 1] = (struct past_floor){epoch, claim->floor};
}

static void took_effect(struct sim_commits *commits, const struct commit *c)
{
    raise_floor(commits, &commits->claims[c->claim], c->sent);
    if (c->must_fail) {
        fail(commits, "ZombieCommit: a superseded member or generation has committed", &c->owner,
             c->offset);
    }
}

void sim_commits_answered(struct sim_commits *commits, int64_t number, enum err e)
{
    struct commit *c = &commits->commits[number];
    c->over = c->over == 0 ? ++commits->clock : c->over;
    c->refused = e != ERR_NONE && err_class(e) != ERR_CLASS_RETRY;
    if (e == ERR_NONE) {
        sim_tally(commits->world->report, "load offsets committed", 1);
        c->acknowledged = true;
        took_effect(commits, c);
    } else if (c->must_fail && c->refused) {
        sim_tally(commits->world->report, "load zombie commits refused", 1);
    }
}

void sim_commits_unanswered(struct sim_commits *commits, int64_t number, int32_t coordinator)
{
    struct commit *c = &commits->commits[number];
    c->sent_to = sim_machine_of_node(commits->world, coordinator);
    c->life = c->sent_to->life;
}

/* ---- added partitions ---- */

void sim_commits_topic_grows(struct sim_commits *commits, const struct metadata_topic *topic)
{
    commits->growths = GROW(&commits->world->arena, commits->growths, commits->growth_count);
    commits->growths[commits->growth_count++] =
        (struct growth){topic->id, topic->partition_count, ++commits->clock};
}

/* The growth that has added the partition, or NULL. */
static const struct growth *growth_of(const struct sim_commits *commits, int log)
{
    const struct check_partition *p = sim_ledger_partition(commits->world->ledger, log);
    for (int i = commits->growth_count - 1; i >= 0; i--) {
        const struct growth *growth = &commits->growths[i];
        if (uuid_eq(growth->topic_id, p->topic_id) && growth->from <= p->index) {
            return growth;
        }
    }
    return NULL;
}

/* X-ADDED: a coordinator that does not know the partition yet has no offset for it. */
static bool must_start_added(const struct sim_commits *commits, const struct sim_owner *owner,
                             int32_t coordinator)
{
    const struct sim_ledger *ledger = commits->world->ledger;
    const struct growth *growth = growth_of(commits, owner->log);
    const struct sim_machine *m = sim_machine_of_node(commits->world, coordinator);
    if (growth == NULL || m == NULL || m->broker == NULL) {
        return false;
    }
    const struct metadata_image *image = broker_server_image(m->broker);
    const struct metadata_topic *topic = metadata_topic_by_id(image, growth->topic_id);
    bool knows = topic != NULL && metadata_has_safe_defaults(image) &&
                 sim_ledger_partition(ledger, owner->log)->index < topic->partition_count;
    for (int64_t i = 0; knows && i < commits->count; i++) {
        const struct commit *c = &commits->commits[i];
        if (c->acknowledged && c->over < growth->sent &&
            strcmp(c->owner.group, owner->group) == 0 &&
            uuid_eq(sim_ledger_partition(ledger, c->owner.log)->topic_id, growth->topic_id)) {
            return true;
        }
    }
    return false;
}

/* ---- fetches ---- */

/* The leader epoch of the group's partition that the broker knows, if there is a newer one; else
 * INT32_MAX. */
static int32_t outdated_epoch(const struct sim_commits *commits, const char *group,
                              int32_t coordinator)
{
    int32_t index;
    struct broker_server_partition view;
    const struct sim_machine *m = sim_machine_of_node(commits->world, coordinator);
    const struct metadata_topic *topic = find_offsets(commits, group, &index);
    if (topic == NULL || m == NULL || m->broker == NULL ||
        !broker_server_partition_find(m->broker, topic->id, index, &view)) {
        return INT32_MAX;
    }
    int32_t epoch = view.state->state.leader_epoch;
    return epoch < metadata_partition(topic, index)->leader_epoch ? epoch : INT32_MAX;
}

bool sim_commits_is_outdated(const struct sim_commits *commits, const char *group,
                             int32_t coordinator)
{
    return outdated_epoch(commits, group, coordinator) != INT32_MAX;
}

int32_t sim_commits_coordinator_epoch(const struct sim_commits *commits, const char *group,
                                      int32_t coordinator)
{
    int32_t index;
    const struct metadata_topic *topic = find_offsets(commits, group, &index);
    return topic == NULL || sim_commits_is_outdated(commits, group, coordinator)
               ? -1
               : metadata_partition(topic, index)->leader_epoch;
}

/* X-OLD-COORDINATOR: it has what had taken effect by the end of its leader epoch. */
int64_t sim_commits_floor(struct sim_commits *commits, const struct sim_owner *owner,
                          int32_t coordinator)
{
    int at = find_claim(commits, owner);
    const struct claim *claim = &commits->claims[at];
    int32_t epoch = outdated_epoch(commits, owner->group, coordinator);
    int64_t floor =
        epoch == INT32_MAX && must_start_added(commits, owner, coordinator) ? FLOOR_ADDED : 0;
    for (int i = 0; i < claim->past_count && claim->past[i].epoch <= epoch; i++) {
        floor = claim->past[i].floor;
    }
    return floor;
}

int64_t sim_commits_fetched(struct sim_commits *commits, const struct sim_owner *owner,
                            const struct sim_fetched *fetched)
{
    char text[24];
    int64_t number = -1;
    snprintf(text, sizeof text, "%.*s", SLICE_ARG(fetched->metadata));
    if (fetched->offset < 0) {
        if (fetched->floor == FLOOR_ADDED) {
            fail(commits, "SkippedPartition: an added partition has no offset", owner, -1);
        } else if (fetched->floor > 0) {
            fail(commits, "LostCommit: a committed offset is gone", owner, fetched->offset);
        }
        return -1;
    }
    if (fetched->offset == 0 && text[0] == '\0' && growth_of(commits, owner->log) != NULL) {
        sim_tally(commits->world->report, "load added partitions started", 1);
        if (fetched->floor > FLOOR_ADDED) {
            fail(commits, "LostCommit: a partition starts at its beginning again", owner, 0);
        }
        return -1;
    }
    if (!sim_parse_number(text, &number) || number >= commits->count ||
        commits->commits[number].claim != find_claim(commits, owner) ||
        commits->commits[number].offset != fetched->offset) {
        fail(commits, "Garbage: an offset that nobody committed", owner, fetched->offset);
        return -1;
    }
    const struct commit *c = &commits->commits[number];
    if (c->refused) {
        fail(commits, "G1a: an offset whose commit was refused or aborted", &c->owner, c->offset);
    } else if (c->over != 0 && c->over < fetched->floor) {
        fail(commits, "LostCommit: an older commit is in force again", &c->owner, c->offset);
    }
    took_effect(commits, c);
    return number;
}
