/* RestoreArchive's decisions, and the time that a backup states. */
#include "controller/archive/progress.h"
#include "controller/decide/restore.h"
#include "metadata/security/acls.h"
#include "tests/unit/controller/world.h"

static const struct uuid OLD_ARCHIVE = {1, 1000};

static void apply(struct world *w, struct metadata_record record)
{
    *decision_add(world_begin(w), record.type) = record;
    world_apply(w);
}

/* world_apply() copies the image for each record, and checks it. */
static void apply_at_once(struct world *w)
{
    struct metadata_delta *delta = metadata_delta_begin(w->image);
    int64_t offset = metadata_image_offset(w->image);
    for (size_t i = 0; i < w->decision.count; i++) {
        enum err e = metadata_delta_replay(delta, ++offset, &w->decision.records[i]);
        ck_assert_msg(e == ERR_NONE, "%s", metadata_delta_error(delta));
    }
    metadata_image_unref(w->image);
    w->image = metadata_delta_finish(delta);
}

static void init(struct world *w, struct uuid archive, int32_t first_broker, int32_t brokers)
{
    world_init(w, archive.lo);
    for (int32_t i = 0; i < brokers; i++) {
        world_broker(w, first_broker + i, NULL);
    }
    apply(w, (struct metadata_record){METADATA_RECORD_FEATURE_LEVEL,
                                      .feature_level = {slice_str(METADATA_REMOTE_FEATURE),
                                                        METADATA_REMOTE_LEVEL_HOLDS}});
    apply(w, (struct metadata_record){METADATA_RECORD_ARCHIVE,
                                      .archive = {archive, 1, .backup_offset = -1}});
}

static struct metadata_record pointer(struct uuid topic, int32_t index)
{
    return (struct metadata_record){
        METADATA_RECORD_REMOTE_POINTER,
        .remote_pointer = {
            topic, index, {5, {1, 0, UINT64_MAX}, 10, 90, 0, -1, 800, .segments = 2}}};
}

static struct metadata_record user(const char *name, int8_t mechanism, const char *salt)
{
    return (struct metadata_record){METADATA_RECORD_USER_SCRAM_CREDENTIAL,
                                    .user_scram_credential = {slice_str(name), mechanism,
                                                              slice_str(salt), slice_str("stored"),
                                                              slice_str("server"), 4096}};
}

static const struct wire_restore_archive_response *
decide(struct world *w, struct wire_restore_archive_request request, struct decide_backup backup)
{
    struct decision *out = world_begin(w);
    struct decide_input in = world_input(w);
    request.archive_id = OLD_ARCHIVE;
    backup.generation = 2;
    decide_restore(&in, &request, &backup, out);
    if (slice_is_null(request.topic)) {
        apply_at_once(w);
    } else {
        world_apply(w);
    }
    return out->response;
}

static const struct wire_restore_archive_response *restore(struct world *w, const struct world *old,
                                                           bool validate_only)
{
    return decide(w, (struct wire_restore_archive_request){.validate_only = validate_only},
                  (struct decide_backup){.image = old->image});
}

static const struct wire_restore_archive_response *restore_as(struct world *w, const char *name,
                                                              const char *new_name)
{
    struct wire_restore_archive_request request = {.topic = slice_str(name),
                                                   .new_name = slice_str(new_name)};
    struct slice why;
    const struct metadata_deleted_topic *topic =
        decide_find_deleted(w->image, request.topic, &w->arena, &why);
    struct uuid id = topic == NULL ? UUID_ZERO : topic->record.topic_id;
    return decide(w, request, (struct decide_backup){.image = w->image, .topic_id = id});
}

static const struct wire_restore_archive_response *restore_topic(struct world *w, const char *name)
{
    return restore_as(w, name, "");
}

static void refuses(struct world *w, const struct wire_restore_archive_response *r, const char *why)
{
    ck_assert_int_eq(r->error_code, ERR_INVALID_REQUEST);
    ck_assert_uint_eq(w->decision.count, 0);
    ck_assert_msg(memmem(r->error_message.data, r->error_message.len, why, strlen(why)) != NULL,
                  "%.*s", SLICE_ARG(r->error_message));
}

static void delete_topic(struct world *w, struct uuid id)
{
    apply(w, (struct metadata_record){METADATA_RECORD_REMOVE_TOPIC, .remove_topic = {id}});
}

