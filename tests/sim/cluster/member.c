/* Members of groups; see member.h. */
#include "tests/sim/cluster/member.h"

#include <stdio.h>

#include "base/mem.h"
#include "tests/sim/cluster/check/progress.h"

enum { FIND_VERSION = 3, CHECK_EVERY = 8 };

/* Who made the load's last commit. Outlives the process. */
struct committer {
    char id[SIM_MEMBER_ID_MAX]; /* empty: nobody */
    int32_t epoch;
    int32_t partition; /* one of those in it */
};

void sim_member_init(struct sim_member *m, const char *group)
{
    struct sim_load *load = m->worker.load;
    if (load->memory == NULL) {
        load->memory = MEM_NEW(struct committer);
    }
    m->group = sim_load_str(load, "group", group);
    m->instance = sim_load_str(load, "instance", NULL);
    m->coordinator = -1;
    memset(m->committing, -1, sizeof m->committing);
    sim_reader_init(&m->reader, m->worker.client, sim_load_str(load, "topic", "a"));
}

static struct sim_commits *commits_of(const struct sim_member *m)
{
    return m->worker.client->world->commits;
}

static void give_up_commit(struct sim_member *m)
{
    for (int32_t i = 0; i < SIM_READER_PARTITIONS; i++) {
        if (m->committing[i] >= 0) {
            sim_commits_unanswered(commits_of(m), m->committing[i], m->coordinator);
        }
        m->committing[i] = -1;
    }
}

void sim_member_fini(struct sim_member *m)
{
    give_up_commit(m);
    sim_reader_fini(&m->reader);
    for (size_t i = 0; i < ARRAY_LEN(m->connections); i++) {
        net_client_free(m->connections[i]);
    }
}

struct slice sim_member_instance(const struct sim_member *m)
{
    return m->instance == NULL ? SLICE_NULL : slice_str(m->instance);
}

bool sim_member_is_done(const struct sim_member *m)
{
    return m->worker.client->world->phase != SIM_PHASE_WRITE ||
           (m->fetched_in == SIM_PHASE_WRITE && m->committed_in == SIM_PHASE_WRITE);
}

enum check_standing sim_member_standing(const struct sim_member *m)
{
    return sim_check_group_standing(m->worker.client->world->checks, m->group);
}

void sim_member_go_on(struct sim_member *m, int step, int64_t delay_ms)
{
    m->step = step;
    net_timer_set(&m->worker.timer, delay_ms);
}

/* ---- the coordinator ---- */

struct net_client *sim_member_coordinator(struct sim_member *m)
{
    if (m->coordinator < 0 || sim_client_node(m->worker.client, m->coordinator) == NULL) {
        return NULL;
    }
    ASSERT(m->coordinator < SIM_MACHINES_MAX);
    if (m->connections[m->coordinator] == NULL) {
        m->connections[m->coordinator] = sim_client_dial(m->worker.client, m->coordinator);
    }
    return m->connections[m->coordinator];
}

static void on_found(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)raw;
    struct sim_member *m = arg;
    const struct wire_find_coordinator_response *r = response;
    m->worker.call = NULL;
    if (e != ERR_NONE || r->error_code != 0) {
        sim_member_go_on(m, SIM_MEMBER_FIND, SIM_MEMBER_PAUSE_MS);
        return;
    }
    m->coordinator = r->node_id;
    sim_member_go_on(m, SIM_MEMBER_FOUND, 0);
}

void sim_member_find(struct sim_member *m)
{
    struct wire_find_coordinator_request request;
    wire_init(&wire_msg_find_coordinator_request, &request);
    request.key = slice_str(m->group);
    m->worker.call = sim_client_ask(
        sim_client_any(m->worker.client),
        &(struct sim_ask){WIRE_API_FIND_COORDINATOR, FIND_VERSION, &request, on_found, m});
}

/* ---- offsets ---- */

static struct sim_owner owner_of(const struct sim_member *m, int32_t partition)
{
    return (struct sim_owner){.group = m->group,
                              .log = m->log_of(m, partition),
                              .generation = m->epoch,
                              .removed_in = m->removed_in,
                              .member = m->id,
                              .instance = m->instance,
                              .classic = m->classic};
}

void sim_member_assigned(struct sim_member *m, int32_t partition)
{
    struct sim_owner owner = owner_of(m, partition);
    sim_commits_assigned(commits_of(m), &owner);
}

