/* A broker's start fails before each of its modules, or is stopped at each of its waits, while its
 * probes and metrics are requested. With and without a cluster id in meta.properties. */
#include <arpa/inet.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/mem.h"
#include "broker/server.h"
#include "controller/server.h"
#include "daemon/format/format.h"
#include "metadata/metadata.h"
#include "net/net.h"
#include "store/store.h"
#include "tests/lib/wait.h"
#include "tests/unit/unit.h"

#define CLUSTER_ID "startstartstartstartsA"

enum { CONTROLLER_ID = 3001, CLEAN_EPOCH = 7, NEVER = -1, REQUESTS_MAX = 256, TIMEOUT_S = 120 };

static const char *const paths[] = {"/metrics",        "/health/live",   "/health/ready",
                                    "/health/serving", "/health/quorum", "/health/may-stop"};

/* Each test has a process of its own. */
static struct {
    char root[PATH_MAX];
    struct net_loop *loop;
    struct log log;
    struct settings *settings;
    struct controller_server *controller;
    int32_t last_id;
    int http_port; /* of the last broker; 0: it has none yet */
} site;

struct attempt {
    bool has_id;
    int fails_at; /* before the module of this number, or NEVER */
    struct arena arena;
    const char *dir;
    struct settings *settings;
    struct broker_server *server; /* NULL: it could not be made */
    int modules;
    int waits;
    struct buf statuses;
    bool has_failed;
    bool has_stopped;
    int requests[REQUESTS_MAX]; /* sockets */
    int request_count;
};

#define RUN_UNTIL(condition) WAIT_UNTIL(site.loop, condition)

/* ---- HTTP ---- */

/* The kernel queues the request until the loop runs. -1: nobody listens. */
static int send_request(const char *path)
{
    struct sockaddr_in to = {.sin_family = AF_INET,
                             .sin_port = htons((uint16_t)site.http_port),
                             .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    ck_assert_int_ge(fd, 0);
    if (connect(fd, (const struct sockaddr *)&to, sizeof to) != 0) {
        ck_assert_int_eq(errno, ECONNREFUSED);
        close(fd);
        return -1;
    }
    ck_assert_int_gt(dprintf(fd, "GET %s HTTP/1.0\r\n\r\n", path), 0);
    return fd;
}

/* Reads to the end of the connection. */
static struct buf receive(int fd)
{
    struct buf text = {0};
    char bytes[16384];
    for (ssize_t n; (n = recv(fd, bytes, sizeof bytes, MSG_DONTWAIT)) != 0;) {
        if (n > 0) {
            buf_put(&text, bytes, (size_t)n);
        } else if (errno == EAGAIN) {
            net_loop_step(site.loop, 1);
        } else {
            break;
        }
    }
    close(fd);
    return text;
}

static bool page_has(const char *path, const char *words)
{
    int fd = send_request(path);
    ck_assert_int_ge(fd, 0);
    struct buf text = receive(fd);
    unit_says(&text, "HTTP/1.");
    bool has = text.len > 0 && memmem(text.data, text.len, words, strlen(words)) != NULL;
    buf_fini(&text);
    return has;
}

static void request_all(struct attempt *a)
{
    for (size_t i = 0; site.http_port > 0 && i < ARRAY_LEN(paths); i++) {
        int fd = send_request(paths[i]);
        ck_assert_int_lt(a->request_count, REQUESTS_MAX);
        if (fd >= 0) {
            a->requests[a->request_count++] = fd;
        }
    }
}

/* Each request has a response if the HTTP server is still there, and is closed otherwise. */
static void receive_all(struct attempt *a, bool is_served)
{
    for (; a->request_count > 0; a->request_count--) {
        struct buf text = receive(a->requests[a->request_count - 1]);
        if (is_served) {
            unit_says(&text, "HTTP/1.");
        }
        buf_fini(&text);
    }
}

/* ---- nodes ---- */

static void on_log(void *arg, enum log_level level, const char *line)
{
    static const char words[] = "listening host=127.0.0.1 port=";
    (void)arg;
    (void)level;
    const char *at = strstr(line, words);
    if (at != NULL) {
        site.http_port = (int)strtol(at + strlen(words), NULL, 10);
    }
}

static struct settings *format(const char *text)
{
    struct settings *settings = settings_new();
    struct buf why = {0};
    struct daemon_format_options options = {.fs = store_fs_posix(),
                                            .settings = settings,
                                            .cluster_id = slice_str(CLUSTER_ID),
                                            .quorum = DAEMON_FORMAT_STATIC};
    enum err e = settings_parse(settings, slice_str(text), "test", &why);
    e = e == ERR_NONE ? daemon_format(&options, &why) : e;
    ck_assert_msg(e == ERR_NONE, "%.*s", SLICE_ARG(buf_slice(&why)));
    buf_fini(&why);
    return settings;
}

/* A voter's address must name its port. */
static int free_port(void)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof at;
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    ck_assert_int_ge(fd, 0);
    ck_assert_int_eq(bind(fd, (const struct sockaddr *)&at, len), 0);
    ck_assert_int_eq(getsockname(fd, (struct sockaddr *)&at, &len), 0);
    close(fd);
    return ntohs(at.sin_port);
}

