/* What the consumer does with the records that it has acquired. */
#include "base/mem.h"
#include "jepsen/queue/consumer/private.h"

enum { WORK_US_MAX = 100000, SILENT = -1 };

/* Draws the next acknowledgement of a record. Returns false if there will be none. */
static bool draw(struct queue_consumer *c, const struct queue_event *lock, struct queue_held *held)
{
    static const struct {
        int percent;
        int ack;
        int64_t after_percent; /* of the lock's duration, at most */
    } choices[] = {
        {66, QUEUE_ACK_ACCEPT, 0},  {14, QUEUE_ACK_RELEASE, 0},
        {5, QUEUE_ACK_REJECT, 0},   {6, QUEUE_ACK_RENEW, 90},
        {4, QUEUE_ACK_ACCEPT, 150}, {1, QUEUE_ACK_RELEASE, 150},
        {1, QUEUE_ACK_REJECT, 150}, {3, SILENT, 0},
    };
    size_t i = 0;
    for (int64_t left = prng_range(&c->prng, 0, 99); left >= choices[i].percent; i++) {
        left -= choices[i].percent;
    }
    int64_t after_us = max_i64(WORK_US_MAX, lock->lock_us * choices[i].after_percent / 100);
    held->ack = choices[i].ack == SILENT ? QUEUE_ACK_ACCEPT : (enum queue_ack)choices[i].ack;
    held->due_us = lock->answered_us + prng_range(&c->prng, 0, after_us);
    held->is_sent = false;
    return choices[i].ack != SILENT || c->hurries;
}

/* Replaces what is left of an earlier delivery. */
static void hold(struct queue_holding *h, const struct queue_held *held)
{
    size_t at = h->count;
    while (at > 0 && h->items[at - 1].offset >= held->offset) {
        at--;
    }
    if (at == h->count || h->items[at].offset != held->offset) {
        h->items = mem_realloc(h->items, (h->count + 1) * sizeof *held);
        memmove(&h->items[at + 1], &h->items[at], (h->count++ - at) * sizeof *held);
    }
    h->items[at] = *held;
}

/* The values of the acquired offsets of a response. */
struct values {
    struct queue_consumer *consumer;
    int key;
    const struct wire_share_fetch_response_responses_partitions *response;
    int64_t **by_range;
};

static void take_value(void *arg, const struct wire_record *record)
{
    const struct values *v = arg;
    const struct queue_consumer_options *options = &v->consumer->options;
    for (int32_t i = 0; i < v->response->acquired_records_count; i++) {
        int64_t first = v->response->acquired_records[i].first_offset;
        if (record->offset >= first &&
            record->offset <= v->response->acquired_records[i].last_offset) {
            v->by_range[i][record->offset - first] =
                options->value_of(options->arg, v->key, record, false);
        }
    }
}

/* Half of all ranges are treated as one, so that brokers keep state by batch and by offset. */
static void take_range(struct queue_holding *h, const struct values *v, int32_t range,
                       struct queue_event delivery)
{
    struct queue_consumer *c = v->consumer;
    int64_t first = v->response->acquired_records[range].first_offset;
    bool as_one = prng_chance(&c->prng, 1, 2);
    struct queue_held drawn;
    bool acks = draw(c, &delivery, &drawn);
    delivery.count = v->response->acquired_records[range].delivery_count;
    for (delivery.offset = first;
         delivery.offset <= v->response->acquired_records[range].last_offset; delivery.offset++) {
        delivery.value = v->by_range[range][delivery.offset - first];
        queue_emit(c, &delivery);
        acks = as_one ? acks : draw(c, &delivery, &drawn);
        drawn.offset = delivery.offset;
        if (delivery.value == QUEUE_NO_VALUE) {
            hold(h, &(struct queue_held){.offset = delivery.offset, .ack = QUEUE_ACK_GAP});
        } else if (acks) {
            hold(h, &drawn);
        }
    }
}

