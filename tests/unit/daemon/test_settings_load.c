/* From a node's file to its settings: config providers, JAAS files, KAFKA_OPTS, listener names. */
#include "daemon/settings/settings_load.h"

#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "daemon/settings/jvm_options.h"
#include "daemon/login/login_settings.h"
#include "daemon/settings/providers.h"
#include "store/store.h"
#include "tests/unit/unit.h"

#define CLASSES "org.apache.kafka.common.config.provider."
#define PROVIDERS \
    "config.providers=f, d,e\n" \
    "config.providers.f.class=" CLASSES "FileConfigProvider\n" \
    "config.providers.d.class=" CLASSES "DirectoryConfigProvider \n" \
    "config.providers.e.class=" CLASSES "EnvVarConfigProvider\n"
#define PLAIN "org.apache.kafka.common.security.plain.PlainLoginModule"
#define SCRAM "org.apache.kafka.common.security.scram.ScramLoginModule"
#define JAAS_OPTION "-Djava.security.auth.login.config=jaas"

/* A test runs in a directory of its own, in a process of its own. */
struct site {
    char dir[32];
    struct arena arena;
    struct settings *settings;
    struct buf why;
    const char *jvm_options;
    bool (*is_needed)(const char *name);
};

static void put_bytes(const char *path, struct slice bytes)
{
    ck_assert_int_eq(store_fs_write_file(store_fs_posix(), path, bytes, false), ERR_NONE);
}

static void put(const char *path, const char *text)
{
    put_bytes(path, slice_str(text));
}

static void site_init(struct site *s)
{
    *s = (struct site){.dir = "/tmp/craft-site-XXXXXX"};
    ck_assert_ptr_nonnull(mkdtemp(s->dir));
    ck_assert_int_eq(chdir(s->dir), 0);
    ck_assert_int_eq(mkdir("open", 0700), 0);
    ck_assert_int_eq(mkdir("opened", 0700), 0);
    put("open/p", "rack=r1\nsecret=hunter2\nnested=${e:SECRET}\na\\:b=colon\n");
    put("open/id", "7\n");
    put("opened/p", "secret=hunter2\n");
    ck_assert_int_eq(setenv("SECRET", "hunter2", 1), 0);
    ck_assert_int_eq(setenv("KAFKA_RACK", "r2", 1), 0);
}

static void site_fini(struct site *s)
{
    ck_assert_int_eq(chdir("/"), 0);
    unit_remove_tree(s->dir);
    settings_free(s->settings);
    arena_fini(&s->arena);
    buf_fini(&s->why);
}

static enum err load(struct site *s, const char *text)
{
    struct daemon_settings_source source = {
        .path = "s", .jvm_options = s->jvm_options, .is_needed = s->is_needed};
    put("s", text);
    settings_free(s->settings);
    s->settings = settings_new();
    buf_reset(&s->why);
    TRY(daemon_settings_load(&source, s->settings, &s->why));
    return daemon_settings_check(s->settings, &s->why);
}

static void expect_value(struct site *s, const char *text, const char *name, const char *value)
{
    enum err e = load(s, text);
    ck_assert_msg(e == ERR_NONE, "%.*s", SLICE_ARG(buf_slice(&s->why)));
    ck_assert_str_eq(settings_str(s->settings, name), value);
}

static void expect_said(const struct site *s, enum err e, const char *said)
{
    ck_assert_msg(e == ERR_CONFIG, "not refused: %s", said);
    unit_says(&s->why, said);
    ck_assert_ptr_null(memmem(s->why.data, s->why.len, "hunter2", 7));
}

static void expect_refused(struct site *s, const char *text, const char *said)
{
    expect_said(s, load(s, text), said);
}

/* ---- providers ---- */