static void begin(void)
{
    struct arena arena = {0};
    struct buf why = {0};
    const char *tmp = getenv("TMPDIR");
    snprintf(site.root, sizeof site.root, "%s/craft-start-XXXXXX", tmp != NULL ? tmp : "/tmp");
    ck_assert_ptr_nonnull(mkdtemp(site.root));
    site.loop = net_loop_new(NULL);
    site.log = (struct log){.level = LOG_INFO, .write = on_log};
    int port = free_port();
    site.settings = format(arena_printf(&arena,
                                        "process.roles=controller\nnode.id=%d\nlog.dirs=%s/quorum\n"
                                        "listeners=C://127.0.0.1:%d\ncontroller.listener.names=C\n"
                                        "controller.quorum.voters=%d@127.0.0.1:%d\n"
                                        "craft.disk.reserve.bytes=0\n",
                                        CONTROLLER_ID, site.root, port, CONTROLLER_ID, port));
    struct controller_server_options options = {
        .loop = site.loop, .fs = store_fs_posix(), .settings = site.settings, .log = &site.log};
    enum err e = controller_server_new(&options, &site.controller, &why);
    ck_assert_msg(e == ERR_NONE, "%.*s", SLICE_ARG(buf_slice(&why)));
    controller_server_start(site.controller);
    RUN_UNTIL(controller_server_is_active(site.controller));
    buf_fini(&why);
    arena_fini(&arena);
}

static void end(void)
{
    controller_server_free(site.controller);
    settings_free(site.settings);
    net_loop_free(site.loop);
    ck_assert_int_eq(store_fs_remove_tree(store_fs_posix(), site.root), ERR_NONE);
}

static enum err before_module(void *arg, const char *name)
{
    struct attempt *a = arg;
    (void)name;
    if (a->modules++ != a->fails_at) {
        return ERR_NONE;
    }
    request_all(a);
    return ERR_IO;
}

static void on_failed(void *arg, const char *what)
{
    ck_assert_msg(strstr(what, "was not started") != NULL, "%s", what);
    ((struct attempt *)arg)->has_failed = true;
}

static void on_status(void *arg, const char *obstacle)
{
    struct attempt *a = arg;
    a->waits += !broker_server_is_serving(a->server);
    buf_printf(&a->statuses, "%s\n", obstacle != NULL ? obstacle : "ready");
}

static void on_stopped(void *arg)
{
    ((struct attempt *)arg)->has_stopped = true;
}

/* A new broker, whose last process stopped cleanly. */
static void make(struct attempt *a)
{
    const struct store_fs *fs = store_fs_posix();
    int32_t id = ++site.last_id;
    struct store_error problem = {""};
    struct buf why = {0};
    a->dir = arena_printf(&a->arena, "%s/%d", site.root, id);
    a->settings =
        format(arena_printf(&a->arena,
                            "process.roles=broker\nnode.id=%d\nlog.dirs=%s\n"
                            "listeners=PLAINTEXT://127.0.0.1:0\ncontroller.listener.names=C\n"
                            "controller.quorum.voters=%d@127.0.0.1:%d\n"
                            "craft.http.listener=127.0.0.1:0\ncraft.disk.reserve.bytes=0\n",
                            id, a->dir, CONTROLLER_ID, controller_server_port(site.controller)));
    if (!a->has_id) { /* as Apache Kafka 2.1 wrote it */
        struct store_meta meta = {.version = 0, .node_id = id};
        ck_assert_int_eq(store_meta_write(fs, a->dir, &meta, &problem), ERR_NONE);
    }
    ck_assert_int_eq(store_clean_mark_put(fs, a->dir, CLEAN_EPOCH), ERR_NONE);
    site.http_port = 0;
    struct broker_server_options options = {.loop = site.loop,
                                            .fs = fs,
                                            .settings = a->settings,
                                            .log = &site.log,
                                            .failed = on_failed,
                                            .starting = on_status,
                                            .before_module = before_module,
                                            .arg = a};
    if (broker_server_new(&options, &a->server, &why) != ERR_NONE) {
        unit_says(&why, "was not started");
        a->has_failed = true;
    }
    buf_fini(&why);
}

