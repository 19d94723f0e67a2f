/* The text of sasl.jaas.config: what Java reads, and what it must not name. */
#include "security/sasl/jaas.h"

#include "tests/unit/unit.h"

#define PLAIN "org.apache.kafka.common.security.plain.PlainLoginModule"

static void expect(const char *text, const char *name, const char *value)
{
    struct arena arena = {0};
    struct jaas_entry entry;
    struct buf why = {0};
    enum err e = jaas_parse(slice_str(text), &arena, &entry, &why);
    ck_assert_msg(e == ERR_NONE, "%s: %.*s", text, SLICE_ARG(buf_slice(&why)));
    struct slice found = jaas_option(&entry, name);
    ck_assert_msg(slice_eq(found, slice_str(value)), "%s: %s is %.*s", text, name,
                  SLICE_ARG(found));
    arena_fini(&arena);
    buf_fini(&why);
}

static void expect_refused(const char *text, const char *why)
{
    struct arena arena = {0};
    struct jaas_entry entry;
    struct buf said = {0};
    ck_assert_int_eq(jaas_parse(slice_str(text), &arena, &entry, &said), ERR_CONFIG);
    unit_says(&said, why);
    ck_assert_msg(memmem(said.data, said.len, "hunter2", 7) == NULL, "a password is in \"%.*s\"",
                  SLICE_ARG(buf_slice(&said)));
    arena_fini(&arena);
    buf_fini(&said);
}

START_TEST(words_quotes_and_comments_are_javas)
{
    expect(PLAIN " required username=\"node\" password=\"x\" user_node=\"x\";", "user_node", "x");
    expect(PLAIN " REQUIRED\n  username=node;\n", "username", "node");
    expect(PLAIN " required;", "username", NULL);
    expect("/* who */ " PLAIN " required // how\n a = b /* c */ ;", "a", "b");
    expect(PLAIN " required \"user_a@b\"=\"p;w\";", "user_a@b", "p;w");
    expect(PLAIN " required a='it is \"so\"';", "a", "it is \"so\"");
    expect(PLAIN " required a=\"\\\"\\\\\\n\\t\\101\\q\";", "a", "\"\\\n\tAq");
    expect(PLAIN " required a=\"one\" a=\"two\";", "a", "two");
    expect(PLAIN " required a=\"\";", "a", "");
    expect(PLAIN " required a=b-c.d_e$f1;", "a", "b-c.d_e$f1");
    expect(PLAIN " required a=\"//no /*comment*/\";", "a", "//no /*comment*/");
    expect(PLAIN " required a=\"\xc3\xbc\" \xc3\xbc=b;", "\xc3\xbc", "b");
}
END_TEST

START_TEST(many_options_are_kept)
{
    struct buf text = {0};
    struct arena arena = {0};
    struct jaas_entry entry;
    struct buf why = {0};
    buf_put_str(&text, PLAIN " required");
    for (int i = 0; i < 1000; i++) {
        buf_printf(&text, " user_u%d=\"p%d\"", i, i);
    }
    buf_put_str(&text, ";");
    ck_assert_int_eq(jaas_parse(buf_slice(&text), &arena, &entry, &why), ERR_NONE);
    ck_assert_uint_eq(entry.count, 1000);
    ck_assert(slice_eq_str(jaas_option_of(&entry, "user_", slice_str("u0")), "p0"));
    ck_assert(slice_eq_str(jaas_option_of(&entry, "user_", slice_str("u999")), "p999"));
    ck_assert(slice_is_null(jaas_option_of(&entry, "user_", slice_str("u1000"))));
    arena_fini(&arena);
    buf_fini(&text);
}
END_TEST

START_TEST(what_is_wrong_is_said_without_values)
{
    expect_refused("", "begins with no login module");
    expect_refused(";", "begins with no login module");
    expect_refused(PLAIN, "control flag");
    expect_refused(PLAIN " needed password=\"hunter2\";", "control flag");
    expect_refused(PLAIN " required password=\"hunter2\"", "does not end with a semicolon");
    expect_refused(PLAIN " required password \"hunter2\";", "without `=`");
    expect_refused(PLAIN " required password=;", "without a value");
    expect_refused(PLAIN " required a=123;", "without a value");
    expect_refused(PLAIN " required password=hunter2@b;", "must be in quotes");
    expect_refused(PLAIN " required password=hunter2/3;", "must be in quotes");
    expect_refused(PLAIN " required password=\"hunter2\nx\";", "without `=`");
    expect_refused(PLAIN " required a=b; " PLAIN " required;", "more than one login module");
}
END_TEST

/* CVE-2023-25194, CVE-2025-27818, CVE-2025-27819 */
START_TEST(only_known_modules_may_be_named)
{
    expect_refused("com.sun.security.auth.module.JndiLoginModule required "
                   "user.provider.url=\"ldap://h\";",
                   "not allowed");
    expect_refused("com.sun.security.auth.module.LdapLoginModule required;", "not allowed");
    expect_refused("org.example.MyLoginModule required;", "not allowed");
}
END_TEST