START_TEST(a_cluster_that_was_used_is_refused)
{
    struct world old;
    struct world w;
    init(&old, OLD_ARCHIVE, 1, 1);
    world_topic(&old, "t", "1");
    init(&w, (struct uuid){2, 2000}, 7, 1);
    world_fence(&w, 7);
    refuses(&w, restore(&w, &old, false), "fenced");
    world_beat(&w, 7, (struct beat){0});
    struct uuid own = world_topic(&w, "own", "7");
    apply(&w, pointer(own, 0));
    refuses(&w, restore(&w, &old, false), "topics of its own (1, such as own)");
    delete_topic(&w, own);
    refuses(&w, restore(&w, &old, false), "own archive is in use");
    apply(&w, (struct metadata_record){METADATA_RECORD_PRODUCER_IDS, .producer_ids = {7, 1, 1000}});
    refuses(&w, restore(&w, &old, false), "producer ids");
    refuses(&old, restore(&old, &old, false), "own archive");
    world_fini(&w);
    world_fini(&old);
}
END_TEST

START_TEST(a_cluster_comes_back_on_other_brokers)
{
    struct world old;
    struct world w;
    init(&old, OLD_ARCHIVE, 1, 3);
    struct uuid t = world_topic(&old, "t", "1,2,3;2,3,1");
    struct uuid gone = world_topic(&old, "gone", "1");
    apply(&old, pointer(t, 1));
    apply(&old, pointer(gone, 0));
    delete_topic(&old, gone);
    world_fence(&old, 2);
    world_config(&old, "t", "retention.ms", "-1");
    world_config(&old, "t", "leader.replication.throttled.replicas", "0:1");
    apply(&old,
          (struct metadata_record){METADATA_RECORD_CONFIG,
                                   .config = {METADATA_CONFIG_BROKER, slice_str(""),
                                              slice_str("craft.drained.brokers"), slice_str("7")}});
    apply(&old, user("admin", METADATA_SCRAM_SHA_256, "old"));
    apply(&old, user("admin", METADATA_SCRAM_SHA_512, "old"));
    apply(&old, user("alice", METADATA_SCRAM_SHA_256, "old"));
    apply(&old,
          (struct metadata_record){METADATA_RECORD_PRODUCER_IDS, .producer_ids = {1, 1, 3000}});
    init(&w, (struct uuid){2, 2000}, 7, 2);
    apply(&w, user("admin", METADATA_SCRAM_SHA_256, "new"));

    const struct wire_restore_archive_response *plan = restore(&w, &old, true);
    ck_assert_uint_eq(w.decision.count, 0);
    ck_assert(plan->error_code == 0 && plan->topics_count == 1 && plan->warnings_count == 2);
    ck_assert(plan->settings == 1 && plan->users == 1 && plan->deleted_topics == 1);
    ck_assert(plan->topics[0].replication_factor == 2 && plan->topics[0].bytes == 800);
    ck_assert_int_eq(plan->topics[0].partitions[1].end_offset, 90);

    ck_assert_int_eq(restore(&w, &old, false)->error_code, 0);
    check_all(w.image);
    ck_assert_int_eq(w.decision.records[0].type, METADATA_RECORD_BEGIN_TRANSACTION);
    ck_assert(!metadata_image_in_transaction(w.image));
    const struct metadata_archive *archive = metadata_archive(w.image);
    ck_assert(uuid_eq(archive->id, OLD_ARCHIVE) && archive->generation == 2);
    ck_assert_int_eq(archive->backup_offset, -1);
    ck_assert_int_eq(partition_of(w.image, t, 1)->leader_epoch, METADATA_RESTORE_EPOCH_JUMP + 1);
    ck_assert(
        metadata_remote_equal(metadata_remote(w.image, t, 1), metadata_remote(old.image, t, 1)));
    ck_assert_int_gt(metadata_next_producer_id(w.image), INT32_MAX);
    struct slice admin = slice_str("admin");
    ck_assert(
        slice_eq_str(metadata_scram(w.image, admin, METADATA_SCRAM_SHA_256)->record.salt, "new"));
    ck_assert_ptr_null(metadata_scram(w.image, admin, METADATA_SCRAM_SHA_512));
    ck_assert(restore(&w, &old, false)->already_restored && w.decision.count == 0);
    ck_assert_int_eq(restore_topic(&w, "gone")->topics[0].partitions[0].end_offset, 90);
    world_fini(&w);
    world_fini(&old);
}
END_TEST

