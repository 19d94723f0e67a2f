/* Many network threads: bounds do not grow with their number, and they end in order. */
#include <dirent.h>
#include <semaphore.h>

#include "net/stream/budget.h"
#include "net/server/server_struct.h"
#include "net/stream/warm.h"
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

static void block(void *semaphore)
{
    sem_wait(semaphore);
}

START_TEST(cold_reads_share_their_threads)
{
    struct net_threads *threads = net_threads_new(NULL, MANY);
    int before = count_threads();
    sem_t disk;
    sem_init(&disk, 0, 0);
    for (int i = 0; i < MANY; i++) {
        net_work_on(threads->loops[i]->warm_queue, block, NULL, &disk);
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
    ck_assert(budget_wait(second, true));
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
    suite_add_tcase(suite, tc);
    return fix_run(suite);
}
