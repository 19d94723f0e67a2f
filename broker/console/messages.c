/* Messages of a partition. Whoever leads it is asked as any consumer would, and so by the listener
 * that brokers have among themselves: the browser needs to reach this broker alone. What comes is
 * opened on a thread of its own.
 *
 *     /console/messages?topic=T&partition=N   from the oldest on, or
 *         &offset=O  &time=MS  &newest=N      where to begin; `newest`: so many before the end
 *         &until=O  &max=N  &key=TEXT         records before, at most, whose key has the text
 *         &value=  &headers=  &anywhere=      in place of `key`
 *         &exact=TEXT                         likewise: records with exactly that key
 *         &decode=1                           with the schema registry, if there is one
 *         &uncommitted=1                      with those of transactions that aborted or go on
 *     /console/message?topic=T&partition=N&offset=O&part=key|value   the bytes, whole; or &decode=1
 *
 * A response covers the offsets before its `next`. The page continues from there (search.js). */
#include "base/text.h"
#include "net/http/http_request.h"
#include "base/mem.h"
#include "broker/console/private.h"
#include "broker/console/records.h"
#include "broker/link/peers.h"
#include "metadata/settings/rows.h"
#include "proto/kafka/list_offsets.h"

enum {
    LOOKS_MAX = 8, /* at once: each may hold a few batches */
    MESSAGES_MAX = 200,
    FETCH_BYTES = 1 << 20, /* of a request; one batch comes whole, however large */
    FETCH_VERSION = 12,
    LIST_OFFSETS_VERSION = 5,
    ANSWER_MS = 10000,
    SCAN_MS = 5000,         /* after which a search responds with what it has found so far */
    DOWNLOAD_WAIT_MS = 500, /* of a fetch whose records are on their way from the object store */
};

struct look {
    struct list node;
    struct broker_console *console;
    struct net_http_request *req;
    struct viewer viewer; /* until the loop turns */
    struct net_call *call;
    struct buf topic;
    struct buf needle;
    int32_t partition;
    int32_t leader;
    int64_t newest; /* begin so many offsets before the end; 0: where `records` says */
    bool uncommitted;
    bool moved;                /* what was asked for is not there: it begins with the oldest */
    int64_t download_until_ms; /* 0: it does not wait for the object store */
    int64_t scan_until_ms;
    struct console_records records;
    int64_t start; /* of the log; −1: not known */
    int64_t end;
    /* For the thread. */
    struct net_kept *kept;
    const struct wire_fetch_response_responses_partitions *fetched;
    enum err error;
};

/* ---- answers ---- */

static void end_look(struct look *look)
{
    list_remove(&look->node);
    look->console->looks--;
    net_kept_free(look->kept);
    buf_fini(&look->topic);
    buf_fini(&look->needle);
    buf_fini(&look->records.out);
    mem_free(look);
}

static void refuse(struct look *look, int status, const char *why)
{
    console_refuse(look->req, status, why);
    end_look(look);
}

static void refuse_error(struct look *look, enum err e)
{
    struct buf why = {0};
    buf_printf(&why, "The partition's leader, broker %d, returned an error: %s.", look->leader,
               err_text(e));
    buf_put_u8(&why, '\0');
    refuse(look, NET_HTTP_UNAVAILABLE, (const char *)why.data);
    buf_fini(&why);
}

/* A file, whatever is in it: the browser must not take it for a page. */
static void say_bytes(struct look *look)
{
    if (look->records.count == 0) {
        refuse(look, NET_HTTP_NOT_FOUND, "There is no such message.");
        return;
    }
    if (look->records.undecoded > 0) {
        refuse(look, NET_HTTP_UNAVAILABLE, "The message could not be decoded.");
        return;
    }
    net_http_add_header(look->req, "Content-Disposition", "attachment");
    net_http_reply(look->req, NET_HTTP_OK, "application/octet-stream",
                   buf_slice(&look->records.out));
    end_look(look);
}

static void say_records(struct look *look)
{
    struct buf out = {0};
    buf_printf(&out,
               "{\"start\":%" PRId64 ",\"end\":%" PRId64 ",\"next\":%" PRId64 ",\"messages\":[",
               look->start, look->end, look->records.next);
    buf_put_slice(&out, buf_slice(&look->records.out));
    buf_put_str(&out, "]");
    if (look->records.undecoded > 0) {
        buf_printf(&out, ",\"undecoded\":%" PRId32, look->records.undecoded);
    }
    if (look->error != ERR_NONE) {
        buf_printf(&out, ",\"unreadable\":\"%s\"", err_text(look->error));
    }
    buf_put_str(&out, "}\n");
    net_http_reply(look->req, NET_HTTP_OK, CONSOLE_JSON, buf_slice(&out));
    buf_fini(&out);
    end_look(look);
}

