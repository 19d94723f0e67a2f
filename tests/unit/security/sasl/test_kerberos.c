/* Names in tickets to names of users, as sasl.kerberos.principal.to.local.rules say it. */
#include <stdio.h>
#include <unistd.h>

#include "security/sasl/kerberos_private.h"
#include "tests/unit/unit.h"

static struct kerberos_rules *rules_of(const char *a, const char *b)
{
    const char *const items[] = {a, b, NULL};
    struct kerberos_rules *rules;
    struct buf why = {0};
    enum err e = kerberos_rules_new(items, "ACME", &rules, &why);
    ck_assert_msg(e == ERR_NONE, "%.*s", SLICE_ARG(buf_slice(&why)));
    buf_fini(&why);
    return rules;
}

START_TEST(the_first_rule_that_fits_counts)
{
    static const struct {
        const char *first;
        const char *second;
        const char *name;
        const char *user; /* NULL: none */
    } cases[] = {
        {"DEFAULT", NULL, "alice@ACME", "alice"},
        {"DEFAULT", NULL, "alice/host.example@ACME", "alice"},
        {"DEFAULT", NULL, "alice@OTHER", NULL},
        {"DEFAULT", NULL, "alice", NULL},
        {"DEFAULT", NULL, "a/b/c@ACME", NULL},
        {"DEFAULT", NULL, "@ACME", NULL},
        {"RULE:[1:$1@$0](.*@OTHER)s/@.*//", "DEFAULT", "bob@OTHER", "bob"},
        {"RULE:[1:$1@$0](.*@OTHER)s/@.*//", "DEFAULT", "bob@ACME", "bob"},
        {"RULE:[1:$1@$0](.*@OTHER)s/@.*//", "DEFAULT", "bob/admin@OTHER", NULL},
        {"RULE:[2:$1-$2]/U", "DEFAULT", "bob/admin@ACME", "BOB-ADMIN"},
        {"RULE:[1:$1]s/([ab])/<$1>/g/L", NULL, "Baba@ACME", "b<a><b><a>"},
        {"RULE:[1:$1]s/a/x/", NULL, "baba@ACME", "bxba"},
        {"RULE:[1:$1@$0]", "DEFAULT", "bob@ACME", NULL}, /* it would not be simple */
        /* The first rule is too costly to match. */
        {"RULE:[1:$1](a*a*a*a*a*a*a*a*a*[bc]|a*)s/a/x/", "DEFAULT",
         "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa@ACME", NULL},
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct kerberos_rules *rules = rules_of(cases[i].first, cases[i].second);
        struct buf user = {0};
        bool applied = kerberos_rules_apply(rules, slice_str(cases[i].name), &user);
        ck_assert_msg(applied == (cases[i].user != NULL), "%s", cases[i].name);
        ck_assert(slice_eq_str(buf_slice(&user), applied ? cases[i].user : ""));
        buf_fini(&user);
        kerberos_rules_free(rules);
    }
}
END_TEST

START_TEST(what_is_no_rule_is_said)
{
    static const char *const bad[] = {"default",        "RULE:",         "RULE:[3:$1]",
                                      "RULE:[1:$1",     "RULE:[1:$1](a", "RULE:[1:$1]([)",
                                      "RULE:[1:$1]s/a", "RULE:[1:$1]x",  "RULE:[1:$1]/LU"};
    for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
        const char *const items[] = {bad[i], NULL};
        struct kerberos_rules *rules;
        struct buf why = {0};
        ck_assert_msg(kerberos_rules_new(items, "ACME", &rules, &why) == ERR_CONFIG, "%s", bad[i]);
        ck_assert_ptr_null(rules);
        ck_assert(memmem(why.data, why.len, bad[i], strlen(bad[i])) != NULL);
        buf_fini(&why);
    }
}
END_TEST

static void write_temporary(char *path, struct slice bytes)
{
    int fd = mkstemp(path);
    ck_assert_int_ge(fd, 0);
    ck_assert_int_eq(write(fd, bytes.data, bytes.len), (ssize_t)bytes.len);
    close(fd);
}

/* The user that DEFAULT makes of `name` on a listener of kafka@SERVICES; "" if none. */
static void expect_by_default(const char *krb5_conf, const char *name, const char *user)
{
    /* Version 2, and one entry: the principal, its type, time and version, and a key of AES-128. */
    static const char keytab[] = "\5\2\0\0\0\60\0\1\0\10SERVICES\0\5kafka\0\0\0\1\0\0\0\0\1"
                                 "\0\21\0\20sixteen bytes!!!";
    static const char *const rules[] = {"DEFAULT", NULL};
    char keys[] = "/tmp/craft-keytab-XXXXXX";
    char conf[] = "/tmp/craft-krb5-XXXXXX";
    write_temporary(keys, slice_of(keytab, sizeof keytab - 1));
    write_temporary(conf, slice_str(krb5_conf));
    setenv("KRB5_CONFIG", conf, 1);
    struct kerberos *kerberos;
    struct buf text = {0};
    enum err e =
        kerberos_new(&(struct kerberos_from){keys, "kafka@SERVICES", rules}, &kerberos, &text);
    unlink(keys);
    unlink(conf);
    ck_assert_msg(e == ERR_NONE, "%.*s", SLICE_ARG(buf_slice(&text)));
    ck_assert(kerberos_rules_apply(kerberos->rules, slice_str(name), &text) == (user[0] != '\0'));
    ck_assert(slice_eq_str(buf_slice(&text), user));
    buf_fini(&text);
    kerberos_unref(kerberos);
}

START_TEST(default_goes_by_the_realm_of_krb5_conf)
{
    static const char people[] = "[libdefaults]\ndefault_realm = PEOPLE\n";
    expect_by_default(people, "admin@SERVICES", "");
    expect_by_default(people, "alice@PEOPLE", "alice");
    expect_by_default("[libdefaults]\ndns_lookup_realm = false\n", "admin@SERVICES", "");
}
END_TEST

UNIT_MAIN("kerberos", the_first_rule_that_fits_counts, what_is_no_rule_is_said,
          default_goes_by_the_realm_of_krb5_conf)
