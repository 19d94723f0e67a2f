/* Other nodes do not wait behind clients: not for their loops, their line or their budget. And
 * their sockets change loops, on both ends, without a byte lost. Real threads. */
#include <semaphore.h>
#include <sys/mman.h>

#include "base/prng.h"
#include "net/client/client_struct.h"
#include "net/server/conn_struct.h"
#include "tests/unit/net/client_fixture.h"
#include "tests/unit/net/tls_fixture.h"
#include "tests/unit/unit.h"

enum { FILE_BYTES = 6 << 20, LARGE = 1 << 20, SMALL = 100, CLIENTS = 100, IN_FLIGHT = 8 };

/* A server, and a node that fetches from it. */
struct pair {
    struct fix f;
    struct net_door door;
    struct net_budget *budget;
    struct tls *tls;
    struct net_security security;
    struct net_client *node;
    uint8_t *file;
    struct net_conn *conn;
    struct net_loop *served_on; /* the node's socket at its last request */
    int handled_before;         /* requests, at its last one */
    bool hangs_up;              /* at the next */
    int asked;
    int answered;
    int failed;
    int checked;
    sem_t held, go;
};

/* Who fetches is a node, and gets as much of the file as it wants. */
static void enter(struct net_door *door, const struct net_api *api, void *arg,
                  struct net_request *req)
{
    struct pair *p = container_of(door, struct pair, door);
    if (api->key == WIRE_API_FETCH) {
        const struct wire_fetch_request *request = req->body;
        p->f.files[0] = (struct net_file){.fd = p->f.file_fd, .len = (size_t)request->max_bytes};
        p->conn = req->conn;
        p->served_on = req->conn->branch->loop;
        p->handled_before = p->f.handled;
        net_conn_is_a_node(req->conn);
        net_request_drop_body(req);
        if (p->hangs_up) {
            p->hangs_up = false;
            net_conn_close(req->conn);
        }
    }
    api->handle(arg, req);
}

static void leave(struct net_door *door, const struct net_request *req, size_t bytes)
{
    (void)door;
    (void)req;
    (void)bytes;
}

static void pair_init(struct pair *p, bool secure)
{
    *p = (struct pair){.door = {.enter = enter, .leave = leave}, .budget = net_budget_new(LARGE)};
    if (secure) {
        p->tls = MAKE(TLS_SERVER, KEY);
        p->security.tls = MAKE(TLS_CLIENT, TRUST);
    }
    sem_init(&p->held, 0, 0);
    sem_init(&p->go, 0, 0);
    setenv("CRAFT_LOOPS", "yes", 1);
    fix_init(&p->f, &(struct net_server_options){.door = &p->door, .budget = p->budget},
             &(struct net_listener_options){.tls = p->tls});
    p->file = mem_alloc(FILE_BYTES);
    for (size_t i = 0; i < FILE_BYTES; i++) {
        p->file[i] = (uint8_t)(i % 251);
    }
    p->f.file_count = 1;
    p->f.file_fd = memfd_create("records", 0);
    ck_assert_int_eq(write(p->f.file_fd, p->file, FILE_BYTES), FILE_BYTES);
    p->node = net_client_new(p->f.loop,
                             &(struct net_client_options){.host = "localhost",
                                                          .port = net_listener_port(p->f.listener),
                                                          .security = &p->security,
                                                          .backoff_ms = 1,
                                                          .offload = &p->f.threads->offload});
}

static void pair_fini(struct pair *p)
{
    net_client_free(p->node);
    ck_assert_int_eq(p->answered + p->failed, p->asked);
    fix_fini(&p->f);
    ck_assert_int_eq(net_budget_used(p->budget), 0);
    net_budget_free(p->budget);
    tls_free(p->tls);
    tls_free(p->security.tls);
    mem_free(p->file);
}

static struct slice records_of(const void *response)
{
    return ((const struct wire_fetch_response *)response)->responses[0].partitions[0].records;
}

static bool is_even(const void *response)
{
    return records_of(response).len % 2 == 0;
}

