/* The findings about a mirror, none of which blames a node or keeps one from stopping. */
#include "health/mirrors.h"
#include "tests/unit/health/site.h"

static struct site s;
static struct health_mirror mirror;
static struct wire_describe_mirror_response status;
static struct wire_mirror_topic topics[2];
static struct wire_mirror_partition partitions[2][2];

static void init(enum metadata_mirror_state state)
{
    site_init(&s, SEPARATE);
    memset(partitions, 0, sizeof partitions);
    for (int i = 0; i < 2; i++) {
        topics[i] = (struct wire_mirror_topic){.name = slice_str(i == 0 ? "a" : "b"),
                                               .is_covered = true,
                                               .partitions = partitions[i],
                                               .partitions_count = 2};
    }
    status = (struct wire_describe_mirror_response){.state = (int8_t)state,
                                                    .now_ms = NOW_MS,
                                                    .checkpoint_ms = NOW_MS,
                                                    .options.checkpoint_interval_ms = 10000,
                                                    .has_progress = true,
                                                    .lag = 7,
                                                    .topics = topics,
                                                    .topics_count = 2};
    mirror = (struct health_mirror){.name = slice_str("dr"), .status = &status};
    s.facts.mirrors = &mirror;
    s.facts.mirror_count = 1;
}

/* The one finding about the mirror that is not ok; with HEALTH_OK there is none. */
static void expect(enum health_severity severity, const char *problem, const char *words)
{
    struct arena arena = {0};
    struct health_report report = {.arena = &arena};
    const char *said = "";
    health_evaluate(&s.facts, &report);
    ck_assert_uint_eq(report.count - health_count(&report, HEALTH_OK), severity != HEALTH_OK);
    for (size_t i = 0; i < report.count; i++) {
        const struct health_finding *f = &report.items[i];
        ck_assert_int_eq(f->node_count, 0);
        if (f->check == HEALTH_MIRROR && f->severity == severity) {
            ck_assert_pstr_eq(f->problem, problem);
            said = arena_printf(&arena, "%s: %s; %s", f->target, f->text,
                                f->advice == NULL ? "" : health_advice_line(f, &arena));
        }
    }
    ck_assert_msg(strstr(said, words) != NULL, "%s", said);
    ck_assert_int_eq(health_may_stop(&s.facts, 1, &arena).verdict, HEALTH_STOP_SAFE);
    arena_fini(&arena);
}

START_TEST(a_checkpoint_is_old_relative_to_its_interval)
{
    init(METADATA_MIRROR_MIRRORING);
    status.checkpoint_ms = NOW_MS - 90000;
    expect(HEALTH_OK, NULL, "dr: mirroring, lag 7, checkpoint age 90 s;");
    status.checkpoint_ms--;
    status.held_back_by = slice_str("a\033[2J\nb");
    expect(HEALTH_WARNING, "mirror_behind", "held back by: a?[2J?b;");
    status.state = METADATA_MIRROR_PAUSED;
    expect(HEALTH_WARNING, "mirror_behind", "craft mirror resume dr");
    status.options.checkpoint_interval_ms++;
    expect(HEALTH_OK, NULL, "paused");
}
END_TEST

START_TEST(a_mirror_without_a_checkpoint_or_a_coordinator_grows_old)
{
    init(METADATA_MIRROR_MIRRORING);
    status.checkpoint_ms = status.lag = -1;
    status.has_progress = topics[0].is_covered = false;
    expect(HEALTH_WARNING, "mirror_behind",
           "lag unknown, no checkpoint after 1000 s, held back by: its coordinator");
    status.since_ms = NOW_MS + 5000; /* by the controller's clock */
    expect(HEALTH_OK, NULL, "no checkpoint after 0 s");
}
END_TEST

START_TEST(what_a_new_checkpoint_leaves_out_is_named)
{
    init(METADATA_MIRROR_MIRRORING);
    topics[1].is_covered = false;
    partitions[1][0].failure = METADATA_MIRROR_COPY_INTERRUPTED;
    expect(HEALTH_WARNING, "mirror_incomplete", "not in the checkpoint yet, such as b");
    topics[1].problem = slice_str("denied");
    expect(HEALTH_WARNING, "mirror_incomplete", "not in the checkpoint, such as b: denied");
    partitions[1][1].failure = METADATA_MIRROR_TAIL_IN_THE_WAY;
    expect(HEALTH_ERROR, "mirror_failed",
           "alter dr --accept-loss; once the cause is gone: craft mirror resume dr;");
    partitions[1][1].failure = METADATA_MIRROR_DIVERGED;
    expect(HEALTH_ERROR, "mirror_failed", "(export those first): craft mirror recopy dr b");
    expect(HEALTH_ERROR, "mirror_failed", "b-1: the source has other records");
    ck_assert_int_eq(health_mirror_sums(&status).uncovered_topics, 1);

    init(METADATA_MIRROR_MIRRORING);
    partitions[0][1].skipped_to = partitions[1][0].skipped_to = 42;
    expect(HEALTH_WARNING, "mirror_skipped",
           "2 partitions before they were copied, such as a-1 below offset 42");

    init(METADATA_MIRROR_MIRRORING);
    partitions[1][0].kept_below = 42;
    expect(HEALTH_WARNING, NULL, "never mirrored, such as b-0");

    init(METADATA_MIRROR_MIRRORING);
    static struct wire_describe_mirror_response_omitted omitted;
    omitted.name = slice_str("c");
    omitted.reason = slice_str("it exists");
    status.omitted = &omitted;
    status.omitted_count = 1;
    expect(HEALTH_WARNING, "mirror_incomplete", "such as c: it exists");
}
END_TEST