START_TEST(a_placeholder_of_a_named_provider_is_never_the_value)
{
    struct site s;
    site_init(&s);
    ck_assert_int_eq(mkfifo("open/fifo", 0600), 0);
    put_bytes("open/binary", slice_of("hunter2\0b", 9));
    static const char *const wrong[][2] = {
        {"${e:MISSING}", "s:5: broker.rack: ${e:MISSING} cannot be resolved: the environment"},
        {"${e:path:SECRET}", "must have the form ${e:NAME}"},
        {"${f:open/p:missing}", "has no such key"},
        {"${f:missing:k}", "missing: No such file"},
        {"${f:k}", "must have the form ${f:PATH:KEY}"},
        {"${f:open/fifo:k}", "is not a regular file"},
        {"${d:open:missing}", "No such file"},
        {"${d:.:opened/p}", "the name of a file in the directory"},
        {"${d:open:..}", "is not a regular file"},
        {"${d:open:binary}", "is not text"},
        {"${e:SECRET}${e:MISSING}", "${e:MISSING} cannot"},
    };
    for (size_t i = 0; i < ARRAY_LEN(wrong); i++) {
        expect_refused(&s, arena_printf(&s.arena, PROVIDERS "broker.rack=%s", wrong[i][0]),
                       wrong[i][1]);
    }
    expect_refused(&s, PROVIDERS "node.id=${e:SECRET}", "s:5: node.id = ${e:SECRET} is wrong");
    expect_refused(&s, "config.providers=v\nbroker.rack=${v:x}",
                   "config.providers.v.class does not name");
    site_fini(&s);
}
END_TEST

START_TEST(a_foreign_provider_is_refused)
{
#define VAULT "config.providers=v\nconfig.providers.v.class=com.example.Vault\n"
#define IGNORED "craft.ignored.settings=config.providers.v.class\n"
    struct site s;
    site_init(&s);
    expect_refused(&s, VAULT,
                   "s:2: config.providers.v.class: craft does not have com.example.Vault");
    expect_value(&s, VAULT IGNORED "vendor.key=${v:x}\nbroker.rack=a", "broker.rack", "a");
    expect_refused(&s, VAULT IGNORED "broker.rack=${v:x}", "${v:x} cannot be resolved");
    s.jvm_options = "-Dorg.apache.kafka.automatic.config.providers=none";
    expect_refused(&s, PROVIDERS, "does not allow " CLASSES "FileConfigProvider");
    site_fini(&s);
}
END_TEST

START_TEST(params_limit_the_providers)
{
    struct site s;
    site_init(&s);
    ck_assert_int_eq(symlink(arena_printf(&s.arena, "%s/opened/p", s.dir), "open/link"), 0);
    const char *limits =
        arena_printf(&s.arena,
                     PROVIDERS "config.providers.f.param.allowed.paths=%s/open/\n"
                               "config.providers.d.param.allowed.paths=%s/open\n"
                               "config.providers.e.param.allowlist.pattern=KAFKA_.*|SEC\n"
                               "broker.rack=",
                     s.dir, s.dir);
    static const char *const outside[] = {"${f:opened/p:secret}", "${f:open/../opened/p:secret}",
                                          "${f:open/link:secret}", "${d:opened:p}", "${d:.:s}"};
    for (size_t i = 0; i < ARRAY_LEN(outside); i++) {
        expect_refused(&s, arena_printf(&s.arena, "%s%s", limits, outside[i]), "is outside of");
    }
    expect_refused(&s, arena_printf(&s.arena, "%s${e:SECRET}", limits), "does not match");
    expect_value(&s,
                 arena_printf(&s.arena, "%s${e:KAFKA_RACK}${f:open/p:rack}${d:open:id}", limits),
                 "broker.rack", "r2r17");
    expect_refused(&s, PROVIDERS "config.providers.f.param.allowed.paths=open", "not an absolute");
    expect_refused(&s, PROVIDERS "config.providers.f.param.allowed.paths=,", "has no path");
    expect_refused(&s, PROVIDERS "config.providers.e.param.allowlist.pattern=(", "allowlist");
    site_fini(&s);
}
END_TEST

START_TEST(providers_have_limits)
{
    struct site s;
    struct buf text = {0};
    site_init(&s);
    memset(buf_extend(&text, PROVIDERS_FILE_BYTES_MAX + 1), 'x', PROVIDERS_FILE_BYTES_MAX + 1);
    put_bytes("large", buf_slice(&text));
    expect_refused(&s, PROVIDERS "broker.rack=${d:.:large}", "larger than 1 MiB");
    memcpy(text.data, "k=", 2); /* NOLINT(bugprone-not-null-terminated-result) */
    put_bytes("large", slice_of(text.data, PROVIDERS_FILE_BYTES_MAX));
    const char *many = PROVIDERS "broker.rack=";
    const char *aliases = "config.providers=a";
    for (int i = 0; i < PROVIDERS_MAX; i++) {
        many = arena_printf(&s.arena, "%s${f:large:k}", many);
        aliases = arena_printf(&s.arena, "%s,a%d", aliases, i);
    }
    expect_refused(&s, many, "larger than 16 MiB");
    expect_refused(&s, aliases, "more than 64 providers");
    buf_fini(&text);
    site_fini(&s);
}
END_TEST

