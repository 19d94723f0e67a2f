/* Tiered storage in the metadata: its records, their replay, snapshots and differences. */
#include "metadata/metadata.h"
#include "tests/unit/unit.h"

#define A "AAAAAAAAAAEAAAAAAAAAAQ"
#define B "AAAAAAAAAAIAAAAAAAAAAg"
#define FEATURE "FEATURE_LEVEL_RECORD name=craft.remote.version featureLevel=1"
#define ARCHIVE "ARCHIVE_RECORD id=" B " generation=2 backupOffset=-1 superseded=false"
#define TOPIC "TOPIC_RECORD name=t topicId=" A
#define PARTITION(index, epoch) \
    "PARTITION_RECORD topicId=" A " partitionId=" #index " replicas=[1,2] isr=[1] leader=1 " \
    "leaderEpoch=" #epoch " partitionEpoch=9 directories=[]"
#define POINTER(topic, index, end) \
    "REMOTE_POINTER_RECORD topicId=" topic " partitionId=" #index " version=3 " \
    "manifestGeneration=2 manifestLeaderEpoch=4 manifestRandom=-2 startOffset=5 endOffset=" #end \
    " endEpoch=-1 cleanedOffset=-1 bytes=7 segments=8"
#define DELETED(topic) \
    "DELETED_TOPIC_RECORD topicId=" topic " name=t deletedMs=1234 partitionCount=2 " \
    "replicationFactor=2 leaderEpoch=7 settings=[\"cleanup.policy=compact,delete\"]"
#define FORGET(topic) "FORGET_TOPIC_RECORD topicId=" topic
#define REMOVE "REMOVE_TOPIC_RECORD topicId=" A

static const struct uuid id_a = {1, 1};

/* Replays the line as the log would have it. The image stays if that fails. */
static enum err apply(struct metadata_image **image, const char *line)
{
    struct arena arena = {0};
    struct buf value = {0};
    struct buf why = {0};
    struct metadata_record record;
    struct metadata_image *next = NULL;
    ck_assert_msg(metadata_record_parse(slice_str(line), &arena, &record, NULL) == ERR_NONE, "%s",
                  line);
    metadata_record_encode(&record, &value);
    struct slice bytes = buf_slice(&value);
    int64_t offset = metadata_image_offset(*image) + 1;
    struct metadata_batch batch = {.base_offset = offset,
                                   .last_offset = offset,
                                   .timestamp_ms = 1234,
                                   .values = &bytes,
                                   .count = 1};
    enum err e = metadata_replay_batch(*image, &batch, &next, &why);
    if (e == ERR_NONE) {
        metadata_image_unref(*image);
        *image = next;
    }
    buf_fini(&why);
    buf_fini(&value);
    arena_fini(&arena);
    return e;
}

#define MUST(image, line) ck_assert_int_eq(apply(&(image), line), ERR_NONE)
#define MUST_NOT(image, line) ck_assert_int_eq(apply(&(image), line), ERR_CORRUPT)

static struct metadata_image *tiered_image(void)
{
    static const char *const lines[] = {
        FEATURE,
        ARCHIVE,
        TOPIC,
        PARTITION(0, 3),
        PARTITION(1, 7),
        "CONFIG_RECORD resourceType=2 resourceName=t name=cleanup.policy value=\"compact,delete\"",
        POINTER(A, 0, 50),
        POINTER(A, 1, 50),
    };
    struct metadata_image *image = metadata_image_new(slice_str("c"));
    for (size_t i = 0; i < ARRAY_LEN(lines); i++) {
        MUST(image, lines[i]);
    }
    return image;
}

/* ---- differences ---- */

static void saw_topic(void *out, const struct metadata_topic *before,
                      const struct metadata_topic *after)
{
    buf_printf(out, "topic %d%d,", before != NULL, after != NULL);
}

static void saw_archive(void *out, const struct metadata_archive *before,
                        const struct metadata_archive *after)
{
    buf_printf(out, "archive %d%d,", before != NULL, after != NULL);
}

static void saw_deleted(void *out, const struct metadata_deleted_topic *before,
                        const struct metadata_deleted_topic *after)
{
    buf_printf(out, "deleted %d%d,", before != NULL, after != NULL);
}

static void saw_pointer(void *out, const struct metadata_pointer *before,
                        const struct metadata_pointer *after)
{
    buf_printf(out, "pointer %d %d%d,", (after != NULL ? after : before)->key.index, before != NULL,
               after != NULL);
}

static void expect_diff(const struct metadata_image *before, const struct metadata_image *after,
                        const char *expected)
{
    struct buf text = {0};
    metadata_diff(before, after,
                  &(struct metadata_visitor){.arg = &text,
                                             .topic = saw_topic,
                                             .archive = saw_archive,
                                             .deleted_topic = saw_deleted,
                                             .pointer = saw_pointer});
    buf_put_u8(&text, 0);
    ck_assert_str_eq((const char *)text.data, expected);
    buf_fini(&text);
}

