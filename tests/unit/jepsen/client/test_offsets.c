/* The workload `offsets` while a coordinator moves, on librdkafka's mock cluster. */
#include "jepsen/client/register.h"

#include <librdkafka/rdkafka_mock.h>
#include <stdio.h>
#include <unistd.h>

#include "jepsen/client/workloads.h"
#include "tests/unit/unit.h"

enum { OFFSET_COMMIT = 8, OFFSET_FETCH = 9, REFUSALS = 1000, DEADLINE_S = 20 };

struct fixture {
    rd_kafka_t *owner;
    rd_kafka_mock_cluster_t *cluster;
    FILE *history; /* the read end of a pipe */
    struct options options;
    struct program program;
    struct process process;
};

static struct fixture *set_up(void)
{
    static struct fixture f;
    int ends[2];
    ck_assert_int_eq(pipe(ends), 0);
    f.history = fdopen(ends[0], "r");
    f.owner = kafka_start(RD_KAFKA_PRODUCER, rd_kafka_conf_new());
    f.cluster = rd_kafka_mock_cluster_new(f.owner, 2);
    rd_kafka_mock_topic_create(f.cluster, "offsets", 1, 1);
    rd_kafka_mock_topic_create(f.cluster, "fence-0", 1, 1);
    f.options = (struct options){.bootstrap = rd_kafka_mock_cluster_bootstraps(f.cluster),
                                 .concurrency = 1,
                                 .process_step = 1};
    f.program.options = &f.options;
    f.program.history = (struct history){ends[1], clock_ns(), PTHREAD_MUTEX_INITIALIZER};
    f.program.final_ns = clock_ns() + DEADLINE_S * (int64_t)1000000000;
    f.process = (struct process){.program = &f.program, .workload = workload_find("offsets")};
    f.process.workload->open(&f.process);
    return &f;
}

static void tear_down(struct fixture *f)
{
    f->process.workload->close(&f->process);
    buf_fini(&f->process.line);
    buf_fini(&f->process.value);
    buf_fini(&f->process.more);
    rd_kafka_mock_cluster_destroy(f->cluster);
    rd_kafka_destroy(f->owner);
    close(f->program.history.fd);
    fclose(f->history);
}

START_TEST(a_fetch_from_a_former_coordinator_fails)
{
    struct fixture *f = set_up();
    const struct registers *registers = f->process.clients;
    rd_kafka_mock_push_request_errors(f->cluster, OFFSET_FETCH, 1,
                                      RD_KAFKA_RESP_ERR_NOT_COORDINATOR);
    struct place place = {.topic = "offsets"};
    ck_assert_int_eq(admin_committed(registers->client, "g0", &place, 1).err,
                     RD_KAFKA_RESP_ERR_NOT_COORDINATOR);
    tear_down(f);
}
END_TEST

static void *move_after_first_failure(void *arg)
{
    struct fixture *f = arg;
    char line[512];
    while (fgets(line, sizeof line, f->history) != NULL && strstr(line, ":type :fail") == NULL) {
    }
    rd_kafka_mock_coordinator_set(f->cluster, "group", "g0", 2);
    return NULL;
}

START_TEST(final_reads_follow_the_coordinator)
{
    struct fixture *f = set_up();
    for (int key = 0; key < 20; key++) {
        char group[NAME_SIZE];
        rd_kafka_mock_coordinator_set(f->cluster, "group", name_format(group, "g%d", key),
                                      key == 0 ? 1 : 2);
    }
    for (int i = 0; i < REFUSALS; i++) {
        rd_kafka_mock_broker_push_request_error_rtts(f->cluster, 1, OFFSET_COMMIT, 1,
                                                     RD_KAFKA_RESP_ERR_NOT_COORDINATOR, 0);
    }
    pthread_t mover;
    ck_assert_int_eq(pthread_create(&mover, NULL, move_after_first_failure, f), 0);
    ck_assert(f->process.workload->final(&f->process));
    pthread_join(mover, NULL);
    tear_down(f);
}
END_TEST

UNIT_MAIN("offsets", a_fetch_from_a_former_coordinator_fails, final_reads_follow_the_coordinator)
