/* What a coordinator makes of a survey: checkpoints, promotions, groups' offsets and ACLs. */
#include "tests/unit/unit.h"

#include "base/text.h"
#include "broker/mirror/acls.h"
#include "broker/mirror/describe.h"
#include "broker/mirror/offsets.h"
#include "proto/kafka/share_finished.h"
#include "broker/mirror/rules.h"
#include "broker/mirror/survey_steps.h"
#include "metadata/features/supported.h"
#include "metadata/image/delta.h"

enum { NONE = -1, END = 100, START = 5 };

static const struct uuid mirror_id = {9, 9};
static const struct uuid topic_id = {1, 1};
static struct metadata_image *image;
static struct mirror_view *view;
static struct wire_mirror_progress *progress; /* of orders-0, which has all up to END */

static void replay(struct metadata_record record)
{
    struct metadata_delta *delta = metadata_delta_begin(image);
    ck_assert_int_eq(metadata_delta_replay(delta, 0, &record), ERR_NONE);
    metadata_image_unref(image);
    image = metadata_delta_finish(delta);
}

static void add_topic(const char *name, struct uuid id)
{
    struct metadata_ids one = {(const int32_t[]){1}, 1};
    replay((struct metadata_record){METADATA_RECORD_TOPIC, .topic = {slice_str(name), id}});
    replay((struct metadata_record){
        METADATA_RECORD_PARTITION,
        .partition = {.topic_id = id, .replicas = one, .isr = one, .leader = 1}});
}

static void look(void)
{
    mirror_view_free(view);
    view = mirror_view_new(image, metadata_mirror(image, mirror_id));
    progress = ((struct mirror_topic *)map_get(&view->topics, slice_str("orders")))->progress;
    *progress = (struct wire_mirror_progress){.log_start_offset = START,
                                              .last_stable_offset = END,
                                              .high_watermark = END,
                                              .synced_offset = END,
                                              .log_end_offset = END,
                                              .is_valid = true};
}

static void set_covered(bool is_covered)
{
    replay((struct metadata_record){
        METADATA_RECORD_MIRRORED_TOPIC,
        .mirrored_topic = {topic_id, mirror_id, .is_covered = is_covered}});
}

static void set_up(int32_t state)
{
    metadata_image_unref(image);
    image = metadata_image_new(slice_str("here"));
    replay((struct metadata_record){METADATA_RECORD_FEATURE_LEVEL,
                                    .feature_level = {slice_str(METADATA_MIRROR_FEATURE), 1}});
    replay(
        (struct metadata_record){METADATA_RECORD_MIRROR, .mirror = {.id = mirror_id,
                                                                    .state = state,
                                                                    .topics = slice_str("orders"),
                                                                    .groups = slice_str("g.*")}});
    add_topic("__consumer_offsets", (struct uuid){2, 2});
    add_topic("orders", topic_id);
    set_covered(true);
    look();
}

static void put_offset(struct mirror_groups *groups, int64_t offset, bool is_mirrored,
                       bool is_subscribed)
{
    if (offset != NONE) {
        mirror_groups_put(groups, mirror_groups_add(groups, slice_str("g")),
                          (struct mirror_offset){slice_str("orders"), 0, offset, SLICE_NULL,
                                                 is_mirrored, is_subscribed,
                                                 .is_local_share = false});
    }
}

static struct mirror_survey *survey_with(int64_t group_offset)
{
    struct mirror_survey *s =
        mirror_survey_new(&(struct mirror_survey_options){.image = image, .mirror = view->mirror});
    struct mirror_source_topic *topic = ARENA_NEW(&s->arena, struct mirror_source_topic);
    *topic = (struct mirror_source_topic){
        .name = slice_str("orders"),
        .partitions = ARENA_NEW(&s->arena, struct mirror_source_partition),
        .partition_count = 1,
        .settings = ARENA_NEW(&s->arena, struct wire_mirror_setting)};
    *topic->partitions = (struct mirror_source_partition){1, 0, END, END, WIRE_WRITERS_NONE, START};
    map_put(&s->topics, topic->name, topic);
    s->is_craft = true;
    put_offset(&s->groups, group_offset, false, false);
    return s;
}