START_TEST(two_restores_of_a_backup_issue_different_producer_ids)
{
    struct world old;
    int64_t next_ids[2];
    init(&old, OLD_ARCHIVE, 1, 1);
    for (size_t i = 0; i < ARRAY_LEN(next_ids); i++) {
        struct world w;
        init(&w, (struct uuid){2, 2000 + i}, 7, 1);
        ck_assert_int_eq(restore(&w, &old, false)->error_code, 0);
        next_ids[i] = metadata_next_producer_id(w.image);
        world_fini(&w);
    }
    ck_assert_int_ne(next_ids[0], next_ids[1]);
    world_fini(&old);
}
END_TEST

static void set_default(struct world *w, const char *broker, const char *name, const char *value)
{
    apply(w, (struct metadata_record){METADATA_RECORD_CONFIG,
                                      .config = {METADATA_CONFIG_BROKER, slice_str(broker),
                                                 slice_str(name), slice_str(value)}});
}

static bool has(const struct world *w, const char *topic, const char *name, const char *value)
{
    return slice_eq(
        metadata_config_get(w->image, METADATA_CONFIG_TOPIC, slice_str(topic), slice_str(name)),
        slice_str(value));
}

static bool says(struct slice text, const char *words)
{
    return memmem(text.data, text.len, words, strlen(words)) != NULL;
}

START_TEST(topics_get_the_retention_that_was_in_effect_or_else_none)
{
    struct world old;
    struct world w;
    init(&old, OLD_ARCHIVE, 1, 3);
    init(&w, (struct uuid){2, 2000}, 7, 1);
    world_topic(&old, "untiered", "1");
    const char *const topics[][2] = {
        {"known", "1"}, {"mixed", "1;2"}, {"silent", "3"}, {"own", "3"}, {"gone", "1"}};
    for (size_t i = 0; i < ARRAY_LEN(topics); i++) {
        apply(&old, pointer(world_topic(&old, topics[i][0], topics[i][1]), 0));
    }
    delete_topic(&old, metadata_topic_by_name(old.image, slice_str("gone"))->id);
    world_config(&old, "own", "retention.ms", "9000");
    set_default(&old, "", "log.cleanup.policy", "delete");
    set_default(&old, "1", "log.retention.ms", "1000");
    set_default(&old, "2", "log.retention.ms", "2000");
    set_default(&old, "1", "log.retention.bytes", "77");
    set_default(&old, "2", "log.retention.bytes", "77");

    const struct wire_restore_archive_response *plan =
        decide(&w, (struct wire_restore_archive_request){0},
               (struct decide_backup){.image = old.image, .age_ms = 5000});
    ck_assert_int_eq(plan->warnings_count, 2);
    ck_assert(says(plan->warnings[0], "(3, such as silent) took retention"));
    ck_assert(says(plan->warnings[1], "(1, such as known) have a retention.ms below"));
    ck_assert(has(&w, "known", "retention.ms", "1000") && has(&w, "known", "cleanup.policy", NULL));
    ck_assert(has(&w, "mixed", "retention.ms", "-1") && has(&w, "mixed", "retention.bytes", "77"));
    ck_assert(has(&w, "silent", "retention.ms", "-1") && has(&w, "own", "retention.ms", "9000"));
    ck_assert(has(&w, "untiered", "retention.ms", NULL));
    ck_assert_ptr_null(metadata_config_resource(w.image, METADATA_CONFIG_BROKER, slice_str("1")));
    restore_topic(&w, "gone");
    ck_assert(has(&w, "gone", "retention.ms", "-1") && has(&w, "gone", "retention.bytes", "77"));
    world_fini(&w);
    world_fini(&old);
}
END_TEST

START_TEST(an_unknown_policy_becomes_delete_only_without_limits)
{
    struct world old;
    struct world w;
    init(&old, OLD_ARCHIVE, 1, 1);
    init(&w, (struct uuid){2, 2000}, 7, 1);
    apply(&old, pointer(world_topic(&old, "plain", "1"), 0));
    apply(&old, pointer(world_topic(&old, "limited", "1"), 0));
    struct metadata_record cleaned = pointer(world_topic(&old, "cleaned", "1"), 0);
    cleaned.remote_pointer.remote.cleaned_offset = 50;
    apply(&old, cleaned);
    world_config(&old, "limited", "retention.ms", "9000");
    restore(&w, &old, false);
    ck_assert(has(&w, "plain", "cleanup.policy", "delete"));
    ck_assert(has(&w, "limited", "cleanup.policy", "") &&
              has(&w, "limited", "retention.ms", "9000"));
    ck_assert(has(&w, "cleaned", "cleanup.policy", "compact"));
    world_fini(&w);
    world_fini(&old);
}
END_TEST

