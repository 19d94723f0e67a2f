/* How many connections there may be, and how often new ones may come: of a listener, of all
 * listeners together, of one address; and who is held at the door. */
#include <dlfcn.h>
#include <netdb.h>
#include <pthread.h>

#include "tests/unit/net/fixture.h"

/* A resolver in place of the system's: it knows here.test, and a lookup lasts while a test holds
 * the lock. One on the test's own thread then fails instead of waiting for ever. */
static pthread_mutex_t resolver = PTHREAD_ERRORCHECK_MUTEX_INITIALIZER_NP;

int getaddrinfo(const char *name, const char *service, const struct addrinfo *hints,
                struct addrinfo **out)
{
    __typeof__(getaddrinfo) *real = (__typeof__(real))dlsym(RTLD_NEXT, "getaddrinfo");
    struct addrinfo numeric = *hints;
    numeric.ai_flags |= AI_NUMERICHOST;
    if (hints->ai_flags != numeric.ai_flags && name != NULL && strstr(name, ".test") != NULL) {
        if (pthread_mutex_lock(&resolver) != 0) {
            return EAI_AGAIN;
        }
        pthread_mutex_unlock(&resolver);
        name = strcmp(name, "here.test") == 0 ? "127.0.0.1" : name;
    }
    return real(name, service, &numeric, out);
}

static struct net_listener *listen_again(struct fix *f, struct net_connection_limits limits)
{
    struct net_listener *listener;
    struct net_listener_options options = {
        .name = "OTHER", .host = "127.0.0.1", .server = f->server, .limits = limits};
    ck_assert_int_eq(net_listen(f->loop, &options, &listener, NULL), ERR_NONE);
    return listener;
}

/* Connections of the server; another one comes, and is not among them. */
static int connect_in_vain(struct fix *f, struct net_listener *to)
{
    struct net_listener *usual = f->listener;
    int64_t before = net_server_stats(f->server).connections_total;
    f->listener = to;
    int fd = fix_connect(f);
    f->listener = usual;
    fix_settle(f);
    ck_assert_int_eq(net_server_stats(f->server).connections_total, before);
    return fd;
}

static int connect_to(struct fix *f, struct net_listener *to)
{
    struct net_listener *usual = f->listener;
    int64_t before = net_server_stats(f->server).connections_total;
    f->listener = to;
    int fd = fix_connect(f);
    f->listener = usual;
    FIX_UNTIL(f, net_server_stats(f->server).connections_total == before + 1);
    return fd;
}

static void count(void *arg)
{
    ++*(_Atomic int *)arg;
}

/* A connection is silent from when its loop takes it up, and loops keep no order among them. */
static void wait_for_loops(struct fix *f)
{
    _Atomic int through = 0;
    for (int i = 0; i < f->threads->count; i++) {
        net_post(f->threads->loops[i], count, &through);
    }
    FIX_UNTIL(f, through == f->threads->count);
}

START_TEST(over_the_limit_they_wait_for_a_place)
{
    struct fix f;
    struct net_listener_options lo = {.limits = {.connections_max = 2}};
    fix_init(&f, NULL, &lo);
    int a = connect_to(&f, f.listener);
    int b = connect_to(&f, f.listener);
    int c = connect_in_vain(&f, f.listener);
    ck_assert_int_eq(f.warnings, 1);
    os_close(a);
    FIX_UNTIL(&f, net_server_stats(f.server).connections_total == 3);
    ck_assert_int_eq(net_server_stats(f.server).connections, 2);
    int d = connect_in_vain(&f, f.listener);
    ck_assert_int_eq(f.warnings, 1); /* not said again within moments */
    struct net_connection_limits more = {.connections_max = 3};
    ck_assert_int_eq(net_listener_set_limits(f.listener, &more, NULL), ERR_NONE);
    FIX_UNTIL(&f, net_server_stats(f.server).connections == 3);
    os_close(b);
    os_close(c);
    os_close(d);
    fix_fini(&f);
}
END_TEST