static bool is_reached(const struct mirror_survey *survey)
{
    struct mirror_problem why = {0};
    mirror_judge_checkpoint(view, survey, survey, false, &why);
    return !mirror_has_problem(&why);
}

START_TEST(each_obstacle_holds_back_a_checkpoint_or_a_promotion)
{
    enum {
        FLAW,
        TOPIC_FLAW,
        OPEN_TXN,
        DOUBT,
        NEW_EPOCH,
        NO_LEADER,
        SETTING, /* and only a promotion: */
        UNREPLICATED,
        UNSYNCED,
        UNFROZEN,
        MEMBERS,
        NOTHING
    };
    for (int obstacle = 0; obstacle <= NOTHING; obstacle++) {
        set_up(METADATA_MIRROR_PROMOTING);
        struct mirror_survey *s = survey_with(50);
        struct mirror_source_topic *topic = map_get(&s->topics, slice_str("orders"));
        struct mirror_problem why = {0};
        mirror_note(&s->flaw, "%s", obstacle == FLAW ? "a broker is away" : "");
        topic->flaw = obstacle == TOPIC_FLAW ? "no leader" : NULL;
        progress->last_stable_offset -= obstacle == OPEN_TXN;
        progress->is_valid = obstacle != DOUBT;
        topic->partitions->epoch = obstacle == NEW_EPOCH;
        progress->leader_epoch -= obstacle == NO_LEADER;
        *topic->settings =
            (struct wire_mirror_setting){slice_str("cleanup.policy"), slice_str("delete")};
        topic->setting_count = obstacle == SETTING;
        topic->partitions->log_end += obstacle == UNREPLICATED;
        progress->synced_offset -= obstacle == UNSYNCED;
        topic->partitions->writers =
            obstacle == UNFROZEN ? WIRE_WRITERS_CLIENTS : WIRE_WRITERS_NONE;
        mirror_groups_add(&s->groups, slice_str("g"))->has_members = obstacle == MEMBERS;
        mirror_judge_promotion(view, s, &why);
        ck_assert_msg(is_reached(s) == (obstacle >= UNREPLICATED), "%d", obstacle);
        ck_assert_msg((is_reached(s) && !mirror_has_problem(&why)) == (obstacle == NOTHING), "%d",
                      obstacle);
        mirror_survey_free(s);
    }
}
END_TEST

START_TEST(a_survey_from_before_a_skip_does_not_cover_the_topic)
{
    set_up(METADATA_MIRROR_MIRRORING);
    struct mirror_survey *before = survey_with(1);
    struct metadata_mirrored_partition p = metadata_mirrored_partition_new(topic_id, 0);
    p.skipped_to = START;
    replay((struct metadata_record){METADATA_RECORD_MIRRORED_PARTITION, .mirrored_partition = p});
    set_covered(false);
    look();
    struct mirror_survey *after = survey_with(START);
    ck_assert(!is_reached(before));
    ck_assert(is_reached(after));
    mirror_survey_free(before);
    mirror_survey_free(after);
}
END_TEST

START_TEST(an_offset_advances_only_with_a_checkpoint)
{
    static const struct {
        int64_t ours;
        int64_t checkpoint;
        int64_t latest;
        int64_t committed;
        bool is_local;
        bool is_subscribed;
    } cases[] = {
        {NONE, NONE, 80, .committed = START}, {NONE, 50, 80, .committed = 50},
        {20, NONE, 80, .committed = NONE},    {20, 50, 80, .committed = 50},
        {50, 50, 80, .committed = NONE},      {20, 50, NONE, .committed = 50},
        {20, NONE, NONE, .committed = NONE},  {20, NONE, 10, .committed = 10},
        {20, 50, 10, .committed = 10},        {20, 500, 500, .committed = END},
        {90, 50, 80, NONE, .is_local = true}, {20, 50, 80, NONE, .is_local = true},
        {90, 50, 80, NONE, true, true},
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        set_up(METADATA_MIRROR_MIRRORING);
        struct mirror_survey *reached = survey_with(cases[i].checkpoint);
        struct mirror_survey *latest = survey_with(cases[i].latest);
        struct mirror_groups out = {0};
        put_offset(&view->groups, cases[i].ours, !cases[i].is_local, cases[i].is_subscribed);
        ck_assert(is_reached(reached));
        mirror_offsets_plan(view, reached, latest, &out);
        const struct mirror_offset *o =
            mirror_groups_get(&out, slice_str("g"), slice_str("orders"), 0);
        ck_assert_msg((o == NULL ? NONE : o->offset) == cases[i].committed, "case %zu", i);
        mirror_groups_fini(&out);
        mirror_survey_free(reached);
        mirror_survey_free(latest);
    }
}
END_TEST