bool sim_member_is_overtaken(struct sim_member *m, int32_t partition)
{
    struct sim_owner owner = owner_of(m, partition);
    return sim_commits_is_handed_on(commits_of(m), &owner);
}

bool sim_member_wants_offsets(struct sim_member *m)
{
    return m->fetched_in < m->worker.client->world->phase ||
           prng_chance(&m->worker.client->prng, 1, CHECK_EVERY);
}

void sim_member_note_floor(struct sim_member *m, int32_t partition)
{
    struct sim_owner owner = owner_of(m, partition);
    m->floors[partition] = sim_commits_floor(commits_of(m), &owner, m->coordinator);
}

void sim_member_fetched(struct sim_member *m, int32_t partition, int64_t committed,
                        struct slice metadata)
{
    struct sim_owner owner = owner_of(m, partition);
    sim_commits_fetched(commits_of(m), &owner,
                        &(struct sim_fetched){m->floors[partition], committed, metadata});
    m->fetched_in = m->worker.client->world->phase;
    if (!m->reader.partitions[partition].wanted) {
        sim_reader_want(&m->reader, partition, max_i64(committed, 0));
    }
}

/* Has this member taken a partition over from that one? */
static bool succeeds(const struct sim_member *m, const struct committer *before,
                     const int32_t *partitions, int32_t count)
{
    bool is_over = m->classic || before->epoch <= m->removed_in;
    bool other = strcmp(before->id, m->id) != 0 || (is_over && before->epoch < m->epoch);
    for (int32_t i = 0; i < count; i++) {
        if (partitions[i] == before->partition) {
            return before->id[0] != '\0' && other;
        }
    }
    return false;
}

void sim_member_make_commit(struct sim_member *m, const int32_t *partitions, int32_t count,
                            struct sim_commit *out)
{
    struct committer *last = m->worker.load->memory;
    struct committer before = *last;
    snprintf(last->id, sizeof last->id, "%s", m->id);
    last->epoch = m->epoch;
    last->partition = partitions[0];
    m->as_zombie = succeeds(m, &before, partitions, count);
    const struct committer *who = m->as_zombie ? &before : last;
    if (m->as_zombie) {
        partitions = &before.partition;
        count = 1;
    }
    memcpy(out->member, who->id, sizeof out->member);
    for (int32_t i = 0; i < count; i++) {
        struct wire_offset_commit_request_topics_partitions *p = &out->partitions[i];
        wire_init(&wire_msg_offset_commit_request_topics_partitions, p);
        struct sim_owner owner = owner_of(m, partitions[i]);
        owner.member = who->id;
        owner.generation = who->epoch;
        p->partition_index = partitions[i];
        p->committed_offset = m->reader.partitions[partitions[i]].position;
        struct sim_commit_id id = sim_commits_send(commits_of(m), &owner, p->committed_offset);
        p->committed_metadata = id.metadata;
        m->committing[partitions[i]] = id.number;
    }
    out->topic = (struct wire_offset_commit_request_topics){.name = slice_str(m->reader.topic),
                                                            .partitions = out->partitions,
                                                            .partitions_count = count};
    wire_init(&wire_msg_offset_commit_request, &out->request);
    out->request.group_id = slice_str(m->group);
    out->request.generation_id_or_member_epoch = who->epoch;
    out->request.member_id = slice_str(out->member);
    out->request.group_instance_id = sim_member_instance(m);
    out->request.topics = &out->topic;
    out->request.topics_count = 1;
}

enum err sim_member_committed(struct sim_member *m, enum err e,
                              const struct wire_offset_commit_response *r)
{
    if (e != ERR_NONE) {
        give_up_commit(m);
        return e;
    }
    for (int32_t i = 0; i < r->topics[0].partitions_count; i++) {
        const struct wire_offset_commit_response_topics_partitions *p = &r->topics[0].partitions[i];
        sim_commits_answered(commits_of(m), m->committing[p->partition_index],
                             (enum err)p->error_code);
        m->committing[p->partition_index] = -1;
        e = e == ERR_NONE ? (enum err)p->error_code : e;
    }
    if (m->as_zombie) {
        return ERR_NONE; /* the error is not this member's */
    }
    if (e == ERR_NONE) {
        m->committed_in = m->worker.client->world->phase;
        sim_progress_note_client(m->worker.client->world, "commit", m->group, 0);
    }
    return e;
}
