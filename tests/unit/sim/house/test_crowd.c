/* Two hundred brokers and three real controllers: a broker that holds many partitions dies, and
 * then the active controller. All is over within a second each of simulated time (network, disks,
 * timers).
 *
 * `make test` runs it with a few hundred partitions a broker; CRAFT_PARTITIONS=30000 says another
 * number, as `make bench-crowd` does: with 30,000 they are 2,000,000 in all. In that benchmark the
 * second also includes the processor time of all nodes together, unless CRAFT_SIZE is small. */
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "tests/bench/size.h"
#include "tests/lib/crowd.h"

enum {
    BROKERS = 200,
    REPLICAS = 3,
    PARTITIONS = 300, /* of a broker */
    PARTITIONS_MAX = 1000 * 1000,
    TOPIC_PARTITIONS = 10000,
    SESSION_US = 9 * HOUSE_SECOND_US,
    LIMIT_US = HOUSE_SECOND_US,
};

static int32_t partitions_wanted(void)
{
    const char *text = getenv("CRAFT_PARTITIONS");
    long each = text == NULL ? PARTITIONS : strtol(text, NULL, 10);
    ck_assert(each > 0 && each <= PARTITIONS_MAX);
    return (int32_t)(each * BROKERS / REPLICAS);
}

/* ---- time: what is simulated, and what this process has worked ---- */

struct moment {
    int64_t simulated_us;
    int64_t worked_us;
};

static struct moment now(const struct house *w)
{
    struct timespec ts;
    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &ts);
    return (struct moment){sim_net_now_us(w->net),
                           (int64_t)ts.tv_sec * 1000000 + ts.tv_nsec / 1000};
}

static void judge(const struct house *w, struct moment since, const char *what)
{
    struct moment end = now(w);
    int64_t simulated_us = end.simulated_us - since.simulated_us;
    int64_t worked_us = end.worked_us - since.worked_us;
    printf("%-50s %6.1f ms simulated, %6.1f ms of CPU\n", what, (double)simulated_us / 1000,
           (double)worked_us / 1000);
    fflush(stdout); /* what fails does not return */
    bool is_benchmark = getenv("CRAFT_PARTITIONS") != NULL && !bench_is_small();
    ck_assert_int_le(simulated_us + (is_benchmark ? worked_us : 0), LIMIT_US);
}

/* ---- topics ---- */

static void on_created(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)raw;
    const struct wire_create_topics_response *answer = response;
    ck_assert_int_eq(e, ERR_NONE);
    ck_assert_int_eq(answer->topics[0].error_code, 0);
    *(bool *)arg = true;
}

static void create_topic(struct house *w, int number, int32_t partitions)
{
    char name[16];
    bool created = false;
    snprintf(name, sizeof name, "t%d", number);
    struct wire_create_topics_request_topics topic = {
        .name = slice_str(name), .num_partitions = partitions, .replication_factor = REPLICAS};
    struct wire_create_topics_request request = {
        .topics = &topic, .topics_count = 1, .timeout_ms = 1}; /* nobody waits for the crowd */
    sim_host_enter(w->client_host);
    struct net_client *client = net_client_new(
        w->client_loop, &(struct net_client_options){.host = sim_host_name(house_active(w)->host),
                                                     .port = HOUSE_CONTROLLER_PORT});
    net_call(client, &(struct net_call_args){.api = WIRE_API_CREATE_TOPICS,
                                             .version = 7,
                                             .request = &request,
                                             .timeout_ms = HOUSE_CALL_MS,
                                             .done = on_created,
                                             .arg = &created});
    sim_host_leave();
    HOUSE_UNTIL(w, 10, created);
    sim_host_enter(w->client_host);
    net_client_free(client);
    sim_host_leave();
}

static int create_topics(struct house *w, int32_t partitions)
{
    int count = 0;
    for (; partitions > 0; partitions -= TOPIC_PARTITIONS) {
        create_topic(w, count++, partitions < TOPIC_PARTITIONS ? partitions : TOPIC_PARTITIONS);
    }
    return count;
}

/* ---- what the active controller has committed ---- */

static const struct metadata_image *image_of(struct house *w)
{
    return controller_server_image(house_active(w)->controller);
}

static size_t led_by(const struct metadata_image *image, int32_t broker)
{
    struct metadata_partition_iter it = metadata_partition_set(image, METADATA_SET_BROKER(broker));
    const struct metadata_partition *p;
    size_t count = 0;
    while ((p = metadata_partition_set_next(&it)) != NULL) {
        count += p->leader == broker;
    }
    return count;
}

/* Runs on until the broker leads nothing. */
static void until_replaced(struct house *w, int32_t broker)
{
    const struct metadata_image *seen = NULL;
    while (seen != image_of(w)) {
        seen = image_of(w);
        if (led_by(seen, broker) == 0) {
            return;
        }
        HOUSE_UNTIL(w, 1, seen != image_of(w));
    }
}

START_TEST(many_partitions_have_new_leaders_within_a_second)
{
    struct house w;
    struct crowd c;
    house_init(&w, 1, 3, 0);
    crowd_init(&c, &w, BROKERS);
    HOUSE_UNTIL(&w, 30, crowd_serves(&c));
    int32_t partitions = partitions_wanted();
    int topics = create_topics(&w, partitions);
    house_run_for(&w, HOUSE_SECOND_US);

    struct crowd_broker *dead = &c.brokers[BROKERS / 2];
    size_t held = metadata_partition_set_count(image_of(&w), METADATA_SET_BROKER(dead->id));
    printf("%d brokers, %d partitions; the one that dies has %zu and leads %zu\n", BROKERS,
           partitions, held, led_by(image_of(&w), dead->id));
    ck_assert_uint_gt(led_by(image_of(&w), dead->id), 0);
    crowd_broker_dies(dead);
    sim_net_run_until(w.net, dead->sent_us + SESSION_US);
    struct moment ended = now(&w);
    until_replaced(&w, dead->id);
    judge(&w, ended, "all of them have new leaders");
    ck_assert_uint_eq(metadata_partition_set_count(image_of(&w), METADATA_SET_NO_LEADER), 0);

    house_run_for(&w, HOUSE_SECOND_US); /* the others have all that, too */
    house_node_crash(house_active(&w), SIM_CRASH_KILL);
    struct moment killed = now(&w);
    HOUSE_UNTIL(&w, 10, house_active(&w) != NULL);
    create_topic(&w, topics, 1);
    judge(&w, killed, "another controller has taken over, and written");
    crowd_fini(&c);
    house_fini(&w);
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("crowd");
    tcase_set_timeout(tc, 600);
    tcase_add_test(tc, many_partitions_have_new_leaders_within_a_second);
    return unit_run(suite_create("crowd"), tc);
}