static struct slice finished_until(int64_t last, struct arena *arena)
{
    struct share_range range = {60, last, SHARE_ACKNOWLEDGED, 1};
    return share_finished_of(&(struct share_state){.ranges = &range, .ranges_count = last != NONE},
                             arena);
}

static struct mirror_survey *survey_of_queue(int64_t start, int64_t last)
{
    struct mirror_survey *s = survey_with(NONE);
    struct mirror_group *group = mirror_groups_add(&s->groups, slice_str("g"));
    group->is_share = true;
    if (start != NONE) {
        mirror_groups_put(&s->groups, group,
                          (struct mirror_offset){slice_str("orders"), 0, start,
                                                 .finished = finished_until(last, &s->arena)});
    }
    return s;
}

START_TEST(only_a_checkpoint_finishes_records_of_a_share_group)
{
    static const struct {
        int64_t checkpoint; /* its start offset, and its last finished one */
        int64_t checkpoint_last;
        int64_t latest;
        int64_t copied_last;
    } cases[] = {{50, 70, 50, 70},
                 {50, 70, 55, 70},
                 {50, 70, 10, NONE},
                 {NONE, NONE, START, NONE},
                 {50, 500, 50, END - 1}};
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        set_up(METADATA_MIRROR_MIRRORING);
        struct mirror_survey *reached =
            survey_of_queue(cases[i].checkpoint, cases[i].checkpoint_last);
        struct mirror_survey *latest = survey_of_queue(cases[i].latest, 90);
        struct mirror_groups out = {0};
        ck_assert(is_reached(reached));
        ck_assert(mirror_survey_digest(reached) != mirror_survey_digest(latest));
        mirror_offsets_plan(view, reached, latest, &out);
        const struct mirror_offset *o =
            mirror_groups_get(&out, slice_str("g"), slice_str("orders"), 0);
        ck_assert_msg(slice_cmp(o->finished, finished_until(cases[i].copied_last, &out.arena)) == 0,
                      "case %zu", i);
        mirror_groups_fini(&out);
        mirror_survey_free(reached);
        mirror_survey_free(latest);
    }
}
END_TEST

static void set_reversed(int64_t gap, bool is_covered)
{
    struct metadata_mirrored_partition p = metadata_mirrored_partition_new(topic_id, 0);
    p.fork_offset = 30;
    p.join_offset = 30 + gap;
    replay((struct metadata_record){METADATA_RECORD_MIRRORED_PARTITION, .mirrored_partition = p});
    set_covered(is_covered);
    look();
}