/* ---- files ---- */

static const char *property(void *arg, const char *name)
{
    return strcmp(name, "secrets") == 0 ? arg : NULL;
}

static void expect_file_refused(const char *text, const char *why)
{
    struct arena arena = {0};
    struct jaas_file file;
    struct buf said = {0};
    struct jaas_source source = {.name = "j.conf", .text = slice_str(text)};
    ck_assert_int_eq(jaas_file_parse(&source, &arena, &file, &said), ERR_CONFIG);
    unit_says(&said, why);
    ck_assert_ptr_null(memmem(said.data, said.len, "hunter2", 7));
    arena_fini(&arena);
    buf_fini(&said);
}

START_TEST(a_wrong_file_is_refused_with_its_line)
{
    expect_file_refused("// gr\xfcn\nA { M required\np=\"gr\xfcn\"; };",
                        "j.conf:3: a JAAS section has an option that is not UTF-8");
    expect_file_refused("# users\nA {};", "j.conf:1: a JAAS section must begin with its name");
    expect_file_refused("A {\n# users\n};", "j.conf:2: a JAAS section has a character that begins");
    expect_file_refused(PLAIN " required;", "j.conf:1: a JAAS section has no `{`");
    expect_file_refused("A {\r\n M required a=hunter2\r\n};",
                        ":3: a JAAS section does not end with a");
    expect_file_refused("A {\r M required;\r}\rB {};",
                        "j.conf:4: a JAAS section does not end with `};`");
    expect_file_refused("A { M required;", "does not end with `};`");
    expect_file_refused("A {};\nA {};", "j.conf:2: a JAAS section has the name of an earlier one");
    expect_file_refused("A { M required a=\"${hunter2}\"; };", "KAFKA_OPTS has no -DNAME");
}
END_TEST

START_TEST(a_file_has_limits)
{
    struct buf text = {0};
    for (int i = 0; i <= JAAS_SECTIONS_MAX; i++) {
        buf_printf(&text, "S%d {};\n", i);
    }
    buf_put_u8(&text, 0);
    expect_file_refused((const char *)text.data, "j.conf:1001: a JAAS section is one too many");
    buf_reset(&text);
    memset(buf_extend(&text, JAAS_FILE_BYTES_MAX + 1), ' ', JAAS_FILE_BYTES_MAX + 1);
    buf_put_u8(&text, 0);
    expect_file_refused((const char *)text.data, "may have 16 MiB");
    buf_fini(&text);
}
END_TEST

START_TEST(a_file_has_sections_of_several_modules)
{
    static const char text[] =
        "/* nodes */\nKafkaServer {\n"
        "  " PLAIN " required user_a=\"x\"; // first\r"
        "  com.sun.security.auth.module.Krb5LoginModule optional useKeyTab=true principal=*\n"
        "    keyTab=\"${secrets}${/}k\" a=\"${{b}} ${c\";\n"
        "};\n"
        "Empty {};\n"
        "in-side.KafkaServer{org.apache.zookeeper.server.auth.DigestLoginModule required;};";
    struct arena arena = {0};
    struct jaas_file file;
    struct buf why = {0};
    struct jaas_source source = {"j.conf", slice_str(text), property, "/run"};
    ck_assert_int_eq(jaas_file_parse(&source, &arena, &file, &why), ERR_NONE);
    const struct jaas_section *server = jaas_file_section(&file, "KafkaServer");
    ck_assert_uint_eq(server->count, 2);
    ck_assert_int_eq(server->line, 2);
    ck_assert_int_eq(server->entries[0].module, JAAS_PLAIN);
    ck_assert(slice_eq_str(jaas_option(&server->entries[0], "user_a"), "x"));
    ck_assert(slice_eq_str(jaas_option(&server->entries[1], "keyTab"), "/run/k"));
    ck_assert(slice_eq_str(jaas_option(&server->entries[1], "a"), "${{b}} ${c"));
    const struct jaas_section *other = jaas_file_section(&file, "in-side.KafkaServer");
    ck_assert_int_eq(other->line, 8);
    ck_assert_int_eq(other->entries[0].module, JAAS_OTHER);
    ck_assert(slice_eq_str(other->entries[0].class_name,
                           "org.apache.zookeeper.server.auth.DigestLoginModule"));
    ck_assert_ptr_null(jaas_file_section(&file, "Empty"));
    ck_assert_ptr_null(jaas_file_section(&file, "kafkaserver"));
    arena_fini(&arena);
}
END_TEST

UNIT_MAIN("jaas", words_quotes_and_comments_are_javas, many_options_are_kept,
          what_is_wrong_is_said_without_values, only_known_modules_may_be_named,
          a_wrong_file_is_refused_with_its_line, a_file_has_limits,
          a_file_has_sections_of_several_modules)