START_TEST(placeholders_are_replaced_as_kafka_does_it)
{
    static const char *const values[][2] = {
        {"a${f:open/p:rack}-${e:KAFKA_RACK}b", "ar1-r2b"},
        {"${f:open/p:nested}", "${e:SECRET}"},
        {"${f:open/p:a:b}", "colon"},
        {"${f:windows:k}", "v"},
        {"${e::KAFKA_RACK}", "r2"},
        {"${other:x}${e}${e:KAFKA_RACK}${e:", "${other:x}${e}r2${e:"},
        {"${E:SECRET}", "${E:SECRET}"},
        {"${e:MISSING}\nbroker.rack=last", "last"},
    };
    struct site s;
    site_init(&s);
    put("windows", "\xef\xbb\xbfk=v\r\n");
    for (size_t i = 0; i < ARRAY_LEN(values); i++) {
        expect_value(&s, arena_printf(&s.arena, PROVIDERS "broker.rack=%s", values[i][0]),
                     "broker.rack", values[i][1]);
    }
    expect_value(&s, "node.id=${d:open:id}\n" PROVIDERS, "node.id", "7");
    ck_assert_uint_eq(settings_notes(s.settings).len, 0);
    expect_value(&s, "broker.rack=${e:SECRET}", "broker.rack", "${e:SECRET}");
    buf_put_slice(&s.why, settings_notes(s.settings));
    unit_says(&s.why, "s:1: broker.rack has ${…:…} of no alias in config.providers");
    site_fini(&s);
}
END_TEST

static bool is_node_id(const char *name)
{
    return strcmp(name, "node.id") == 0;
}

/* As `craft format` in a container without the volume of the secrets. */
START_TEST(a_tool_needs_only_the_providers_that_it_uses)
{
#define UNMOUNTED PROVIDERS "config.providers.f.param.allowed.paths=/nowhere/secrets\n"
    struct site s;
    site_init(&s);
    expect_refused(&s, UNMOUNTED, "/nowhere/secrets: No such file");
    s.is_needed = is_node_id;
    expect_value(&s, UNMOUNTED "node.id=${d:open:id}\nbroker.rack=${f:open/p:rack}", "node.id",
                 "7");
    ck_assert_ptr_null(settings_str(s.settings, "broker.rack"));
    ck_assert_uint_eq(s.why.len, 0);
    expect_refused(&s, UNMOUNTED "node.id=${f:open/p:rack}", "/nowhere/secrets: No such file");
    site_fini(&s);
}
END_TEST

/* ---- dynamic values ---- */

/* The site's settings with these over them, as an admin client's. */
static struct settings *with_dynamic(struct site *s, const char *text)
{
    struct settings *all = settings_new();
    struct settings_lines lines = settings_lines_of(s->settings, &s->arena);
    size_t given = lines.count;
    ck_assert_int_eq(settings_lines_parse(&lines, slice_str(text), "", &s->why), ERR_NONE);
    for (size_t i = 0; i < lines.count; i++) {
        lines.items[i].is_dynamic = i >= given;
        ck_assert_int_eq(settings_set_line(all, &lines.items[i], &s->why), ERR_NONE);
    }
    return all;
}

/* `said` NULL: it succeeds. */
static void expect_dynamic(struct site *s, const char *text, const char *password, const char *said)
{
    struct settings *all = with_dynamic(s, text);
    buf_reset(&s->why);
    enum err e = providers_resolve_dynamic(all, s->settings, s->settings, &s->why);
    if (said == NULL) {
        ck_assert_int_eq(e, ERR_NONE);
    } else {
        expect_said(s, e, said);
    }
    ck_assert_pstr_eq(settings_listener_str(all, "a", "ssl.key.password"), password);
    ck_assert_pstr_eq(settings_str(all, "advertised.listeners"), NULL);
    settings_free(all);
}

