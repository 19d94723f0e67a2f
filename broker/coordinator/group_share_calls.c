/* See group_share_calls.h. */
#include "broker/coordinator/group_share_calls.h"

#include "base/mem.h"
#include "broker/clock.h"
#include "broker/coordinator/share_ask.h"
#include "proto/kafka/share_finished.h"

struct running_call {
    struct list node;
    struct shard_host *host;
    struct arena arena;
    struct group_share_call call;
    struct partition_call *parts; /* one for each of call.partitions */
    size_t waiting;
};

struct partition_call {
    struct share_ask ask;
    struct running_call *whole;
};

static void free_call(struct running_call *running)
{
    list_remove(&running->node);
    arena_fini(&running->arena);
    mem_free(running);
}

static void on_done(struct share_ask *ask, enum err e, const struct share_state *state)
{
    const struct partition_call *part = container_of(ask, struct partition_call, ask);
    struct running_call *running = part->whole;
    bool has_none = ask->call == SHARE_CALL_SUMMARY && e == ERR_NONE && state->state_epoch == 0 &&
                    state->start_offset < 0;
    running->call.partitions[part - running->parts].error = has_none ? ERR_NOT_FOUND : e;
    if (--running->waiting > 0) {
        return;
    }
    struct shard_host *host = running->host;
    const struct broker *broker = host->hosts->broker;
    struct broker_time wall = broker_clock_now(broker);
    struct group_time now = {net_now_ms(broker->loop), wall.latest_ms,
                             wall.latest_ms - wall.earliest_ms};
    struct group_effects out = {0};
    group_shard_share_done(host->shard, &running->call, now, &out);
    free_call(running);
    shard_host_apply(host, &out);
}

void group_share_calls_start(struct list *running, struct shard_host *host,
                             const struct group_share_call *call)
{
    size_t count = call->partitions_count;
    struct running_call *r = MEM_NEW(struct running_call);
    *r = (struct running_call){.host = host, .call = *call, .waiting = count};
    r->call.next = NULL;
    r->call.group = arena_dup(&r->arena, call->group);
    r->call.partitions = ARENA_ARRAY(&r->arena, count, struct group_share_partition);
    r->parts = ARENA_ARRAY(&r->arena, count, struct partition_call);
    list_add_tail(running, &r->node);
    for (size_t i = 0; i < count; i++) {
        const struct group_share_partition *p = &call->partitions[i];
        struct share_state state = share_finished_state(p->start_offset, p->finished, &r->arena);
        state.state_epoch = call->state_epoch;
        r->call.partitions[i] = *p;
        r->call.partitions[i].finished = SLICE_NULL;
        r->parts[i] =
            (struct partition_call){.ask = {.call = call->call,
                                            .key = {r->call.group, p->topic_id, p->partition},
                                            .state = state,
                                            .done = on_done},
                                    .whole = r};
        broker_share_ask(host->hosts->broker, &r->parts[i].ask);
    }
}

void group_share_calls_cancel(struct list *running, const struct shard_host *host)
{
    LIST_EACH(node, running)
    {
        struct running_call *r = LIST_ENTRY(node, struct running_call, node);
        if (r->host == host) {
            for (size_t i = 0; i < r->call.partitions_count; i++) {
                broker_share_ask_cancel(&r->parts[i].ask);
            }
            free_call(r);
        }
    }
}
