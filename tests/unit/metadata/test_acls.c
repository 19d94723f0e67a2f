/* ACLs of an image: names, hosts, and what covers a name, compared with a look at each of them. */
#include "random_records.h"

#include "metadata/security/acls.h"

START_TEST(names_are_kafkas)
{
    ck_assert_str_eq(metadata_acl_resource_name(5), "TRANSACTIONAL_ID");
    ck_assert_str_eq(metadata_acl_operation_name(12), "IDEMPOTENT_WRITE");
    ck_assert_str_eq(metadata_acl_operation_name(99), "UNKNOWN");
    ck_assert_int_eq(metadata_acl_resource_parse(slice_str("TransactionalId")), 5);
    ck_assert_int_eq(metadata_acl_resource_parse(slice_str("transactional-id")), 5);
    ck_assert_int_eq(metadata_acl_operation_parse(slice_str("describe_configs")), 10);
    ck_assert_int_eq(metadata_acl_operation_parse(slice_str("describe")), 8);
    ck_assert_int_eq(metadata_acl_operation_parse(slice_str("describ")), 0);
    ck_assert_int_eq(metadata_acl_operation_parse(slice_str("")), 0);
    ck_assert_int_eq(metadata_acl_pattern_parse(slice_str("prefixed")), 4);
    ck_assert_int_eq(metadata_acl_permission_parse(slice_str("Deny")), 2);
}
END_TEST

START_TEST(hosts_are_addresses_and_networks)
{
    static const struct {
        const char *host;
        const char *address;
        bool has;
    } cases[] = {
        {"*", "10.1.2.3", true},
        {"*", "", true},
        {"10.1.2.3", "10.1.2.3", true},
        {"10.1.2.3", "10.1.2.4", false},
        {"10.1.2.3", "::ffff:10.1.2.3", true},
        {"0:0:0:0:0:0:0:1", "::1", true},
        {"::1", "::2", false},
        {"10.1.0.0/16", "10.1.255.9", true},
        {"10.1.0.0/16", "10.2.0.0", false},
        {"10.1.2.128/25", "10.1.2.127", false},
        {"10.1.2.128/25", "10.1.2.129", true},
        {"0.0.0.0/0", "9.9.9.9", true},
        {"0.0.0.0/0", "::1", false},
        {"2001:db8::/33", "2001:db8:7fff::1", true},
        {"2001:db8::/33", "2001:db8:8000::1", false},
        {"10.1.0.0/33", "10.1.0.0", false},
        {"10.1.0.0/", "10.1.0.0", false},
        {"10.1.0.0/x", "10.1.0.0", false},
        {"somewhere", "10.1.0.0", false},
        {"", "10.1.0.0", false},
        {"", "", false},
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct metadata_network from = metadata_network_parse(slice_str(cases[i].host));
        struct metadata_ip ip = metadata_ip_parse(slice_str(cases[i].address));
        ck_assert_msg(metadata_network_has(&from, &ip) == cases[i].has, "%s has %s", cases[i].host,
                      cases[i].address);
    }
}
END_TEST

/* ---- replay ---- */

static struct metadata_record entry(struct uuid id, const struct metadata_acl *acl)
{
    return (struct metadata_record){.type = METADATA_RECORD_ACCESS_CONTROL_ENTRY,
                                    .access_control_entry = {id, *acl}};
}

static struct metadata_record removal(struct uuid id)
{
    return (struct metadata_record){.type = METADATA_RECORD_REMOVE_ACCESS_CONTROL_ENTRY,
                                    .remove_access_control_entry = {id}};
}

START_TEST(one_acl_comes_and_goes_by_its_id)
{
    struct metadata_image *empty = metadata_image_new(slice_str("c"));
    struct metadata_delta *d = metadata_delta_begin(empty);
    struct metadata_acl acl = {METADATA_RESOURCE_TOPIC, METADATA_PATTERN_LITERAL,
                               METADATA_OPERATION_READ, METADATA_PERMISSION_ALLOW,
                               slice_str("t"),          slice_str("User:a"),
                               slice_str("*")};
    struct metadata_acl other = acl;
    other.operation = METADATA_OPERATION_WRITE;
    struct metadata_record records[] = {entry((struct uuid){1, 1}, &acl),
                                        entry((struct uuid){1, 2}, &other),
                                        removal((struct uuid){1, 1})};
    ck_assert_int_eq(metadata_acls_offset(empty), -1);
    for (int64_t i = 0; i < 3; i++) {
        must_replay(d, i, &records[i]);
    }
    struct metadata_image *image = metadata_delta_finish(d);
    ck_assert_uint_eq(metadata_acl_count(image), 1);
    ck_assert_int_eq(metadata_acls_offset(image), 2);
    ck_assert_ptr_null(metadata_acl_find(image, &acl));
    ck_assert(uuid_eq(metadata_acl_find(image, &other)->id, (struct uuid){1, 2}));

    struct metadata_record wrong = removal((struct uuid){1, 1});
    d = metadata_delta_begin(image);
    ck_assert_int_eq(metadata_delta_replay(d, 3, &wrong), ERR_CORRUPT);
    metadata_delta_drop(d);
    metadata_image_unref(image);
    metadata_image_unref(empty);
}
END_TEST

static void apply(struct metadata_image **image, struct metadata_record record)
{
    struct metadata_delta *d = metadata_delta_begin(*image);
    must_replay(d, metadata_image_offset(*image) + 1, &record);
    metadata_image_unref(*image);
    *image = metadata_delta_finish(d);
}

