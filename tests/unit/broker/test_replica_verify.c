/* Broken invariants of a replica and of a tiered leader are caught, and failures break none. */
#include "broker/replica/verify.h"

#include "broker/replica/log/cut.h"
#include "broker/replica/log/job.h"
#include "broker/tiered/private.h"
#include "tests/unit/broker/test_bucket.h"
#include "tests/unit/broker/test_tiered_replica.h"
#include "tests/unit/unit.h"

enum { END = 10 };

static struct bucket bucket;

static void follow(void)
{
    store = bucket_backend(&bucket);
    start(NULL);
    replicate_to(END, FIRST_EPOCH);
}

/* It has sent its first pointer. */
static struct tiered_leader *lead(void)
{
    follow();
    elect(FIXTURE_ME);
    FIXTURE_UNTIL(&f, f.r->remote->committing);
    return f.r->remote->leader;
}

static void end(void)
{
    stop();
    bucket_fini(&bucket);
}

static void run_operation(void)
{
    replicate_to(END + 1, FIRST_EPOCH);
#ifndef CRAFT_VERIFY
    replica_verify(f.r);
#endif
}

static void run_check(struct tiered_leader *leader)
{
    tiered_leader_wake(leader);
    FIXTURE_UNTIL(&f, list_empty(&leader->in_awake));
#ifndef CRAFT_VERIFY
    tiered_leader_verify(leader);
#endif
}

START_TEST(a_local_start_that_the_log_lacks_aborts)
{
    follow();
    replica_note_local_start(f.r, 1);
    f.r->part.high_watermark = 1;
    run_operation();
}
END_TEST

START_TEST(a_follower_that_commits_a_pointer_aborts)
{
    follow();
    f.r->remote->committing = true;
    run_operation();
}
END_TEST

START_TEST(an_acknowledgement_that_waits_at_a_follower_aborts)
{
    struct replica_ack ack = {.required_offset = INT64_MAX};
    follow();
    list_add_tail(&f.r->waiting.acks, &ack.node);
    run_operation();
}
END_TEST

START_TEST(a_pointer_that_skips_a_version_aborts)
{
    struct tiered_leader *leader = lead();
    leader->changes.sent.pointer.version++;
    run_check(leader);
}
END_TEST

START_TEST(a_listing_without_a_sweep_aborts)
{
    struct tiered_leader *leader = lead();
    leader->sweep.listing = true;
    run_check(leader);
}
END_TEST

START_TEST(an_intact_follower_passes)
{
    follow();
    run_operation();
    end();
}
END_TEST

START_TEST(an_intact_leader_passes)
{
    struct tiered_leader *leader = lead();
    run_check(leader);
    ck_assert(leader->changes.awaited);
    end();
}
END_TEST

/* The records are gone, and the producer state cannot be read again. */
static void truncate_halfway(enum err e)
{
    follow();
    sim_disk_set_rule(f.disk, SIM_OP_LIST, 1, e, SIM_FOR_EVER);
    ck_assert(replica_cut(f.r, 2));
    FIXTURE_UNTIL(&f, f.r->job == NULL || !f.r->job->running);
    ck_assert(sim_disk_struck(f.disk));
    sim_disk_heal(f.disk);
}

START_TEST(a_log_that_is_truncated_halfway_is_never_online)
{
    truncate_halfway(ERR_IO);
    ck_assert(!f.r->dir->online);
    end();
}
END_TEST

/* A clean close would store incomplete producer state, which the next start would trust. */
START_TEST(a_stop_that_skips_the_retry_of_a_truncation_is_not_clean)
{
    truncate_halfway(ERR_BUSY);
    broker_tiered_stop(&f.broker);
    atomic_store(&f.broker.replicas->stopped, true);
    replica_job_again(f.r->job);
    broker_replicas_close(&f.broker);
    ck_assert(!hosted_logs_are_clean(f.r->dir));
    end();
}
END_TEST

UNIT_MAIN_ABORTS("replica_verify",
                 (a_local_start_that_the_log_lacks_aborts, a_follower_that_commits_a_pointer_aborts,
                  an_acknowledgement_that_waits_at_a_follower_aborts,
                  a_pointer_that_skips_a_version_aborts, a_listing_without_a_sweep_aborts),
                 an_intact_follower_passes, an_intact_leader_passes,
                 a_log_that_is_truncated_halfway_is_never_online,
                 a_stop_that_skips_the_retry_of_a_truncation_is_not_clean)
