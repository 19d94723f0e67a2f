/* Workload offsets: groups without members, whose offsets are committed and fetched. */
#include "jepsen/client/register.h"

enum { READ_TIMEOUT_MS = 5000 };

static void name_group(char name[NAME_MAX_LEN], int key)
{
    name_format(name, "g%d", key);
}

static struct outcome write(struct registers *registers, int key, int64_t value)
{
    char group[NAME_MAX_LEN];
    char topic[NAME_MAX_LEN];
    name_group(group, key);
    struct place place = {.topic = name_format(topic, "offsets"), .number = value};
    return admin_commit(registers->client, group, &place);
}

static struct outcome read(struct registers *registers, int key, int64_t *value)
{
    char group[NAME_MAX_LEN];
    char topic[NAME_MAX_LEN];
    name_group(group, key);
    int64_t now_ns = clock_ns(); /* a new value: the fence (X-OLD-COORDINATOR) */
    struct place places[] = {{.topic = name_format(topic, "offsets"), .number = NIL},
                             {.topic = registers->fence, .number = now_ns}};
    struct outcome outcome = admin_commit(registers->client, group, &places[1]);
    places[1].number = NIL;
    while (outcome.type == OP_OK && places[1].number != now_ns) {
        if (clock_ns() - now_ns > READ_TIMEOUT_MS * (int64_t)1000000) {
            return request_outcome(RD_KAFKA_RESP_ERR__TIMED_OUT, "the fence is not seen");
        }
        outcome = admin_committed(registers->client, group, places, ARRAY_LEN(places));
    }
    *value = places[0].number;
    return outcome;
}

static const struct register_kind kind = {.write = write, .read = read};

static void open_client(struct process *process)
{
    register_open(process, admin_offsets_client(process->program->options));
}

static bool step(struct process *process)
{
    return register_step(process, &kind);
}

static bool final(struct process *process)
{
    return register_final(process, &kind);
}

const struct workload workload_offsets = {
    .name = "offsets",
    .help = "offsets of groups: committed, fetched",
    .prepare = register_prepare,
    .open = open_client,
    .close = register_close,
    .step = step,
    .final = final,
};