/* How many ids snapshots will have. */
static int count_ids(const struct metadata_image *image)
{
    struct metadata_iter it = metadata_acls(image);
    int count = 0;
    while (metadata_acl_next(&it) != NULL) {
        count++;
    }
    return count;
}

/* Apache Kafka replays a second equal ACL, and an id that gets another one. */
START_TEST(an_acl_holds_until_its_last_id_is_removed)
{
    const struct uuid first = {1, 1};
    const struct uuid second = {1, 2};
    struct metadata_image *image = metadata_image_new(slice_str("c"));
    struct metadata_acl acl = {METADATA_RESOURCE_TOPIC, METADATA_PATTERN_LITERAL,
                               METADATA_OPERATION_READ, METADATA_PERMISSION_ALLOW,
                               slice_str("t"),          slice_str("User:a"),
                               slice_str("*")};
    struct metadata_acl other = acl;
    other.operation = METADATA_OPERATION_WRITE;
    apply(&image, entry(first, &acl));
    apply(&image, entry(second, &acl));
    ck_assert_uint_eq(metadata_acl_count(image), 1);
    ck_assert_int_eq(count_ids(image), 2);
    apply(&image, removal(first));
    ck_assert(uuid_eq(metadata_acl_find(image, &acl)->id, second));
    struct metadata_iter of_a = metadata_acls_of(image, slice_str("User:a"));
    ck_assert(uuid_eq(metadata_acl_next(&of_a)->id, second));

    apply(&image, entry(second, &other));
    ck_assert_ptr_null(metadata_acl_find(image, &acl));
    ck_assert_ptr_nonnull(metadata_acl_find(image, &other));
    ck_assert_int_eq(count_ids(image), 1);
    apply(&image, removal(second));
    ck_assert_uint_eq(metadata_acl_count(image), 0);
    metadata_image_unref(image);
}
END_TEST

/* ---- what covers a name ---- */

static bool covers(const struct metadata_acl *acl, struct slice principal, int8_t type,
                   struct slice name)
{
    bool begins = acl->resource_name.len <= name.len &&
                  memcmp(acl->resource_name.data, name.data, acl->resource_name.len) == 0;
    bool literal = slice_eq(acl->resource_name, name) || slice_eq_str(acl->resource_name, "*");
    return acl->resource_type == type &&
           (slice_is_null(principal) || slice_eq(acl->principal, principal)) &&
           (acl->pattern_type == METADATA_PATTERN_PREFIXED ? begins : literal);
}

/* Each of them once. */
static void check_cover(const struct metadata_image *image, struct slice principal, int8_t type,
                        struct slice name)
{
    size_t expected = 0;
    struct metadata_iter all = metadata_acls(image);
    const struct metadata_stored_acl *stored;
    while ((stored = metadata_acl_next(&all)) != NULL) {
        expected += covers(&stored->acl, principal, type, name);
    }
    struct metadata_acl_cover it = metadata_acls_covering(image, principal, type, name);
    const struct metadata_stored_acl *seen[400];
    size_t count = 0;
    while ((stored = metadata_acl_cover_next(&it)) != NULL) {
        ck_assert_msg(covers(&stored->acl, principal, type, name), "%.*s does not cover %.*s",
                      SLICE_ARG(stored->acl.resource_name), SLICE_ARG(name));
        for (size_t i = 0; i < count; i++) {
            ck_assert_ptr_ne(seen[i], stored);
        }
        ck_assert_uint_lt(count, ARRAY_LEN(seen));
        seen[count++] = stored;
    }
    ck_assert_msg(count == expected, "%.*s: %zu, not %zu", SLICE_ARG(name), count, expected);
}

START_TEST(the_index_finds_what_a_loop_finds)
{
    static const char *const names[] = {"*",   "a",    "ab", "abc", "abcd", "abcde", "abx", "b",
                                        "bab", "babx", "c",  "a*",  "a*b",  "",      "B",   "abd"};
    static const char *const users[] = {NULL, "User:*", "User:a", "User:b", "User:", "Group:a"};
    struct prng rng;
    prng_init(&rng, 0xac1 + (uint64_t)_i);
    struct metadata_image *image = metadata_image_new(slice_str("c"));
    for (int64_t round = 0; round < 30; round++) {
        struct metadata_delta *d = metadata_delta_begin(image);
        for (int i = 0; i < 5; i++) {
            struct metadata_record r = random_acl_change(&rng, metadata_delta_image(d));
            must_replay(d, 5 * round + i, &r);
        }
        metadata_image_unref(image);
        image = metadata_delta_finish(d);
        for (size_t n = 0; n < ARRAY_LEN(names); n++) {
            for (size_t u = 0; u < ARRAY_LEN(users); u++) {
                int8_t type = METADATA_RESOURCE_TOPIC + (int8_t)(round % 2);
                check_cover(image, slice_str(users[u]), type, slice_str(names[n]));
            }
        }
    }
    metadata_image_unref(image);
}
END_TEST

static void fill(TCase *tc)
{
    tcase_add_test(tc, names_are_kafkas);
    tcase_add_test(tc, hosts_are_addresses_and_networks);
    tcase_add_test(tc, one_acl_comes_and_goes_by_its_id);
    tcase_add_test(tc, an_acl_holds_until_its_last_id_is_removed);
    tcase_add_loop_test(tc, the_index_finds_what_a_loop_finds, 0, 3);
}

int main(void)
{
    return run_suite("acls", fill);
}
