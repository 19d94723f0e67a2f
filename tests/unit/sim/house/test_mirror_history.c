/* Two simulated clusters that change direction again and again.
 *
 * The seed draws the order of the troubles below, and after each of them a promotion or a failover,
 * what each site deletes before the reverse, and the operator's choices. The operator knows only
 * what `craft mirror` is told. Whatever loss it has not accepted fails the test. */
#include "broker/mirror/copy.h"
#include "broker/mirror/rules.h"
#include "metadata/mirror_reverse.h"
#include "tests/unit/sim/house/mirror_fixture.h"

#define SCRATCH "scratch" /* a topic that the load does not use */
#define AUDIT "audit"     /* a group that is behind in `out` */
#define BOTH "both"       /* a group that commits at both sites */
#define QUEUE "queue"     /* a share group of `table` */

enum { SOURCE_TIMEOUT_MS = 45000, RETENTION_CHECK_MS = 5000, NOT_GIVEN = -1 };

static struct prng prng;
static enum site active = PRIMARY;
static enum site standby = STANDBY;
static bool has_own_retention[SITES]; /* in its last mirror */
static int64_t local_offset = -1;     /* of BOTH at the standby; -1: it has committed none there */

static bool draw(void)
{
    return prng_chance(&prng, 1, 2);
}

/* ---- requests ---- */

static void commit_offset(enum site site, const char *group, enum part part, int64_t offset)
{
    struct wire_offset_commit_request_topics_partitions partition;
    struct wire_offset_commit_request_topics topic = {
        .name = slice_str(parts[part].topic), .partitions = &partition, .partitions_count = 1};
    struct wire_offset_commit_request request;
    wire_init(&wire_msg_offset_commit_request, &request);
    wire_init(&wire_msg_offset_commit_request_topics_partitions, &partition);
    partition.partition_index = parts[part].index;
    partition.committed_offset = offset;
    request.group_id = slice_str(group);
    request.topics = &topic;
    request.topics_count = 1;
    call(site, WIRE_API_OFFSET_COMMIT, 8, &request);
}

static void set_queue_start(enum site site, int64_t offset)
{
    struct wire_alter_share_group_offsets_request_topics_partitions partition = {.start_offset =
                                                                                     offset};
    struct wire_alter_share_group_offsets_request_topics topic = {.topic_name =
                                                                      slice_str(parts[TABLE].topic),
                                                                  .partitions = &partition,
                                                                  .partitions_count = 1};
    call(site, WIRE_API_ALTER_SHARE_GROUP_OFFSETS, 0,
         &(struct wire_alter_share_group_offsets_request){
             .group_id = slice_str(QUEUE), .topics = &topic, .topics_count = 1});
}

static int64_t queue_start(enum site site)
{
    struct wire_describe_share_group_offsets_request_groups group = {.group_id = slice_str(QUEUE),
                                                                     .topics_count = -1};
    const struct wire_describe_share_group_offsets_response *r = call(
        site, WIRE_API_DESCRIBE_SHARE_GROUP_OFFSETS, 0,
        &(struct wire_describe_share_group_offsets_request){.groups = &group, .groups_count = 1});
    return r->groups->topics_count == 0 ? -1 : r->groups->topics->partitions->start_offset;
}

static void join_and_leave_queue(enum site site)
{
    struct slice topic = slice_str(parts[TABLE].topic);
    struct wire_share_group_heartbeat_request request = {.group_id = slice_str(QUEUE),
                                                         .member_id = slice_str("worker"),
                                                         .subscribed_topic_names = &topic,
                                                         .subscribed_topic_names_count = 1};
    call(site, WIRE_API_SHARE_GROUP_HEARTBEAT, 1, &request);
    request.member_epoch = -1;
    call(site, WIRE_API_SHARE_GROUP_HEARTBEAT, 1, &request);
}

static void give_up_tails(void)
{
    struct wire_alter_mirror_request request = request_for(WIRE_MIRROR_UPDATE);
    request.accept_loss = true;
    call(standby, WIRE_API_ALTER_MIRROR, 0, &request);
    await_checkpoint(standby);
}