START_TEST(a_backup_of_a_held_archive_has_to_be_named)
{
    struct world old;
    struct world w;
    init(&old, OLD_ARCHIVE, 1, 1);
    init(&w, (struct uuid){2, 2000}, 7, 1);
    apply(&old,
          (struct metadata_record){METADATA_RECORD_ARCHIVE,
                                   .archive = {OLD_ARCHIVE, 1, .hold = METADATA_HOLD_STRANGER}});
    refuses(&w, restore(&w, &old, false), "--backup");
    decide(&w, (struct wire_restore_archive_request){.backup = slice_str("named")},
           (struct decide_backup){.image = old.image});
    ck_assert(decide_is_restored(w.image, OLD_ARCHIVE) && metadata_archive(w.image)->hold == 0);
    world_fini(&w);
    world_fini(&old);
}
END_TEST

START_TEST(offsets_are_in_doubt_until_the_delay_after_a_release_is_over)
{
    for (int is_over = 0; is_over <= 1; is_over++) {
        struct world old;
        struct world w;
        init(&old, OLD_ARCHIVE, 1, 1);
        init(&w, (struct uuid){2, 2000}, 7, 1);
        apply(&old, (struct metadata_record){METADATA_RECORD_ARCHIVE,
                                             .archive = {OLD_ARCHIVE, 1, 2 + is_over,
                                                         .backup_shift = 7, .own = {1, 10, 10}}});
        const struct wire_restore_archive_response *plan = restore(&w, &old, false);
        ck_assert_int_eq(plan->warnings_count, !is_over);
        ck_assert(is_over || says(plan->warnings[0], "the other one's"));
        world_fini(&w);
        world_fini(&old);
    }
}
END_TEST

START_TEST(under_another_name_a_topic_is_new_to_a_broker_that_missed_its_deletion)
{
    struct world w;
    init(&w, OLD_ARCHIVE, 1, 1);
    struct uuid id = world_topic(&w, "t", "1");
    world_config(&w, "t", "retention.ms", "5");
    apply(&w, pointer(id, 0));
    const struct metadata_image *before = metadata_image_ref(w.image);
    delete_topic(&w, id);
    refuses(&w, restore_as(&w, "t", "u v"), "u v");
    refuses(&w, restore_as(&w, "t", "__consumer_offsets"), "internal");
    ck_assert_int_eq(restore_as(&w, "t", "u")->error_code, 0);
    ck_assert(has(&w, "u", "retention.ms", "5") && has(&w, "t", "retention.ms", NULL));
    struct metadata_local_changes changes = metadata_local_changes(before, w.image, 1, &w.arena);
    ck_assert(changes.delete_count == 1 && slice_eq_str(changes.deletes[0].topic, "t"));
    ck_assert(changes.leader_count == 1 && changes.leaders[0].before == NULL);
    metadata_image_unref(before);
    world_fini(&w);
}
END_TEST

START_TEST(no_time_is_stated_for_a_topic_whose_recall_has_stopped_its_copies)
{
    enum { TIERED = 1, UNTIL_COPYING_STOPPED = 2 };
    struct world old;
    struct world w;
    struct archive_progress p = {0};
    init(&old, OLD_ARCHIVE, 1, 1);
    init(&w, (struct uuid){2, 2000}, 7, 1);
    apply(&old, pointer(world_topic(&old, "t", "1"), 0));
    world_config(&old, "t", "craft.remote.recall", "true");
    ck_assert_int_eq(restore(&w, &old, true)->topics[0].coverage, UNTIL_COPYING_STOPPED);
    archive_progress_follow(&p, old.image);
    archive_progress_report(&p, 1, metadata_image_offset(old.image), 800);
    world_config(&old, "t", "remote.storage.enable", "true"); /* the flag no longer counts */
    ck_assert_int_eq(restore(&w, &old, true)->topics[0].coverage, TIERED);
    archive_progress_follow(&p, old.image);
    ck_assert_int_eq(archive_progress_time_ms(&p, 900), -1);
    archive_progress_clear(&p);
    world_fini(&w);
    world_fini(&old);
}
END_TEST

