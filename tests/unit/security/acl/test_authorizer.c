/* Decisions: the rules one by one, and all of them against a look at each ACL. */
#include "tests/unit/security/acl/world.h"
#include "tests/unit/metadata/random_records.h"

#include "metadata/settings/settings.h"

static bool may(struct acl_authorizer *a, struct world *w, const char *who, const char *what)
{
    char word[4][64];
    struct acl_client client;
    ck_assert_int_eq(sscanf(who, "%63s from %63s", word[0], word[1]), 2);
    client = client_of(word[0], word[1]);
    ck_assert_int_eq(sscanf(what, "%63s %63[^:]:", word[2], word[3]), 2);
    struct acl_question question = {metadata_acl_operation_parse(slice_str(word[2])),
                                    metadata_acl_resource_parse(slice_str(word[3])),
                                    slice_str(strchr(what, ':') + 1)};
    bool allowed = acl_may(a, w->image, &client, &question);
    ck_assert(acl_decide(a, w->image, &client, &question).allowed == allowed);
    ck_assert(acl_may(a, w->image, &client, &question) == allowed);
    return allowed;
}

START_TEST(the_rules)
{
    static const char *const acls[] = {
        "allow User:a READ TOPIC:foo from *",
        "allow User:a ALL TOPIC:team-* from *",
        "deny User:a WRITE TOPIC:team-secret* from *",
        "deny User:a READ TOPIC:team-blind from *",
        "allow User:b WRITE TOPIC:* from 10.0.0.1",
        "allow User:* DESCRIBE TOPIC:public from *",
        "deny User:* ALL TOPIC:closed from *",
        "allow User:a READ TOPIC:closed from *",
        "allow User:c ALTER_CONFIGS TOPIC:foo from 10.1.0.0/16",
        "allow User:c READ GROUP:foo from 0:0:0:0:0:0:0:1",
    };
    static const struct {
        const char *who;
        const char *what;
        bool may;
    } cases[] = {
        {"User:a from 9.9.9.9", "READ TOPIC:foo", true},
        {"User:a from 9.9.9.9", "DESCRIBE TOPIC:foo", true}, /* by READ */
        {"User:a from 9.9.9.9", "WRITE TOPIC:foo", false},
        {"User:a from 9.9.9.9", "READ TOPIC:foobar", false},
        {"User:a from 9.9.9.9", "READ TOPIC:fo", false},
        {"User:a from 9.9.9.9", "READ GROUP:foo", false},
        {"User:ab from 9.9.9.9", "READ TOPIC:foo", false},
        {"Group:a from 9.9.9.9", "READ TOPIC:foo", false},
        {"User:a from 9.9.9.9", "WRITE TOPIC:team-x", true},
        {"User:a from 9.9.9.9", "WRITE TOPIC:team-secrets", false},
        {"User:a from 9.9.9.9", "READ TOPIC:team-secrets", true},
        {"User:a from 9.9.9.9", "READ TOPIC:team-blind", false},
        {"User:a from 9.9.9.9", "DESCRIBE TOPIC:team-blind",
         true}, /* DENY READ denies that alone */
        {"User:b from 10.0.0.1", "WRITE TOPIC:anything", true},
        {"User:b from ::ffff:10.0.0.1", "WRITE TOPIC:anything", true},
        {"User:b from 10.0.0.2", "WRITE TOPIC:anything", false},
        {"User:x from 9.9.9.9", "DESCRIBE TOPIC:public", true},
        {"User:x from 9.9.9.9", "READ TOPIC:public", false},
        {"User:a from 9.9.9.9", "READ TOPIC:closed", false},
        {"User:root from 9.9.9.9", "READ TOPIC:closed", true},
        {"User:c from 10.1.2.3", "DESCRIBE_CONFIGS TOPIC:foo", true},
        {"User:c from 10.2.2.3", "DESCRIBE_CONFIGS TOPIC:foo", false},
        {"User:c from 10.1.2.3", "DESCRIBE TOPIC:foo", false},
        {"User:c from ::1", "READ GROUP:foo", true},
        {"User:x from 9.9.9.9", "READ GROUP:none", false},
    };
    struct world w;
    struct acl_authorizer *a = acl_authorizer_of(slice_str(" User:root ; User:node"), false);
    struct acl_authorizer *open = acl_authorizer_of(SLICE_NULL, true);
    world_init(&w);
    for (size_t i = 0; i < ARRAY_LEN(acls); i++) {
        say(&w, acls[i]);
    }
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        ck_assert_msg(may(a, &w, cases[i].who, cases[i].what) == cases[i].may, "%s: %s",
                      cases[i].who, cases[i].what);
    }
    /* "No ACL is found" means that none is about the name, whoever it is for. */
    ck_assert(may(open, &w, "User:x from 9.9.9.9", "READ GROUP:none"));
    ck_assert(!may(open, &w, "User:x from 9.9.9.9", "READ GROUP:foo"));
    ck_assert(!may(open, &w, "User:x from 9.9.9.9", "READ TOPIC:new"));
    acl_authorizer_free(open);
    acl_authorizer_free(a);
    world_fini(&w);
}
END_TEST

