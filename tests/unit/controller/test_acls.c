/* CreateAcls and DeleteAcls. */
#include "tests/unit/controller/world.h"

#include "controller/decide/acls.h"
#include "tests/lib/tenants.h"

#define CREATION struct wire_create_acls_request_creations
#define FILTER struct wire_delete_acls_request_filters

static const CREATION good = {METADATA_RESOURCE_TOPIC,   {(const uint8_t *)"t", 1},
                              METADATA_PATTERN_LITERAL,  {(const uint8_t *)"User:a", 6},
                              {(const uint8_t *)"*", 1}, METADATA_OPERATION_READ,
                              METADATA_PERMISSION_ALLOW};

static const struct wire_create_acls_response *create(struct world *w, CREATION *items,
                                                      int32_t count)
{
    struct wire_create_acls_request request = {.creations = items, .creations_count = count};
    struct decision *out = world_begin(w);
    struct decide_input in = world_input(w);
    decide_create_acls(&in, &request, out);
    world_apply(w);
    return out->response;
}

static int create_one(struct world *w, CREATION c, const char *why)
{
    const struct wire_create_acls_response_results *result = create(w, &c, 1)->results;
    if (why != NULL) {
        ck_assert_msg(
            memmem(result->error_message.data, result->error_message.len, why, strlen(why)) != NULL,
            "%.*s", SLICE_ARG(result->error_message));
    }
    return result->error_code;
}

START_TEST(what_cannot_be_stored_is_refused)
{
    struct world w;
    world_init(&w, 1);
#define WITH(member, value, why) \
    do { \
        CREATION c = good; \
        c.member = value; \
        ck_assert_int_eq(create_one(&w, c, why), ERR_INVALID_REQUEST); \
    } while (0)
    WITH(resource_type, METADATA_RESOURCE_ANY, "Invalid resourceType ANY");
    WITH(resource_type, 99, "Invalid resourceType UNKNOWN");
    WITH(resource_pattern_type, METADATA_PATTERN_MATCH, "Invalid patternType MATCH");
    WITH(operation, METADATA_OPERATION_ANY, "Invalid operation ANY");
    WITH(permission_type, METADATA_PERMISSION_ANY, "Invalid permissionType ANY");
    WITH(resource_name, slice_str(""), "Invalid empty resource name");
    WITH(resource_type, METADATA_RESOURCE_CLUSTER, "The only valid name for the CLUSTER resource");
    WITH(principal, slice_str("alice"), "Could not parse principal from `alice`");
    WITH(host, slice_str("10.0.0.0/33"), "Invalid host 10.0.0.0/33");
    ck_assert_uint_eq(metadata_acl_count(w.image), 0);
    world_fini(&w);
}
END_TEST

START_TEST(they_are_written_once)
{
    struct world w;
    world_init(&w, 1);
    CREATION items[] = {good, good, good, good};
    items[1].operation = METADATA_OPERATION_WRITE;
    items[3].principal = slice_str("alice");
    const struct wire_create_acls_response *response = create(&w, items, 4);
    ck_assert_int_eq(response->results_count, 4);
    ck_assert_int_eq(response->results[2].error_code, ERR_NONE);
    ck_assert_int_eq(response->results[3].error_code, ERR_INVALID_REQUEST);
    ck_assert_uint_eq(metadata_acl_count(w.image), 2);
    ck_assert_int_eq(create_one(&w, good, NULL), ERR_NONE);
    ck_assert_uint_eq(w.decision.count, 0);
    world_fini(&w);
}
END_TEST

static void set_level(struct world *w, int16_t level)
{
    struct metadata_delta *d = metadata_delta_begin(w->image);
    struct metadata_record r = {.type = METADATA_RECORD_FEATURE_LEVEL,
                                .feature_level = {slice_str("metadata.version"), level}};
    ck_assert_int_eq(metadata_delta_replay(d, metadata_image_offset(w->image) + 1, &r), ERR_NONE);
    metadata_image_unref(w->image);
    w->image = metadata_delta_finish(d);
}

START_TEST(nodes_of_the_level_know_them)
{
    struct world w;
    world_init(&w, 1);
    CREATION of_network = good;
    of_network.host = slice_str("10.0.0.0/8");
    set_level(&w, 25);
    ck_assert_int_eq(create_one(&w, good, "26 (4.1-IV0)"), ERR_UNSUPPORTED_VERSION);
    set_level(&w, 31);
    ck_assert_int_eq(create_one(&w, good, NULL), ERR_NONE);
    ck_assert_int_eq(create_one(&w, of_network, "32 (4.4-IV1)"), ERR_UNSUPPORTED_VERSION);
    set_level(&w, 32);
    ck_assert_int_eq(create_one(&w, of_network, NULL), ERR_NONE);
    world_fini(&w);
}
END_TEST

/* ---- DeleteAcls ---- */