START_TEST(a_stop_is_stuck_after_a_minute)
{
    init(METADATA_MIRROR_PROMOTING);
    status.promotion_awaits = slice_str("members");
    status.held_back_by = slice_str("no leader");
    status.checkpoint_ms = 0;
    status.since_ms = NOW_MS - 60000;
    expect(HEALTH_OK, NULL, "promoting");
    status.since_ms--;
    expect(HEALTH_ERROR, "mirror_stuck", "held back by: members; neither");
    status.state = METADATA_MIRROR_STOPPING;
    expect(HEALTH_ERROR, "mirror_stuck", "held back by: no leader; some partitions");
}
END_TEST

START_TEST(only_late_writes_count_once_it_has_stopped)
{
    init(METADATA_MIRROR_PAUSED);
    ck_assert(health_offset_is_mirrored(&s.facts, slice_str("g"), slice_str("b")));
    ck_assert(!health_offset_is_mirrored(&s.facts, slice_str("g"), slice_str("orders")));
    status.state = METADATA_MIRROR_STOPPED;
    ck_assert(!health_offset_is_mirrored(&s.facts, slice_str("g"), slice_str("b")));
    status.checkpoint_ms = 0;
    partitions[0][0].failure = METADATA_MIRROR_DIVERGED;
    expect(HEALTH_OK, NULL, "stopped");
    ck_assert_int_eq(health_mirror_sums(&status).failed.count, 0);
    status.late_records = 3;
    expect(HEALTH_WARNING, "mirror_late_writes", "3 offsets that were never copied");
}
END_TEST

START_TEST(the_advice_for_a_full_standby_removes_what_retention_does_not_pass)
{
    struct wire_describe_log_dirs_response_results_topics_partitions size = {.partition_size = 9};
    struct wire_describe_log_dirs_response_results_topics topic = {
        .name = slice_str("b"), .partitions = &size, .partitions_count = 1};
    struct wire_describe_log_dirs_response_results dir = {
        .total_bytes = 9, .topics = &topic, .topics_count = 1};
    struct wire_describe_log_dirs_response dirs = {.results = &dir, .results_count = 1};
    static const char *const commands[] = {
        "craft mirror status dr", "craft mirror alter dr --accept-loss",
        "craft mirror alter dr --own-retention", "craft config set topic b retention.ms=MS"};
    static const size_t firsts[] = {0, 2, 3}; /* with a tail, without, and with its own retention */
    for (size_t i = 0; i < ARRAY_LEN(firsts); i++) {
        struct arena arena = {0};
        struct health_report report = {.arena = &arena};
        init(METADATA_MIRROR_MIRRORING);
        s.brokers[0].dirs = &dirs;
        partitions[1][0].kept_below = i == 0;
        status.options.own_retention = i == 2;
        health_evaluate(&s.facts, &report);
        size_t next = firsts[i];
        for (const struct health_finding *f = report.items; f < report.items + report.count; f++) {
            for (size_t k = 0; f->check == HEALTH_DISK && k < f->step_count; k++) {
                ck_assert_uint_lt(next, ARRAY_LEN(commands));
                ck_assert_str_eq(f->steps[k].command, commands[next++]);
            }
        }
        ck_assert_uint_eq(next, ARRAY_LEN(commands));
        arena_fini(&arena);
    }
    s.brokers[0].dirs = NULL;
}
END_TEST

START_TEST(a_mirror_that_was_not_described_is_not_called_well)
{
    init(METADATA_MIRROR_MIRRORING);
    mirror.status = NULL;
    mirror.error = ERR_TIMED_OUT;
    expect(HEALTH_UNCHECKED, NULL, err_text(ERR_TIMED_OUT));
    ck_assert(!health_offset_is_mirrored(&s.facts, slice_str("g"), slice_str("b")));
    mirror.error = ERR_RESOURCE_NOT_FOUND;
    expect(HEALTH_OK, NULL, "");
}
END_TEST

START_TEST(a_recopy_comes_first_only_if_it_loses_nothing)
{
    init(METADATA_MIRROR_MIRRORING);
    partitions[0][0].failure = METADATA_MIRROR_MISSED_COMPACTION;
    partitions[0][0].fork_offset = -1; /* the other partition was reversed */
    expect(HEALTH_ERROR, "mirror_failed", "--accept-loss; if nothing else helps");
    partitions[0][1].fork_offset = -1;
    expect(HEALTH_ERROR, "mirror_failed", "craft mirror recopy dr a; or go on");
    status.options.own_retention = 1;
    expect(HEALTH_ERROR, "mirror_failed", "--accept-loss; if nothing else helps");
}
END_TEST

UNIT_MAIN("mirrors", a_recopy_comes_first_only_if_it_loses_nothing,
          the_advice_for_a_full_standby_removes_what_retention_does_not_pass,
          a_checkpoint_is_old_relative_to_its_interval,
          a_mirror_without_a_checkpoint_or_a_coordinator_grows_old,
          what_a_new_checkpoint_leaves_out_is_named, a_stop_is_stuck_after_a_minute,
          only_late_writes_count_once_it_has_stopped,
          a_mirror_that_was_not_described_is_not_called_well)
