/* Many network threads: bounds do not grow with their number, and they end in order. */
#include <dirent.h>
#include <semaphore.h>

#include "net/stream/budget.h"
#include "net/server/server_struct.h"
#include "net/stream/warm.h"
#include "tests/lib/blocked_work.h"
#include "tests/unit/net/fixture.h"

enum { MANY = 24 };

START_TEST(the_default_follows_the_cores_up_to_a_cap)
{
    ck_assert_int_eq(net_threads_default_count(1), 1);
    ck_assert_int_eq(net_threads_default_count(3), 3);
    ck_assert_int_eq(net_threads_default_count(96), 8);
}
END_TEST

START_TEST(recycled_buffers_are_bounded_together)
{
    struct net_threads *threads = net_threads_new(NULL, MANY);
    size_t bytes = 0;
    for (int i = 0; i < threads->count + threads->offload.count; i++) {
        bytes += threads->loops[i]->options.pool_bytes_max;
    }
    ck_assert_uint_le(bytes, 64 << 20);
    net_threads_free(threads);
}
END_TEST

static int count_threads(void)
{
    int count = 0;
    DIR *tasks = opendir("/proc/self/task");
    ck_assert_ptr_nonnull(tasks);
    for (struct dirent *entry = readdir(tasks); entry != NULL; entry = readdir(tasks)) {
        count += entry->d_name[0] != '.';
    }
    closedir(tasks);
    return count;
}

START_TEST(cold_reads_share_their_threads)
{
    struct net_threads *threads = net_threads_new(NULL, MANY);
    int before = count_threads();
    sem_t disk;
    sem_init(&disk, 0, 0);
    for (int i = 0; i < MANY; i++) {
        net_work_on(threads->loops[i]->warm_queue, wait_for_post, NULL, &disk);
    }
    ck_assert_int_eq(count_threads() - before, WARM_THREADS);
    for (int i = 0; i < MANY; i++) {
        sem_post(&disk);
    }
    net_threads_free(threads);
    sem_destroy(&disk);
}
END_TEST

static int resumed;

static void resume(void *seat)
{
    (void)seat;
    resumed++;
}

START_TEST(one_frame_of_all_loops_may_exceed_the_memory_pool)
{
    struct net_threads *threads = net_threads_new(NULL, 2);
    struct net_budget *budget = net_budget_new(1000);
    struct budget_seat *first = budget_seat_new(budget, &threads->loops[0]->mailbox, resume);
    struct budget_seat *second = budget_seat_new(budget, &threads->loops[1]->mailbox, resume);
    budget_charge_part(budget, 1000);
    ck_assert(budget_offers_pass(first) && budget_take_pass(first));
    ck_assert(!budget_offers_pass(second));
    ck_assert(budget_wait(second));
    budget_return_pass(first);
    net_loop_step(threads->loops[1], 0);
    ck_assert_int_eq(resumed, 1);
    ck_assert(budget_offers_pass(second));
    budget_seat_free(first);
    budget_seat_free(second);
    net_budget_free(budget);
    net_threads_free(threads);
}
END_TEST

/* The search for a connection to close goes from loop to loop. Here the loops run in the opposite
 * order, so it advances by one each round; AddressSanitizer sees it if it outlives the server. */
START_TEST(a_server_outlives_its_search_for_a_connection_to_close)
{
    enum { LOOPS = 4 };
    struct net_loop *main_loop = net_loop_new(NULL);
    struct net_threads *threads = net_threads_new(NULL, LOOPS);
    struct net_loop *loops[LOOPS];
    memcpy(loops, threads->loops, sizeof loops);
    struct net_server *server = net_server_new(&(struct net_server_options){
        .apis = fix_apis, .api_count = ARRAY_LEN(fix_apis), .loops = loops, .loop_count = LOOPS});
    struct net_listener *listener;
    struct net_listener_options options = {.name = "L", .host = "127.0.0.1", .server = server};
    ck_assert_int_eq(net_listen(main_loop, &options, &listener, NULL), ERR_NONE);
    struct net_connection_limits one = {.connections_max = 1};
    ck_assert_int_eq(net_server_set_limits(server, &one, NULL), ERR_NONE);
    server->connections = 2;
    ck_assert_int_eq(net_listener_set_limits(listener, &one, NULL), ERR_NONE);
    for (int i = 0; i < LOOPS; i++) {
        loops[i] = threads->loops[LOOPS - 1 - i];
    }
    net_listener_free(listener);
    net_server_free(server);
    net_threads_free(threads);
    net_loop_free(main_loop);
}
END_TEST

struct late_request {
    struct net_door door;
    struct fix fix;
    int fd;
    int64_t sent_ms;
    int64_t handled_ms;
};

static void note_time(struct net_door *door, const struct net_api *api, void *arg,
                      struct net_request *req)
{
    struct late_request *late = container_of(door, struct late_request, door);
    late->handled_ms = net_now_ms(late->fix.loop);
    api->handle(arg, req);
}

static void ignore_response(struct net_door *door, const struct net_request *req, size_t bytes)
{
    (void)door;
    (void)req;
    (void)bytes;
}

static bool has_client_task(struct mailbox *box)
{
    pthread_mutex_lock(&box->lock);
    bool has = box->line.len > 0;
    pthread_mutex_unlock(&box->lock);
    return has;
}

/* Keeps the main loop busy until its time is out of date and a network thread has a request. */
static void send_while_busy(void *arg)
{
    struct late_request *late = arg;
    struct net_loop *loop = late->fix.loop;
    int64_t began_ms = net_now_ms(loop);
    while (late->sent_ms <= began_ms) {
        late->sent_ms = net_now_us(loop) / 1000;
    }
    struct buf request = {0};
    fix_put_find(&request, 2, "k");
    ck_assert_int_eq(write(late->fd, request.data, request.len), (ssize_t)request.len);
    buf_fini(&request);
    while (!has_client_task(&loop->mailbox)) {
        ck_assert_int_lt(net_now_us(loop) / 1000, began_ms + FIX_DEADLINE_MS);
    }
}

/* Otherwise a lock or a session that the request renews would end early. */
START_TEST(a_handler_sees_no_time_before_its_request)
{
    static struct late_request late = {.door = {.enter = note_time, .leave = ignore_response}};
    setenv("CRAFT_LOOPS", "yes", 1);
    fix_init(&late.fix, &(struct net_server_options){.door = &late.door}, NULL);
    late.fd = fix_connect(&late.fix);
    struct buf request = {0};
    fix_put_find(&request, 1, "k");
    fix_send(&late.fix, late.fd, buf_slice(&request));
    ck_assert_int_eq(fix_recv_id(&late.fix, late.fd), 1);
    net_post(late.fix.loop, send_while_busy, &late);
    ck_assert_int_eq(fix_recv_id(&late.fix, late.fd), 2);
    ck_assert_int_ge(late.handled_ms, late.sent_ms);
    buf_fini(&request);
    os_close(late.fd);
    fix_fini(&late.fix);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("threads");
    TCase *tc = tcase_create("threads");
    tcase_set_timeout(tc, 60);
    tcase_add_test(tc, the_default_follows_the_cores_up_to_a_cap);
    tcase_add_test(tc, recycled_buffers_are_bounded_together);
    tcase_add_test(tc, cold_reads_share_their_threads);
    tcase_add_test(tc, one_frame_of_all_loops_may_exceed_the_memory_pool);
    tcase_add_test(tc, a_server_outlives_its_search_for_a_connection_to_close);
    tcase_add_test(tc, a_handler_sees_no_time_before_its_request);
    suite_add_tcase(suite, tc);
    return fix_run(suite);
}