static void on_fetched(void *arg, enum err e, const void *response, struct net_response *raw)
{
    struct pair *p = arg;
    if (e != ERR_NONE) {
        ck_assert_int_eq(e, ERR_CLOSED);
        p->failed++;
        return;
    }
    struct slice records = records_of(response);
    ck_assert(slice_eq(records, slice_of(p->file, records.len)));
    p->answered++;
    p->checked += net_response_is_checked(raw);
}

/* Every second request is too large to be copied out of its frame. */
static void ask(struct pair *p, int32_t bytes)
{
    struct wire_fetch_request request;
    wire_init(&wire_msg_fetch_request, &request);
    request.max_bytes = bytes;
    request.rack_id = slice_of(p->file, p->asked++ % 2 == 0 ? 20000 : 0);
    net_call(p->node, &(struct net_call_args){.api = WIRE_API_FETCH,
                                              .version = 11,
                                              .request = &request,
                                              .check = is_even,
                                              .done = on_fetched,
                                              .arg = p});
}

static void fetch(struct pair *p, int32_t bytes, int times)
{
    for (int i = 0; i < times; i++) {
        int before = p->answered;
        ask(p, bytes);
        FIX_UNTIL(&p->f, p->answered > before);
    }
}

static void stand_still(void *arg)
{
    struct pair *p = arg;
    sem_post(&p->held);
    sem_wait(&p->go);
}

/* Until `go`. */
static void hold(struct pair *p, struct net_loop *loop)
{
    net_post(loop, stand_still, p);
    sem_wait(&p->held);
}

START_TEST(loops_of_clients_may_stand_still)
{
    for (int secure = 0; secure < 2; secure++) {
        struct pair p;
        pair_init(&p, secure);
        fetch(&p, SMALL, 1);
        hold(&p, p.f.threads->loops[0]);
        hold(&p, p.f.threads->loops[1]);
        fetch(&p, SMALL, 2);
        ck_assert_ptr_eq(p.served_on, p.f.loop);
        ck_assert_int_eq(p.checked, 0);
        fetch(&p, LARGE, 3);
        ck_assert_ptr_eq(p.served_on, p.f.threads->offload.loops[0]);
        ck_assert_int_eq(p.checked, 3);
        fetch(&p, FILE_BYTES - 1, 1); /* the check says no */
        ck_assert_int_eq(p.checked, 3);
        fetch(&p, SMALL, 2);
        ck_assert_ptr_eq(p.served_on, p.f.loop);
        sem_post(&p.go);
        sem_post(&p.go);
        pair_fini(&p);
    }
}
END_TEST

START_TEST(the_line_of_clients_is_passed)
{
    struct pair p;
    pair_init(&p, false);
    fetch(&p, SMALL, 1);
    int fds[CLIENTS];
    struct buf requests = {0};
    for (int i = 0; i < IN_FLIGHT; i++) {
        fix_put_find(&requests, i, "key");
    }
    for (int i = 0; i < CLIENTS; i++) {
        fds[i] = fix_connect(&p.f);
    }
    FIX_UNTIL(&p.f, net_server_stats(p.f.server).connections == 1 + CLIENTS);
    for (int i = 0; i < CLIENTS; i++) {
        fix_send(&p.f, fds[i], buf_slice(&requests));
    }
    while (net_server_stats(p.f.server).requests < 1 + CLIENTS * IN_FLIGHT) {
        sched_yield(); /* this loop does not turn meanwhile; the deadline is the test's */
    }
    fetch(&p, SMALL, 1);
    ck_assert_int_lt(p.handled_before, CLIENTS * IN_FLIGHT * 3 / 4);
    for (int i = 0; i < CLIENTS; i++) {
        for (int id = 0; id < IN_FLIGHT; id++) {
            ck_assert_int_eq(fix_recv_id(&p.f, fds[i]), id);
        }
        os_close(fds[i]);
    }
    buf_fini(&requests);
    pair_fini(&p);
}
END_TEST

