/* Listening sockets: addresses, descriptors, many connections, several loops. Limits:
 * test_places.c. */
#include <errno.h>
#include <malloc.h>
#include <pthread.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>

#include "net/stream/budget.h"
#include "net/stream/stream_struct.h"
#include "tests/unit/net/fixture.h"

static enum err listen_at(struct fix *f, const char *host, int port, struct net_listener **out,
                          struct net_error *why)
{
    struct net_listener_options options = {
        .name = "OTHER", .host = host, .port = port, .server = f->server};
    return net_listen(f->loop, &options, out, why);
}

START_TEST(says_why_it_cannot_listen)
{
    struct fix f;
    fix_init(&f, NULL, NULL);
    struct net_listener *listener;
    struct net_error why;
    int port = net_listener_port(f.listener);
    ck_assert_int_eq(listen_at(&f, "127.0.0.1", port, &listener, &why), ERR_ADDRESS_IN_USE);
    ck_assert_ptr_null(listener);
    char text[100];
    snprintf(text, sizeof text, "cannot listen on 127.0.0.1:%d: Address already in use", port);
    ck_assert_str_eq(why.text, text);
    ck_assert_int_eq(listen_at(&f, NULL, port, &listener, &why), ERR_ADDRESS_IN_USE);
    ck_assert_int_eq(listen_at(&f, "192.0.2.1", 0, &listener, &why), ERR_NETWORK_EXCEPTION);
    ck_assert_str_eq(why.text, "cannot listen on 192.0.2.1:0: Cannot assign requested address (not "
                               "an address of this machine)");
    ck_assert_int_eq(listen_at(&f, "no such host", 0, &listener, NULL), ERR_NETWORK_EXCEPTION);
    ck_assert_int_eq(listen_at(&f, "", 0, &listener, &why), ERR_NONE);
    ck_assert_int_gt(net_listener_port(listener), 0);
    net_listener_free(listener);
    ck_assert_int_eq(listen_at(&f, "localhost", 0, &listener, &why), ERR_NONE);
    net_listener_free(listener);
    net_listener_free(NULL);
    fix_fini(&f);
}
END_TEST

START_TEST(port_can_be_taken_again_at_once)
{
    struct fix f;
    fix_init(&f, NULL, NULL);
    int fd = fix_connect(&f);
    FIX_UNTIL(&f, net_server_stats(f.server).connections == 1);
    int port = net_listener_port(f.listener);
    net_listener_free(f.listener);
    ck_assert(fix_is_closed(&f, fd));
    ck_assert_int_eq(listen_at(&f, "127.0.0.1", port, &f.listener, NULL), ERR_NONE);
    os_close(fd);
    fix_fini(&f);
}
END_TEST

START_TEST(accepting_pauses_without_descriptors_and_comes_back)
{
    struct fix f;
    fix_init(&f, NULL, NULL);
    int fd = fix_connect(&f);
    FIX_UNTIL(&f, net_server_stats(f.server).connections == 1);
    int waiting = fix_connect(&f); /* in the backlog */
    struct rlimit before;
    ck_assert_int_eq(getrlimit(RLIMIT_NOFILE, &before), 0);
    int next = dup(fd);
    os_close(next);
    struct rlimit none = {.rlim_cur = (rlim_t)next, .rlim_max = before.rlim_max};
    ck_assert_int_eq(setrlimit(RLIMIT_NOFILE, &none), 0);
    FIX_UNTIL(&f, f.warnings == 1);
    fix_settle(&f);
    ck_assert_int_eq(net_server_stats(f.server).connections, 1);
    ck_assert_int_eq(f.warnings, 1);
    /* The connections there are go on. */
    struct buf out = {0};
    fix_put_find(&out, 5, "k");
    fix_send(&f, fd, buf_slice(&out));
    ck_assert_int_eq(fix_recv_id(&f, fd), 5);
    ck_assert_int_eq(setrlimit(RLIMIT_NOFILE, &before), 0);
    FIX_UNTIL(&f, net_server_stats(f.server).connections == 2);
    buf_fini(&out);
    os_close(fd);
    os_close(waiting);
    fix_fini(&f);
}
END_TEST

/* More connections than there are descriptors: some are left over for others, and who asks for
 * something is served, while who does not goes. */