/* Clients have one, nodes the other. */
START_TEST(limits_of_all_listeners_together)
{
    struct fix f;
    fix_init(&f, NULL, NULL);
    struct net_listener *nodes = listen_again(&f, (struct net_connection_limits){0});
    struct net_connection_limits two = {.connections_max = 2};
    ck_assert_int_eq(net_server_set_limits(f.server, &two, NULL), ERR_NONE);
    int oldest = connect_to(&f, f.listener);
    wait_for_loops(&f);
    int other = connect_to(&f, f.listener);
    /* Nodes wait like all others, until they go first: then who was silent for longest goes. */
    int node = connect_in_vain(&f, nodes);
    struct net_connection_limits first = {.connections_max = 2, .goes_first = true};
    ck_assert_int_eq(net_listener_set_limits(nodes, &first, NULL), ERR_NONE);
    ck_assert(fix_is_closed(&f, oldest));
    FIX_UNTIL(&f, net_server_stats(f.server).connections == 2);
    int second = connect_to(&f, nodes);
    ck_assert(fix_is_closed(&f, other));
    /* Only nodes are left, as many as their listener may have. */
    int third = connect_in_vain(&f, nodes);
    os_close(node);
    FIX_UNTIL(&f, net_server_stats(f.server).connections_total == 5); /* the third */
    int client = connect_in_vain(&f, f.listener);
    os_close(second);
    FIX_UNTIL(&f, net_server_stats(f.server).connections_total == 6); /* the client */
    /* When the limit falls, clients go. */
    two.connections_max = 1;
    ck_assert_int_eq(net_server_set_limits(f.server, &two, NULL), ERR_NONE);
    ck_assert_int_eq(net_listener_set_limits(nodes, &first, NULL), ERR_NONE);
    ck_assert(fix_is_closed(&f, client));
    FIX_UNTIL(&f, net_server_stats(f.server).connections == 1);
    int fds[] = {oldest, other, client, third};
    for (size_t i = 0; i < ARRAY_LEN(fds); i++) {
        os_close(fds[i]);
    }
    net_listener_free(nodes);
    fix_fini(&f);
}
END_TEST

START_TEST(an_address_is_counted_over_all_listeners)
{
    struct fix f;
    fix_init(&f, NULL, NULL);
    struct net_listener *second = listen_again(&f, (struct net_connection_limits){0});
    struct net_listener *own =
        listen_again(&f, (struct net_connection_limits){.per_ip_overrides = "127.0.0.1:3"});
    struct net_connection_limits one = {.connections_per_ip_max = 1};
    ck_assert_int_eq(net_server_set_limits(f.server, &one, NULL), ERR_NONE);
    int fds[] = {connect_to(&f, f.listener), connect_in_vain(&f, second), connect_to(&f, own),
                 connect_to(&f, own)};
    ck_assert(fix_is_closed(&f, fds[1]));
    for (size_t i = 0; i < ARRAY_LEN(fds); i++) {
        os_close(fds[i]);
    }
    net_listener_free(second);
    net_listener_free(own);
    fix_fini(&f);
}
END_TEST

/* ---- at the door ---- */

struct porter {
    struct net_door door;
    int64_t hold_ms;
    int knocks;
};

static int64_t knock(struct net_door *door, const char *host)
{
    struct porter *porter = container_of(door, struct porter, door);
    ck_assert_str_eq(host, "127.0.0.1");
    porter->knocks++;
    return porter->hold_ms;
}

START_TEST(who_comes_too_soon_is_held_and_closed)
{
    enum { HOLD_MS = 60, MANY = 20 };
    struct fix f;
    struct porter porter = {.door = {.knock = knock}, .hold_ms = HOLD_MS};
    fix_init(&f, &(struct net_server_options){.door = &porter.door}, NULL);
    int64_t start_ms = net_wall_ms(f.loop);
    int fd = connect_in_vain(&f, f.listener);
    ck_assert_int_eq(porter.knocks, 1);
    ck_assert(fix_is_closed(&f, fd));
    ck_assert_int_ge(net_wall_ms(f.loop) - start_ms, HOLD_MS - 5);
    os_close(fd);
    porter.hold_ms = 0;
    fd = connect_to(&f, f.listener);
    os_close(fd);
    /* The end of the listener is theirs, too. */
    porter.hold_ms = 10 * FIX_DEADLINE_MS;
    int fds[MANY];
    for (int i = 0; i < MANY; i++) {
        fds[i] = connect_in_vain(&f, f.listener);
    }
    net_listener_free(f.listener);
    f.listener = NULL;
    for (int i = 0; i < MANY; i++) {
        ck_assert(fix_is_closed(&f, fds[i]));
        os_close(fds[i]);
    }
    fix_fini(&f);
}
END_TEST