START_TEST(only_super_users_before_there_are_metadata)
{
    struct world w;
    struct acl_authorizer *a = acl_authorizer_of(slice_str("User:root"), true);
    world_init(&w);
    struct metadata_image *loaded = w.image;
    w.image = metadata_image_new(slice_str("c"));
    ck_assert(may(a, &w, "User:root from 1.1.1.1", "ALTER CLUSTER:kafka-cluster"));
    ck_assert(!may(a, &w, "User:x from 1.1.1.1", "ALTER CLUSTER:kafka-cluster"));
    metadata_image_unref(w.image);
    w.image = loaded;
    ck_assert(may(a, &w, "User:x from 1.1.1.1", "ALTER CLUSTER:kafka-cluster"));
    acl_authorizer_free(a);
    world_fini(&w);
}
END_TEST

START_TEST(what_is_remembered_ends_with_the_acls)
{
    struct world w;
    struct acl_authorizer *a = acl_authorizer_of(SLICE_NULL, false);
    world_init(&w);
    const char *who = "User:a from 1.1.1.1";
    ck_assert(!may(a, &w, who, "READ TOPIC:t"));
    struct uuid id = say(&w, "allow User:a READ TOPIC:t from *");
    ck_assert(may(a, &w, who, "READ TOPIC:t"));
    struct uuid deny = say(&w, "deny User:* READ TOPIC:* from *");
    ck_assert(!may(a, &w, who, "READ TOPIC:t"));
    take_back(&w, deny);
    ck_assert(may(a, &w, who, "READ TOPIC:t"));
    take_back(&w, id);
    ck_assert(!may(a, &w, who, "READ TOPIC:t"));
    acl_authorizer_free(a);
    world_fini(&w);
}
END_TEST

/* They are not remembered, and judged all the same. */
START_TEST(very_long_names)
{
    struct world w;
    struct acl_authorizer *a = acl_authorizer_of(SLICE_NULL, false);
    char asked[8000] = "READ GROUP:long";
    memset(asked + strlen(asked), 'x', sizeof asked - 1 - strlen(asked));
    world_init(&w);
    ck_assert(!may(a, &w, "User:a from 1.1.1.1", asked));
    say(&w, "allow User:a READ GROUP:long* from *");
    ck_assert(may(a, &w, "User:a from 1.1.1.1", asked));
    ck_assert(!may(a, &w, "User:b from 1.1.1.1", asked));
    acl_authorizer_free(a);
    world_fini(&w);
}
END_TEST