START_TEST(only_an_offset_that_the_source_had_and_proves_to_lack_is_deleted)
{
    enum {
        LOCAL,
        STILL_THERE,
        UNSELECTED,
        UNREAD,
        FLAW,
        TOPIC_FLAW,
        UNREACHED,
        LEFT_BY_FAILOVER,
        QUEUE_LEFT_BY_FAILOVER,
        QUEUE_SET_HERE,
        QUEUE_SET_AFTER_REVERSE,
        QUEUE_WITH_NAMESAKE,
        /* These are deleted: */ QUEUE_GONE,
        QUEUE_FROM_BEFORE,
        GONE,
        GONE_BEFORE_REVERSE,
        GONE_AFTER_FAILOVER,
        NOW_A_QUEUE,
        CASES
    };
    for (int i = 0; i < CASES; i++) {
        set_up(METADATA_MIRROR_MIRRORING);
        if (i == LEFT_BY_FAILOVER || i == QUEUE_LEFT_BY_FAILOVER || i >= GONE_AFTER_FAILOVER) {
            set_reversed(10, false);
        } else if (i == QUEUE_SET_AFTER_REVERSE || i == QUEUE_FROM_BEFORE ||
                   i == GONE_BEFORE_REVERSE) {
            set_reversed(0, i == QUEUE_SET_AFTER_REVERSE);
        }
        bool is_queue = i >= QUEUE_LEFT_BY_FAILOVER && i <= QUEUE_FROM_BEFORE;
        struct mirror_survey *before = survey_with(50);
        struct mirror_survey *latest = survey_with(i == STILL_THERE || i == NOW_A_QUEUE ? 9 : NONE);
        struct mirror_group *theirs =
            mirror_groups_add(&latest->groups, slice_str(i == UNSELECTED ? "other" : "g"));
        struct mirror_group *ours = mirror_groups_add(&view->groups, slice_str("g"));
        struct mirror_groups commits = {0};
        theirs->is_read = i != UNREAD;
        theirs->is_share = is_queue != (i == NOW_A_QUEUE || i == QUEUE_WITH_NAMESAKE);
        mirror_note(&latest->flaw, "%s", i == FLAW ? "a broker is away" : "");
        ((struct mirror_source_topic *)map_get(&latest->topics, slice_str("orders")))->flaw =
            i == TOPIC_FLAW ? "denied" : NULL;
        ours->is_share = mirror_groups_add(&before->groups, slice_str("g"))->is_share = is_queue;
        struct mirror_offset offset = {slice_str("orders"), .offset = is_queue ? -1 : 20,
                                       .is_mirrored = i != LOCAL && !is_queue};
        mirror_groups_put(&view->groups, ours, offset);
        progress->is_valid = i != UNREACHED;
        ck_assert(is_reached(before) == (i != UNREACHED));
        bool was_seen = i <= UNREACHED || i == QUEUE_GONE || i == GONE_AFTER_FAILOVER;
        ck_assert_msg(mirror_offset_is_deleted(view, was_seen ? before : NULL, latest, ours,
                                               &offset) == (i >= QUEUE_GONE),
                      "case %d", i);
        /* The older survey must not bring it back. */
        mirror_offsets_plan(view, before, latest, &commits);
        ck_assert(i != GONE || map_get(&commits.by_id, slice_str("g")) == NULL);
        mirror_groups_fini(&commits);
        mirror_survey_free(before);
        mirror_survey_free(latest);
    }
}
END_TEST

START_TEST(the_offset_of_an_added_partition_needs_no_consent_to_its_reset)
{
    for (int64_t offset = 0; offset <= 1; offset++) {
        set_up(METADATA_MIRROR_MIRRORING);
        struct mirror_survey *checkpoint = survey_with(NONE);
        struct mirror_survey *latest = survey_with(50);
        struct mirror_stop_report report = {0};
        put_offset(&view->groups, offset, false, false);
        mirror_stop_report_make(&(struct mirror_readings){view, &view->groups, latest, checkpoint},
                                &report);
        ck_assert_int_eq((int64_t)report.readers[true].count, offset);
        mirror_stop_report_fini(&report);
        mirror_survey_free(checkpoint);
        mirror_survey_free(latest);
    }
}
END_TEST

/* The groups are gone when the status is requested, so it cannot have walked them. */
START_TEST(a_status_takes_the_groups_from_the_stop_report)
{
    set_up(METADATA_MIRROR_MIRRORING);
    struct mirror_survey *s = survey_with(1);
    struct mirror_groups ours = {0};
    struct mirror_coordinator c = {.view = view};
    struct wire_describe_mirror_response status = {0};
    struct arena arena = {0};
    ((struct mirror_source_topic *)map_get(&s->topics, slice_str("orders")))
        ->partitions->log_start = 0;
    put_offset(&ours, 70, false, false);
    mirror_stop_report_make(&(struct mirror_readings){view, &ours, s, NULL}, &c.stop_report);
    mirror_survey_free(s);
    mirror_describe(image, view->mirror, &c, &arena, &status);
    ck_assert_int_eq(status.groups, 1);
    ck_assert_int_eq(status.contested_groups_count, 1);
    ck_assert_int_eq(status.topics->groups_count, 1);
    ck_assert_int_eq(status.skips_count, 1);
    ck_assert_int_eq(status.promotion_skips_count, 1);
    ck_assert(slice_eq_str(status.skips->group_id, "g"));
    ck_assert(slice_eq_str(status.promotion_skips->topic, "orders"));
    mirror_stop_report_fini(&c.stop_report);
    mirror_groups_fini(&ours);
    arena_fini(&arena);
}
END_TEST