START_TEST(limit_of_one_address)
{
    struct fix f;
    struct net_listener_options lo = {.limits = {.connections_per_ip_max = 1}};
    fix_init(&f, NULL, &lo);
    int a = fix_connect(&f);
    FIX_UNTIL(&f, net_server_stats(f.server).connections == 1);
    int b = fix_connect(&f);
    ck_assert(fix_is_closed(&f, b));
    os_close(a);
    os_close(b);
    fix_fini(&f);
}
END_TEST

START_TEST(overrides_of_the_limit_of_one_address)
{
    struct fix f;
    struct net_listener_options lo = {
        .limits = {.connections_per_ip_max = 1, .per_ip_overrides = "[::1]:9, 127.0.0.1:2"}};
    fix_init(&f, NULL, &lo);
    int a = fix_connect(&f);
    int b = fix_connect(&f);
    FIX_UNTIL(&f, net_server_stats(f.server).connections == 2);
    int c = fix_connect(&f);
    ck_assert(fix_is_closed(&f, c));
    os_close(c);
    struct net_connection_limits limits = {.connections_per_ip_max = -1,
                                           .per_ip_overrides = "127.0.0.1:3"};
    ck_assert_int_eq(net_listener_set_limits(f.listener, &limits, NULL), ERR_NONE);
    c = fix_connect(&f);
    FIX_UNTIL(&f, net_server_stats(f.server).connections == 3);
    limits.per_ip_overrides = NULL; /* nobody may come any more */
    ck_assert_int_eq(net_listener_set_limits(f.listener, &limits, NULL), ERR_NONE);
    os_close(a);
    os_close(b);
    FIX_UNTIL(&f, net_server_stats(f.server).connections == 1);
    a = fix_connect(&f);
    ck_assert(fix_is_closed(&f, a));
    os_close(a);
    os_close(c);
    fix_fini(&f);
}
END_TEST

static enum err set_limits_of(struct fix *f, bool of_server, const char *overrides)
{
    struct net_connection_limits limits = {.connections_per_ip_max = -1,
                                           .per_ip_overrides = overrides};
    return of_server ? net_server_set_limits(f->server, &limits, NULL)
                     : net_listener_set_limits(f->listener, &limits, NULL);
}

/* Another connection comes and goes. */
static bool admits_another(struct fix *f)
{
    struct buf request = {0};
    int64_t open = net_server_stats(f->server).connections;
    int fd = fix_connect(f);
    fix_put_find(&request, 1, "k");
    (void)os_send(fd, &(struct iovec){request.data, request.len}, 1, false);
    bool is_served = fix_recv_id(f, fd) == 1;
    os_close(fd);
    buf_fini(&request);
    FIX_UNTIL(f, net_server_stats(f->server).connections <= open);
    return is_served;
}

START_TEST(the_loop_serves_while_names_are_looked_up)
{
    struct fix f;
    fix_init(&f, NULL, NULL);
    ck_assert_int_eq(net_server_set_limits(f.server, &(struct net_connection_limits){0}, NULL),
                     ERR_NONE);
    pthread_mutex_lock(&resolver);
    ck_assert_int_eq(set_limits_of(&f, _i == 1, "here.test:9"), ERR_NONE);
    ck_assert(admits_another(&f)); /* the limit of 0 waits for its exceptions */
    ck_assert_int_eq(set_limits_of(&f, _i == 1, "gone.test:9,here.test:1"), ERR_NONE);
    int first = connect_to(&f, f.listener);
    pthread_mutex_unlock(&resolver);
    FIX_UNTIL(&f, !admits_another(&f)); /* the last text counts, without the unknown name */
    os_close(first);
    FIX_UNTIL(&f, admits_another(&f));
    ck_assert_int_eq(set_limits_of(&f, _i == 1, "here.test:2"), ERR_NONE);
    ck_assert_int_eq(set_limits_of(&f, _i == 1, "here.test:3"), ERR_NONE);
    fix_fini(&f); /* with a lookup under way, and another one wanted */
}
END_TEST

START_TEST(a_name_that_is_gone_lifts_no_other_limit)
{
    static const struct net_connection_limits limits[] = {
        {.connections_per_ip_max = -1, .per_ip_overrides = "gone.test:5"},
        {.per_ip_overrides = "gone.test:5,127.0.0.1:0"}};
    struct fix f;
    fix_init(&f, NULL, NULL);
    ck_assert_int_eq(net_listener_set_limits(f.listener, &limits[_i], NULL), ERR_NONE);
    FIX_UNTIL(&f, !admits_another(&f));
    fix_fini(&f);
}
END_TEST