static const FILTER everything = {METADATA_RESOURCE_ANY,
                                  {NULL, 0},
                                  METADATA_PATTERN_ANY,
                                  {NULL, 0},
                                  {NULL, 0},
                                  METADATA_OPERATION_ANY,
                                  METADATA_PERMISSION_ANY};

static const struct wire_delete_acls_response *take_back(struct world *w, FILTER *filters,
                                                         int32_t count)
{
    struct wire_delete_acls_request request = {.filters = filters, .filters_count = count};
    struct decision *out = world_begin(w);
    struct decide_input in = world_input(w);
    decide_delete_acls(&in, &request, out);
    world_apply(w);
    return out->response;
}

static void create_some(struct world *w)
{
    CREATION items[] = {good, good, good, good, good};
    items[1].resource_name = slice_str("te");
    items[1].resource_pattern_type = METADATA_PATTERN_PREFIXED;
    items[2].resource_name = slice_str("*");
    items[3].resource_name = slice_str("test");
    items[3].principal = slice_str("User:b");
    items[4].resource_type = METADATA_RESOURCE_GROUP;
    create(w, items, 5);
    ck_assert_uint_eq(metadata_acl_count(w->image), 5);
}

START_TEST(filters_have_what_they_mean)
{
    static const struct {
        FILTER filter;
        int count;
    } cases[] = {
        {{1, {NULL, 0}, 1, {NULL, 0}, {NULL, 0}, 1, 1}, 5},
        {{3, {NULL, 0}, 1, {NULL, 0}, {NULL, 0}, 1, 1}, 1},
        {{2, {(const uint8_t *)"test", 4}, METADATA_PATTERN_MATCH, {NULL, 0}, {NULL, 0}, 1, 1}, 3},
        {{2, {(const uint8_t *)"test", 4}, METADATA_PATTERN_ANY, {NULL, 0}, {NULL, 0}, 1, 1}, 1},
        {{2, {(const uint8_t *)"te", 2}, METADATA_PATTERN_ANY, {NULL, 0}, {NULL, 0}, 1, 1}, 1},
        {{2, {(const uint8_t *)"te", 2}, METADATA_PATTERN_LITERAL, {NULL, 0}, {NULL, 0}, 1, 1}, 0},
        {{1, {NULL, 0}, 1, {(const uint8_t *)"User:b", 6}, {NULL, 0}, 1, 1}, 1},
        {{1, {NULL, 0}, 1, {NULL, 0}, {NULL, 0}, METADATA_OPERATION_WRITE, 1}, 0},
        {{2,
          {(const uint8_t *)"t", 1},
          METADATA_PATTERN_LITERAL,
          {(const uint8_t *)"User:a", 6},
          {(const uint8_t *)"*", 1},
          METADATA_OPERATION_READ,
          METADATA_PERMISSION_ALLOW},
         1},
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct world w;
        FILTER filter = cases[i].filter;
        world_init(&w, 1);
        create_some(&w);
        const struct wire_delete_acls_response *response = take_back(&w, &filter, 1);
        ck_assert_int_eq(response->filter_results[0].error_code, ERR_NONE);
        ck_assert_msg(response->filter_results[0].matching_acls_count == cases[i].count,
                      "case %zu: %d", i, response->filter_results[0].matching_acls_count);
        ck_assert_uint_eq(metadata_acl_count(w.image), (size_t)(5 - cases[i].count));
        world_fini(&w);
    }
}
END_TEST

/* One ACL that two filters have is told twice and removed once (KAFKA-13892). */
START_TEST(two_filters_may_have_the_same)
{
    struct world w;
    FILTER filters[] = {everything, everything, everything};
    world_init(&w, 1);
    create_some(&w);
    filters[1].resource_type_filter = METADATA_RESOURCE_GROUP;
    filters[2].operation = 99;
    const struct wire_delete_acls_response *response = take_back(&w, filters, 3);
    ck_assert_int_eq(response->filter_results[0].matching_acls_count, 5);
    ck_assert_int_eq(response->filter_results[1].matching_acls_count, 1);
    ck_assert_int_eq(response->filter_results[2].error_code, ERR_INVALID_REQUEST);
    ck_assert_uint_eq(w.decision.count, 5);
    ck_assert_uint_eq(metadata_acl_count(w.image), 0);
    world_fini(&w);
}
END_TEST

/* As Apache Kafka may have written it. Its controllers forget the ACL with the first id, and stop
 * at a removal of what they have forgotten. */