START_TEST(connections_leave_descriptors_and_make_room)
{
    enum { PEERS = 100, PLACES = 20 };
    struct fix f;
    struct buf out = {0};
    struct rlimit before;
    fix_init(&f, NULL, NULL);
    fix_put_find(&out, 7, "k");
    int first = fix_connect(&f);
    fix_send(&f, first, buf_slice(&out));
    ck_assert_int_eq(fix_recv_id(&f, first), 7);
    int fds[PEERS]; /* in the backlog */
    for (int i = 0; i < PEERS; i++) {
        fds[i] = fix_connect(&f);
    }
    ck_assert_int_eq(getrlimit(RLIMIT_NOFILE, &before), 0);
    int end = os_descriptor_next(first) + PLACES;
    struct rlimit few = {.rlim_cur = (rlim_t)(end * 4 / 3), .rlim_max = before.rlim_max};
    ck_assert_int_eq(setrlimit(RLIMIT_NOFILE, &few), 0);
    int spared = net_spared_descriptors();
    ck_assert_int_ge(spared, end / 4);
    while (net_server_stats(f.server).connections_total < 1 + PEERS) {
        net_loop_step(f.loop, 10);
        ck_assert_int_lt(os_descriptor_next(first), os_descriptors_max() - spared + 1);
    }
    /* The one that has asked is still there, and so is the last that came. */
    fix_send(&f, first, buf_slice(&out));
    ck_assert_int_eq(fix_recv_id(&f, first), 7);
    fix_send(&f, fds[PEERS - 1], buf_slice(&out));
    ck_assert_int_eq(fix_recv_id(&f, fds[PEERS - 1]), 7);
    ck_assert_int_ge(net_server_stats(f.server).closed_idle, PEERS - PLACES);
    ck_assert_int_eq(setrlimit(RLIMIT_NOFILE, &before), 0);
    for (int i = 0; i < PEERS; i++) {
        os_close(fds[i]);
    }
    os_close(first);
    buf_fini(&out);
    fix_fini(&f);
}
END_TEST

/* Counts the resident pages that lie wholly within the buffers of unfinished frames. */
static int64_t resident_frame_bytes(struct net_loop *loop)
{
    size_t page = (size_t)getpagesize();
    int64_t bytes = 0;
    LIST_EACH(node, &loop->streams)
    {
        struct frame_buf *buf = LIST_ENTRY(node, struct stream, link)->in.buf;
        for (size_t at = buf == NULL ? 0 : -(uintptr_t)buf->data % page;
             buf != NULL && at + page <= buf->cap; at += page) {
            unsigned char state = 0;
            ck_assert_int_eq(mincore(buf->data + at, page, &state), 0);
            bytes += (state & 1) * (int64_t)page;
        }
    }
    return bytes;
}

/* Each peer is served once, so that a used buffer is at hand, and then stops inside its next frame.
 * In the second run the pool is full by then. */
START_TEST(unfinished_frames_hold_no_more_than_the_pool_counts)
{
    enum { PEERS = 12, POOL = 4 << 20, FRAME = 1000 * 1000, SENT = 20 * 1000 };
    /* Otherwise a first touch may make 2 MiB resident. qemu-user does not know this call. */
    ck_assert(prctl(PR_SET_THP_DISABLE, 1, 0, 0, 0) == 0 || errno == EINVAL);
    struct fix f;
    struct net_budget *budget = net_budget_new(POOL);
    fix_init(&f, &(struct net_server_options){.budget = budget}, NULL);
    size_t taken = _i == 0 ? 0 : POOL;
    int fds[PEERS];
    struct buf out = {0};
    fix_put_produce(&out, 1, -1, FRAME);
    for (int i = 0; i < PEERS; i++) {
        fds[i] = fix_connect(&f);
        fix_send(&f, fds[i], buf_slice(&out));
        ck_assert_int_eq(fix_recv_id(&f, fds[i]), 1);
        budget_charge(budget, taken);
        int64_t before = net_budget_used(budget);
        fix_send(&f, fds[i], slice_of(out.data, SENT));
        FIX_UNTIL(&f, net_budget_used(budget) > before);
        fix_settle(&f);
        ck_assert_int_le(resident_frame_bytes(f.loop), net_budget_used(budget) - (int64_t)taken);
        budget_release(budget, taken);
    }
    for (int i = 0; i < PEERS; i++) {
        os_close(fds[i]);
    }
    buf_fini(&out);
    fix_fini(&f);
    net_budget_free(budget);
}
END_TEST