START_TEST(an_admin_client_stays_within_the_files_limits)
{
#define PASSWORD "listener.name.a.ssl.key.password="
#define UNLIMITED "config.providers=x\nconfig.providers.x.class=" CLASSES "EnvVarConfigProvider\n"
#define OWN UNLIMITED "config.providers.x.param.allowlist.pattern=SECRET\n"
    struct site s;
    site_init(&s);
    ck_assert_int_eq(load(&s, ""), ERR_NONE);
    expect_dynamic(&s, OWN PASSWORD "${x:SECRET}", "hunter2", NULL);
    expect_dynamic(&s, UNLIMITED PASSWORD "${x:SECRET}", NULL, "needs config.providers.x.param");
    expect_dynamic(&s, "metric.reporters=${x:SECRET}", NULL, NULL);
    expect_dynamic(&s, PASSWORD "${x:SECRET}", NULL, "config.providers.x.class does not name");
    expect_dynamic(&s, OWN "advertised.listeners=A://${x:SECRET}:1\n" PASSWORD "${x:SECRET}",
                   "hunter2", "only dynamic values of ssl.");
    s.jvm_options = "-Dorg.apache.kafka.automatic.config.providers=none";
    ck_assert_int_eq(load(&s, ""), ERR_NONE);
    expect_dynamic(&s, OWN PASSWORD "${x:SECRET}", NULL, "does not allow");
    s.jvm_options = NULL;
    ck_assert_int_eq(
        load(&s, PROVIDERS "config.providers.d.param.allowed.paths=\n" PASSWORD "${e:SECRET}"),
        ERR_NONE);
    expect_dynamic(&s, PASSWORD "${e:KAFKA_RACK}", "hunter2",
                   "needs config.providers.e.param.allowlist.pattern");
    expect_dynamic(&s, PASSWORD "${f:secrets:key}", "hunter2",
                   "needs config.providers.f.param.allowed.paths");
    expect_dynamic(&s, PASSWORD "${d:.:secrets}", "hunter2",
                   "needs config.providers.d.param.allowed.paths");
    ck_assert_int_eq(
        load(&s, PROVIDERS "config.providers.e.param.allowlist.pattern=KAFKA_.*\n" PASSWORD "old"),
        ERR_NONE);
    expect_dynamic(&s, PASSWORD "${e:KAFKA_RACK}", "r2", NULL);
    expect_dynamic(&s, OWN PASSWORD "${x:SECRET}", "old", "the node's file limits its providers");
    expect_dynamic(
        &s, PROVIDERS "config.providers.e.param.allowlist.pattern=.*\n" PASSWORD "${e:SECRET}",
        "old", "does not match");
    site_fini(&s);
}
END_TEST

/* ---- JAAS files ---- */

static enum err entry_of(struct site *s, const char *listener, enum sasl_mechanism mechanism,
                         struct jaas_entry *out)
{
    buf_reset(&s->why);
    return login_jaas(&(struct login_place){s->settings, listener, mechanism}, &s->arena, out,
                      &s->why);
}

static void expect_option(struct site *s, const char *listener, enum sasl_mechanism mechanism,
                          const char *name, const char *value)
{
    struct jaas_entry entry;
    enum err e = entry_of(s, listener, mechanism, &entry);
    ck_assert_msg(e == ERR_NONE, "%.*s", SLICE_ARG(buf_slice(&s->why)));
    ck_assert_pstr_eq(arena_str(&s->arena, jaas_option(&entry, name)), value);
}

