/* For how long a leader takes a silent replica outside its ISR for a possible successor. */
#include "broker/replica/log/authority.h"

#include "tests/unit/broker/test_replica_fixture.h"
#include "tests/unit/unit.h"

enum { SESSION_MS = 3600000 };

static struct replica_fixture f;

/* The other broker runs, and has left the ISR. */
static void start_alone(bool is_eligible)
{
    static const int32_t me = FIXTURE_ME;
    static const int32_t other = FIXTURE_OTHER;
    const struct uuid dirs[] = {fixture_dir, {9, 9000}};
    fixture_start(&f, FIXTURE_ME, "broker.session.timeout.ms=3600000");
    struct metadata_record broker = {.type = METADATA_RECORD_REGISTER_BROKER,
                                     .register_broker = {.broker_id = other}};
    struct metadata_record shrunk = {.type = METADATA_RECORD_PARTITION,
                                     .partition = metadata_partition_unpack(replica_in_image(f.r))};
    shrunk.partition.topic_id = fixture_topic;
    shrunk.partition.directories.items = dirs;
    shrunk.partition.directories.count = ARRAY_LEN(dirs);
    shrunk.partition.partition_epoch++;
    shrunk.partition.isr = (struct metadata_ids){&me, 1};
    shrunk.partition.elr = (struct metadata_ids){&other, is_eligible};
    const struct metadata_image *before = f.broker.image;
    struct metadata_delta *delta = metadata_delta_begin(before);
    ck_assert_int_eq(metadata_delta_replay(delta, 2, &broker), ERR_NONE);
    ck_assert_int_eq(metadata_delta_replay(delta, 3, &shrunk), ERR_NONE);
    f.broker.image = metadata_delta_finish(delta);
    broker_replicas_apply(&f.broker, before, f.broker.image);
    metadata_image_unref(before);
    fixture_settle(&f);
}

static bool may_have_successor_after(int64_t ms)
{
    f.r->successor_due_ms -= ms;
    return replica_may_have_successor(f.r);
}

START_TEST(an_eligible_replica_delays_a_client_by_one_session)
{
    start_alone(true);
    ck_assert(replica_may_have_successor(f.r));
    ck_assert(may_have_successor_after(SESSION_MS / 2));
    ck_assert(!may_have_successor_after(SESSION_MS / 2));
    ck_assert(!may_have_successor_after(SESSION_MS / 2));
    ck_assert(may_have_successor_after(SESSION_MS / 2)); /* it may have been elected since */
    fixture_stop(&f);
}
END_TEST

START_TEST(the_delay_does_not_end_without_a_session)
{
    start_alone(true);
    ck_assert(replica_may_have_successor(f.r));
    f.broker.session_until_ms = 0;
    ck_assert(may_have_successor_after(SESSION_MS));
    fixture_stop(&f);
}
END_TEST

START_TEST(another_replica_counts_only_once_it_is_proposed)
{
    start_alone(false);
    ck_assert(!replica_may_have_successor(f.r));
    f.r->part.proposal.isr[0] = FIXTURE_ME;
    f.r->part.proposal.isr[1] = FIXTURE_OTHER;
    f.r->part.proposal.isr_count = 2;
    f.r->part.proposal_in_flight = true;
    ck_assert(replica_may_have_successor(f.r));
    fixture_stop(&f);
}
END_TEST

UNIT_MAIN("authority", an_eligible_replica_delays_a_client_by_one_session,
          the_delay_does_not_end_without_a_session, another_replica_counts_only_once_it_is_proposed)
