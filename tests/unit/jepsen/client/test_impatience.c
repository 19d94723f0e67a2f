/* What impatient producers do, with librdkafka's mock of a cluster. */
#include "jepsen/client/impatience.h"

#include <librdkafka/rdkafka_mock.h>
#include <sys/mman.h>

#include "jepsen/client/queue_draw.h"
#include "jepsen/client/workloads.h"
#include "tests/unit/unit.h"

enum { NO_BROKER = -1, OPERATIONS_MAX = 100 };

static rd_kafka_t *owner;
static rd_kafka_mock_cluster_t *cluster;
static struct options options;
static struct program program;
static struct process process;

static void set_up(const struct workload *workload, bool is_patient, int index)
{
    char why[200];
    owner = rd_kafka_new(RD_KAFKA_PRODUCER, NULL, why, sizeof why);
    cluster = rd_kafka_mock_cluster_new(owner, 1);
    rd_kafka_mock_topic_create(cluster, "t0", PARTITIONS_PER_TOPIC, 1);
    options = (struct options){.bootstrap = rd_kafka_mock_cluster_bootstraps(cluster),
                               .idempotent = true,
                               .patient = is_patient,
                               .burst = 1,
                               .abort_one_in = 1,
                               .concurrency = 2,
                               .process_step = 2,
                               .producer = {.count = 1, .at = {{"message.timeout.ms", "300"}}}};
    program = (struct program){.options = &options};
    program.history.fd = memfd_create("history", MFD_CLOEXEC);
    pthread_mutex_init(&program.history.lock, NULL);
    keys_init(&program.keys, 1000, 0, 1);
    process = (struct process){.program = &program, .workload = workload, .index = index};
    prng_init(&process.random, 1);
    queue_open(&process);
    struct queue *queue = process.clients;
    queue->closes_ns = INT64_MAX;
}

static void tear_down(void)
{
    queue_close(&process);
    process_fini(&process);
    rd_kafka_mock_cluster_destroy(cluster);
    rd_kafka_destroy(owner);
}

/* Returns whether the clients may go on. */
static bool send_to(int key, int count)
{
    struct queue *queue = process.clients;
    for (queue->count = 0; queue->count < count; queue->count++) {
        queue->steps[queue->count] = queue_draw_send(&process, key);
    }
    return queue_operate(&process);
}

START_TEST(an_abort_waits_for_no_report_and_the_same_sends_follow)
{
    set_up(&workload_txn, false, 0);
    struct queue *queue = process.clients;
    rd_kafka_mock_partition_set_leader(cluster, "t0", 1, NO_BROKER);
    for (int i = 0; !queue->repeats; i++) {
        ck_assert_int_lt(i, OPERATIONS_MAX);
        ck_assert(send_to(1, 2));
    }
    ck_assert_int_eq(queue->ended, OP_FAIL);
    ck_assert(queue->sends[1].reported && !queue->steps[1].done);
    int64_t aborted = queue->steps[1].value;
    queue_draw(&process, TXN_STEPS_MAX);
    ck_assert_int_eq(queue->count, 2);
    ck_assert(queue->steps[0].send && queue->steps[0].key == 1);
    ck_assert(queue->steps[1].send && queue->steps[1].key == 1);
    ck_assert_int_gt(queue->steps[0].value, aborted);
    tear_down();
}
END_TEST

START_TEST(a_commit_without_a_flush_has_the_offsets_of_the_reports)
{
    set_up(&workload_txn, false, 0);
    options.abort_one_in = INT64_MAX;
    options.producer.count = 0;
    process_crash(&process);
    struct queue *queue = process.clients;
    queue->closes_ns = INT64_MAX;
    for (int i = 0; !queue->sends[1].reported || queue->repeats; i++) {
        ck_assert_int_lt(i, OPERATIONS_MAX);
        queue->sends[1].reported = false;
        ck_assert(send_to(0, 2));
    }
    ck_assert_int_eq(queue->ended, OP_OK);
    ck_assert(queue->steps[0].done && queue->steps[1].done);
    ck_assert_int_eq(queue->steps[1].offset, queue->steps[0].offset + 1);
    tear_down();
}
END_TEST

static bool survives_a_timeout(bool is_patient)
{
    set_up(&workload_append, is_patient, 0);
    rd_kafka_mock_partition_set_leader(cluster, "t0", 1, NO_BROKER);
    ck_assert(!send_to(1, 1));
    void *survivor = process.survivor;
    process_crash(&process);
    struct queue *queue = process.clients;
    ck_assert(survivor == NULL || queue->producer == survivor);
    tear_down();
    return survivor != NULL;
}

START_TEST(a_producer_goes_on_after_a_timeout_unless_it_is_patient)
{
    ck_assert(survives_a_timeout(false));
    ck_assert(!survives_a_timeout(true));
}
END_TEST

START_TEST(a_producer_pipelines_and_is_closed_with_its_sends_open)
{
    set_up(&workload_append, false, 1);
    struct queue *queue = process.clients;
    ck_assert_int_gt(queue->burst, 1);
    queue->closes_ns = 0;
    ck_assert(!send_to(0, 2));
    ck_assert_int_eq(queue->ended, OP_INFO);
    ck_assert_ptr_null(process.survivor);
    tear_down();
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("impatience");
    tcase_set_timeout(tc, 60);
    const TTest *const tests[] = {an_abort_waits_for_no_report_and_the_same_sends_follow,
                                  a_commit_without_a_flush_has_the_offsets_of_the_reports,
                                  a_producer_goes_on_after_a_timeout_unless_it_is_patient,
                                  a_producer_pipelines_and_is_closed_with_its_sends_open};
    unit_add(tc, tests, ARRAY_LEN(tests), 0);
    return unit_run(suite_create("impatience"), tc);
}
