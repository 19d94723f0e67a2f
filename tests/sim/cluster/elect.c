/* A load: leadership moves on purpose, as an operator moves it: the replicas are put into another
 * order, and the first of them is elected (KIP-460). Nobody has died, so leaders come and go in a
 * moment, whatever their followers lack, and may have led without a write: half of those who are
 * elected give way at once to the leader before. */
#include <stdio.h>

#include "base/mem.h"
#include "proto/kafka/elect_leaders.h"
#include "tests/sim/cluster/load.h"

enum { VERSION = 2, TIMEOUT_MS = 5000, REPLICAS_MAX = 16, BACK_MS = 60 };

struct elector {
    struct sim_worker worker;
    const char *topic;
    int64_t *done; /* elections, of all processes */
    int64_t times; /* 0: no end */
    int32_t partition;
    int32_t before; /* who led it until now */
    bool back;      /* and is to lead again at once */
};

struct net_call *sim_ask_election(struct net_client *to, struct sim_election election,
                                  net_call_done *done, void *arg)
{
    struct wire_elect_leaders_request_topic_partitions topic = {
        .topic = election.topic,
        .partitions = &election.partition,
        .partitions_count = 1,
        .designated_leader = election.designated_leader,
        .leader_epoch = election.leader_epoch};
    struct wire_elect_leaders_request request = {.election_type = election.type,
                                                 .topic_partitions = &topic,
                                                 .topic_partitions_count = 1,
                                                 .timeout_ms = TIMEOUT_MS};
    return sim_client_ask(to,
                          &(struct sim_ask){WIRE_API_ELECT_LEADERS, VERSION, &request, done, arg});
}

static void rest(struct elector *x)
{
    net_timer_set(&x->worker.timer, sim_load_draw_ms(&x->worker, "every", "100ms..5s"));
}

static struct net_client *whom(struct elector *x)
{
    int64_t by = sim_load_int(x->worker.load, "by", 0);
    struct net_client *node = by == 0 ? NULL : sim_client_node(x->worker.client, (int32_t)by);
    return node == NULL ? sim_client_any(x->worker.client) : node;
}

static void on_elected(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)raw;
    struct elector *x = arg;
    const struct wire_elect_leaders_response *r = response;
    x->worker.call = NULL;
    if (e == ERR_NONE) {
        e = r->replica_election_results_count == 1
                ? (enum err)r->replica_election_results[0].partition_result[0].error_code
                : (enum err)r->error_code;
    }
    if (e == ERR_NONE) {
        sim_tally(x->worker.client->world->report, "load leaders elected", 1);
    }
    *x->done += e == ERR_NONE || e == ERR_ELECTION_NOT_NEEDED;
    x->back = e == ERR_NONE && x->times == 0 && !x->back && x->before >= 0 &&
              prng_chance(&x->worker.client->prng, 1, 2);
    if (x->back) {
        net_timer_set(&x->worker.timer, prng_range(&x->worker.client->prng, 1, BACK_MS));
    } else {
        rest(x);
    }
}

static void on_ordered(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)raw;
    struct elector *x = arg;
    const struct wire_alter_partition_reassignments_response *r = response;
    x->worker.call = NULL;
    if (e != ERR_NONE || r->error_code != 0) {
        rest(x);
        return;
    }
    struct sim_election election = {
        .type = WIRE_ELECTION_PREFERRED, .topic = slice_str(x->topic), .partition = x->partition};
    x->worker.call = sim_ask_election(whom(x), election, on_elected, x);
}

/* The replicas as they are, with the next leader in front. */
static int32_t put_first(struct elector *x,
                         const struct wire_metadata_response_topics_partitions *p, int32_t *out)
{
    int32_t count = p->replica_nodes_count < REPLICAS_MAX ? p->replica_nodes_count : REPLICAS_MAX;
    int64_t wanted = x->back ? x->before : sim_load_int(x->worker.load, "broker", 0);
    int32_t first = (int32_t)prng_below(&x->worker.client->prng, (uint64_t)count);
    for (int32_t i = 0; i < count; i++) {
        out[i] = p->replica_nodes[i];
        first = out[i] == wanted ? i : first;
    }
    out[first] = out[0];
    out[0] = p->replica_nodes[first];
    return count;
}

static void tick(void *arg)
{
    struct elector *x = arg;
    struct sim_client *c = x->worker.client;
    const struct wire_metadata_response_topics *t = sim_client_topic(c, x->topic);
    int32_t replicas[REPLICAS_MAX];
    if (x->times > 0 && *x->done >= x->times) {
        return;
    }
    if (c->world->quiet || t == NULL || t->partitions_count == 0) {
        rest(x);
        return;
    }
    int64_t any = (int64_t)prng_below(&c->prng, (uint64_t)t->partitions_count);
    int64_t at = x->back ? x->partition : sim_load_int(x->worker.load, "partition", any);
    const struct wire_metadata_response_topics_partitions *p =
        &t->partitions[at < t->partitions_count ? at : any];
    if (p->replica_nodes_count == 0) {
        rest(x);
        return;
    }
    int32_t count = put_first(x, p, replicas);
    x->partition = p->partition_index;
    x->before = x->back ? x->before : p->leader_id;
    x->worker.call = sim_ask_reassignment(
        whom(x), &(struct sim_reassignment){x->topic, x->partition, replicas, count}, on_ordered,
        x);
}

/* ---- life ---- */

static void start(struct sim_worker *w)
{
    struct elector *x = (struct elector *)w;
    if (w->load->memory == NULL) {
        w->load->memory = MEM_NEW(int64_t);
    }
    x->done = w->load->memory;
    x->topic = sim_load_str(w->load, "topic", "a");
    x->times = sim_load_int(w->load, "times", 0);
    rest(x);
}

static const char *const options[] = {"topic", "partition", "broker", "by", "every", "times", NULL};

const struct sim_load_kind sim_load_elect = {
    .name = "elect",
    .options = options,
    .size = sizeof(struct elector),
    .start = start,
    .tick = tick,
};