/* Adds a tiered topic of so many partitions. */
static void add_large_topic(struct world *w, const char *name, int32_t partitions)
{
    static const int32_t replicas[] = {1, 2, 3};
    struct uuid id = decide_new_id(&w->prng);
    struct decision *out = world_begin(w);
    decision_add(out, METADATA_RECORD_TOPIC)->topic =
        (struct metadata_topic_record){slice_str(name), id};
    for (int32_t i = 0; i < partitions; i++) {
        decision_add(out, METADATA_RECORD_PARTITION)->partition =
            (struct metadata_partition_record){i, id, .replicas = {replicas, 3},
                                               .isr = {replicas, 3}, .leader = 1};
        *decision_add(out, METADATA_RECORD_REMOTE_POINTER) = pointer(id, i);
    }
    apply_at_once(w);
}

START_TEST(what_the_log_cannot_take_at_once_is_refused)
{
    enum { PARTITIONS = 12000, VALUE_BYTES = 1 << 20 };
    struct world old;
    struct world w;
    init(&old, OLD_ARCHIVE, 1, 3);
    init(&w, (struct uuid){2, 2000}, 7, 3);
    add_large_topic(&old, "large", PARTITIONS);
    ck_assert_int_eq(restore(&w, &old, true)->topics[0].partitions_count, PARTITIONS);
    struct decision *out = world_begin(&old);
    struct slice value = slice_of(arena_alloc(&old.arena, VALUE_BYTES), VALUE_BYTES);
    for (int i = 0; i < 56; i++) {
        decision_add(out, METADATA_RECORD_CONFIG)->config = (struct metadata_config_record){
            METADATA_CONFIG_GROUP, decide_text(&old.arena, "%d", i), slice_str("n"), value};
    }
    apply_at_once(&old);
    refuses(&w, restore(&w, &old, false), "a restore can write 56");
    world_fini(&w);
    world_fini(&old);
}
END_TEST

START_TEST(one_of_several_deleted_topics_is_named_by_its_id)
{
    struct world w;
    struct uuid ids[2];
    init(&w, OLD_ARCHIVE, 1, 2);
    for (int i = 0; i < 2; i++) {
        ids[i] = world_topic(&w, "a.b", "1,2");
        world_config(&w, "a.b", "retention.ms", i == 0 ? "first" : "second");
        apply(&w, pointer(ids[i], 0));
        delete_topic(&w, ids[i]);
    }
    refuses(&w, restore_topic(&w, "a.b"), uuid_text(ids[1]).text);
    struct uuid other = world_topic(&w, "a_b", "1");
    refuses(&w, restore_topic(&w, uuid_text(ids[0]).text), "taken by topic a_b");
    delete_topic(&w, other);
    refuses(&w, restore_topic(&w, "a_b"), "not tiered");
    ck_assert_int_eq(restore_topic(&w, uuid_text(ids[0]).text)->error_code, 0);
    ck_assert_int_eq(partition_of(w.image, ids[0], 0)->replica_count, 2);
    ck_assert(slice_eq_str(metadata_config_get(w.image, METADATA_CONFIG_TOPIC, slice_str("a.b"),
                                               slice_str("retention.ms")),
                           "first"));
    world_fini(&w);
}
END_TEST

START_TEST(a_passing_state_does_not_lower_the_replication_factor)
{
    struct world old;
    struct world w;
    init(&old, OLD_ARCHIVE, 1, 3);
    world_topic(&old, "__consumer_offsets", "1,2,3");
    struct uuid wide = world_topic(&old, "wide", "1,2,3");
    struct uuid sole = world_topic(&old, "sole", "1");
    init(&w, (struct uuid){2, 2000}, 7, 1);
    ck_assert_int_eq(restore(&w, &old, true)->topics[0].replication_factor, 1);
    world_set(&w, "default.replication.factor=3");
    refuses(&w, restore(&w, &old, false), "sets default.replication.factor");

    apply(&old, pointer(wide, 0));
    apply(&old, pointer(sole, 0));
    delete_topic(&old, wide);
    delete_topic(&old, sole);
    world_beat(&old, 3, (struct beat){.cordoned = true});
    refuses(&old, restore_topic(&old, "wide"), "is 3 by default");
    ck_assert_int_eq(restore_topic(&old, "sole")->topics[0].replication_factor, 1);
    world_beat(&old, 3, (struct beat){0});
    ck_assert_int_eq(restore_topic(&old, "wide")->topics[0].replication_factor, 3);
    world_fini(&w);
    world_fini(&old);
}
END_TEST