static void answer(struct look *look)
{
    if (look->records.part == CONSOLE_RECORD) {
        say_records(look);
    } else if (look->error != ERR_NONE) {
        refuse_error(look, look->error);
    } else {
        say_bytes(look);
    }
}

/* ---- questions to the leader ---- */

static void ask_leader(struct look *look, int16_t api, int16_t version, const void *request,
                       net_call_done *done)
{
    look->call = broker_peers_call(look->console->peers, look->leader,
                                   &(struct net_call_args){.api = api,
                                                           .version = version,
                                                           .request = request,
                                                           .timeout_ms = ANSWER_MS,
                                                           .done = done,
                                                           .arg = look});
    if (look->call == NULL) {
        refuse(look, NET_HTTP_UNAVAILABLE, "The partition's leader is not registered.");
    }
}

static void fetch(struct look *look);

static void on_place(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)raw;
    struct look *look = arg;
    const struct wire_list_offsets_response *offsets = response;
    look->call = NULL;
    if (e == ERR_NONE && (offsets->topics_count != 1 || offsets->topics[0].partitions_count != 1)) {
        e = ERR_MALFORMED;
    }
    int64_t place = -1;
    if (e == ERR_NONE) {
        place = offsets->topics[0].partitions[0].offset;
        e = (enum err)offsets->topics[0].partitions[0].error_code;
    }
    if (e != ERR_NONE) {
        refuse_error(look, e);
    } else if (place < 0 || (look->moved && place <= look->records.next)) {
        answer(look); /* nothing is so young */
    } else {
        look->records.next = max_i64(place - look->newest, 0);
        fetch(look);
    }
}

/* Where the log has the time, or one of the places in place of it. */
static void ask_place(struct look *look, int64_t time)
{
    struct wire_list_offsets_request_topics_partitions partition;
    wire_init(&wire_msg_list_offsets_request_topics_partitions, &partition);
    partition.partition_index = look->partition;
    partition.timestamp = time;
    struct wire_list_offsets_request_topics topic = {
        .name = buf_slice(&look->topic), .partitions = &partition, .partitions_count = 1};
    struct wire_list_offsets_request request;
    wire_init(wire_request(WIRE_API_LIST_OFFSETS), &request);
    request.replica_id = -1;
    request.isolation_level = !look->uncommitted;
    request.topics = &topic;
    request.topics_count = 1;
    ask_leader(look, WIRE_API_LIST_OFFSETS, LIST_OFFSETS_VERSION, &request, on_place);
}

/* ---- records ---- */

static void open_records(void *arg)
{
    struct look *look = arg;
    look->error = console_records_read(&look->records, look->fetched);
}

static void on_opened(void *arg)
{
    struct look *look = arg;
    bool over =
        look->fetched->records.len == 0 || look->error != ERR_NONE ||
        console_records_are_enough(&look->records) ||
        (look->needle.len > 0 && net_now_ms(look->console->broker->loop) >= look->scan_until_ms);
    net_kept_free(look->kept);
    look->kept = NULL;
    if (look->console->ends_all) { /* the server is gone, and its requests with it */
        end_look(look);
    } else if (over) {
        answer(look);
    } else {
        fetch(look);
    }
}

/* An empty response in front of the end means that the records are only in the object store. */
static void take_fetched(struct look *look, struct net_response *raw)
{
    int64_t now_ms = net_now_ms(look->console->broker->loop);
    look->start = look->fetched->log_start_offset;
    look->end =
        look->uncommitted ? look->fetched->high_watermark : look->fetched->last_stable_offset;
    if (look->fetched->records.len > 0 || look->records.next >= look->end) {
        look->download_until_ms = 0;
        look->kept = net_response_take(raw);
        net_work_on(look->console->record_work, open_records, on_opened, look);
        return;
    }
    if (look->download_until_ms == 0) {
        look->download_until_ms = now_ms + ANSWER_MS;
    }
    if (now_ms < look->download_until_ms) {
        fetch(look);
    } else {
        refuse(look, NET_HTTP_UNAVAILABLE,
               "These messages are in the object store, and the partition's leader timed out "
               "reading them. Try again; craft doctor tells the state of the store.");
    }
}