START_TEST(each_delay_has_a_limit)
{
    static const int64_t limits_ms[] = {[MIRROR_LAGS] = MIRROR_STALLED_WAIT_MS,
                                        [MIRROR_OPEN_TXN] = MIRROR_OPEN_TXN_WAIT_MS,
                                        [MIRROR_UNREADABLE] = MIRROR_UNREADABLE_WAIT_MS};
    for (enum mirror_delay delay = MIRROR_LAGS; delay <= MIRROR_UNREADABLE; delay++) {
        set_up(METADATA_MIRROR_MIRRORING);
        struct mirror_survey *s = survey_with(NONE);
        const struct mirror_topic *t = map_get(&view->topics, slice_str("orders"));
        int64_t limit_ms = limits_ms[delay];
        progress->last_stable_offset--;
        progress->high_watermark -= delay == MIRROR_LAGS;
        progress->problem = slice_str(delay == MIRROR_UNREADABLE ? "denied" : NULL);
        mirror_count_waits(view, s, limit_ms); /* the delay may just have begun */
        mirror_count_waits(view, s, limit_ms - 1);
        ck_assert(!t->wait.is_overdue);
        mirror_count_waits(view, s, 1);
        ck_assert(t->wait.is_overdue);
        progress->last_stable_offset = END;
        ck_assert(is_reached(s) && !t->wait.is_overdue);
        mirror_survey_free(s);
    }
}
END_TEST

START_TEST(a_lag_that_shrinks_is_awaited)
{
    set_up(METADATA_MIRROR_MIRRORING);
    struct mirror_survey *s = survey_with(NONE);
    const struct mirror_topic *t = map_get(&view->topics, slice_str("orders"));
    for (int64_t end = START; end < END; end++) {
        progress->last_stable_offset = progress->high_watermark = end;
        mirror_count_waits(view, s, MIRROR_STALLED_WAIT_MS);
        ck_assert(!t->wait.is_overdue);
    }
    mirror_survey_free(s);
}
END_TEST

START_TEST(a_checkpoint_stores_what_the_source_has_deleted)
{
    static const int64_t their_starts[] = {NONE, 0, START - 1, START, END};
    for (size_t i = 0; i < ARRAY_LEN(their_starts); i++) {
        set_up(METADATA_MIRROR_MIRRORING);
        struct mirror_survey *s = survey_with(1);
        struct mirror_source_topic *topic = map_get(&s->topics, slice_str("orders"));
        struct mirror_groups out = {0};
        topic->partitions->log_start = their_starts[i];
        ck_assert(is_reached(s));
        mirror_offsets_plan(view, s, s, &out);
        const struct mirror_offset *o = mirror_groups_get(&out, slice_str("g"), topic->name, 0);
        ck_assert_int_eq(o->offset, 1);
        ck_assert_int_eq(mirror_find_skips(view, s, NULL, &out, &out.arena).count,
                         their_starts[i] < START);
        mirror_groups_fini(&out);
        mirror_survey_free(s);
    }
}
END_TEST