/* "+User:a" allows and "-User:a" denies. A name that ends with a dot is a prefix. */
static struct metadata_acl acl_of(const char *who, const char *topic)
{
    return (struct metadata_acl){
        .resource_type = METADATA_RESOURCE_TOPIC,
        .pattern_type =
            topic[strlen(topic) - 1] == '.' ? METADATA_PATTERN_PREFIXED : METADATA_PATTERN_LITERAL,
        .operation = METADATA_OPERATION_READ,
        .permission = who[0] == '+' ? METADATA_PERMISSION_ALLOW : METADATA_PERMISSION_DENY,
        .resource_name = slice_str(topic),
        .principal = slice_str(who + 1),
        .host = slice_str("*")};
}

static void add_acl(struct world *w, const char *who, const char *topic)
{
    apply(w, (struct metadata_record){
                 METADATA_RECORD_ACCESS_CONTROL_ENTRY,
                 .access_control_entry = {decide_new_id(&w->prng), acl_of(who, topic)}});
}

START_TEST(a_new_name_gets_the_denials_of_the_old_one)
{
    static const char *const acls[][2] = {
        {"-User:a", "pay.x.y"}, {"-User:a", "pay.x."}, {"-User:b", "pay.x."},
        {"-User:c", "pay."},    {"-User:d", "*"},      {"+User:e", "pay.x.y"},
        {"-User:f", "other"},   {"-User:g", "pay.x."}, {"-User:g", "pay.copy"}};
    enum { COPY, RENAMED, SAME_NAME };
    for (int way = COPY; way <= SAME_NAME; way++) {
        struct world w;
        init(&w, OLD_ARCHIVE, 1, 1);
        struct uuid id = world_topic(&w, "pay.x.y", "1");
        apply(&w, pointer(id, 0));
        for (size_t i = 0; i < ARRAY_LEN(acls); i++) {
            add_acl(&w, acls[i][0], acls[i][1]);
        }
        if (way == COPY) {
            decide(&w,
                   (struct wire_restore_archive_request){.topic = slice_str("pay.x.y"),
                                                         .new_name = slice_str("pay.copy")},
                   (struct decide_backup){.image = w.image, .topic_id = id, .copy_id = {5, 5000}});
        } else {
            delete_topic(&w, id);
            restore_as(&w, "pay.x.y", way == RENAMED ? "pay.copy" : "");
        }
        const struct wire_restore_archive_response *plan = w.decision.response;
        ck_assert_int_eq(plan->error_code, 0);
        ck_assert_uint_eq(metadata_acl_count(w.image),
                          ARRAY_LEN(acls) + (way == SAME_NAME ? 0 : 2));
        const struct metadata_acl wanted[] = {acl_of("-User:a", "pay.copy"),
                                              acl_of("-User:b", "pay.copy")};
        for (size_t i = 0; way != SAME_NAME && i < ARRAY_LEN(wanted); i++) {
            ck_assert_ptr_nonnull(metadata_acl_find(w.image, &wanted[i]));
            ck_assert(says(plan->warnings[i], "The new name gets"));
        }
        world_fini(&w);
    }
}
END_TEST