/* Requests are under way at each step. Nothing is left locked or listening, and only a crash loses
 * the mark of the clean shutdown. */
static void finish(struct attempt *a, bool stops)
{
    const struct store_fs *fs = store_fs_posix();
    receive_all(a, a->server != NULL);
    if (a->server != NULL && stops) {
        request_all(a);
        broker_server_stop(a->server, on_stopped, a);
        RUN_UNTIL(a->has_stopped);
        receive_all(a, true);
    }
    if (a->server != NULL) {
        request_all(a);
        net_loop_step(site.loop, 0);
    }
    broker_server_free(a->server);
    receive_all(a, false);
    ck_assert(site.http_port == 0 || send_request(paths[0]) < 0);
    struct store_error problem = {""};
    int lock = -1;
    bool is_clean = false;
    int64_t epoch = -1;
    ck_assert_int_eq(store_lock(fs, a->dir, &lock, &problem), ERR_NONE);
    store_fs_close(fs, lock);
    ck_assert_int_eq(store_clean_mark_take(fs, a->dir, &is_clean, &epoch), ERR_NONE);
    ck_assert(is_clean || !(stops || a->has_failed));
    settings_free(a->settings);
    buf_fini(&a->statuses);
    arena_fini(&a->arena);
}

/* ---- tests ---- */

/* Of a loop test's index. */
enum { HAS_ID = 1, STOPS = 2, VARIANTS = 4 };

START_TEST(the_start_fails_before_each_module)
{
    begin();
    bool has_failed = true;
    for (int at = 0; has_failed; at++) {
        struct attempt a = {.has_id = (_i & HAS_ID) != 0, .fails_at = at};
        make(&a);
        if (a.server != NULL) {
            broker_server_start(a.server);
            RUN_UNTIL(a.has_failed || broker_server_is_serving(a.server));
            ck_assert(page_has("/metrics", "process_open_fds"));
            ck_assert_int_eq(page_has("/health/serving", "not serving"), a.has_failed);
        }
        has_failed = a.has_failed;
        ck_assert_int_eq(a.modules, at + has_failed);
        finish(&a, (_i & STOPS) != 0);
    }
    end();
}
END_TEST

START_TEST(the_start_ends_at_each_wait)
{
    begin();
    bool has_served = false;
    for (int waits = 0; !has_served; waits++) {
        struct attempt a = {.has_id = (_i & HAS_ID) != 0, .fails_at = NEVER};
        make(&a);
        if (waits > 0) {
            broker_server_start(a.server);
        }
        RUN_UNTIL(a.waits >= waits || broker_server_is_serving(a.server));
        has_served = broker_server_is_serving(a.server);
        int modules = a.modules;
        if ((_i & STOPS) != 0) {
            broker_server_stop(a.server, on_stopped, &a);
            request_all(&a);
            RUN_UNTIL(a.has_stopped);
            receive_all(&a, true);
            ck_assert_int_eq(a.modules, modules);
        }
        finish(&a, false);
    }
    end();
}
END_TEST

START_TEST(without_a_cluster_id_it_serves_only_probes_and_process_metrics)
{
    static const char of_the_log[] = "kafka_server_raftmetrics_current_leader";
    begin();
    struct attempt a = {.fails_at = NEVER};
    make(&a);
    ck_assert_ptr_null(broker_server_node(a.server));
    ck_assert(page_has("/health/live", "\nlive"));
    ck_assert(page_has("/health/ready", "not ready: no active controller is known"));
    ck_assert(page_has("/health/serving", "not serving: it is starting"));
    ck_assert(page_has("/metrics", "process_start_time_seconds"));
    ck_assert(!page_has("/metrics", of_the_log));
    broker_server_start(a.server);
    unit_says(&a.statuses, "it waits for a controller, to tell the cluster id");
    RUN_UNTIL(broker_server_is_serving(a.server));
    unit_says(&a.statuses, "it waits for an active controller");
    ck_assert(page_has("/metrics", of_the_log));
    ck_assert(page_has("/health/quorum", "leader=3001"));
    finish(&a, true);
    end();
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("start");
    tcase_set_timeout(tc, TIMEOUT_S);
    tcase_add_test(tc, without_a_cluster_id_it_serves_only_probes_and_process_metrics);
    tcase_add_loop_test(tc, the_start_fails_before_each_module, 0, VARIANTS);
    tcase_add_loop_test(tc, the_start_ends_at_each_wait, 0, VARIANTS);
    return unit_run(suite_create("start"), tc);
}