START_TEST(a_thousand_idle_connections_hold_no_buffers)
{
    enum { PEERS = 1000, BYTES_EACH = 1100 };
    struct fix f;
    fix_init(&f, NULL, NULL);
    int *fds = mem_zalloc(PEERS, sizeof(int));
    struct buf out = {0};
    fix_put_find(&out, 5, "k");
    fds[0] = fix_connect(&f);
    fix_send(&f, fds[0], buf_slice(&out));
    ck_assert_int_eq(fix_recv_id(&f, fds[0]), 5);
    struct mallinfo2 before = mallinfo2();
    for (int i = 1; i < PEERS; i++) {
        fds[i] = fix_connect(&f);
        fix_send(&f, fds[i], buf_slice(&out));
        ck_assert_int_eq(fix_recv_id(&f, fds[i]), 5);
    }
    struct mallinfo2 after = mallinfo2();
    size_t grown = after.uordblks - before.uordblks;
    printf("%zu bytes a connection\n", grown / PEERS);
    ck_assert_uint_le(grown, PEERS * BYTES_EACH); /* nothing to see under ASan: opt builds tell */
    for (int i = 0; i < PEERS; i++) {
        os_close(fds[i]);
    }
    FIX_UNTIL(&f, net_server_stats(f.server).connections == 0);
    mem_free(fds);
    buf_fini(&out);
    fix_fini(&f);
}
END_TEST

/* ---- several loops ---- */

static void versions_on_some_loop(void *arg, struct net_request *req)
{
    (void)arg;
    struct wire_api_versions_response rs;
    net_request_api_versions(req, ERR_NONE, &rs);
    net_reply(req, &rs);
}

static const struct net_api shared_apis[] = {
    {WIRE_API_API_VERSIONS, 0, 3, .handle = versions_on_some_loop},
};

enum { LOOPS = 3, PEERS = 30, CALLS = 50 };

struct peer {
    struct net_loop *loop;
    struct net_client *client;
    int *open;
    int left;
};

static void call_again(struct peer *peer);

static void called(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)raw;
    struct peer *peer = arg;
    ck_assert_int_eq(e, ERR_NONE);
    const struct wire_api_versions_response *rs = response;
    ck_assert_int_eq(rs->api_keys_count, 1);
    if (--peer->left > 0) {
        call_again(peer);
    } else if (--*peer->open == 0) {
        net_loop_stop(peer->loop);
    }
}

static void call_again(struct peer *peer)
{
    struct wire_api_versions_request rq;
    wire_init(&wire_msg_api_versions_request, &rq);
    net_call(peer->client, &(struct net_call_args){.api = WIRE_API_API_VERSIONS,
                                                   .version = 3,
                                                   .request = &rq,
                                                   .timeout_ms = 10000,
                                                   .done = called,
                                                   .arg = peer});
}

START_TEST(connections_go_round_the_loops)
{
    struct net_loop *main_loop = net_loop_new(NULL);
    struct net_threads *threads = net_threads_new(NULL, LOOPS);
    net_threads_start(threads);
    struct net_budget *budget = net_budget_new(1 << 20);
    struct net_server *server = net_server_new(&(struct net_server_options){.apis = shared_apis,
                                                                            .api_count = 1,
                                                                            .budget = budget,
                                                                            .loops = threads->loops,
                                                                            .loop_count = LOOPS});
    struct net_listener *listener;
    struct net_listener_options lo = {.name = "L", .host = "127.0.0.1", .server = server};
    ck_assert_int_eq(net_listen(main_loop, &lo, &listener, NULL), ERR_NONE);
    struct peer peers[PEERS];
    int open = PEERS;
    for (int i = 0; i < PEERS; i++) {
        struct net_client_options co = {.host = "127.0.0.1", .port = net_listener_port(listener)};
        peers[i] = (struct peer){main_loop, net_client_new(main_loop, &co), &open, CALLS};
        call_again(&peers[i]);
    }
    net_loop_run(main_loop);
    ck_assert_int_eq(net_server_stats(server).connections_total, PEERS);
    ck_assert_int_eq(net_server_stats(server).requests, PEERS * CALLS);
    net_listener_free(listener);
    for (int i = 0; i < PEERS; i++) {
        net_client_free(peers[i].client);
    }
    net_server_free(server);
    ck_assert_int_eq(net_budget_used(budget), 0);
    net_budget_free(budget);
    net_threads_free(threads);
    net_loop_free(main_loop);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("listener");
    TCase *tc = tcase_create("listener");
    tcase_set_timeout(tc, 60);
    tcase_add_test(tc, says_why_it_cannot_listen);
    tcase_add_test(tc, port_can_be_taken_again_at_once);
    tcase_add_test(tc, accepting_pauses_without_descriptors_and_comes_back);
    tcase_add_test(tc, connections_leave_descriptors_and_make_room);
    tcase_add_test(tc, a_thousand_idle_connections_hold_no_buffers);
    tcase_add_loop_test(tc, unfinished_frames_hold_no_more_than_the_pool_counts, 0, 2);
    tcase_add_test(tc, connections_go_round_the_loops);
    suite_add_tcase(suite, tc);
    return fix_run(suite);
}