START_TEST(an_acl_with_two_ids_is_removed_as_kafka_can_read_it)
{
    struct world w;
    world_init(&w, 1);
    struct decision *out = world_begin(&w);
    for (uint64_t i = 1; i <= 2; i++) {
        decision_add(out, METADATA_RECORD_ACCESS_CONTROL_ENTRY)->access_control_entry =
            (struct metadata_access_control_entry){
                {1, i},
                {METADATA_RESOURCE_TOPIC, METADATA_PATTERN_LITERAL, METADATA_OPERATION_READ,
                 METADATA_PERMISSION_ALLOW, slice_str("t"), slice_str("User:a"), slice_str("*")}};
    }
    world_apply(&w);
    ck_assert_uint_eq(metadata_acl_count(w.image), 1);
    FILTER filter = {.resource_type_filter = METADATA_RESOURCE_TOPIC,
                     .pattern_type_filter = METADATA_PATTERN_ANY,
                     .operation = METADATA_OPERATION_ANY,
                     .permission_type = METADATA_PERMISSION_ANY};
    struct wire_delete_acls_request request = {.filters = &filter, .filters_count = 1};
    out = world_begin(&w);
    struct decide_input in = world_input(&w);
    decide_delete_acls(&in, &request, out);
    bool known[3] = {false, true, true};
    bool there = true;
    for (size_t i = 0; i < out->count; i++) {
        const struct metadata_record *r = &out->records[i];
        bool adds = r->type == METADATA_RECORD_ACCESS_CONTROL_ENTRY;
        uint64_t id = adds ? r->access_control_entry.id.lo : r->remove_access_control_entry.id.lo;
        ck_assert(adds || (known[id] && there));
        known[id] = adds;
        there = adds;
    }
    ck_assert(!known[1] && !known[2]);
    const struct wire_delete_acls_response *response = out->response;
    ck_assert_int_eq(response->filter_results[0].matching_acls_count, 1);
    world_apply(&w);
    ck_assert_uint_eq(metadata_acl_count(w.image), 0);
    world_fini(&w);
}
END_TEST

START_TEST(more_than_one_operation_can_hold_is_refused_whole)
{
    struct world w;
    world_init(&w, 1);
    CREATION *many = calloc(DECIDE_RECORDS_MAX + 1, sizeof *many);
    char(*names)[16] = calloc(DECIDE_RECORDS_MAX + 1, sizeof *names);
    for (int i = 0; i <= DECIDE_RECORDS_MAX; i++) {
        snprintf(names[i], sizeof names[i], "t%d", i);
        many[i] = good;
        many[i].resource_name = slice_str(names[i]);
    }
    ck_assert_int_eq(create(&w, many, DECIDE_RECORDS_MAX + 1)->results[7].error_code,
                     ERR_POLICY_VIOLATION);
    ck_assert_uint_eq(metadata_acl_count(w.image), 0);
    struct metadata_delta *d = metadata_delta_begin(w.image);
    for (int i = 0; i <= DECIDE_RECORDS_MAX; i++) {
        struct metadata_record r = {.type = METADATA_RECORD_ACCESS_CONTROL_ENTRY};
        r.access_control_entry.id = (struct uuid){1, (uint64_t)i};
        r.access_control_entry.acl = (struct metadata_acl){
            2, 3, 3, 3, slice_str(names[i]), slice_str("User:a"), slice_str("*")};
        ck_assert_int_eq(metadata_delta_replay(d, metadata_image_offset(w.image), &r), ERR_NONE);
    }
    metadata_image_unref(w.image);
    w.image = metadata_delta_finish(d);
    FILTER filter = everything;
    ck_assert_int_eq(take_back(&w, &filter, 1)->filter_results[0].error_code, ERR_INVALID_REQUEST);
    ck_assert_uint_eq(metadata_acl_count(w.image), DECIDE_RECORDS_MAX + 1);
    free(names);
    free(many);
    world_fini(&w);
}
END_TEST

START_TEST(filters_that_search_all_acls_are_bounded)
{
    enum { ACLS = 5000, FILTERS = 410 };
    static FILTER filters[FILTERS];
    struct arena arena = {0};
    struct decision out;
    struct decide_input in = {.image = tenants_image(ACLS, TENANTS_ACLS), .arena = &arena};
    for (int i = 0; i < FILTERS; i++) {
        filters[i] = everything;
        filters[i].resource_type_filter = METADATA_RESOURCE_GROUP;
    }
    struct wire_delete_acls_request request = {.filters = filters, .filters_count = FILTERS};
    decision_init(&out, &arena);
    decide_delete_acls(&in, &request, &out);
    const struct wire_delete_acls_response *response = out.response;
    ck_assert_int_eq(response->filter_results[399].error_code, ERR_NONE);
    ck_assert_int_eq(response->filter_results[400].error_code, ERR_INVALID_REQUEST);
    metadata_image_unref(in.image);
    arena_fini(&arena);
}
END_TEST

UNIT_MAIN("acls", filters_that_search_all_acls_are_bounded,
          an_acl_with_two_ids_is_removed_as_kafka_can_read_it, what_cannot_be_stored_is_refused,
          they_are_written_once, nodes_of_the_level_know_them, filters_have_what_they_mean,
          two_filters_may_have_the_same, more_than_one_operation_can_hold_is_refused_whole)