START_TEST(the_budget_of_clients_may_be_used_up)
{
    struct pair p;
    pair_init(&p, false);
    fetch(&p, SMALL, 1);
    p.f.park_produce = true;
    struct buf request = {0};
    fix_put_produce(&request, 1, -1, 2 * LARGE);
    int fd = fix_connect(&p.f);
    fix_send(&p.f, fd, buf_slice(&request));
    FIX_UNTIL(&p.f, p.f.parked_count == 1);
    ck_assert_int_gt(net_budget_used(p.budget), LARGE);
    fetch(&p, SMALL, 2);
    os_close(fd);
    buf_fini(&request);
    pair_fini(&p);
}
END_TEST

START_TEST(a_response_that_breaks_off_elsewhere_fails_its_call)
{
    struct pair p;
    pair_init(&p, true);
    ask(&p, 2 * FILE_BYTES); /* the server closes at the end of the file */
    FIX_UNTIL(&p.f, p.node->link != NULL && p.node->link->handoff != NULL);
    FIX_UNTIL(&p.f, p.failed == 1);
    fetch(&p, LARGE, 1);
    pair_fini(&p);
}
END_TEST

/* Either side closes, and all ends, wherever the sockets are just then. */
START_TEST(anything_at_any_time)
{
    for (uint64_t seed = 0; seed < 20; seed++) {
        struct prng prng;
        struct pair p;
        prng_init(&prng, seed);
        pair_init(&p, seed % 2 == 1);
        for (int i = 0; i < 400; i++) {
            uint64_t what = prng_below(&prng, 100);
            if (what < 40 && p.asked - p.answered - p.failed < 3) {
                ask(&p, (int32_t)prng_range(&prng, 1, what < 10 ? LARGE : SMALL));
            } else if (what == 97) {
                p.hangs_up = true;
            } else if (what == 98) {
                net_client_disconnect(p.node);
            } else if (what > 85) {
                p.f.threads->offload.from_bytes = what % 2 == 0 ? 1 : SIZE_MAX;
            } else if (what > 80) {
                FIX_UNTIL(&p.f, p.asked == p.answered + p.failed);
            }
            net_loop_step(p.f.loop, 0);
        }
        ck_assert_msg(p.answered > 0, "seed %" PRIu64, seed);
        pair_fini(&p);
    }
}
END_TEST

/* The size of a response alone says which loop sends it, and which one reads and checks it. */
START_TEST(a_response_goes_by_its_size)
{
    struct pair p;
    pair_init(&p, false);
    int32_t limit = (int32_t)p.f.threads->offload.from_bytes;
    for (int i = 0; i < 6; i++) {
        fetch(&p, limit, 1);
        ck_assert_ptr_eq(p.conn->branch->loop, p.f.threads->offload.loops[0]);
        ck_assert_int_eq(p.checked, i + 1);
        fetch(&p, limit - 1000, 1);
        ck_assert_ptr_eq(p.conn->branch->loop, p.f.loop);
        ck_assert_int_eq(p.checked, i + 1);
    }
    pair_fini(&p);
}
END_TEST

static void count_call(void *arg)
{
    ck_assert_int_eq(++*(int *)arg, 1);
}

START_TEST(a_socket_that_is_always_ready_lets_the_iteration_end)
{
    struct net_loop *loop = net_loop_new(NULL);
    struct os_watch watch;
    int ends[2];
    int calls = 0;
    ck_assert_int_eq(pipe(ends), 0);
    os_watch_init(&watch, loop->poll, count_call, &calls);
    os_watch_start(&watch, ends[1], OS_WRITE);
    net_loop_step(loop, 0);
    ck_assert_int_eq(calls, 1);
    os_watch_stop(&watch);
    close(ends[0]);
    close(ends[1]);
    net_loop_free(loop);
}
END_TEST

UNIT_MAIN("nodes", loops_of_clients_may_stand_still, the_line_of_clients_is_passed,
          the_budget_of_clients_may_be_used_up, a_response_that_breaks_off_elsewhere_fails_its_call,
          anything_at_any_time, a_response_goes_by_its_size,
          a_socket_that_is_always_ready_lets_the_iteration_end)