START_TEST(a_new_listener_waits_for_its_names)
{
    struct fix f;
    pthread_mutex_lock(&resolver);
    fix_init(&f, NULL, &(struct net_listener_options){.limits.per_ip_overrides = "here.test:0"});
    int fd = connect_in_vain(&f, f.listener);
    pthread_mutex_unlock(&resolver);
    ck_assert(fix_is_closed(&f, fd));
    os_close(fd);
    fix_fini(&f);
}
END_TEST

START_TEST(an_unknown_name_is_an_error_before_the_first_listener)
{
    struct net_server *server = net_server_new(&(struct net_server_options){0});
    struct net_connection_limits limits = {.per_ip_overrides = "gone.test:1,here.test:1"};
    struct net_error why;
    ck_assert_int_eq(net_server_set_limits(server, &limits, &why), ERR_NETWORK_EXCEPTION);
    ck_assert_ptr_nonnull(strstr(why.text, "gone.test:1"));
    limits.per_ip_overrides = "here.test:1";
    ck_assert_int_eq(net_server_set_limits(server, &limits, &why), ERR_NONE);
    net_server_free(server);
}
END_TEST

START_TEST(overrides_that_cannot_be_read)
{
    static const char *const wrong[] = {"localhost", "127.0.0.1",    "127.0.0.1:",  "127.0.0.1:x",
                                        ":1",        "127.0.0.1:-1", "1.2.3.4:1,x", "[]:1"};
    struct fix f;
    fix_init(&f, NULL, NULL);
    for (size_t i = 0; i < ARRAY_LEN(wrong); i++) {
        struct net_error why = {""};
        struct net_connection_limits limits = {.per_ip_overrides = wrong[i]};
        ck_assert_int_eq(net_listener_set_limits(f.listener, &limits, &why), ERR_CONFIG);
        ck_assert_ptr_nonnull(strstr(why.text, "max.connections.per.ip.overrides"));
        struct net_listener_options lo = {.server = f.server, .limits = limits};
        struct net_listener *none;
        ck_assert_int_eq(net_listen(f.loop, &lo, &none, &why), ERR_CONFIG);
    }
    fix_fini(&f);
}
END_TEST

/* Ten a second: those of the first moment wait for one another, none is refused. */
START_TEST(accepts_are_held_to_a_rate)
{
    enum { PEERS = 5, RATE = 10 };
    struct fix f;
    struct net_connection_limits limits = {.accepts_per_second_max = RATE};
    struct net_listener_options lo = {0};
    if (_i == 0) {
        lo.limits = limits;
    }
    fix_init(&f, NULL, &lo);
    if (_i == 1) {
        ck_assert_int_eq(net_server_set_limits(f.server, &limits, NULL), ERR_NONE);
    }
    int64_t start_ms = net_wall_ms(f.loop);
    int fds[2 * RATE];
    for (int i = 0; i < PEERS + RATE; i++) {
        fds[i] = fix_connect(&f);
    }
    FIX_UNTIL(&f, net_server_stats(f.server).connections == PEERS + RATE);
    ck_assert_int_ge(net_wall_ms(f.loop) - start_ms, PEERS * 1000 / RATE - 20);
    for (int i = 0; i < PEERS + RATE; i++) {
        os_close(fds[i]);
    }
    fix_fini(&f);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("places");
    TCase *tc = tcase_create("places");
    tcase_set_timeout(tc, 60);
    tcase_add_test(tc, over_the_limit_they_wait_for_a_place);
    tcase_add_test(tc, limits_of_all_listeners_together);
    tcase_add_test(tc, an_address_is_counted_over_all_listeners);
    tcase_add_test(tc, who_comes_too_soon_is_held_and_closed);
    tcase_add_test(tc, limit_of_one_address);
    tcase_add_test(tc, overrides_of_the_limit_of_one_address);
    tcase_add_loop_test(tc, the_loop_serves_while_names_are_looked_up, 0, 2);
    tcase_add_test(tc, a_new_listener_waits_for_its_names);
    tcase_add_test(tc, an_unknown_name_is_an_error_before_the_first_listener);
    tcase_add_test(tc, overrides_that_cannot_be_read);
    tcase_add_loop_test(tc, a_name_that_is_gone_lifts_no_other_limit, 0, 2);
    tcase_add_loop_test(tc, accepts_are_held_to_a_rate, 0, 2); /* the listener's, the server's */
    suite_add_tcase(suite, tc);
    return fix_run(suite);
}