START_TEST(a_setting_is_brought_into_range_and_is_never_weaker_without_a_word)
{
    static const struct {
        const char *topic;
        const char *name;
        const char *theirs;
        const char *ours; /* NULL: it is not set */
        size_t differences;
    } cases[] = {
        {"new", "delete.retention.ms", "-1", "9223372036854775807", 0},
        {"new", "max.compaction.lag.ms", "18446744073709551615", "9223372036854775807", 0},
        {"new", "segment.bytes", "100", "1048576", 0},
        {"new", "segment.bytes", "4294967296", "2147483647", 0},
        {"new", "retention.ms", "-3600000", "-1", 0},
        {"new", "retention.bytes", "0", "0", 0},
        {"new", "min.cleanable.dirty.ratio", "0.2", "0.2", 0},
        {"new", "min.cleanable.dirty.ratio", "-1", "0.5", 0},
        {"new", "min.insync.replicas", "1", NULL, 0},
        {"new", "min.insync.replicas", "2", "2", 0},
        {"new", "min.insync.replicas", "3", "2", 1},
        {"new", "flush.messages", "1", "1", 0},
        {"new", "flush.ms", "9223372036854775807", NULL, 0},
        {"new", "unclean.leader.election.enable", "true", NULL, 0},
        {"new", "remote.storage.enable", "true", NULL, 1},
        {"orders", "flush.messages", "1", NULL, 1},
        {"new", "retention.ms", "604800000", "604800000", 0},
        {"orders", "retention.ms", "604800000", NULL, 0},
        {"orders", "retention.ms", "604800001", "604800001", 0},
        {"new", "errors.deadletterqueue.group.enable", "false", NULL, 0},
        {"new", "errors.deadletterqueue.group.enable", "true", "true", 0},
        {"new", "index.interval.bytes", "1", NULL, 0},
    };
    struct settings *given = settings_new();
    set_up(METADATA_MIRROR_MIRRORING);
    struct mirror_defaults defaults =
        mirror_defaults_of(&(struct settings_view){given, image, 1, 0}, false);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct wire_describe_configs_response_results_configs config = {
            .name = slice_str(cases[i].name), .value = slice_str(cases[i].theirs)};
        struct wire_describe_configs_response_results theirs = {
            .resource_type = METADATA_CONFIG_TOPIC,
            .resource_name = slice_str(cases[i].topic),
            .configs = &config,
            .configs_count = 1};
        struct mirror_settings plan = {.image = image,
                                       .mirror = &(struct metadata_mirror){.replication_factor = 3},
                                       .defaults = &defaults,
                                       .theirs = &theirs,
                                       .arena = &view->arena};
        mirror_settings_plan(&plan);
        ck_assert_pstr_eq(
            plan.count == plan.inherited_count ? NULL : arena_str(plan.arena, plan.items->value),
            cases[i].ours);
        ck_assert_msg(plan.difference_count == cases[i].differences, "case %zu", i);
    }
    settings_free(given);
}
END_TEST

/* "+" allows and "-" denies; a name, "*", or a prefix before "~". Groups begin with "g".
 * "!" allows everybody, and "?" allows only to describe. */
static struct mirror_survey *survey_with_acls(const char *theirs)
{
    struct mirror_survey *s = survey_with(NONE);
    char *rest = arena_str(&s->arena, slice_str(theirs));
    s->acls = ARENA_ARRAY(&s->arena, 8, struct metadata_acl);
    s->acl_state = MIRROR_ACLS_READ;
    for (const char *word; (word = strsep(&rest, " ")) != NULL;) {
        s->acls[s->acl_count++] = (struct metadata_acl){
            .resource_type = word[1] == 'g' ? METADATA_RESOURCE_GROUP : METADATA_RESOURCE_TOPIC,
            .pattern_type =
                strchr(word, '~') != NULL ? METADATA_PATTERN_PREFIXED : METADATA_PATTERN_LITERAL,
            .operation = word[0] == '?' ? METADATA_OPERATION_DESCRIBE : METADATA_OPERATION_READ,
            .permission = word[0] != '-' ? METADATA_PERMISSION_ALLOW : METADATA_PERMISSION_DENY,
            .resource_name = slice_of(word + 1, strcspn(word + 1, "~")),
            .principal = slice_str(word[0] == '!' ? "User:*" : "User:app"),
            .host = slice_str("*")};
    }
    return s;
}

static void expect_acls(const char *theirs, const char *added)
{
    struct mirror_survey *s = survey_with_acls(theirs);
    struct wire_commit_mirror_request out = {0};
    struct buf text = {0};
    mirror_acls_plan(s, image, &s->arena, &out);
    for (int32_t i = 0; i < out.added_acls_count; i++) {
        const struct wire_mirror_acl *acl = &out.added_acls[i];
        buf_printf(&text, "%s%c%.*s%s", i == 0 ? "" : " ",
                   acl->permission == METADATA_PERMISSION_ALLOW ? '+' : '-',
                   SLICE_ARG(acl->resource_name),
                   acl->pattern_type == METADATA_PATTERN_PREFIXED ? "~" : "");
    }
    ck_assert_str_eq(arena_str(&s->arena, buf_slice(&text)), added);
    buf_fini(&text);
    mirror_survey_free(s);
}

