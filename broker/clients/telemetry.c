/* The last push of each client, as short records; see telemetry.h. */
#include "broker/clients/telemetry.h"

#include "base/mem.h"
#include "broker/clients/otlp.h"

enum {
    BYTES_MAX = 16 << 20, /* of all clients */
    TEXT_MAX = 200,       /* of a name; longer ones are cut */
    NO_TEXT = 255,        /* in place of its length */
    NUMBERS_MAX = 2000,   /* of a client */
    SILENT_INTERVALS = 3
};

struct client {
    struct list node; /* in order of the last push */
    struct uuid instance;
    int64_t pushed_ms;
    int32_t interval_ms;
    struct buf client_id;
    struct buf numbers; /* the texts of a number, each behind its length, and its value */
};

struct broker_telemetry {
    struct broker *broker;
    struct broker_subscriptions subscriptions;
    bool is_loaded;     /* they are those of the broker's image */
    struct map clients; /* struct client by instance */
    struct list by_age;
    size_t bytes;
};

/* ---- numbers as bytes ---- */

static void put_text(struct buf *out, struct slice text)
{
    if (slice_is_null(text)) {
        buf_put_u8(out, NO_TEXT);
        return;
    }
    size_t len = min_size(text.len, TEXT_MAX);
    buf_put_u8(out, (uint8_t)len);
    buf_put_slice(out, slice_of(text.data, len));
}

static struct slice take_text(struct reader *r)
{
    uint8_t len = reader_u8(r);
    return len == NO_TEXT ? SLICE_NULL : reader_bytes(r, len);
}

static bool take_number(struct reader *r, struct telemetry_number *out)
{
    if (reader_left(r) == 0) {
        return false;
    }
    out->metric = take_text(r);
    out->topic = take_text(r);
    out->partition = take_text(r);
    out->node_id = take_text(r);
    uint64_t bits = reader_u64(r);
    memcpy(&out->value, &bits, sizeof bits);
    ASSERT(!r->bad);
    return true;
}

/* ---- a push ---- */

struct taking {
    struct buf numbers;
    struct arena arena;
    struct map seen; /* texts of numbers: the same series twice would spoil the page */
    bool full;
};

static struct slice attribute(const struct otlp_number *number, const char *key)
{
    for (int i = 0; i < number->attributes_count; i++) {
        if (slice_eq_str(number->attributes[i].key, key)) {
            return number->attributes[i].value;
        }
    }
    return SLICE_NULL;
}

static void take(void *arg, const struct otlp_number *number)
{
    struct taking *taking = arg;
    taking->full = taking->full || taking->seen.count == NUMBERS_MAX;
    if (taking->full) {
        return;
    }
    struct buf *out = &taking->numbers;
    size_t at = out->len;
    put_text(out, number->name);
    put_text(out, attribute(number, "topic"));
    put_text(out, attribute(number, "partition"));
    put_text(out, attribute(number, "node_id"));
    struct slice texts = slice_of(out->data + at, out->len - at);
    if (map_get(&taking->seen, texts) != NULL) {
        out->len = at;
        return;
    }
    texts = arena_dup(&taking->arena, texts);
    map_put(&taking->seen, texts, taking);
    uint64_t bits;
    memcpy(&bits, &number->value, sizeof bits);
    buf_put_u64(out, bits);
}

static size_t size_of(const struct client *client)
{
    return sizeof *client + client->client_id.cap + client->numbers.cap;
}

static void forget(struct broker_telemetry *t, struct client *client)
{
    t->bytes -= size_of(client);
    map_remove(&t->clients, MAP_KEY(client->instance));
    list_remove(&client->node);
    buf_fini(&client->client_id);
    buf_fini(&client->numbers);
    mem_free(client);
}

static bool is_silent(const struct client *client, int64_t now_ms)
{
    return now_ms - client->pushed_ms >= (int64_t)SILENT_INTERVALS * client->interval_ms;
}

/* Those that are silent, and, when there is too much, the oldest. */
static void forget_old(struct broker_telemetry *t, int64_t now_ms)
{
    while (!list_empty(&t->by_age)) {
        struct client *client = LIST_ENTRY(t->by_age.next, struct client, node);
        if (t->bytes <= BYTES_MAX && !is_silent(client, now_ms)) {
            return;
        }
        forget(t, client);
    }
}