static void on_fetched(void *arg, enum err e, const void *response, struct net_response *raw)
{
    struct look *look = arg;
    const struct wire_fetch_response *fetched = response;
    look->call = NULL;
    if (e == ERR_NONE) {
        e = (enum err)fetched->error_code;
    }
    if (e == ERR_NONE &&
        (fetched->responses_count != 1 || fetched->responses[0].partitions_count != 1)) {
        e = ERR_MALFORMED;
    }
    if (e == ERR_NONE) {
        look->fetched = &fetched->responses[0].partitions[0];
        e = (enum err)look->fetched->error_code;
    }
    if (e == ERR_OFFSET_OUT_OF_RANGE && !look->moved) {
        look->moved = true;
        look->newest = 0;
        ask_place(look, WIRE_OFFSETS_EARLIEST);
    } else if (e != ERR_NONE) {
        refuse_error(look, e);
    } else {
        take_fetched(look, raw);
    }
}

static void fetch(struct look *look)
{
    struct wire_fetch_request_topics_partitions partition;
    wire_init(&wire_msg_fetch_request_topics_partitions, &partition);
    partition.partition = look->partition;
    partition.fetch_offset = look->records.next;
    partition.partition_max_bytes = FETCH_BYTES;
    struct wire_fetch_request_topics topic;
    wire_init(&wire_msg_fetch_request_topics, &topic);
    topic.topic = buf_slice(&look->topic);
    topic.partitions = &partition;
    topic.partitions_count = 1;
    struct wire_fetch_request request;
    wire_init(&wire_msg_fetch_request, &request);
    request.max_bytes = FETCH_BYTES;
    request.min_bytes = 1;
    request.max_wait_ms = look->download_until_ms != 0 ? DOWNLOAD_WAIT_MS : 0;
    request.isolation_level = !look->uncommitted;
    request.session_epoch = -1; /* no session */
    request.topics = &topic;
    request.topics_count = 1;
    ask_leader(look, WIRE_API_FETCH, FETCH_VERSION, &request, on_fetched);
}

/* ---- what is asked for ---- */

/* `out` stays where there is no such parameter. False: it is no number from 0 on. */
static bool read_number(const struct look *look, const char *name, int64_t *out)
{
    struct buf text = {0};
    int64_t number = 0;
    bool given = net_http_parameter(look->req, name, &text);
    bool good = !given || (text_signed(buf_slice(&text), &number) && number >= 0);
    if (given && good) {
        *out = number;
    }
    buf_fini(&text);
    return good;
}

static const struct metadata_partition *find_partition(const struct look *look)
{
    const struct metadata_topic *topic =
        metadata_topic_by_name(look->console->broker->image, buf_slice(&look->topic));
    return topic == NULL || look->partition >= topic->partition_count
               ? NULL
               : metadata_partition(topic, look->partition);
}

/* False: there is more than one. */
static bool read_search(struct look *look)
{
    static const char *const parameters[] = {[CONSOLE_IN_KEY] = "key",
                                             [CONSOLE_IS_KEY] = "exact",
                                             [CONSOLE_IN_VALUE] = "value",
                                             [CONSOLE_IN_HEADERS] = "headers",
                                             [CONSOLE_IN_ALL] = "anywhere"};
    int count = 0;
    for (size_t i = 0; i < ARRAY_LEN(parameters); i++) {
        if (net_http_parameter(look->req, parameters[i], &look->needle)) {
            look->records.scope = (enum console_scope)i;
            count++;
        }
    }
    look->records.needle = look->needle.len > 0 ? buf_slice(&look->needle) : SLICE_NULL;
    return count <= 1;
}