/* Also checks that a snapshot of the result builds the same image. */
static void expect_change(struct metadata_image **image, const char *line, const char *expected)
{
    struct metadata_image *before = metadata_image_ref(*image);
    MUST(*image, line);
    expect_diff(before, *image, expected);
    metadata_image_unref(before);

    struct metadata_image *loaded = metadata_image_new(slice_str("c"));
    struct metadata_snapshot *snapshot = metadata_snapshot_begin(*image);
    struct metadata_record record;
    while (metadata_snapshot_next(snapshot, &record)) {
        struct buf text = {0};
        metadata_record_print(&record, &text);
        buf_put_u8(&text, 0);
        MUST(loaded, (const char *)text.data);
        buf_fini(&text);
    }
    metadata_snapshot_end(snapshot);
    expect_diff(*image, loaded, "");
    metadata_image_unref(loaded);
}

/* ---- cases ---- */

START_TEST(records_that_contradict_the_image_are_refused)
{
    struct metadata_image *image = metadata_image_new(slice_str("c"));
    MUST(image, TOPIC);
    MUST_NOT(image, ARCHIVE);
    MUST(image, FEATURE);
    MUST_NOT(image, POINTER(A, 0, 50));
    MUST_NOT(image, DELETED(B));
    MUST_NOT(image, "ARCHIVE_RECORD id=" B " generation=0 backupOffset=-1 superseded=false");
    expect_change(&image, ARCHIVE, "archive 01,");
    MUST_NOT(image, POINTER(B, 0, 50));
    MUST_NOT(image, POINTER(A, -1, 50));
    MUST_NOT(image, POINTER(A, 0, 4));
    MUST_NOT(image, DELETED(A));
    MUST_NOT(image, FORGET(A));
    expect_change(&image, REMOVE, "topic 10,");
    metadata_image_unref(image);
}
END_TEST

START_TEST(a_pointer_changes_no_topic)
{
    struct metadata_image *image = tiered_image();
    const struct metadata_topic *topic = metadata_topic_by_id(image, id_a);
    expect_change(&image, POINTER(A, 1, 60), "pointer 1 11,");
    ck_assert_ptr_eq(metadata_topic_by_id(image, id_a), topic);
    ck_assert_int_eq(metadata_remote(image, id_a, 0)->end_offset, 50);
    ck_assert_int_eq(metadata_remote(image, id_a, 1)->end_offset, 60);
    ck_assert_ptr_null(metadata_remote(image, id_a, 2));
    expect_change(&image, "ARCHIVE_RECORD id=" B " generation=2 backupOffset=9 superseded=false",
                  "archive 11,");
    metadata_image_unref(image);
}
END_TEST

START_TEST(a_deleted_topic_stays_until_it_is_restored_or_forgotten)
{
    struct metadata_image *image = tiered_image();
    expect_change(&image, REMOVE, "topic 10,deleted 01,");
    expect_change(&image, DELETED(A), ""); /* that is what the removal has implied */
    struct metadata_config_entry setting =
        metadata_deleted_setting(metadata_deleted_topic(image, id_a), 0);
    ck_assert(slice_eq_str(setting.name, "cleanup.policy"));
    ck_assert(slice_eq_str(setting.value, "compact,delete"));

    expect_change(&image, TOPIC, "topic 01,deleted 10,");
    ck_assert_int_eq(metadata_remote(image, id_a, 1)->end_offset, 50);

    expect_change(&image, DELETED(B), "deleted 01,");
    expect_change(&image, POINTER(B, 4, 50), "pointer 4 01,");
    expect_change(&image, REMOVE, "topic 10,deleted 01,");
    expect_change(&image, FORGET(A), "deleted 10,pointer 0 10,pointer 1 10,");
    ck_assert(!metadata_topic_has_pointers(image, id_a));
    ck_assert(metadata_topic_has_pointers(image, (struct uuid){2, 2}));
    metadata_image_unref(image);
}
END_TEST

START_TEST(the_encoding_stays_as_it_was_released)
{
    static const struct {
        const char *line;
        const char *hex;
    } cases[] = {
        {ARCHIVE, "011400010c19ca3e160a100000000000000002000000000000000210021801"},
        {POINTER(A, 1, 50), "011400010c32d23e2f0a10000000000000000100000000000000011001180320022804"
                            "31feffffffffffffff380540324801500158076008"},
        {DELETED(A), "011400010c40da3e3d0a100000000000000001000000000000000112017418a4132002"
                     "280230073a1d636c65616e75702e706f6c6963793d636f6d706163742c64656c657465"},
        {FORGET(A), "011400010c15e23e120a1000000000000000010000000000000001"},
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct arena arena = {0};
        struct buf value = {0};
        struct buf text = {0};
        struct metadata_record record;
        for (const char *at = cases[i].hex; *at != '\0'; at += 2) {
            buf_put_u8(&value, (uint8_t)strtoul((const char[]){at[0], at[1], '\0'}, NULL, 16));
        }
        ck_assert_int_eq(metadata_record_decode(buf_slice(&value), &arena, &record, NULL),
                         ERR_NONE);
        metadata_record_print(&record, &text);
        buf_put_u8(&text, 0);
        ck_assert_str_eq((const char *)text.data, cases[i].line);
        buf_fini(&text);
        buf_fini(&value);
        arena_fini(&arena);
    }
}
END_TEST

UNIT_MAIN("remote", records_that_contradict_the_image_are_refused, a_pointer_changes_no_topic,
          a_deleted_topic_stays_until_it_is_restored_or_forgotten,
          the_encoding_stays_as_it_was_released)