START_TEST(an_earlier_backup_names_the_access_that_was_revoked_since)
{
    struct world old;
    struct world newest;
    struct world w;
    init(&old, OLD_ARCHIVE, 1, 1);
    init(&newest, OLD_ARCHIVE, 1, 1);
    init(&w, (struct uuid){2, 2000}, 7, 1);
    world_set(&w, "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer");
    struct metadata_record changed = user("changed", METADATA_SCRAM_SHA_256, "s");
    apply(&old, changed);
    changed.user_scram_credential.stored_key = slice_str("another");
    apply(&newest, changed);
    for (struct world *each = &old; each != NULL; each = each == &old ? &newest : NULL) {
        apply(each, user("kept", METADATA_SCRAM_SHA_256, "s"));
        add_acl(each, "+User:kept", "t");
        add_acl(each, "-User:kept", "u");
    }
    apply(&old, user("removed", METADATA_SCRAM_SHA_256, "s"));
    apply(&old, user("admin", METADATA_SCRAM_SHA_256, "s"));
    apply(&w, user("admin", METADATA_SCRAM_SHA_256, "new"));
    add_acl(&old, "+User:revoked", "t");
    add_acl(&old, "-User:pardoned", "t");
    add_acl(&newest, "-User:banned", "t");
    add_acl(&newest, "+User:later", "t");

    struct wire_restore_archive_request request = {.validate_only = true};
    struct decide_backup backup = {.image = old.image, .is_earlier = true, .newest = newest.image};
    const struct wire_restore_archive_response *plan = decide(&w, request, backup);
    const char *const expected[] = {
        "user changed returns that was changed", "user removed returns that was removed",
        "removed later: ALLOW READ for User:revoked", "added later: DENY READ for User:banned"};
    ck_assert_int_eq(plan->warnings_count, ARRAY_LEN(expected));
    for (size_t i = 0; i < ARRAY_LEN(expected); i++) {
        bool is_said = false;
        for (int32_t k = 0; k < plan->warnings_count; k++) {
            is_said |= says(plan->warnings[k], expected[i]);
        }
        ck_assert_msg(is_said, "%s", expected[i]);
    }
    backup.newest = NULL;
    ck_assert(says(decide(&w, request, backup)->warnings[0], "newest backup cannot be read"));
    ck_assert_int_eq(restore(&w, &old, true)->warnings_count, 0);
    world_fini(&w);
    world_fini(&newest);
    world_fini(&old);
}
END_TEST

START_TEST(a_report_from_before_tiering_or_an_election_does_not_count)
{
    struct world w;
    struct archive_progress p = {0};
    init(&w, OLD_ARCHIVE, 1, 3);
    world_topic(&w, "t", "1,2;2,1");
    world_topic(&w, "untiered", "3");
    archive_progress_follow(&p, w.image);
    ck_assert_int_eq(archive_progress_time_ms(&p, 900), 900);
    archive_progress_report(&p, 1, metadata_image_offset(w.image), 800);
    world_config(&w, "t", "remote.storage.enable", "TRUE");
    archive_progress_follow(&p, w.image);
    int64_t before = metadata_image_offset(w.image);
    archive_progress_report(&p, 1, before - 1, 800);
    archive_progress_report(&p, 2, before, 500);
    ck_assert_int_eq(archive_progress_time_ms(&p, 900), -1);
    archive_progress_report(&p, 1, before, 100);
    ck_assert_int_eq(archive_progress_time_ms(&p, 900), 100);

    world_fence(&w, 1);
    archive_progress_follow(&p, w.image);
    archive_progress_report(&p, 2, before, 600);
    ck_assert_int_eq(archive_progress_time_ms(&p, 900), -1);
    archive_progress_report(&p, 2, metadata_image_offset(w.image), 200);
    ck_assert_int_eq(archive_progress_time_ms(&p, 900), 200);

    world_fence(&w, 2);
    archive_progress_follow(&p, w.image);
    ck_assert_int_eq(archive_progress_time_ms(&p, 900), -1);
    archive_progress_clear(&p);
    world_fini(&w);
}
END_TEST

UNIT_MAIN("restore", a_cluster_that_was_used_is_refused, a_cluster_comes_back_on_other_brokers,
          two_restores_of_a_backup_issue_different_producer_ids,
          topics_get_the_retention_that_was_in_effect_or_else_none,
          an_unknown_policy_becomes_delete_only_without_limits,
          a_backup_of_a_held_archive_has_to_be_named,
          offsets_are_in_doubt_until_the_delay_after_a_release_is_over,
          under_another_name_a_topic_is_new_to_a_broker_that_missed_its_deletion,
          no_time_is_stated_for_a_topic_whose_recall_has_stopped_its_copies,
          what_the_log_cannot_take_at_once_is_refused,
          one_of_several_deleted_topics_is_named_by_its_id,
          a_passing_state_does_not_lower_the_replication_factor,
          a_new_name_gets_the_denials_of_the_old_one,
          an_earlier_backup_names_the_access_that_was_revoked_since,
          a_report_from_before_tiering_or_an_election_does_not_count)