enum err queue_holding_take(struct queue_consumer *c, struct queue_holding *h,
                            const struct wire_share_fetch_response_responses_partitions *response,
                            const struct queue_event *fetch)
{
    struct arena arena = {0};
    int32_t ranges = response->acquired_records_count;
    struct values v = {c, (int)fetch->key, response,
                       ARENA_ARRAY(&arena, (size_t)ranges, int64_t *)};
    for (int32_t i = 0; i < ranges; i++) {
        int64_t count = response->acquired_records[i].last_offset -
                        response->acquired_records[i].first_offset + 1;
        ASSERT(count > 0);
        v.by_range[i] = ARENA_ARRAY(&arena, (size_t)count, int64_t);
        for (int64_t j = 0; j < count; j++) {
            v.by_range[i][j] = QUEUE_NO_VALUE;
        }
    }
    enum err e = queue_each_record(response->records, take_value, &v);
    for (int32_t i = 0; e == ERR_NONE && i < ranges; i++) {
        take_range(h, &v, i, *fetch);
    }
    arena_fini(&arena);
    return e;
}

bool queue_holding_send(const struct queue_consumer *c, struct queue_holding *h)
{
    int64_t now_us = queue_now_us(c);
    bool renews = false;
    for (struct queue_held *held = h->items; h->count > 0 && held < h->items + h->count; held++) {
        if (c->hurries && held->ack != QUEUE_ACK_GAP) {
            held->ack = QUEUE_ACK_ACCEPT;
        }
        held->is_sent = c->hurries || held->due_us <= now_us;
        renews = renews || (held->is_sent && held->ack == QUEUE_ACK_RENEW);
    }
    return renews;
}

bool queue_holding_run(const struct queue_holding *h, size_t *at, struct arena *arena,
                       struct wire_share_acknowledgement *out)
{
    while (*at < h->count && !h->items[*at].is_sent) {
        ++*at;
    }
    if (*at == h->count) {
        return false;
    }
    const struct queue_held *run = &h->items[*at];
    int32_t count = 0;
    bool is_uniform = true;
    while (*at < h->count && run[count].is_sent && run[count].offset == run->offset + count) {
        is_uniform = is_uniform && run[count].ack == run->ack;
        count++;
        ++*at;
    }
    *out = (struct wire_share_acknowledgement){run->offset, run->offset + count - 1,
                                               ARENA_ARRAY(arena, (size_t)count, int8_t),
                                               is_uniform ? 1 : count};
    for (int32_t i = 0; i < count; i++) {
        out->acknowledge_types[i] = (int8_t)run[i].ack;
    }
    return true;
}

void queue_holding_settle(struct queue_consumer *c, struct queue_holding *h,
                          const struct queue_event *ack)
{
    static const enum queue_kind kinds[] = {
        [QUEUE_ACK_GAP] = QUEUE_ACCEPTED,     [QUEUE_ACK_ACCEPT] = QUEUE_ACCEPTED,
        [QUEUE_ACK_RELEASE] = QUEUE_RELEASED, [QUEUE_ACK_REJECT] = QUEUE_REJECTED,
        [QUEUE_ACK_RENEW] = QUEUE_RENEWED,
    };
    size_t kept = 0;
    for (size_t i = 0; i < h->count; i++) {
        struct queue_held held = h->items[i];
        struct queue_event event = *ack;
        event.kind = kinds[held.ack];
        event.offset = held.offset;
        if (held.is_sent) {
            queue_emit(c, &event);
        }
        bool goes_on =
            ack->outcome == QUEUE_UNKNOWN
                ? held.is_sent && held.ack != QUEUE_ACK_GAP && prng_chance(&c->prng, 1, 2)
                : ack->outcome == QUEUE_CONFIRMED && held.ack == QUEUE_ACK_RENEW;
        if (!held.is_sent || (goes_on && draw(c, ack, &held))) {
            h->items[kept++] = held;
        }
    }
    h->count = kept;
}

void queue_holding_clear(struct queue_holding *h)
{
    mem_free(h->items);
    *h = (struct queue_holding){0};
}