START_TEST(some_resource_of_a_type)
{
    static const struct {
        const char *allow;
        const char *deny;
        bool may;
    } cases[] = {
        {"allow User:a WRITE TOPIC:t from *", NULL, true},
        {"allow User:a READ TOPIC:t from *", NULL, false},
        {"allow User:a WRITE GROUP:t from *", NULL, false},
        {"allow User:a WRITE TOPIC:t from 2.2.2.2", NULL, false},
        {"allow User:* ALL TOPIC:t from *", NULL, true},
        {"allow User:a WRITE TOPIC:t from *", "deny User:a WRITE TOPIC:t from *", false},
        {"allow User:a WRITE TOPIC:t from *", "deny User:a ALL TOPIC:* from *", false},
        {"allow User:a WRITE TOPIC:t from *", "deny User:* WRITE TOPIC:t* from *", false},
        {"allow User:a WRITE TOPIC:t from *", "deny User:a WRITE TOPIC:tt* from *", true},
        {"allow User:a WRITE TOPIC:t from *", "deny User:a READ TOPIC:t from *", true},
        {"allow User:a WRITE TOPIC:tt* from *", "deny User:a WRITE TOPIC:tt from *", true},
        {"allow User:a WRITE TOPIC:tt* from *", "deny User:a WRITE TOPIC:tt* from *", false},
        {"allow User:a WRITE TOPIC:* from *", "deny User:a WRITE TOPIC:tt* from *", true},
        {"allow User:a WRITE TOPIC:* from *", "deny User:a WRITE TOPIC:* from *", false},
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct world w;
        struct acl_authorizer *a = acl_authorizer_of(SLICE_NULL, false);
        struct acl_client client = client_of("User:a", "1.1.1.1");
        world_init(&w);
        say(&w, cases[i].allow);
        if (cases[i].deny != NULL) {
            say(&w, cases[i].deny);
        }
        ck_assert_msg(acl_may_any(a, w.image, &client, METADATA_OPERATION_WRITE,
                                  METADATA_RESOURCE_TOPIC) == cases[i].may,
                      "%s, %s", cases[i].allow, cases[i].deny == NULL ? "" : cases[i].deny);
        acl_authorizer_free(a);
        world_fini(&w);
    }
}
END_TEST

/* ---- all of them at once ---- */

/* The rules, by looking at each ACL. */
static bool loop_says(const struct metadata_image *image, const struct acl_client *client,
                      const struct acl_question *q, bool open)
{
    struct metadata_iter it = metadata_acls(image);
    const struct metadata_stored_acl *s;
    struct metadata_ip ip = metadata_ip_parse(client->host);
    bool found = false;
    bool allow = false;
    bool deny = false;
    while ((s = metadata_acl_next(&it)) != NULL) {
        const struct metadata_acl *acl = &s->acl;
        bool named =
            acl->pattern_type == METADATA_PATTERN_PREFIXED
                ? acl->resource_name.len <= q->name.len &&
                      memcmp(acl->resource_name.data, q->name.data, acl->resource_name.len) == 0
                : slice_eq(acl->resource_name, q->name) || slice_eq_str(acl->resource_name, "*");
        if (!named || acl->resource_type != q->type) {
            continue;
        }
        found = true;
        struct metadata_network from = metadata_network_parse(acl->host);
        bool of = acl->operation == METADATA_OPERATION_ALL || acl->operation == q->operation;
        bool ours =
            slice_eq(acl->principal, client->principal) || slice_eq_str(acl->principal, "User:*");
        if (!ours || !metadata_network_has(&from, &ip)) {
            continue;
        }
        if (acl->permission == METADATA_PERMISSION_DENY) {
            deny = deny || of;
        } else {
            bool implied = q->operation == METADATA_OPERATION_DESCRIBE &&
                           (acl->operation == METADATA_OPERATION_READ ||
                            acl->operation == METADATA_OPERATION_WRITE ||
                            acl->operation == METADATA_OPERATION_DELETE ||
                            acl->operation == METADATA_OPERATION_ALTER);
            allow = allow || of || implied;
        }
    }
    return !deny && (allow || (!found && open));
}