START_TEST(copied_acls_allow_no_more_than_the_source_and_spare_local_topics)
{
    set_up(METADATA_MIRROR_MIRRORING);
    expect_acls("+orders +other -pii~", "+orders");
    expect_acls("+* -pii~ -__consumer_offsets -orders", "-orders -pii~ -__consumer_offsets +*");
    add_topic("local", (struct uuid){3, 3});
    look();
    expect_acls("+* -pii~", "+orders");
    expect_acls("+ord~ -*", "-orders -ord~ +ord~");
}
END_TEST

START_TEST(a_reverse_adopts_the_allow_entries_that_serve_only_its_topics)
{
    static const struct {
        const char *ours;
        const char *theirs;  /* NULL: they are not read */
        const char *adopted; /* indexes of ours */
        int32_t named;
        int32_t lone; /* 1: User:app may still use the topics */
    } cases[] = {
        {"+orders +g1", "+orders +g1", "01", 0, 1},
        {"+orders +g1 +ord~", "+other", "012", 3, 0},
        {"+orders +g1", NULL, "", 0, 1},
        {"-orders +other +local", "+other", "", 0, 0},
        {"+*", "+other", "", 1, 1},
        {"+*", "+*", "", 0, 1},
        {"+g1 +local", "+other", "", 1, 0},
        {"+g1 !local", "+other", "", 1, 0},
        {"!g1 +local", "+other", "", 1, 0},
        {"+ord~", "+orders", "", 0, 1},
        {"+orders", "+*", "0", 0, 1},
        {"+o~", "+orders", "", 1, 1},
        {"+o~", "+only-there", "0", 1, 0},
        {"+only-there", "+orders", "0", 1, 0},
        {"!orders", "!orders", "0", 0, 1},
        {"!orders", "+other", "0", 1, 0},
        {"?orders", "?orders", "0", 0, 0},
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        set_up(METADATA_MIRROR_MIRRORING);
        add_topic("local", (struct uuid){3, 3});
        struct mirror_survey *ours = survey_with_acls(cases[i].ours);
        for (size_t k = 0; k < ours->acl_count; k++) {
            replay((struct metadata_record){METADATA_RECORD_ACCESS_CONTROL_ENTRY,
                                            .access_control_entry = {{5, '0' + k}, ours->acls[k]}});
        }
        look();
        struct mirror_survey *s =
            survey_with_acls(cases[i].theirs == NULL ? "+other" : cases[i].theirs);
        struct mirror_source_topic added = {.name = slice_str("only-there")};
        char adopted[8] = "";
        map_put(&s->topics, added.name, &added);
        s->acl_state = cases[i].theirs == NULL ? MIRROR_ACLS_NONE : MIRROR_ACLS_READ;
        s->is_probe = s->is_reversed = true;
        s->lone_users = (struct slice[]){slice_str("User:app")};
        s->lone_user_count = 1;
        mirror_acls_compare(s);
        for (int32_t k = 0; k < s->adopted_acl_count; k++) {
            adopted[k] = (char)s->adopted_acls[k].lo;
        }
        ck_assert_msg(strcmp(adopted, cases[i].adopted) == 0, "case %zu: %s", i, adopted);
        ck_assert_msg(s->difference_count == cases[i].named, "case %zu", i);
        ck_assert_msg(s->lone_user_count == cases[i].lone, "case %zu", i);
        if (strcmp(cases[i].ours, "+o~") == 0 && s->adopted_acl_count == 0) {
            ck_assert(text_ends(s->differences[0], "opens topics such as only-there"));
        }
        mirror_survey_free(ours);
        mirror_survey_free(s);
    }
}
END_TEST

/* Returns the numbers of the groups whose settings the survey queries, as bits. */
static int queried_groups(struct mirror_survey *s)
{
    int groups = 0;
    s->calls = (struct mirror_calls){0};
    survey_settings.ask(s);
    for (const struct mirror_call *call; (call = mirror_calls_take(&s->calls)) != NULL;) {
        const struct wire_describe_configs_request *r = call->request;
        for (int32_t i = 0; i < r->resources_count; i++) {
            if (r->resources[i].resource_type == METADATA_CONFIG_GROUP) {
                groups |= 1 << (r->resources[i].resource_name.data[1] - '0');
            }
        }
    }
    return groups;
}