/* NULL: it is understood; `*time`: where to begin, −1: by `records` and `newest`. */
static const char *read_wishes(struct look *look, int64_t *time)
{
    int64_t partition = 0;
    int64_t max = MESSAGES_MAX;
    int64_t offset = -1;
    int64_t uncommitted = 0;
    int64_t decode = 0;
    net_http_parameter(look->req, "topic", &look->topic);
    if (!read_number(look, "partition", &partition) || !read_number(look, "max", &max) ||
        !read_number(look, "offset", &offset) || !read_number(look, "time", time) ||
        !read_number(look, "newest", &look->newest) || !read_number(look, "decode", &decode) ||
        !read_number(look, "until", &look->records.until) ||
        !read_number(look, "uncommitted", &uncommitted) || partition > INT32_MAX) {
        return "Expected a number or a time.";
    }
    if (!read_search(look)) {
        return "Expected only one of key, exact, value, headers and anywhere.";
    }
    look->records.decoder.registry = decode != 0 ? look->console->registry : NULL;
    look->records.decoder.topic = buf_slice(&look->topic);
    look->partition = (int32_t)partition;
    look->uncommitted = uncommitted != 0;
    look->records.count_max = (int32_t)max_i64(min_i64(max, MESSAGES_MAX), 1);
    look->records.next = offset;
    return NULL;
}

/* NULL: the request is refused. */
static struct look *new_look(struct broker_console *console, struct net_http_request *req)
{
    struct viewer viewer;
    if (!viewer_of(&console->viewers, req, &viewer)) {
        return NULL;
    }
    if (!viewer_is_private(req)) {
        console_refuse(req, NET_HTTP_FORBIDDEN,
                       "Without TLS, messages are shown only on this broker's own machine. "
                       "Use a tunnel (ssh -L), or set craft.http.listener to "
                       "https://…");
        return NULL;
    }
    if (console->looks == LOOKS_MAX) {
        console_refuse(req, NET_HTTP_UNAVAILABLE, "Too many messages are being read. Try again.");
        return NULL;
    }
    struct look *look = MEM_NEW(struct look);
    look->console = console;
    look->req = req;
    look->viewer = viewer;
    look->scan_until_ms = net_now_ms(console->broker->loop) + SCAN_MS;
    look->start = -1;
    look->end = -1;
    look->records.until = INT64_MAX;
    look->records.count_max = 1;
    list_add_tail(&console->all_looks, &look->node);
    console->looks++;
    return look;
}

/* Who may not read a topic is told the same whether it exists or not. */
static bool may_read(const struct look *look)
{
    return viewer_may(&look->viewer, WIRE_API_FETCH, "Topics.Topic", buf_slice(&look->topic));
}

static void begin(struct look *look, int64_t time)
{
    const struct metadata_partition *p = find_partition(look);
    if (!may_read(look)) {
        refuse(look, NET_HTTP_FORBIDDEN, "You may not read that topic.");
        return;
    }
    if (p == NULL) {
        refuse(look, NET_HTTP_NOT_FOUND, "There is no such partition.");
        return;
    }
    look->leader = p->leader;
    if (p->leader < 0) {
        refuse(look, NET_HTTP_UNAVAILABLE, "The partition has no leader.");
    } else if (look->newest > 0) {
        ask_place(look, WIRE_OFFSETS_LATEST);
    } else if (time >= 0) {
        ask_place(look, time);
    } else if (look->records.next < 0) {
        ask_place(look, WIRE_OFFSETS_EARLIEST);
    } else {
        fetch(look);
    }
}

void console_say_messages(void *arg, struct net_http_request *req)
{
    struct look *look = new_look(arg, req);
    int64_t time = -1;
    const char *why = look == NULL ? NULL : read_wishes(look, &time);
    if (why != NULL) {
        refuse(look, NET_HTTP_BAD_REQUEST, why);
    } else if (look != NULL) {
        begin(look, time);
    }
}

void console_say_message(void *arg, struct net_http_request *req)
{
    struct look *look = new_look(arg, req);
    if (look == NULL) {
        return;
    }
    int64_t time = -1;
    struct buf part = {0};
    const char *why = read_wishes(look, &time);
    bool is_key = net_http_parameter(req, "part", &part) && slice_eq_str(buf_slice(&part), "key");
    buf_fini(&part);
    if (why != NULL || look->records.next < 0) {
        refuse(look, NET_HTTP_BAD_REQUEST, why != NULL ? why : "The offset is missing.");
        return;
    }
    look->uncommitted = true;
    look->records.part = is_key ? CONSOLE_KEY : CONSOLE_VALUE;
    look->records.count_max = 1;
    look->records.until = look->records.next + 1;
    begin(look, -1);
}

void console_end_looks(struct broker_console *console)
{
    LIST_EACH(at, &console->all_looks)
    {
        struct look *look = LIST_ENTRY(at, struct look, node);
        if (look->call != NULL) {
            net_call_cancel(look->call);
            end_look(look);
        }
    }
}
