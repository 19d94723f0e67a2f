/* A topic as a register: its number is a setting. */
#include <inttypes.h>
#include <stdio.h>

#include "jepsen/client/register.h"

#define SETTING "retention.ms"
enum { READ_TIMEOUT_MS = 5000 };

/* A topic and the text of its number. */
struct named {
    char name[NAME_MAX_LEN];
    char value[NAME_MAX_LEN];
};

static struct new_topic topic_of(struct named *named, int key, int64_t value)
{
    name_format(named->name, "r%d", key);
    snprintf(named->value, sizeof named->value, "%" PRId64, value);
    return (struct new_topic){named->name, 1, SETTING, named->value, {NULL}};
}

void topic_open(struct process *process)
{
    register_open(process, producer_new(process->program->options, NULL));
}

struct outcome topic_create(struct registers *registers, int key, int64_t value)
{
    struct named named;
    struct new_topic topic = topic_of(&named, key, value);
    return admin_create_topic(registers->client, &topic);
}

struct outcome topic_write(struct registers *registers, int key, int64_t value)
{
    struct named named;
    struct new_topic topic = topic_of(&named, key, value);
    return admin_alter_topic(registers->client, &topic);
}

struct outcome topic_remove(struct registers *registers, int key)
{
    struct named named;
    return admin_delete_topic(registers->client, topic_of(&named, key, 0).name);
}

struct outcome topic_read(struct registers *registers, int key, int64_t *value)
{
    struct named named;
    struct named fence_named;
    int64_t now_ns = clock_ns(); /* a new value: the fence (X-STALE-METADATA) */
    struct new_topic fence = topic_of(&fence_named, 0, now_ns);
    fence.name = registers->fence;
    struct outcome outcome = admin_alter_topic(registers->client, &fence);
    struct place places[] = {{.topic = topic_of(&named, key, 0).name, .number = NIL},
                             {.topic = registers->fence, .number = NIL}};
    while (outcome.type == OP_OK && places[1].number != now_ns) {
        if (clock_ns() - now_ns > READ_TIMEOUT_MS * (int64_t)1000000) {
            return request_outcome(RD_KAFKA_RESP_ERR__TIMED_OUT, "the fence is not seen");
        }
        outcome = admin_describe_topics(registers->client, SETTING, places, ARRAY_LEN(places));
    }
    *value = places[0].number;
    return outcome;
}
