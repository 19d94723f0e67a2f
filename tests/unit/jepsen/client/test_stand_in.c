/* Stand-ins write while a process is held up: with librdkafka's mock of a cluster. */
#include "jepsen/client/stand_in.h"

#include <librdkafka/rdkafka.h>
#include <librdkafka/rdkafka_mock.h>
#include <sys/mman.h>
#include <unistd.h>

#include "jepsen/client/workloads.h"
#include "tests/unit/unit.h"

enum { KEYS = 2, NO_BROKER = -1 };
static const int64_t ns_per_ms = 1000000;

static rd_kafka_t *owner;
static rd_kafka_mock_cluster_t *cluster;
static struct options options;
static struct program program;
static struct process regular;
static struct process stand_ins[KEYS];
static pthread_t threads[KEYS];

static void set_up(void)
{
    char why[200];
    owner = rd_kafka_new(RD_KAFKA_PRODUCER, NULL, why, sizeof why);
    cluster = rd_kafka_mock_cluster_new(owner, 1);
    rd_kafka_mock_topic_create(cluster, "t0", KEYS, 1);
    options = (struct options){.bootstrap = rd_kafka_mock_cluster_bootstraps(cluster),
                               .idempotent = true,
                               .burst = 1,
                               .abort_one_in = 10,
                               .concurrency = 1,
                               .process_step = 1,
                               .producer = {.count = 1, .at = {{"message.timeout.ms", "0"}}}};
    program = (struct program){.options = &options, .processes = &regular, .end_ns = INT64_MAX};
    program.history.fd = memfd_create("history", MFD_CLOEXEC);
    pthread_mutex_init(&program.history.lock, NULL);
    keys_init(&program.keys, 1000, 0, 1);
}

static void start(const struct workload *workload)
{
    for (int i = 0; i < KEYS; i++) {
        stand_in_init(&stand_ins[i], &program, workload, i);
        ck_assert_int_eq(pthread_create(&threads[i], NULL, stand_in_run, &stand_ins[i]), 0);
    }
}

static void join(void)
{
    for (int i = 0; i < KEYS; i++) {
        pthread_join(threads[i], NULL);
    }
    rd_kafka_mock_cluster_destroy(cluster);
    rd_kafka_destroy(owner);
}

/* Counts the text in the history. */
static int count(const char *text)
{
    static char history[1 << 20];
    ssize_t len = pread(program.history.fd, history, sizeof history - 1, 0);
    ck_assert_int_ge(len, 0);
    history[len] = 0;
    int found = 0;
    for (const char *at = strstr(history, text); at != NULL; at = strstr(at + 1, text)) {
        found++;
    }
    return found;
}

/* The test's timeout is the deadline. */
static void wait_for(const char *text, int times)
{
    while (count(text) < times) {
        process_sleep_until(clock_ns() + 10 * ns_per_ms);
    }
}

START_TEST(a_write_that_hangs_does_not_hold_up_another_partition)
{
    set_up();
    rd_kafka_mock_partition_set_leader(cluster, "t0", 0, NO_BROKER);
    regular.busy_since_ns = clock_ns() - 2000 * ns_per_ms;
    start(&workload_append);
    wait_for(":invoke :f :send :value [[:send 0 ", 1);
    wait_for(":ok :f :send :value [[:send 1 ", 3);
    ck_assert_int_eq(count(":ok :f :send :value [[:send 0 "), 0);
    ck_assert_int_le(count(":process 2000000 :type :invoke"), 1);
    rd_kafka_mock_partition_set_leader(cluster, "t0", 0, 1);
    program.end_ns = 0;
    join();
    static int64_t targets[KEYS_MAX];
    keys_targets(&program.keys, targets);
    ck_assert_int_ge(targets[1], 2); /* the last reads will wait for these */
}
END_TEST

START_TEST(an_attempt_is_in_the_history_while_no_coordinator_responds)
{
    set_up();
    options.producer.count = 0; /* a record may not outlive its transaction */
    rd_kafka_mock_broker_set_down(cluster, 1);
    regular.busy_since_ns = clock_ns() - 2000 * ns_per_ms;
    start(&workload_txn);
    wait_for(":invoke :f :send", KEYS);
    ck_assert_int_eq(count(":type :ok"), 0);
    rd_kafka_mock_broker_set_up(cluster, 1);
    wait_for(":ok :f :send", 1);
    program.end_ns = 0;
    join();
}
END_TEST

START_TEST(nothing_is_sent_while_no_process_is_held_up)
{
    set_up();
    program.end_ns = clock_ns() + 300 * ns_per_ms;
    start(&workload_append);
    join();
    ck_assert_int_eq(count(":process"), 0);
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("stand-ins");
    tcase_set_timeout(tc, 60);
    const TTest *const tests[] = {a_write_that_hangs_does_not_hold_up_another_partition,
                                  an_attempt_is_in_the_history_while_no_coordinator_responds,
                                  nothing_is_sent_while_no_process_is_held_up};
    unit_add(tc, tests, ARRAY_LEN(tests), 0);
    return unit_run(suite_create("stand-ins"), tc);
}
