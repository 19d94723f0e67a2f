/* Among many ACLs and quotas, a request that names something finds what a scan of all would find,
 * and examines no more than that. */
#include "metadata/security/acl_filter.h"
#include "metadata/describe/quotas.h"
#include "metadata/metadata.h"
#include "metadata/security/acls.h"
#include "tests/lib/tenants.h"
#include "tests/unit/unit.h"

enum { TENANTS = 2000, ANY = 1 };

static const char *const names[] = {"*", "a", "ab", "abc", "b", "!", "*a", "", NULL};
static const char *const principals[] = {"User:a", "User:ab", "User:*", NULL};

/* Every combination of those that can be stored. */
static struct metadata_image *image_of_all_patterns(void)
{
    struct metadata_image *empty = metadata_image_new(slice_str("cluster"));
    struct metadata_delta *delta = metadata_delta_begin(empty);
    for (int i = 0; i < 7 * 3 * 2 * 2; i++) {
        struct metadata_record r = {.type = METADATA_RECORD_ACCESS_CONTROL_ENTRY};
        r.access_control_entry.id = (struct uuid){1, (uint64_t)i};
        r.access_control_entry.acl = (struct metadata_acl){
            .resource_type = i % 2 == 0 ? METADATA_RESOURCE_TOPIC : METADATA_RESOURCE_USER,
            .pattern_type = i / 2 % 2 == 0 ? METADATA_PATTERN_LITERAL : METADATA_PATTERN_PREFIXED,
            .operation = METADATA_OPERATION_READ,
            .permission = METADATA_PERMISSION_ALLOW,
            .resource_name = slice_str(names[i / 12]),
            .principal = slice_str(principals[i / 4 % 3]),
            .host = slice_str("*")};
        ck_assert_int_eq(metadata_delta_replay(delta, i, &r), ERR_NONE);
    }
    metadata_image_unref(empty);
    return metadata_delta_finish(delta);
}

static void compare_with_scan(const struct metadata_image *image,
                              const struct metadata_acl_filter *filter)
{
    struct buf list = {0};
    (void)metadata_acl_filter_collect(image, filter, &list);
    const struct metadata_stored_acl *const *found = (const void *)list.data;
    struct metadata_iter all = metadata_acls(image);
    const struct metadata_stored_acl *stored;
    while ((stored = metadata_acl_next(&all)) != NULL) {
        int times = 0;
        for (size_t i = 0; i < list.len / sizeof(void *); i++) {
            times += found[i] == stored;
        }
        ASSERT(times == (int)metadata_acl_filter_has(filter, &stored->acl));
    }
    buf_fini(&list);
}

START_TEST(every_filter_finds_what_a_scan_finds)
{
    struct metadata_image *image = image_of_all_patterns();
    for (size_t i = 0; i < ARRAY_LEN(names) * ARRAY_LEN(principals) * 4 * 3; i++) {
        compare_with_scan(
            image, &(struct metadata_acl_filter){.resource_type = (int8_t)(ANY + i % 3),
                                                 .pattern_type = (int8_t)(ANY + i / 3 % 4),
                                                 .operation = ANY,
                                                 .permission = ANY,
                                                 .principal = slice_str(principals[i / 12 % 4]),
                                                 .resource_name = slice_str(names[i / 48])});
    }
    metadata_image_unref(image);
}
END_TEST

START_TEST(a_resource_or_a_principal_is_not_searched_for)
{
    struct metadata_image *image = tenants_image(TENANTS, TENANTS_ACLS);
    struct buf found = {0};
    struct metadata_acl_filter filter = {ANY, ANY, ANY, ANY, .resource_name = slice_str("t7")};
    ck_assert_uint_eq(metadata_acl_filter_collect(image, &filter, &found), 1);
    filter.pattern_type = METADATA_PATTERN_MATCH;
    ck_assert_uint_eq(metadata_acl_filter_collect(image, &filter, &found), 1);
    filter.resource_name = SLICE_NULL;
    filter.principal = slice_str("User:t7");
    ck_assert_uint_eq(metadata_acl_filter_collect(image, &filter, &found), 1);
    ck_assert_uint_eq(found.len, 3 * sizeof(void *));
    buf_fini(&found);
    metadata_image_unref(image);
}
END_TEST

static struct metadata_image *without(struct metadata_image *image, struct uuid id)
{
    struct metadata_record r = {.type = METADATA_RECORD_REMOVE_ACCESS_CONTROL_ENTRY};
    r.remove_access_control_entry.id = id;
    struct metadata_delta *delta = metadata_delta_begin(image);
    ck_assert_int_eq(metadata_delta_replay(delta, metadata_image_offset(image) + 1, &r), ERR_NONE);
    metadata_image_unref(image);
    return metadata_delta_finish(delta);
}

START_TEST(twins_are_kept_apart_from_the_other_acls)
{
    for (int twin_first = 0; twin_first < 2; twin_first++) {
        struct metadata_image *image = tenants_image(TENANTS, TENANTS_ACLS | TENANTS_TWIN);
        struct metadata_iter all = metadata_acls(image);
        const struct metadata_stored_acl *first = metadata_acl_next(&all);
        struct metadata_iter twins = metadata_acl_twins(image, first);
        const struct metadata_stored_acl *twin = metadata_acl_twin_next(&twins, first);
        ck_assert_ptr_nonnull(twin);
        ck_assert_ptr_null(metadata_acl_next(&twins)); /* nothing else is there to be passed */
        struct uuid ids[] = {first->id, twin->id};
        image = without(image, ids[twin_first]);
        ck_assert_uint_eq(metadata_acl_count(image), TENANTS);
        image = without(image, ids[!twin_first]);
        ck_assert_uint_eq(metadata_acl_count(image), TENANTS - 1);
        metadata_image_unref(image);
    }
}
END_TEST

START_TEST(the_quotas_of_one_user_take_memory_for_one)
{
    struct metadata_image *image = tenants_image(TENANTS, TENANTS_QUOTAS);
    struct arena arena = {0};
    struct wire_describe_client_quotas_request_components user = {slice_str("user"), 0,
                                                                  slice_str("t7")};
    struct wire_describe_client_quotas_request request = {.components = &user,
                                                          .components_count = 1};
    struct wire_describe_client_quotas_response response = {0};
    metadata_describe_quotas(image, &request, &arena, &response);
    ck_assert_int_eq(response.entries_count, 1);
    ck_assert(slice_eq_str(response.entries[0].entity[0].entity_name, "t7"));
    ck_assert_uint_lt(arena.total, TENANTS * sizeof response.entries[0] / 2);
    arena_fini(&arena);
    metadata_image_unref(image);
}
END_TEST

UNIT_MAIN("searches", every_filter_finds_what_a_scan_finds,
          a_resource_or_a_principal_is_not_searched_for, twins_are_kept_apart_from_the_other_acls,
          the_quotas_of_one_user_take_memory_for_one)