/* Nobody authenticates, so only the controllers have that principal as a super user. */
static void enable_authorizers(void)
{
    static const char *const lines[] = {
        "super.users=User:ANONYMOUS", "allow.everyone.if.no.acl.found=true",
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"};
    struct buf why = {0};
    for (int i = 0; i < SITES * NODES; i++) {
        struct house_node *node = &sites[i / NODES].nodes[i % NODES];
        crash(node, SIM_CRASH_KILL);
        for (size_t k = i % NODES < CONTROLLERS ? 0 : 1; k < ARRAY_LEN(lines); k++) {
            ck_assert_int_eq(settings_set_pair(node->settings, lines[k], &why), ERR_NONE);
        }
        start(node);
    }
    run_ms(2 * (int64_t)SESSION_MS);
    await_checkpoint(standby);
}

static void set_scratch_denied(bool is_denied)
{
    struct wire_create_acls_request_creations acl = {.resource_type = METADATA_RESOURCE_TOPIC,
                                                     .resource_name = slice_str(SCRATCH),
                                                     .resource_pattern_type =
                                                         METADATA_PATTERN_LITERAL,
                                                     .principal = slice_str("User:*"),
                                                     .host = slice_str("*"),
                                                     .operation = METADATA_OPERATION_ALL,
                                                     .permission_type = METADATA_PERMISSION_DENY};
    struct wire_delete_acls_request_filters all = {.resource_type_filter = METADATA_RESOURCE_ANY,
                                                   .pattern_type_filter = METADATA_PATTERN_ANY,
                                                   .operation = METADATA_OPERATION_ANY,
                                                   .permission_type = METADATA_PERMISSION_ANY};
    if (is_denied) {
        call(active, WIRE_API_CREATE_ACLS, 3,
             &(struct wire_create_acls_request){.creations = &acl, .creations_count = 1});
    } else {
        call(active, WIRE_API_DELETE_ACLS, 3,
             &(struct wire_delete_acls_request){.filters = &all, .filters_count = 1});
    }
}

/* The coordinator's, after it has read the groups again. */
static const struct wire_describe_mirror_response *status(void)
{
    struct wire_describe_mirror_request request = {.name = slice_str(MIRROR), .hurry = true};
    struct net_call_args args = {.api = WIRE_API_DESCRIBE_MIRROR, .request = &request};
    int32_t id = metadata_mirror_home(image_of(standby), mirror_at(standby))->leader;
    EXPECT(call_one(standby, id, args) == ERR_NONE, "the coordinator does not respond");
    run_ms(CHECKPOINT_MS);
    EXPECT(call_one(standby, id, args) == ERR_NONE, "the coordinator does not respond");
    return world.response;
}

/* Retention deletes all of `out` at one site. */
static void expire_output(enum site site)
{
    configure(site, OUT_0, "retention.ms", "1");
    for (enum part part = OUT_0; part <= OUT_1; part++) {
        UNTIL(is_replicated(site, part) && start_of(site, part) == end_of(site, part, 1))
        waive(site, part, 0, INT64_MAX);
    }
    configure(site, OUT_0, "retention.ms", "-1");
    run_ms(ROUND_MS);
}

/* ---- stopping ---- */

static const struct {
    const char *id;
    enum part part;
} readers[] = {{GROUP, IN}, {AUDIT, OUT_0}, {BOTH, TABLE}};
enum { READERS = ARRAY_LEN(readers), BOTH_READER = READERS - 1 };

struct stop {
    struct wire_alter_mirror_request request;
    struct slice kept[READERS];
    struct slice reset[READERS];
    int64_t offsets[READERS]; /* from which each group must go on */
    bool has_skips;
};

static void choose_for(struct stop *stop, size_t reader)
{
    const char *id = readers[reader].id;
    enum part part = readers[reader].part;
    bool is_failover = stop->request.action == WIRE_MIRROR_FAILOVER;
    int64_t ours = committed_offset(standby, id, part);
    int64_t theirs = committed_offset(active, id, part);
    const struct wire_describe_mirror_response *s = status();
    bool is_contested = false;
    bool skips = false;
    int64_t accepted = -1; /* it may skip the records below */
    for (int32_t i = 0; i < s->contested_groups_count; i++) {
        is_contested |= slice_eq_str(s->contested_groups[i].group_id, id);
    }
    const struct wire_mirror_skip *listed = is_failover ? s->skips : s->promotion_skips;
    for (int32_t i = 0; i < (is_failover ? s->skips_count : s->promotion_skips_count); i++) {
        if (!slice_eq_str(listed[i].group_id, id)) {
            continue;
        }
        /* A failover has given the group an offset in each partition of its topic. */
        enum part skipped = (enum part)((int32_t)part + listed[i].partition);
        EXPECT(start_of(standby, skipped) > start_of(active, skipped),
               "a group is said to skip what both sites lack (%s)", id);
        accepted = skipped == part ? listed[i].last_offset + 1 : accepted;
        skips = true;
    }
    EXPECT(is_contested == (reader == BOTH_READER && local_offset >= 0),
           "the status is wrong about who consumes here (%s)", id);
    bool keeps = is_contested && draw();
    stop->offsets[reader] = keeps || (is_failover && !is_contested) ? ours : theirs;
    if (keeps) {
        stop->kept[stop->request.kept_groups_count++] = slice_str(id);
    } else if (is_contested || skips) {
        stop->reset[stop->request.reset_groups_count++] = slice_str(id);
    }
    stop->offsets[reader] = max_i64(stop->offsets[reader], accepted);
    stop->has_skips |= skips;
}

static void expect_positions(const struct stop *stop)
{
    for (size_t i = 0; i < READERS; i++) {
        int64_t offset = committed_offset(standby, readers[i].id, readers[i].part);
        EXPECT(offset >= stop->offsets[i], "a group is set back (%s)", readers[i].id);
        EACH_ENTRY(e)
        {
            bool is_passed =
                e->part == readers[i].part && e->offset >= stop->offsets[i] && e->offset < offset;
            EXPECT_OF(e, !is_passed || !(e->is_owed[active] || e->is_owed[standby]),
                      "a group is moved past a record");
        }
    }
}

static void stop_mirror(enum wire_mirror_action action)
{
    struct stop stop = {.request = request_for(action)};
    stop.request.kept_groups = stop.kept;
    stop.request.reset_groups = stop.reset;
    for (size_t i = 0; i < READERS; i++) {
        choose_for(&stop, i);
    }
    if (action == WIRE_MIRROR_PROMOTE && (stop.has_skips || local_offset >= 0)) {
        command(standby, WIRE_MIRROR_PROMOTE);
        run_ms(5 * (int64_t)CHECKPOINT_MS);
        EXPECT(mirror_at(standby)->state == METADATA_MIRROR_PROMOTING,
               "a promotion moves a group without the operator's choice");
    }
    call(standby, WIRE_API_ALTER_MIRROR, 0, &stop.request);
    first_copied = ledger + ledger_count;
    await_stop(standby);
    expect_positions(&stop);
    expect_ledger(standby);
    set_sites_cut(false);
    local_offset = -1;
    active = standby;
    standby = other(active);
    move_load_to(active);
}

static void promote_or_fail_over(void)
{
    await_checkpoint(standby);
    if (draw()) {
        stop_mirror(WIRE_MIRROR_PROMOTE);
        return;
    }
    set_sites_cut(true);
    run_load(draw() ? 2 : 0, false);
    stop_mirror(WIRE_MIRROR_FAILOVER);
}

/* ---- reversing ---- */

/* False: the topic is not adopted. */
static bool find_log(const struct wire_probe_mirror_response *probed, enum part part,
                     struct metadata_reversed_log *log)
{
    *log = (struct metadata_reversed_log){.fork_offset = -1,
                                          .is_compacted = part == TABLE,
                                          .has_own_retention = probed->options.own_retention > 0};
    for (int32_t i = 0; i < probed->topics_count; i++) {
        if (slice_eq_str(probed->topics[i].name, parts[part].topic)) {
            log->source_start = probed->topics[i].log_start_offsets[parts[part].index];
        }
    }
    for (int32_t i = 0; i < probed->adopted_count; i++) {
        if (slice_eq_str(probed->adopted[i].name, parts[part].topic)) {
            log->start = start_of(standby, part);
            log->end = end_of(standby, part, 1);
            log->fork_offset = probed->adopted[i].fork_offsets[parts[part].index];
            log->join_offset = probed->adopted[i].join_offsets[parts[part].index];
        }
    }
    return log->fork_offset >= 0;
}

static bool keep_batch(void *arg, const struct store_batch *stored)
{
    struct store_room room = {buf_extend(arg, stored->size), stored->size};
    EXPECT(store_file_pread(stored->file, room, stored->position) == ERR_NONE,
           "a replica cannot be read");
    return false;
}

/* As the dry run finds out. */
static bool would_fail(enum part part, const struct metadata_reversed_log *log)
{
    struct wire_probe_mirror_request probe =
        probe_for(standby, NOT_GIVEN, (int8_t)log->has_own_retention);
    struct wire_mirror_log ours = {slice_str(parts[part].topic),
                                   parts[part].index,
                                   log->start,
                                   log->end,
                                   log->is_compacted,
                                   slice_str("")};
    int64_t offset = min_i64(log->end, log->fork_offset) - 1;
    struct buf bytes = {0};
    struct wire_batch batch;
    sim_disk_observe(broker(standby, 1)->disk, true);
    EXPECT(offset < log->start ||
               store_log_scan(log_of(standby, part, 1), offset, keep_batch, &bytes) == ERR_NONE,
           "a replica cannot be read");
    sim_disk_observe(broker(standby, 1)->disk, false);
    if (wire_batch_parse(buf_slice(&bytes), &batch) == ERR_NONE && batch.base_offset <= offset) {
        wire_batch_stamp_producer(bytes.data, wire_mirrored_producer(batch.producer_id));
        ours.last_batch = slice_of(bytes.data, WIRE_BATCH_HEADER);
    }
    probe.logs = &ours;
    probe.logs_count = 1;
    const struct wire_probe_mirror_response *r = call(standby, WIRE_API_PROBE_MIRROR, 0, &probe);
    buf_fini(&bytes);
    EXPECT(r->failures[0] != METADATA_MIRROR_DIVERGED, "a dry run finds equal records different");
    return r->failures[0] != METADATA_MIRROR_NO_FAILURE;
}

static void expect_only_local_offset_kept(void)
{
    int64_t ours = committed_offset(standby, BOTH, TABLE);
    EXPECT(local_offset < 0 || ours == local_offset,
           "the mirror overwrites what a group has committed here");
    EXPECT(local_offset >= 0 || ours == committed_offset(active, BOTH, TABLE),
           "an offset from before the move stays");
}

/* The operator deletes a topic that would fail, and accepts what the dry run lists as deleted. */
static void reverse(int8_t own_retention)
{
    bool inherited = has_own_retention[active] || has_own_retention[standby];
    has_own_retention[standby] = own_retention == NOT_GIVEN ? inherited : own_retention > 0;
    for (enum part part = IN; part < PARTS; part++) {
        struct metadata_reversed_log log;
        if (!find_log(probe_source(standby, NOT_GIVEN, own_retention), part, &log)) {
            continue;
        }
        if (would_fail(part, &log)) {
            delete_topic(standby, parts[part].topic);
            run_ms(ROUND_MS);
        } else if (!has_own_retention[standby]) {
            waive(standby, part, 0, metadata_reverse_start(&log));
        }
    }
    create_probed(standby, probe_source(standby, NOT_GIVEN, own_retention));
    run_load(3, true);
    for (int i = 0; i < 3; i++) { /* the log start follows a later checkpoint */
        await_checkpoint(standby);
    }
    expect_no_failure_but(standby, PARTS);
    expect_only_local_offset_kept();
    expect_ledger(standby);
    expect_ledger(active);
}

/* Up to the end of the copy, so that the old site can go on from there. */
static void purge_copied_output(void)
{
    delete_records(active, OUT_0, record_of(active, OUT_0).end_offset);
}

static void change_direction(void)
{
    promote_or_fail_over();
    if (draw()) {
        purge_copied_output();
    } else if (draw()) {
        expire_output(draw() ? active : standby);
    }
    reverse(draw() ? NOT_GIVEN : 0);
}

/* ---- the troubles; each ends with a mirror in the other direction ---- */

static void set_own_retention(void)
{
    struct wire_alter_mirror_request request = request_for(WIRE_MIRROR_UPDATE);
    request.options.own_retention = 1;
    call(standby, WIRE_API_ALTER_MIRROR, 0, &request);
    has_own_retention[standby] = true;
}

/* During a pause, a group goes back to records that only the source has. */
static void the_standby_keeps_less(void)
{
    set_own_retention();
    commit_offset(active, AUDIT, OUT_0, end_of(active, OUT_0, 1));
    await_checkpoint(standby);
    expire_output(standby);
    command(standby, WIRE_MIRROR_PAUSE);
    run_ms(ROUND_MS);
    commit_offset(active, AUDIT, OUT_0, start_of(active, OUT_0));
    stop_mirror(WIRE_MIRROR_PROMOTE);
    reverse(NOT_GIVEN);
}

static void the_new_site_deletes_before_the_reverse(void)
{
    promote_or_fail_over();
    purge_copied_output();
    reverse(0);
}

static void a_group_commits_at_both_sites(void)
{
    int64_t end = end_of(active, TABLE, 1);
    local_offset = draw() ? 1 : end;
    commit_offset(standby, BOTH, TABLE, local_offset);
    commit_offset(active, BOTH, TABLE, end - 1);
    await_checkpoint(standby);
    expect_only_local_offset_kept();
    promote_or_fail_over();
    local_offset = 2; /* it goes on at the old site, behind the new one */
    commit_offset(standby, BOTH, TABLE, local_offset);
    commit_offset(active, BOTH, TABLE, end);
    reverse(NOT_GIVEN);
    change_direction();
}

static void a_share_group_consumes_at_both_sites(void)
{
    struct slice id = slice_str(QUEUE);
    set_queue_start(active, 1);
    join_and_leave_queue(active);
    change_direction();
    set_queue_start(active, 2);
    await_checkpoint(standby);
    EXPECT(queue_start(standby) == 2, "a share group from before the move is not copied");
    join_and_leave_queue(standby);
    set_queue_start(active, 3);
    await_checkpoint(standby);
    EXPECT(queue_start(standby) == 2, "the mirror moves a share group that has consumed here");
    call(standby, WIRE_API_DELETE_GROUPS, 2,
         &(struct wire_delete_groups_request){.groups_names = &id, .groups_names_count = 1});
    await_checkpoint(standby);
    EXPECT(queue_start(standby) == 3, "a share group that was deleted here is not copied again");
}

static void expire_output_on_a_full_disk(void)
{
    command(standby, WIRE_MIRROR_PAUSE);
    configure(standby, OUT_0, "retention.ms", "1");
    set_free_space(standby, 0);
    run_ms(3 * (int64_t)RETENTION_CHECK_MS);
    configure(standby, OUT_0, "retention.ms", "-1");
    set_free_space(standby, UINT32_MAX);
    command(standby, WIRE_MIRROR_RESUME);
}

/* The tail outlasts the source's deletions, a full disk, and further changes of direction. */
static void the_source_deletes_past_a_tail(void)
{
    await_checkpoint(standby);
    set_sites_cut(true);
    run_load(2, false);
    stop_mirror(WIRE_MIRROR_FAILOVER);
    reverse(0);
    int64_t tail = record_of(standby, OUT_0).fork_offset;
    int64_t end = end_of(active, OUT_0, 1);
    delete_records(active, OUT_0, end);
    for (enum part part = OUT_0; part <= OUT_1; part++) {
        waive(standby, part, 0, record_of(standby, part).fork_offset);
    }
    run_ms(3 * (int64_t)CHECKPOINT_MS);
    expire_output_on_a_full_disk();
    for (int i = 0; i < 2; i++) {
        await_checkpoint(standby);
        stop_mirror(WIRE_MIRROR_PROMOTE);
        reverse(0);
    }
    EXPECT(start_of(standby, OUT_0) <= tail, "a later reverse deletes a tail");
    give_up_tails();
    UNTIL(start_of(standby, OUT_0) == end)
}

/* The new coordinator has never read the source, and must not report that the group skips. */
static void both_sites_delete_past_an_idle_group(void)
{
    int64_t end = end_of(active, OUT_0, 1);
    commit_offset(active, AUDIT, OUT_0, start_of(active, OUT_0));
    delete_records(active, OUT_0, end);
    waive(standby, OUT_0, 0, end);
    UNTIL(start_of(standby, OUT_0) == end)
    set_sites_cut(true);
    run_ms(CHECKPOINT_MS);
    restart_brokers(standby);
    run_ms(3 * (int64_t)SESSION_MS);
    stop_mirror(WIRE_MIRROR_FAILOVER);
    reverse(NOT_GIVEN);
}

/* The application purges its input while an open transaction holds the checkpoint back. */
static void the_failover_comes_hours_later(void)
{
    struct writer slow = writer_new(active, "slow");
    write_one(&slow, OUT_0, 0);
    run_load(4, false);
    delete_records(active, IN, group_offset(active));
    run_load(6, false);
    set_sites_cut(true);
    end_txn(&slow, false);
    run_ms(SOURCE_TIMEOUT_MS);
    jump_wall_clocks(2 * (int64_t)MIRROR_DELETION_WAIT_MAX_MS);
    run_ms(CHECKPOINT_MS);
    EXPECT(start_of(standby, IN) <= group_offset(standby),
           "the input of the checkpoint is deleted");
    stop_mirror(WIRE_MIRROR_FAILOVER);
    run_load(8, true); /* past what the old site has purged */
    reverse(NOT_GIVEN);
}

static bool covers_scratch(void)
{
    const struct metadata_topic *topic =
        metadata_topic_by_name(image_of(standby), slice_str(SCRATCH));
    return topic != NULL && metadata_mirrored_topic(image_of(standby), topic->id).is_covered;
}

static void expect_only_scratch_left_out(void)
{
    struct wire_alter_mirror_request request = request_for(WIRE_MIRROR_FAILOVER);
    run_load(2, true);
    await_checkpoint(standby);
    int64_t offset = group_offset(standby);
    EXPECT(!covers_scratch() && offset == group_offset(active), "one topic holds back the others");
    EXPECT(try_call(standby, WIRE_API_ALTER_MIRROR, 0, &request) == NULL,
           "a failover is silent about a topic that was left out");
}

static void a_topic_is_denied_and_then_deleted(void)
{
    struct wire_alter_mirror_request promotion = request_for(WIRE_MIRROR_PROMOTE);
    house_create_topic(&sites[active], SCRATCH, 1, BROKERS);
    UNTIL(covers_scratch())
    set_scratch_denied(true);
    run_ms(MIRROR_UNREADABLE_WAIT_MS - CHECKPOINT_MS);
    EXPECT(covers_scratch(), "a topic leaves the checkpoint early");
    expect_only_scratch_left_out();
    set_scratch_denied(false);
    UNTIL(covers_scratch())
    delete_topic(active, SCRATCH);
    expect_only_scratch_left_out();
    EXPECT(try_call(standby, WIRE_API_ALTER_MIRROR, 0, &promotion) == NULL,
           "a promotion begins that cannot end");
    delete_topic(standby, SCRATCH);
    await_checkpoint(standby);
    change_direction();
}

static void the_standby_is_full(void)
{
    int64_t end = end_of(standby, OUT_0, 1);
    for (int i = 0; i < 10; i++) {
        set_free_space(standby, 0); /* again, since a journal gives its space back */
        run_load(3, false);
    }
    EXPECT(end_of(standby, OUT_0, 1) < end_of(active, OUT_0, 1) - 2, "the standby is not full");
    delete_records(active, OUT_0, end);
    waive(standby, OUT_0, 0, end);
    UNTIL(start_of(standby, OUT_0) == end)
    set_free_space(standby, UINT32_MAX);
    change_direction();
}

static struct trouble {
    void (*run)(void);
    bool needs_source_retention;
} troubles[] = {
    {the_standby_keeps_less, false},
    {the_new_site_deletes_before_the_reverse, false},
    {a_group_commits_at_both_sites, false},
    {a_share_group_consumes_at_both_sites, false},
    {the_source_deletes_past_a_tail, false},
    {both_sites_delete_past_an_idle_group, true},
    {the_failover_comes_hours_later, true},
    {a_topic_is_denied_and_then_deleted, false},
    {the_standby_is_full, true},
};

/* The seed divides the troubles between two histories. */
static void run_history(size_t half)
{
    begin_mirror();
    enable_authorizers();
    prng_init(&prng, world.seed);
    configure(active, TABLE, "delete.retention.ms", "86400000");
    commit_offset(active, AUDIT, OUT_0, 0);
    commit_offset(active, BOTH, TABLE, 0);
    await_checkpoint(standby);
    for (size_t left = ARRAY_LEN(troubles); left > 1; left--) {
        struct trouble *drawn = &troubles[prng_next(&prng) % left];
        struct trouble last = troubles[left - 1];
        troubles[left - 1] = *drawn;
        *drawn = last;
    }
    for (size_t i = half; i < ARRAY_LEN(troubles); i += 2) {
        const struct trouble *next = &troubles[i];
        if (next->needs_source_retention && has_own_retention[standby]) {
            promote_or_fail_over();
            reverse(0);
        }
        if (next->needs_source_retention) {
            give_up_tails();
        }
        next->run();
    }
    sites_fini();
}

START_TEST(first_history)
{
    run_history(0);
}
END_TEST

START_TEST(second_history)
{
    run_history(1);
}
END_TEST

UNIT_MAIN("mirror_history", first_history, second_history)
