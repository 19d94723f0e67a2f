/* What a broker makes of the metadata that it is told: a hosted partition behind the publisher. */
#include "tests/unit/broker/test_replica_fixture.h"

#include "broker/coordinator/groups.h"
#include "broker/coordinator/share_states.h"
#include "broker/coordinator/txns.h"
#include "broker/link/producer_ids.h"
#include "broker/link/assign.h"
#include "broker/link/lifecycle.h"
#include "broker/publish.h"
#include "daemon/front/front.h"
#include "raft/node/node.h"
#include "tests/unit/unit.h"

/* The fixture's broker leads its partition and takes what is committed from now on. */
struct told {
    struct replica_fixture f;
    struct daemon_front front; /* a server without listeners, and its revoker */
    int64_t next_offset;
};

static void note_published(void *arg)
{
    *(bool *)arg = true;
}

/* One batch a record. */
static void commit(struct told *t, const struct metadata_record *record)
{
    struct buf value = {0};
    metadata_record_encode(record, &value);
    struct slice values[] = {buf_slice(&value)};
    struct node_batch batch = {.base_offset = t->next_offset,
                               .last_offset = t->next_offset,
                               .epoch = 1,
                               .record_values = values,
                               .count = 1};
    t->next_offset++;
    broker_publisher_commit(t->f.broker.publisher, &batch);
    buf_fini(&value);
}

/* Until what was committed is published. */
static void turn(struct told *t)
{
    enum { TURNS_MAX = 100 };
    const struct metadata_image *last = broker_publisher_image(t->f.broker.publisher);
    for (int i = 0; t->f.broker.image != last; i++) {
        ck_assert_int_lt(i, TURNS_MAX);
        net_loop_step(t->f.broker.loop, 1);
    }
}

static void commit_min_isr(struct told *t, const char *value)
{
    commit(t, &(struct metadata_record){.type = METADATA_RECORD_CONFIG,
                                        .config = {METADATA_CONFIG_TOPIC, slice_str("t"),
                                                   slice_str("min.insync.replicas"),
                                                   slice_str(value)}});
}

static void commit_isr(struct told *t, const int32_t *ids, size_t count)
{
    struct metadata_record change = {.type = METADATA_RECORD_PARTITION_CHANGE,
                                     .partition_change =
                                         METADATA_PARTITION_CHANGE(fixture_topic, 0)};
    change.partition_change.has_isr = true;
    change.partition_change.isr = (struct metadata_ids){ids, count};
    commit(t, &change);
}

static void tell_topic(struct told *t)
{
    static const int32_t replicas[] = {FIXTURE_ME, FIXTURE_OTHER};
    commit(t, &(struct metadata_record){.type = METADATA_RECORD_TOPIC,
                                        .topic = {slice_str("t"), fixture_topic}});
    commit(t, &(struct metadata_record){.type = METADATA_RECORD_PARTITION,
                                        .partition = {.topic_id = fixture_topic,
                                                      .replicas = {replicas, 2},
                                                      .isr = {replicas, 2},
                                                      .leader = FIXTURE_ME,
                                                      .leader_epoch = FIXTURE_EPOCH}});
}

static void start(struct told *t)
{
    struct broker *b = &t->f.broker;
    bool published = false;
    *t = (struct told){0};
    fixture_start(&t->f, FIXTURE_ME, NULL);
    const struct metadata_image *before = b->image;
    metadata_supported_init(&b->supported);
    b->assign = broker_assign_new(b);
    b->lifecycle = broker_lifecycle_new(b);
    b->groups = broker_groups_new(b);
    b->producer_ids = broker_producer_ids_new(b);
    b->txns = broker_txns_new(b);
    b->share_states = broker_share_states_new(b);
    t->front.server = net_server_new(&(struct net_server_options){.log = b->log});
    t->front.revoker = daemon_revoker_new(
        &(struct daemon_revoker_options){.loop = b->loop, .server = t->front.server});
    b->front = &t->front;
    b->publisher = broker_publisher_new(b);
    metadata_image_unref(b->image);
    b->image = before;
    tell_topic(t);
    broker_publisher_open(b->publisher, note_published, &published);
    turn(t);
    ck_assert(published);
}

static void stop(struct told *t)
{
    struct broker *b = &t->f.broker;
    const struct metadata_image *image = metadata_image_ref(b->image);
    broker_publisher_free(b->publisher);
    b->image = image;
    daemon_revoker_free(t->front.revoker);
    net_server_free(t->front.server);
    broker_txns_free(b->txns);
    broker_producer_ids_free(b->producer_ids);
    broker_share_states_free(b->share_states);
    broker_groups_free(b->groups);
    broker_lifecycle_free(b->lifecycle);
    broker_assign_free(b->assign);
    fixture_stop(&t->f);
}

/* Who is alone in the ISR acknowledges nothing that the others lack, as soon as two are asked for:
 * one of them may be elected. */
START_TEST(an_isr_counts_by_the_settings_of_its_image)
{
    struct told t;
    int64_t offset;
    start(&t);
    ck_assert_int_eq(fixture_produce(&t.f, 0, 3, &offset), ERR_NONE);
    ck_assert_int_eq(t.f.r->part.high_watermark, 0);
    commit_min_isr(&t, "2");
    commit_isr(&t, (int32_t[]){FIXTURE_ME}, 1);
    turn(&t);
    ck_assert_int_eq(t.f.r->part.state.isr_count, 1);
    ck_assert_int_eq(t.f.r->part.high_watermark, 0);
    commit_min_isr(&t, "1");
    turn(&t);
    ck_assert_int_eq(t.f.r->part.high_watermark, 3);
    stop(&t);
}
END_TEST

/* The other leads with all that was acknowledged; who has led until now must not acknowledge more
 * because one is enough in the end. */
START_TEST(a_deposed_leader_acknowledges_nothing_by_newer_settings)
{
    struct told t;
    int64_t offset;
    start(&t);
    commit_min_isr(&t, "2");
    commit_isr(&t, (int32_t[]){FIXTURE_ME}, 1);
    turn(&t);
    ck_assert_int_eq(fixture_produce(&t.f, 0, 3, &offset), ERR_NONE);
    struct metadata_record elected = {.type = METADATA_RECORD_PARTITION_CHANGE,
                                      .partition_change =
                                          METADATA_PARTITION_CHANGE(fixture_topic, 0)};
    elected.partition_change.has_isr = true;
    elected.partition_change.isr = (struct metadata_ids){(int32_t[]){FIXTURE_OTHER}, 1};
    elected.partition_change.leader = FIXTURE_OTHER;
    commit(&t, &elected);
    commit_min_isr(&t, "1");
    turn(&t);
    ck_assert_int_eq(t.f.r->part.role, PARTITION_ROLE_FOLLOWER);
    ck_assert_int_eq(t.f.r->part.high_watermark, 0);
    stop(&t);
}
END_TEST

UNIT_MAIN("publish", an_isr_counts_by_the_settings_of_its_image,
          a_deposed_leader_acknowledges_nothing_by_newer_settings)