START_TEST(only_the_groups_that_may_differ_are_described)
{
    enum { UNSUPPORTED, DENIED, LISTED };
    static const char *const ids[] = {"g0-plain", "g1-set-there", "g2-set-here", "g3-share"};
    static const int expected[] = {[UNSUPPORTED] = 0xf, [DENIED] = 0xc, [LISTED] = 0xe};
    for (int outcome = UNSUPPORTED; outcome <= LISTED; outcome++) {
        set_up(METADATA_MIRROR_MIRRORING);
        replay((struct metadata_record){METADATA_RECORD_CONFIG,
                                        .config = {METADATA_CONFIG_GROUP, slice_str(ids[2]),
                                                   slice_str("consumer.session.timeout.ms"),
                                                   slice_str("50000")}});
        struct mirror_survey *s = survey_with(NONE);
        s->brokers = (int32_t[]){1};
        s->broker_count = 1;
        s->calls = (struct mirror_calls){0};
        for (size_t i = 0; i < ARRAY_LEN(ids); i++) {
            struct mirror_group *g = mirror_groups_add(&s->groups, slice_str(ids[i]));
            mirror_groups_put(&s->groups, g, (struct mirror_offset){.topic = slice_str("orders")});
            g->may_have_settings = true;
            g->is_share = i == 3;
        }
        survey_configured_groups.ask(s);
        ck_assert_uint_eq(s->calls.open, 1);
        struct wire_list_config_resources_response_config_resources listed = {
            .resource_name = slice_str(ids[1])};
        struct wire_list_config_resources_response response = {
            .error_code = outcome == DENIED ? ERR_CLUSTER_AUTHORIZATION_FAILED : ERR_NONE,
            .config_resources = &listed,
            .config_resources_count = outcome == LISTED};
        if (outcome == UNSUPPORTED) {
            s->calls.open++; /* so that no further step begins */
            mirror_survey_take(s, s->calls.unsent,
                               &(struct mirror_result){.error = ERR_UNSUPPORTED, .problem = "old"});
        } else {
            survey_configured_groups.take(s, s->calls.unsent,
                                          &(struct mirror_result){.response = &response});
        }
        ck_assert(!mirror_has_problem(&s->flaw));
        ck_assert_int_eq(s->difference_count, outcome == DENIED);
        ck_assert_int_eq(queried_groups(s), expected[outcome]);
        mirror_survey_free(s);
    }
}
END_TEST

START_TEST(an_exclusion_that_is_too_costly_selects_nothing_and_is_a_flaw)
{
    set_up(METADATA_MIRROR_PROMOTING);
    struct metadata_mirror mirror = *view->mirror;
    mirror.topics = slice_str(".*");
    mirror.excluded_topics = slice_str("(.+)+\\1|secret.*");
    struct mirror_survey *s =
        mirror_survey_new(&(struct mirror_survey_options){.image = image, .mirror = &mirror});
    ck_assert(survey_selects_topic(s, slice_str("public")));
    ck_assert(!survey_selects_topic(s, slice_str("secret")));
    ck_assert(!mirror_has_problem(&s->flaw));
    ck_assert(!survey_selects_topic(s, slice_str("secret.eu-west-1.payments.events.v1")));
    ck_assert(mirror_has_problem(&s->flaw));
    mirror_survey_free(s);
}
END_TEST

UNIT_MAIN("mirror_rules", an_exclusion_that_is_too_costly_selects_nothing_and_is_a_flaw,
          only_the_groups_that_may_differ_are_described,
          each_obstacle_holds_back_a_checkpoint_or_a_promotion,
          a_survey_from_before_a_skip_does_not_cover_the_topic,
          an_offset_advances_only_with_a_checkpoint,
          only_an_offset_that_the_source_had_and_proves_to_lack_is_deleted,
          the_offset_of_an_added_partition_needs_no_consent_to_its_reset,
          a_reverse_adopts_the_allow_entries_that_serve_only_its_topics,
          only_a_checkpoint_finishes_records_of_a_share_group,
          a_status_takes_the_groups_from_the_stop_report, each_delay_has_a_limit,
          a_lag_that_shrinks_is_awaited, a_checkpoint_stores_what_the_source_has_deleted,
          a_setting_is_brought_into_range_and_is_never_weaker_without_a_word,
          copied_acls_allow_no_more_than_the_source_and_spare_local_topics)
