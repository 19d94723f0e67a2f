/* A minimal Kafka client for pump: no retries, no metadata refresh; see pump.h. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "tests/bench/pump/pump.h"

enum { READ_BYTES = 256 << 10 };

static const struct api metadata_api = {WIRE_API_METADATA, 10};

void connection_send(struct connection *c, struct api api, const void *request)
{
    static struct buf out;
    struct wire_header header = {api.key, api.version, 0, slice_str("pump")};
    buf_reset(&out);
    buf_put_i32(&out, 0);
    check("request", wire_header_encode(&header, &out));
    check("request", wire_encode(wire_request(api.key), api.version, request, &out));
    buf_patch_i32(&out, 0, (int32_t)(out.len - SIZE_BYTES));
    for (size_t sent = 0; sent < out.len;) {
        ssize_t n = send(c->fd, out.data + sent, out.len - sent, MSG_NOSIGNAL);
        if (n < 0) {
            die("send", strerror(errno));
        }
        sent += (size_t)n;
    }
}

void connection_read(struct connection *c)
{
    if (c->taken > 0) {
        c->in.len -= c->taken;
        memmove(c->in.data, c->in.data + c->taken, c->in.len);
        c->taken = 0;
    }
    ssize_t n = recv(c->fd, buf_room(&c->in, READ_BYTES), READ_BYTES, 0);
    if (n <= 0) {
        die("receive", n == 0 ? "the broker closed the connection" : strerror(errno));
    }
    c->in.len += (size_t)n;
}

bool connection_next(struct connection *c, struct api api, struct arena *arena, void *response)
{
    struct reader rest = reader_of(buf_slice(&c->in));
    reader_take(&rest, c->taken);
    struct slice frame = reader_bytes(&rest, reader_u32(&rest));
    if (rest.bad) {
        return false;
    }
    c->taken += SIZE_BYTES + frame.len;
    const struct wire_message *m = wire_response(api.key);
    struct reader r = reader_of(frame);
    struct slice message;
    int32_t id = 0;
    check(wire_name(m), wire_response_header_decode(&r, api.key, api.version, &id));
    check(wire_name(m), wire_decode_prefix(m, api.version, &r, arena, response));
    enum err e = wire_error(m, response, true, &message);
    bool is_early = api.key == WIRE_API_INIT_PRODUCER_ID && e == ERR_COORDINATOR_LOAD_IN_PROGRESS;
    check(wire_name(m), is_early ? ERR_NONE : e);
    return true;
}

void *connection_call(struct connection *c, struct api api, const void *request,
                      struct arena *arena)
{
    void *response = wire_new(wire_response(api.key), arena);
    connection_send(c, api, request);
    while (!connection_next(c, api, arena, response)) {
        connection_read(c);
    }
    return response;
}

struct topic topic_describe(const char *bootstrap, const char *name, struct arena *arena)
{
    struct connection c = {.fd = dial(bootstrap)};
    struct wire_metadata_request_topics wanted = {.name = slice_str(name)};
    struct wire_metadata_request request = {.topics = &wanted, .topics_count = 1};
    const struct wire_metadata_response *found = connection_call(&c, metadata_api, &request, arena);
    const struct wire_metadata_response_topics_partitions *partitions = found->topics->partitions;
    struct topic topic = {name, (size_t)found->topics->partitions_count,
                          ARENA_ARRAY(arena, (size_t)found->brokers_count, struct leader), 0,
                          found->topics->topic_id};
    for (int32_t b = 0; b < found->brokers_count; b++) {
        const struct wire_metadata_response_brokers *broker = &found->brokers[b];
        struct leader leader = {
            arena_printf(arena, "%.*s:%d", SLICE_ARG(broker->host), broker->port),
            ARENA_ARRAY(arena, topic.partitions, int32_t), 0};
        for (size_t p = 0; p < topic.partitions; p++) {
            if (partitions[p].leader_id == broker->node_id) {
                leader.partitions[leader.count++] = partitions[p].partition_index;
            }
        }
        if (leader.count > 0) {
            topic.leaders[topic.leader_count++] = leader;
        }
    }
    close(c.fd);
    buf_fini(&c.in);
    if (topic.leader_count == 0) {
        die(name, "no partition has a leader");
    }
    return topic;
}

void latencies_add(struct latencies *l, int64_t ns)
{
    buf_put(&l->samples, &ns, sizeof ns);
}

static int compare(const void *a, const void *b)
{
    int64_t x = *(const int64_t *)a;
    int64_t y = *(const int64_t *)b;
    return (x > y) - (x < y);
}

void print_results(int64_t records, struct latencies *l, int64_t began_ns, double began_cpu_s)
{
    double seconds = (double)(now_ns() - began_ns) / NS_PER_S;
    printf("{\"records\": %" PRId64 ", \"seconds\": %.3f, \"cpu_s\": %.3f", records, seconds,
           cpu_s() - began_cpu_s);
    int64_t *sorted = (void *)l->samples.data;
    size_t count = l->samples.len / sizeof *sorted;
    if (count > 0) {
        qsort(sorted, count, sizeof *sorted, compare);
        size_t p50 = count / 2;
        size_t p99 = count * 99 / 100;
        size_t p999 = count * 999 / 1000;
        printf(", \"p50_ms\": %.4f, \"p99_ms\": %.4f, \"p99.9_ms\": %.4f",
               (double)sorted[p50] / 1e6, (double)sorted[p99] / 1e6, (double)sorted[p999] / 1e6);
        printf(", \"max_ms\": %.4f", (double)sorted[count - 1] / 1e6);
    }
    printf("}\n");
    buf_fini(&l->samples);
}
