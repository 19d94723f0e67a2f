/* The cluster of test_bridge.c and test_bridge_tools.c, and the steps that their cases share. */
#ifndef TESTS_UNIT_MIGRATE_TEST_BRIDGE_FIXTURE_H
#define TESTS_UNIT_MIGRATE_TEST_BRIDGE_FIXTURE_H

#include "tests/lib/zookeeper_model.h"
#include "tests/unit/unit.h"

#include "metadata/metadata.h"
#include "migrate/rolling/claim.h"
#include "migrate/rolling/progress.h"

#define TOPIC "/brokers/topics/t"
#define STATE TOPIC "/partitions/0/state"
#define ACL \
    "{'version':1,'acls':[{'principal':'User:a','permissionType':'Allow','operation':'Read','" \
    "host':'*'}]}"

static struct zookeeper_model zk;
static struct metadata_image *image;
static struct migrate_bridge *bridge;
static struct migrate_step step;
static struct settings *settings;
static size_t largest_step; /* in records and writes */

static void append(const struct metadata_record *records, size_t count)
{
    struct metadata_image *next = model_replay(image, records, count);
    ck_assert_ptr_nonnull(next);
    metadata_image_unref(image);
    image = next;
}

static bool make_calls(void)
{
    for (size_t i = 0; i < step.calls.count; i++) {
        model_call(&zk, 0, &step.calls, i);
    }
    return migrate_bridge_apply(bridge, &step.calls);
}

static void make_step(void)
{
    migrate_step_fini(&step);
    step = (struct migrate_step){.image = image, .next_offset = metadata_image_offset(image) + 1};
    migrate_bridge_step(bridge, &step);
}

/* Until the bridge is idle or has an obstacle. */
static void run(void)
{
    migrate_bridge_sync(bridge);
    for (int i = 0;; i++) {
        ck_assert_int_lt(i, 200);
        make_step();
        if (step.count + step.calls.count == 0) {
            return;
        }
        largest_step = max_size(largest_step, step.count + step.calls.op_count);
        (void)make_calls();
        append(step.records, step.count);
    }
}

static void put_state(const char *path, int leader, int epoch, const char *isr)
{
    model_put(&zk, path,
              "{'version':1,'controller_epoch':1,'leader':%d,'leader_epoch':%d,'isr':[%s]}", leader,
              epoch, isr);
}

/* Three brokers of Apache Kafka, of which the first is the controller, and one partition. */
static void begin(void)
{
    zookeeper_model_init(&zk);
    for (int id = 1; id <= 3; id++) {
        model_register(&zk, id, UUID_ZERO);
    }
    model_put(&zk, "/controller", "{'brokerid':1}");
    model_put(&zk, "/config/topics/t", "{'version':1,'config':{'retention.ms':'-1'}}");
    model_put(&zk, TOPIC, "{'version':1,'partitions':{'0':[1,2,3]}}");
    put_state(STATE, 1, 5, "1,2,3");
    image = model_first_image();
    settings = settings_new();
    bridge = migrate_bridge_new(&(struct migrate_bridge_options){.node_id = 3001,
                                                                 .epoch = 1,
                                                                 .attempt = {7, 7},
                                                                 .deletes_topics = true,
                                                                 .protocol_version = "2.8-IV1",
                                                                 .settings = settings});
    run();
}

static const struct metadata_topic *topic(const char *name)
{
    return metadata_topic_by_name(image, slice_str(name));
}

static inline const struct metadata_partition *partition(void)
{
    return metadata_partition(topic("t"), 0);
}

static inline struct slice setting(const char *name)
{
    return metadata_config_get(image, METADATA_CONFIG_TOPIC, slice_str("t"), slice_str(name));
}

static void expect_obstacle(const char *text)
{
    ck_assert_msg(step.obstacle != NULL && strstr(step.obstacle, text) != NULL,
                  "not \"%s\", but %s", text, step.obstacle == NULL ? "none" : step.obstacle);
}

static inline size_t problem_count(void)
{
    return migrate_bridge_problems(bridge, image, &zk.arena).count;
}

static void stop(int id)
{
    model_remove(&zk, model_broker_path(&zk, id));
    if (id == 1) {
        model_remove(&zk, "/controller");
    }
    run();
}

static void replace(int id)
{
    struct uuid process = {1000, (uint64_t)id};
    stop(id);
    append(&(struct metadata_record){.type = METADATA_RECORD_REGISTER_BROKER,
                                     .register_broker = {.broker_id = id,
                                                         .incarnation_id = process,
                                                         .broker_epoch = step.next_offset,
                                                         .fenced = true}},
           1);
    model_register(&zk, id, process);
    run();
}

static inline enum err submit(struct metadata_record record)
{
    return migrate_bridge_write(bridge, &step, &record, 1);
}

static inline struct metadata_record acl_on(int8_t type, int8_t pattern, const char *name)
{
    struct metadata_acl acl = {type,
                               pattern,
                               METADATA_OPERATION_WRITE,
                               METADATA_PERMISSION_DENY,
                               slice_str(name),
                               slice_str("User:e"),
                               slice_str("*")};
    return (struct metadata_record){.type = METADATA_RECORD_ACCESS_CONTROL_ENTRY,
                                    .access_control_entry = {{9, 9}, acl}};
}

static struct metadata_record config_of(int8_t type, const char *resource, const char *name)
{
    return (struct metadata_record){
        .type = METADATA_RECORD_CONFIG,
        .config = {type, slice_str(resource), slice_str(name), slice_str("77")}};
}

/* After a run: the only problem has that text. NULL: there is none. */
static void expect_problem(const char *text)
{
    run();
    struct metadata_texts all = migrate_bridge_problems(bridge, image, &zk.arena);
    const char *first = all.count == 0 ? "none" : arena_str(&zk.arena, all.items[0]);
    ck_assert_msg(text == NULL ? all.count == 0 : all.count == 1 && strstr(first, text) != NULL,
                  "not \"%s\", but %zu: %s", text == NULL ? "" : text, all.count, first);
}

static inline void deny(const char *path, bool is_denied)
{
    ((struct model_znode *)map_get(&zk.znodes, slice_str(path)))->is_denied = is_denied;
}

static void order_takeover(void)
{
    migrate_bridge_check_take_over(bridge, &step);
    ck_assert_ptr_null(step.obstacle);
    struct metadata_record stage = metadata_stage_record(METADATA_STAGE_TAKING_OVER);
    append(&stage, 1);
    run();
}

static void take_over(void)
{
    replace(3);
    replace(2);
    stop(1);
    order_takeover();
    ck_assert_int_eq(metadata_migration_stage(image), METADATA_STAGE_TAKEN_OVER);
}

#endif