static void keep(struct broker_telemetry *t, const struct telemetry_push *push, struct buf *numbers)
{
    struct client *client = MEM_NEW(struct client);
    client->instance = push->instance;
    client->interval_ms = push->interval_ms;
    client->pushed_ms = net_now_ms(t->broker->loop);
    buf_put_slice(&client->client_id,
                  slice_of(push->client_id.data, min_size(push->client_id.len, TEXT_MAX)));
    buf_put_slice(&client->numbers, buf_slice(numbers)); /* no larger than it must be */
    map_put(&t->clients, MAP_KEY(client->instance), client);
    list_add_tail(&t->by_age, &client->node);
    t->bytes += size_of(client);
}

enum err broker_telemetry_take(struct broker_telemetry *t, const struct telemetry_push *push)
{
    struct client *before = map_get(&t->clients, MAP_KEY(push->instance));
    int64_t now_ms = net_now_ms(t->broker->loop);
    if (before != NULL && !push->terminating &&
        now_ms - before->pushed_ms < min_i64(before->interval_ms, push->interval_ms) / 2) {
        return ERR_THROTTLING_QUOTA_EXCEEDED;
    }
    struct taking taking = {.full = false};
    enum err e = otlp_read(push->metrics, take, &taking);
    if (e == ERR_NONE && before != NULL) {
        forget(t, before);
    }
    if (e == ERR_NONE && !push->terminating) {
        keep(t, push, &taking.numbers);
    }
    forget_old(t, now_ms);
    buf_fini(&taking.numbers);
    map_fini(&taking.seen);
    arena_fini(&taking.arena);
    return e == ERR_NONE ? ERR_NONE : ERR_INVALID_RECORD;
}

void broker_telemetry_visit(struct broker_telemetry *t,
                            void (*each)(void *arg, struct uuid instance, struct slice client_id,
                                         const struct telemetry_number *number),
                            void *arg)
{
    int64_t now_ms = net_now_ms(t->broker->loop);
    forget_old(t, now_ms);
    LIST_EACH(node, &t->by_age)
    {
        const struct client *client = LIST_ENTRY(node, struct client, node);
        if (is_silent(client, now_ms)) {
            continue; /* it is behind a client with a longer interval */
        }
        struct reader r = reader_of(buf_slice(&client->numbers));
        struct telemetry_number number;
        while (take_number(&r, &number)) {
            each(arg, client->instance, buf_slice(&client->client_id), &number);
        }
    }
}

/* ---- life ---- */

static bool uses_subscriptions(const struct settings *settings)
{
    return settings_bool(settings, "craft.client.telemetry.subscriptions");
}

void broker_telemetry_subscriptions_changed(struct broker_telemetry *t)
{
    if (t != NULL) {
        t->is_loaded = false;
    }
}

const struct broker_subscriptions *broker_telemetry_subscriptions(struct broker_telemetry *t)
{
    if (!t->is_loaded && uses_subscriptions(t->broker->settings)) {
        broker_subscriptions_load(&t->subscriptions, t->broker->image, t->broker->log);
    }
    t->is_loaded = true;
    return &t->subscriptions;
}

enum err broker_telemetry_check(const struct settings *settings, struct buf *why)
{
    if (uses_subscriptions(settings) && settings_str(settings, "craft.http.listener")[0] == '\0') {
        buf_put_str(why, "craft.client.telemetry.subscriptions needs craft.http.listener, whose "
                         "/metrics shows what clients push");
        return ERR_CONFIG;
    }
    return ERR_NONE;
}

struct broker_telemetry *broker_telemetry_new(struct broker *broker)
{
    int32_t interval_ms = settings_int(broker->settings, "craft.client.telemetry.interval.ms");
    if (interval_ms == 0 && !uses_subscriptions(broker->settings)) {
        return NULL;
    }
    struct broker_telemetry *t = MEM_NEW(struct broker_telemetry);
    t->broker = broker;
    t->subscriptions.standard_interval_ms = interval_ms;
    list_init(&t->by_age);
    return t;
}

void broker_telemetry_free(struct broker_telemetry *t)
{
    if (t != NULL) {
        while (!list_empty(&t->by_age)) {
            forget(t, LIST_ENTRY(t->by_age.next, struct client, node));
        }
        map_fini(&t->clients);
        broker_subscriptions_fini(&t->subscriptions);
        mem_free(t);
    }
}