START_TEST(a_jaas_file_that_does_not_fit_is_refused)
{
    static const char *const files[][2] = {
        {"Client { M required; };", "jaas has no section KafkaServer"},
        {"\n\nKafkaServer { " SCRAM " required; };",
         "jaas:3: KafkaServer has no login module for PLAIN"},
        {"KafkaServer { " PLAIN " required; com.example.Ldap required a=hunter2; };",
         "names the login module com.example.Ldap"},
        {"\nKafkaServer { " PLAIN " required a=hunter2 };", "jaas:2: a JAAS section does not end"},
    };
    struct site s;
    struct jaas_entry entry;
    site_init(&s);
    s.jvm_options = JAAS_OPTION;
    ck_assert_int_eq(load(&s, ""), ERR_NONE); /* no listener may need it */
    expect_said(&s, entry_of(&s, "A", SASL_PLAIN, &entry), "the JAAS file jaas cannot be read");
    for (size_t i = 0; i < ARRAY_LEN(files); i++) {
        put("jaas", files[i][0]);
        ck_assert_int_eq(load(&s, ""), ERR_NONE);
        expect_said(&s, entry_of(&s, "A", SASL_PLAIN, &entry), files[i][1]);
    }
    put("jaas", "KafkaServer { " PLAIN " required; };");
    static const char *const lists[] = {
        JAAS_OPTION " -Dorg.apache.kafka.disallowed.login.modules=" PLAIN,
        JAAS_OPTION " -Dorg.apache.kafka.allowed.login.modules=" SCRAM};
    for (size_t i = 0; i < ARRAY_LEN(lists); i++) {
        s.jvm_options = lists[i];
        ck_assert_int_eq(load(&s, ""), ERR_NONE);
        expect_said(&s, entry_of(&s, "A", SASL_PLAIN, &entry), "options do not allow");
    }
    site_fini(&s);
}
END_TEST

START_TEST(the_setting_counts_before_the_listeners_section_before_that_of_all)
{
    struct site s;
    site_init(&s);
    put("jaas", "\xef\xbb\xbfKafkaServer {\r\n" PLAIN
                " required user_a=all username=n password=\"${pw}\";\r\n" PLAIN
                " required user_a=second user_b=b; " SCRAM " required; };\r\n"
                "b.KafkaServer { " PLAIN " required user_a=own; };");
    s.jvm_options =
        "-Xmx1g -Djava.security.auth.login.config=other\t-Dpw=p\n"
        "-Djava.security.auth.login.config==file:jaas -Djava.security.auth.login.configs=x";
    ck_assert_int_eq(
        load(&s, "listener.name.c.plain.sasl.jaas.config=" PLAIN " required user_a=set;"),
        ERR_NONE);
    expect_option(&s, "A", SASL_PLAIN, "user_a", "all");
    expect_option(&s, "A", SASL_PLAIN, "user_b", "b");
    expect_option(&s, "A", SASL_SCRAM_SHA_512, "password", "p");
    expect_option(&s, "A", SASL_SCRAM_SHA_512, "user_a", NULL);
    expect_option(&s, "B", SASL_PLAIN, "user_a", "own");
    expect_option(&s, "B", SASL_PLAIN, "user_b", NULL);
    expect_option(&s, "C", SASL_PLAIN, "user_a", "set");
    put("ours", "KafkaServer { " PLAIN " required user_a=ours; };");
    ck_assert_int_eq(load(&s, "craft.jaas.file=ours"), ERR_NONE);
    expect_option(&s, "B", SASL_PLAIN, "user_a", "ours");
    site_fini(&s);
}
END_TEST

/* ---- other lines ---- */

START_TEST(a_jvm_option_that_restricts_is_refused)
{
    struct site s;
    site_init(&s);
    s.jvm_options = "-Djavax.net.ssl.trustStore=/t -Djavax.net.ssl.trustStorePassword=hunter2 "
                    "-Djdk.tls.server.protocols=TLSv1.3 -Djava.security.manager";
    expect_refused(&s, "", "KAFKA_OPTS: javax.net.ssl.trustStore is not supported");
    unit_says(&s.why, "Set ssl.enabled.protocols");
    expect_refused(&s, "craft.ignored.settings=javax.net.ssl.trustStore,jdk.tls.server.protocols",
                   "java.security.manager");
    s.jvm_options = "-Dcom.sun.net.ssl.checkRevocation=FALSE -Djava.security.manager=allow "
                    "-Djavax.net.ssl.trustStoreType=JKS -Djava.security.krb5.conf=/k";
    ck_assert_int_eq(load(&s, ""), ERR_NONE);
    jvm_options_apply(s.jvm_options);
    ck_assert_pstr_eq(getenv("KRB5_CONFIG"), "/k");
    site_fini(&s);
}
END_TEST