START_TEST(it_says_what_a_loop_says)
{
    static const char *const names[] = {"a", "ab", "abc", "abcde", "b", "bab", "c", "*", "a*"};
    static const char *const users[] = {"User:a", "User:ab", "User:b", "User:*", "Group:a"};
    static const char *const hosts[] = {"10.0.0.1", "10.0.0.200", "10.9.9.9", "::1", "2001:db8::1"};
    struct prng rng;
    struct world w;
    bool open = _i % 2 == 0;
    struct acl_authorizer *a = acl_authorizer_of(SLICE_NULL, open);
    prng_init(&rng, 0xde + (uint64_t)_i);
    world_init(&w);
    for (int round = 0; round < 40; round++) {
        for (int i = 0; i < 3; i++) {
            struct metadata_record r = random_acl_change(&rng, w.image);
            replay(&w, &r);
        }
        for (int i = 0; i < 300; i++) {
            struct acl_client client = {pick(&rng, users, ARRAY_LEN(users)),
                                        pick(&rng, hosts, ARRAY_LEN(hosts))};
            struct acl_question q = {
                (int8_t)prng_range(&rng, METADATA_OPERATION_READ, METADATA_OPERATION_DESCRIBE),
                (int8_t)prng_range(&rng, METADATA_RESOURCE_TOPIC, METADATA_RESOURCE_GROUP),
                pick(&rng, names, ARRAY_LEN(names))};
            bool expected = loop_says(w.image, &client, &q, open);
            ck_assert(acl_decide(a, w.image, &client, &q).allowed == expected);
            ck_assert(acl_may(a, w.image, &client, &q) == expected);
        }
    }
    acl_authorizer_free(a);
    world_fini(&w);
}
END_TEST

/* ---- settings ---- */

static enum err read_settings(const char *const *pairs, struct acl_authorizer **out,
                              struct buf *why)
{
    struct settings *s = settings_new();
    for (; *pairs != NULL; pairs++) {
        ck_assert_int_eq(settings_set_pair(s, *pairs, why), ERR_NONE);
    }
    enum err e = acl_authorizer_new(s, out, why);
    settings_free(s);
    return e;
}

START_TEST(settings_are_kafkas)
{
    struct acl_authorizer *a;
    struct buf why = {0};
#define STANDARD "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"
    ck_assert_int_eq(read_settings((const char *const[]){NULL}, &a, &why), ERR_NONE);
    ck_assert_ptr_null(a);
    ck_assert_int_eq(
        read_settings((const char *const[]){STANDARD, "super.users=User:CN=a,O=b; User:x ;", NULL},
                      &a, &why),
        ERR_NONE);
    ck_assert(acl_is_super_user(a, slice_str("User:CN=a,O=b")));
    ck_assert(acl_is_super_user(a, slice_str("User:x")));
    ck_assert(!acl_is_super_user(a, slice_str("")));
    acl_authorizer_free(a);
    ck_assert_int_eq(
        read_settings((const char *const[]){STANDARD, "super.users=admin", NULL}, &a, &why),
        ERR_CONFIG);
    ck_assert_ptr_null(a);
    buf_reset(&why);
    ck_assert_int_eq(read_settings(
                         (const char *const[]){
                             "authorizer.class.name=kafka.security.authorizer.AclAuthorizer", NULL},
                         &a, &why),
                     ERR_CONFIG);
    buf_put_u8(&why, 0);
    ck_assert_ptr_nonnull(strstr((char *)why.data, "ZooKeeper"));
    ck_assert_ptr_nonnull(strstr((char *)why.data, "StandardAuthorizer"));
    buf_fini(&why);
}
END_TEST

static void fill(TCase *tc)
{
    tcase_add_test(tc, the_rules);
    tcase_add_test(tc, only_super_users_before_there_are_metadata);
    tcase_add_test(tc, what_is_remembered_ends_with_the_acls);
    tcase_add_test(tc, very_long_names);
    tcase_add_test(tc, some_resource_of_a_type);
    tcase_add_loop_test(tc, it_says_what_a_loop_says, 0, 10);
    tcase_add_test(tc, settings_are_kafkas);
}

int main(void)
{
    return run_suite("authorizer", fill);
}