START_TEST(jvm_options_of_the_environment_add_to_those_of_the_file)
{
    struct site s;
    site_init(&s);
    s.jvm_options = "-Dboth=environment";
    ck_assert_int_eq(load(&s, "craft.jvm.options=-Donly=file -Dboth=file"), ERR_NONE);
    const char *options = settings_str(s.settings, JVM_OPTIONS_SETTING);
    ck_assert_pstr_eq(jvm_property(options, "only", &s.arena), "file");
    ck_assert_pstr_eq(jvm_property(options, "both", &s.arena), "environment");
    site_fini(&s);
}
END_TEST

START_TEST(every_variable_that_reaches_the_jvm_counts)
{
    static const char *const names[] = {
        "JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "KAFKA_HEAP_OPTS",  "KAFKA_JVM_PERFORMANCE_OPTS",
        "KAFKA_GC_LOG_OPTS", "KAFKA_JMX_OPTS",   "KAFKA_LOG4J_OPTS", "KAFKA_OPTS",
        "EXTRA_ARGS",        "_JAVA_OPTIONS"};
    struct site s;
    site_init(&s);
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        ck_assert_int_eq(unsetenv(names[i]), 0);
    }
    ck_assert_ptr_null(jvm_options_of_environment(JVM_OF_NODE, &s.arena));
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        bool of_any_jvm = strstr(names[i], "JAVA") != NULL;
        const char *text = of_any_jvm ? "'-Docsp.enable=true' -Dn=\"" : "-Docsp.enable=true -Dn=";
        text = arena_printf(&s.arena, "%s%s%s", text, names[i], of_any_jvm ? "\"" : "");
        ck_assert_int_eq(setenv(names[i], text, 1), 0);
        s.jvm_options = jvm_options_of_environment(JVM_OF_NODE, &s.arena);
        ck_assert_str_eq(jvm_property(s.jvm_options, "n", &s.arena), names[i]);
        const char *said = arena_printf(&s.arena, "%s: ocsp.enable is not supported", names[i]);
        expect_refused(&s, "listeners=SSL://h:1", said);
        expect_refused(&s, "controller.listener.names=C\nlistener.security.protocol.map=C:SSL",
                       said);
        ck_assert_int_eq(load(&s, "listeners=PLAINTEXT://h:1"), of_any_jvm ? ERR_NONE : ERR_CONFIG);
    }
    ck_assert_int_eq(unsetenv("_JAVA_OPTIONS"), 0);
    const char *of_tool = jvm_options_of_environment(JVM_OF_TOOL, &s.arena);
    ck_assert_str_eq(jvm_property(of_tool, "n", &s.arena), "KAFKA_OPTS");
    site_fini(&s);
}
END_TEST

START_TEST(a_listener_has_one_spelling)
{
    struct site s;
    site_init(&s);
    expect_value(&s,
                 "listeners=a://h:1, b://h:2,C://h:3\ncontroller.listener.names=c\n"
                 "advertised.listeners=A://h:1,b://h:2",
                 "listeners", "A://h:1, b://h:2,C://h:3");
    ck_assert_str_eq(settings_str(s.settings, "controller.listener.names"), "C");
    struct settings *later = with_dynamic(&s, "listeners=a://h:1,B://h:2,d://h:4");
    settings_spell_listeners(later, s.settings);
    ck_assert_str_eq(settings_str(later, "listeners"), "A://h:1,b://h:2,d://h:4");
    settings_free(later);
    struct metadata_endpoint registered = {.name = slice_str("b")};
    struct metadata_endpoints of_other = {.items = &registered, .count = 1};
    ck_assert_ptr_nonnull(metadata_endpoint_find(of_other, slice_str("B")));
    site_fini(&s);
}
END_TEST

UNIT_MAIN("settings_load", a_placeholder_of_a_named_provider_is_never_the_value,
          a_foreign_provider_is_refused, params_limit_the_providers, providers_have_limits,
          placeholders_are_replaced_as_kafka_does_it, an_admin_client_stays_within_the_files_limits,
          a_jaas_file_that_does_not_fit_is_refused,
          the_setting_counts_before_the_listeners_section_before_that_of_all,
          a_jvm_option_that_restricts_is_refused, every_variable_that_reaches_the_jvm_counts,
          jvm_options_of_the_environment_add_to_those_of_the_file,
          a_tool_needs_only_the_providers_that_it_uses, a_listener_has_one_spelling)
