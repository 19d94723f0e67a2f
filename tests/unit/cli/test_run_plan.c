/* The settings that craft run makes of a container's environment. */
#include "cli/commands/run/plan.h"

#include "security/sasl/jaas.h"
#include "tests/unit/unit.h"

#define LIST(...) ((const char *const[]){__VA_ARGS__, NULL})
#define NONE ((const char *const[]){NULL})
#define COMBINED \
    "KAFKA_PROCESS_ROLES=broker,controller", "KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER"
#define TLS "KAFKA_ADVERTISED_LISTENERS=SSL://localhost:9093"

static struct {
    struct arena arena;
    const char *const *files; /* a path, its text, the next path, … */
    struct slice mounts;
    struct run_plan plan;
    struct buf why;
} t;

static const char *text_of(const char *path)
{
    for (const char *const *at = t.files; *at != NULL; at += 2) {
        if (strcmp(*at, path) == 0) {
            return at[1];
        }
    }
    return NULL;
}

static bool exists(void *arg, const char *path)
{
    (void)arg;
    return text_of(path) != NULL;
}

static enum err read_file(void *arg, const char *path, struct slice *out, struct buf *why)
{
    if (!exists(arg, path)) {
        buf_printf(why, "cannot read %s", path);
        return ERR_NOT_FOUND;
    }
    *out = slice_str(text_of(path));
    return ERR_NONE;
}

static const char *host_name(void *arg)
{
    (void)arg;
    return "node.example.org";
}

static enum err try_plan(const char *const *environment, const char *const *files)
{
    struct run_container container = {environment, NULL, exists, read_file, host_name, t.mounts};
    t.files = files;
    t.why.len = 0;
    return run_plan_make(&container, &t.arena, &t.plan, &t.why);
}

static void plan(const char *const *environment, const char *const *files)
{
    enum err e = try_plan(environment, files);
    ck_assert_msg(e == ERR_NONE, "%.*s", SLICE_ARG(buf_slice(&t.why)));
}

static void refused(const char *const *environment, const char *const *files, const char *words)
{
    ck_assert_int_eq(try_plan(environment, files), ERR_CONFIG);
    unit_says(&t.why, words);
    ck_assert_ptr_null(memmem(t.why.data, t.why.len, "hunter2", strlen("hunter2")));
}

static const char *get(const char *name)
{
    return settings_lines_get(&t.plan.settings, name);
}

#define IS(name, value) ck_assert_pstr_eq(get(name), value)

START_TEST(a_migration_takes_only_what_kafka_reads_alike)
{
    const char *const *rolling = LIST("KAFKA_CRAFT_MIGRATION_ROLLING=true");
    const char *file = "/mnt/shared/config/server.properties";
    refused(rolling, LIST(file, "# ü\nssl.key.password=hunter2\xfc"), "server.properties:2: ");
    unit_says(&t.why, "write what Kafka reads: \\u00fc");
    refused(LIST(rolling[0], "KAFKA_BROKER_RACK=grün-ä"), NONE, "KAFKA_BROKER_RACK: ");
    unit_says(&t.why, ": \\u00c3\\u00bc, \\u00c3\\u00a4");
    plan(LIST(rolling[0], "KAFKA_BROKER_RACK=gr\\u00fcn"),
         LIST(file, "# \xfc\nzookeeper.connect=zk\ncontroller.quorum.voters=3001@c:9093"));
    IS("broker.rack", "grün");
    plan(LIST("KAFKA_BROKER_RACK=grün"), NONE);
    IS("broker.rack", "grün");
    refused(LIST("KAFKA_BROKER_RACK=gr\xfcn"), NONE, "KAFKA_BROKER_RACK: the setting is not UTF-8");
}
END_TEST

START_TEST(zookeeper_is_refused_with_what_to_write)
{
    refused(LIST("KAFKA_ZOOKEEPER_CONNECT=zk:2181"), NONE, "KAFKA_ZOOKEEPER_CONNECT: ");
    unit_says(&t.why, "KAFKA_PROCESS_ROLES=broker,controller");
    refused(LIST("KAFKA_CFG_ZOOKEEPER_CONNECT=zk:2181"), NONE, "KAFKA_CFG_NODE_ID=");
    refused(NONE, LIST("/mnt/shared/config/server.properties", "\nzookeeper.connect=zk"),
            "server.properties:2: ");
    plan(LIST("KAFKA_ZOOKEEPER_CONNECT="), NONE);
}
END_TEST

START_TEST(errors_name_the_variable_and_no_secret)
{
    refused(LIST(TLS, "KAFKA_SSL_KEY_CREDENTIALS=hunter2"), NONE, "KAFKA_SSL_KEY_CREDENTIALS must");
    refused(LIST("KAFKA_SSL_KEY_PASSWORD=hunter2\\user"), NONE,
            "KAFKA_SSL_KEY_PASSWORD: a NUL, or a \\u");
    refused(LIST(TLS, "KAFKA_SSL_KEYSTORE_FILENAME=k", "KAFKA_SSL_CLIENT_AUTH=required"),
            LIST("/etc/kafka/secrets/k", ""), "needs KAFKA_SSL_TRUSTSTORE_FILENAME");
    refused(LIST("KAFKA_LOG4J_ROOT_LOGLEVEL=loud"), NONE, "KAFKA_LOG4J_ROOT_LOGLEVEL must");
    refused(LIST("KAFKA_CFG_NODE_ID=1", "KAFKA_CLIENT_USERS=a,b", "KAFKA_CLIENT_PASSWORDS=hunter2"),
            NONE, "KAFKA_CLIENT_PASSWORDS must");
    refused(LIST("KAFKA_CFG_NODE_ID=1", "KAFKA_CONTROLLER_USER=c"), NONE, "no defaults");
    refused(LIST("KAFKA_CFG_NODE_ID=1", "KAFKA_CLIENT_PASSWORDS_FILE=/x"), NONE,
            "KAFKA_CLIENT_PASSWORDS_FILE: cannot read /x");
    refused(LIST("KAFKA_CFG_LISTENERS=SSL://:1", "KAFKA_TLS_TYPE=DER"), NONE, "JKS or PEM");
}
END_TEST

START_TEST(nothing_is_a_single_node)
{
    plan(LIST("PATH=/bin", "KAFKA_HEAP_OPTS=-Xmx1g", "KAFKA_BROKEN"), NONE);
    ck_assert(t.plan.is_unconfigured);
    IS("process.roles", "broker,controller");
    IS("listeners", "PLAINTEXT://0.0.0.0:9092,CONTROLLER://127.0.0.1:9093");
    IS("advertised.listeners", "PLAINTEXT://localhost:9092");
    IS("controller.quorum.voters", "1@127.0.0.1:9093");
    IS("offsets.topic.replication.factor", "1");
    IS("log.dirs", "/var/lib/kafka/data");
    ck_assert_ptr_null(t.plan.cluster_id);
    ck_assert_ptr_null(t.plan.format_args[0]);
    ck_assert_str_eq(t.plan.log_level, "info");
}
END_TEST

#define MOUNT(root, path, type) "7 1 8:1 " root " " path " rw master:1 - " type " /dev/sda1 rw\n"
#define VOLUME(name, path) MOUNT("/var/lib/docker/volumes/" name "/_data", path, "ext4")
#define ANONYMOUS "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
#define OF_KAFKA "/var/lib/kafka/data"
#define OF_CRAFT "/var/lib/craft"

START_TEST(new_data_goes_to_the_volume_that_outlives_the_container)
{
    static const char named[] = VOLUME("keep", OF_CRAFT) VOLUME(ANONYMOUS, OF_KAFKA);
    static const char *const rows[][2] = {
        {"\n7 1\n", OF_KAFKA},
        {VOLUME("keep", OF_CRAFT), OF_KAFKA},
        {VOLUME(ANONYMOUS, OF_CRAFT) VOLUME(ANONYMOUS, OF_KAFKA), OF_KAFKA},
        {VOLUME(ANONYMOUS, OF_CRAFT) VOLUME("keep", OF_KAFKA), OF_KAFKA},
        {VOLUME("keep", OF_CRAFT) VOLUME("beef", OF_KAFKA), OF_KAFKA},
        {VOLUME("keep", OF_CRAFT) VOLUME(ANONYMOUS "/_data/claim", OF_KAFKA), OF_KAFKA},
        {VOLUME("keep", OF_CRAFT "/keys") VOLUME(ANONYMOUS, OF_KAFKA), OF_KAFKA},
        {MOUNT("/", OF_CRAFT, "tmpfs") VOLUME(ANONYMOUS, OF_KAFKA), OF_KAFKA},
        {"7 1 8:1 /srv " OF_CRAFT " ro - xfs /dev/sda1 rw\n" VOLUME(ANONYMOUS, OF_KAFKA), OF_KAFKA},
        {named, OF_CRAFT "/data"},
        {VOLUME(ANONYMOUS, OF_KAFKA) MOUNT("/", OF_CRAFT, "xfs"), OF_CRAFT "/data"},
        {VOLUME(ANONYMOUS, OF_KAFKA) VOLUME("keep", OF_CRAFT "/data"), OF_CRAFT "/data"},
    };
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        t.mounts = slice_str(rows[i][0]);
        plan(NONE, NONE);
        IS("log.dirs", rows[i][1]);
    }
    t.mounts = slice_str(named);
    plan(NONE, LIST("/var/lib/kafka/data/meta.properties", ""));
    IS("log.dirs", OF_KAFKA);
    plan(LIST("KAFKA_LOG_DIRS=/logs"), NONE);
    IS("log.dirs", "/logs");
    t.mounts = slice_str("");
}
END_TEST

START_TEST(a_single_node_keeps_what_is_given)
{
    plan(LIST("KAFKA_BROKER_ID=7", "KAFKA_ADVERTISED_LISTENERS=IN://k:9093, OUT://[::1]:9094",
              "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=IN:PLAINTEXT,OUT:PLAINTEXT"),
         LIST("/tmp/kafka-logs", ""));
    ck_assert(!t.plan.is_unconfigured);
    IS("listeners", "IN://0.0.0.0:9093,OUT://0.0.0.0:9094,CONTROLLER://127.0.0.1:9095");
    IS("listener.security.protocol.map", "IN:PLAINTEXT,OUT:PLAINTEXT,CONTROLLER:PLAINTEXT");
    IS("controller.quorum.voters", "7@127.0.0.1:9095");
    IS("log.dirs", "/tmp/kafka-logs");
    plan(LIST("KAFKA_LISTENERS=PLAINTEXT://:1,CONTROLLER://k:2", "KAFKA_LOG_DIR=/d"), NONE);
    IS("controller.quorum.voters", "1@k:2");
    IS("log.dirs", NULL);
}
END_TEST

START_TEST(a_node_of_a_cluster_gets_no_quorum_and_no_lower_replication)
{
    plan(LIST("KAFKA_CONTROLLER_QUORUM_VOTERS=1@c:9093"), NONE);
    IS("process.roles", NULL);
    IS("offsets.topic.replication.factor", NULL);
    plan(LIST("KAFKA_PROCESS_ROLES=controller", "KAFKA_LISTENERS=C://:9093"), NONE);
    IS("controller.quorum.voters", NULL);
    IS("advertised.listeners", NULL);
    IS("node.id", NULL);
}
END_TEST

START_TEST(a_listener_on_every_address_advertises_the_host)
{
    plan(LIST(COMBINED, "KAFKA_LISTENERS=A://:1,CONTROLLER://:2,B://b:3"), NONE);
    IS("advertised.listeners", "A://node.example.org:1,B://b:3");
    plan(LIST(COMBINED, "KAFKA_ADVERTISED_LISTENERS=A://:1,B://0.0.0.0:3,nonsense"), NONE);
    IS("advertised.listeners", "A://node.example.org:1,B://0.0.0.0:3,nonsense");
}
END_TEST

START_TEST(underscores_stand_for_periods_underscores_and_hyphens)
{
    plan(LIST("KAFKA_LISTENER_NAME_A__B_SCRAM___SHA___256_SASL_JAAS_CONFIG=x",
              "KAFKA_LISTENER_NAME_C_SCRAM-SHA-512_SASL_JAAS_CONFIG=y",
              "KAFKA_CFG_LISTENER_NAME_SASL_SSL_SSL_CLIENT_AUTH=none",
              "KAFKA_SSL_ENDPOINT_IDENTIFICATION_ALGORITHM="),
         NONE);
    IS("listener.name.a_b.scram-sha-256.sasl.jaas.config", "x");
    IS("listener.name.c.scram-sha-512.sasl.jaas.config", "y");
    IS("listener.name.sasl_ssl.ssl.client.auth", "none");
    IS("ssl.endpoint.identification.algorithm", "");
}
END_TEST

START_TEST(variables_override_the_mounted_file)
{
    plan(LIST("KAFKA_CFG_NUM_PARTITIONS=3", "KAFKA_NUM_PARTITIONS=2", "KAFKA_BROKER_RACK=b"),
         LIST("/mnt/shared/config/server.properties",
              "num.partitions=1\r\nbroker.rack=a\r\nlog.dirs=/d\r\n"));
    IS("num.partitions", "3");
    IS("broker.rack", "b");
    IS("log.dirs", "/d");
}
END_TEST

START_TEST(a_cluster_needs_no_replication_factor)
{
    plan(LIST("KAFKA_PROCESS_ROLES=controller"), NONE);
    ck_assert_uint_eq(t.plan.note_count, 0);
    IS("default.replication.factor", NULL);
}
END_TEST

START_TEST(only_a_misspelled_variable_and_jmx_get_a_note)
{
    plan(LIST("KAFKA_PORT=tcp://10.0.0.1:9092", "KAFKA_PORT_9092_TCP_ADDR=10.0.0.1",
              "KAFKA_UI_SERVICE_HOST=10.0.0.2", "KAFKA_SERVICE_PORT_CLIENT=9092", "KAFKA_OPTS=-Da",
              "KAFKA_LOG4J_LOGGERS=a=b", "KAFKA_SSL_KEY_CREDENTIALS=unused", "KAFKA_JMX_PORT=1",
              "KAFKA_SSL_KEY_PASWORD=hunter2", "KAFKA_LOG4J_ROOT_LOGLEVEL=Warn"),
         NONE);
    ck_assert(t.plan.is_unconfigured);
    ck_assert_uint_eq(t.plan.note_count, 2);
    ck_assert_str_eq(t.plan.notes[1], "KAFKA_SSL_KEY_PASWORD is ignored: ssl.key.pasword is not a "
                                      "known setting; the nearest is ssl.key.password");
    ck_assert_str_eq(t.plan.log_level, "warn");
}
END_TEST

START_TEST(values_have_the_escapes_of_properties_and_survive_the_file)
{
    plan(LIST("KAFKA_SSL_KEYSTORE_KEY=one\r\nlog.dirs=/two\\nthree",
              "KAFKA_SASL_JAAS_CONFIG=m required \\\r\n   a=\"\\\\é\";"),
         NONE);
    struct buf text = {0};
    run_plan_write(&t.plan, true, &text);
    unit_says(&text, "ssl.keystore.key=[hidden]\nsasl.jaas.config=[hidden]\n");
    text.len = 0;
    run_plan_write(&t.plan, false, &text);
    t.plan.settings = (struct settings_lines){.arena = &t.arena};
    ck_assert_int_eq(settings_lines_parse(&t.plan.settings, buf_slice(&text), "", &t.why),
                     ERR_NONE);
    IS("ssl.keystore.key", "one\nlog.dirs=/two\nthree");
    IS("sasl.jaas.config", "m required a=\"\\é\";");
    IS("log.dirs", "/var/lib/kafka/data");
    buf_fini(&text);
}
END_TEST

START_TEST(secrets_are_files)
{
    plan(LIST(TLS, "KAFKA_SSL_KEYSTORE_FILENAME=k.jks", "KAFKA_SSL_KEYSTORE_CREDENTIALS=unix",
              "KAFKA_SSL_TRUSTSTORE_CREDENTIALS=windows"),
         LIST("/etc/kafka/secrets/k.jks", "", "/etc/kafka/secrets/unix", "a b\n",
              "/etc/kafka/secrets/windows", "c\r\n"));
    IS("ssl.keystore.location", "/etc/kafka/secrets/k.jks");
    IS("ssl.keystore.password", "a b");
    IS("ssl.truststore.password", "c");
    IS("ssl.client.auth", NULL);
}
END_TEST

START_TEST(formatting_follows_each_image)
{
    plan(LIST(COMBINED, "CLUSTER_ID=a", "STORAGE_FORMAT_ARGS= -s \n-r 4.0"), NONE);
    ck_assert_str_eq(t.plan.cluster_id, "a");
    ck_assert_str_eq(t.plan.format_args[2], "4.0");
    ck_assert_ptr_null(t.plan.format_args[3]);
    plan(LIST(COMBINED, "KAFKA_KRAFT_CLUSTER_ID=b", "KAFKA_INITIAL_CONTROLLERS=1@h:1:x"), NONE);
    ck_assert_str_eq(t.plan.cluster_id, "b");
    ck_assert_str_eq(t.plan.format_args[0], "--initial-controllers=1@h:1:x");
    plan(LIST("KAFKA_CFG_PROCESS_ROLES=broker", "KAFKA_INITIAL_CONTROLLERS=1@h:1:x",
              "KAFKA_LOG_DIR=/logs"),
         NONE);
    ck_assert_str_eq(t.plan.format_args[0], "--no-initial-controllers");
    IS("log.dirs", "/bitnami/kafka/data");
    IS("offsets.topic.replication.factor", "-1");
    IS("transaction.state.log.replication.factor", "-1");
    IS("transaction.state.log.min.isr", NULL);
}
END_TEST

START_TEST(bitnami_requires_client_certificates_by_default)
{
    plan(LIST("KAFKA_CFG_LISTENERS=SSL://:1", "KAFKA_CERTIFICATE_PASSWORD_FILE=/p"),
         LIST("/p", "secret\n", "/bitnami/kafka/config/certs/kafka.truststore.jks", ""));
    IS("ssl.client.auth", "required");
    IS("ssl.keystore.location", "/opt/bitnami/kafka/config/certs/kafka.keystore.jks");
    IS("ssl.truststore.location", "/bitnami/kafka/config/certs/kafka.truststore.jks");
    IS("ssl.truststore.password", "secret");
    plan(LIST("KAFKA_CFG_LISTENERS=SSL://:1", "KAFKA_TLS_TYPE=PEM",
              "KAFKA_TLS_SSL_CLIENT_AUTH=none"),
         LIST("/opt/bitnami/kafka/config/certs/kafka.keystore.key", "key",
              "/opt/bitnami/kafka/config/certs/kafka.keystore.pem", "chain"));
    IS("ssl.keystore.key", "key");
    IS("ssl.keystore.certificate.chain", "chain");
    IS("ssl.truststore.type", "PEM");
    IS("listener.name.ssl.ssl.client.auth", "none");
}
END_TEST

static const char sasl_map[] = "KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP=CLIENT:SASL_PLAINTEXT,"
                               "IN:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT";
#define SASL \
    "KAFKA_CFG_LISTENERS=CLIENT://:1,IN://:2,CONTROLLER://:3", sasl_map, \
        "KAFKA_CFG_INTER_BROKER_LISTENER_NAME=IN", \
        "KAFKA_CFG_SASL_MECHANISM_CONTROLLER_PROTOCOL=PLAIN"
#define PLAIN "org.apache.kafka.common.security.plain.PlainLoginModule required "

START_TEST(bitnami_users_get_only_their_listeners)
{
    plan(LIST(SASL, "KAFKA_CLIENT_USERS=a,b", "KAFKA_CLIENT_PASSWORDS=1,2\"",
              "KAFKA_INTER_BROKER_USER=i", "KAFKA_INTER_BROKER_PASSWORD=3,4",
              "KAFKA_CONTROLLER_USER=c", "KAFKA_CONTROLLER_PASSWORD=5"),
         NONE);
    IS("listener.name.client.plain.sasl.jaas.config",
       PLAIN "\"user_a\"=\"1\" \"user_b\"=\"2\\\"\";");
    IS("listener.name.controller.plain.sasl.jaas.config",
       PLAIN "\"username\"=\"c\" \"password\"=\"5\" \"user_c\"=\"5\";");
    IS("listener.name.controller.scram-sha-256.sasl.jaas.config", NULL);
    struct jaas_entry entry;
    const char *text = get("listener.name.in.scram-sha-512.sasl.jaas.config");
    ck_assert_int_eq(jaas_parse(slice_str(text), &t.arena, &entry, &t.why), ERR_NONE);
    ck_assert_ptr_nonnull(strstr(text, "\"3,4\""));
    ck_assert_uint_eq(t.plan.user_count, 2);
    ck_assert_uint_eq(t.plan.note_count, 1);
    ck_assert_ptr_nonnull(strstr(t.plan.notes[0], "a cluster of its own"));
    plan(LIST(SASL), NONE);
    IS("listener.name.client.plain.sasl.jaas.config", NULL);
    ck_assert_uint_eq(t.plan.user_count, 0);
}
END_TEST

START_TEST(bitnami_files_are_read_in_both_directories)
{
    plan(LIST("KAFKA_CLIENT_USERS=a", "KAFKA_CLIENT_PASSWORDS=1"),
         LIST("/opt/bitnami/kafka/config/server.properties", "listeners=SASL_PLAINTEXT://k:1",
              "/bitnami/kafka/config/kafka_jaas.conf", ""));
    IS("listeners", "SASL_PLAINTEXT://k:1,CONTROLLER://127.0.0.1:9093");
    IS("log.dirs", "/bitnami/kafka/data");
    IS("craft.jaas.file", "/bitnami/kafka/config/kafka_jaas.conf");
    IS("listener.name.sasl_plaintext.plain.sasl.jaas.config", NULL);
    refused(LIST(SASL, "KAFKA_CLIENT_USERS=a", "KAFKA_CLIENT_PASSWORDS=hunter2",
                 "KAFKA_CFG_SASL_MECHANISM_INTER_BROKER_PROTOCOL=PLAIN"),
            NONE, "listener IN: set KAFKA_INTER_BROKER_USER");
}
END_TEST

static void starts(const char *const *environment, const char *const *files)
{
    plan(environment, files);
    ck_assert_pstr_eq(t.plan.refusal, NULL);
}

/* Until `name` is ignored on purpose. */
static void does_not_start(const char *variable, const char *const *files, const char *name)
{
    plan(LIST(variable), files);
    ck_assert_msg(t.plan.refusal != NULL, "%s", name);
    ck_assert_ptr_eq(strstr(t.plan.refusal, name), t.plan.refusal);
    ck_assert_ptr_null(strstr(t.plan.refusal, "hunter2"));
    starts(LIST(variable, arena_printf(&t.arena, "KAFKA_CRAFT_IGNORED_SETTINGS=%s", name)), files);
}

START_TEST(a_restriction_that_is_not_read_stops_the_node)
{
    static const char *const variables[] = {"KAFKA_AUTHORISER_CLASS_NAME=hunter2",
                                            "KAFKA_CFG_LISTENER=SASL_SSL://:1",
                                            "KAFKA_CLIENT_PASSWORDS=hunter2",
                                            "KAFKA_SSL_KEYSTORE_FILENAME=k",
                                            "KAFKA_SECURITY_PROTOCOL=SSL",
                                            "KAFKA_CRAFT_HTTP_METRICS_TOKEN_FILE=/t",
                                            "KAFKA_EXTRA_FLAGS=--override a=hunter2",
                                            "ALLOW_PLAINTEXT_LISTENER=no"};
    for (size_t i = 0; i < ARRAY_LEN(variables); i++) {
        const char *pair = variables[i];
        does_not_start(pair, NONE, arena_str(&t.arena, slice_of(pair, strcspn(pair, "="))));
    }
    does_not_start(
        TLS,
        LIST("/mnt/shared/config/server.properties", "listener.name.ssl.ssl.clientauth=required"),
        "listener.name.ssl.ssl.clientauth");
    starts(LIST(TLS, "KAFKA_SECURITY_PROTOCOL=SSL", "KAFKA_SASL_MECHANISM=PLAIN",
                "ALLOW_PLAINTEXT_LISTENER=no"),
           NONE);
    const char *stray = "KAFKA_SSL_ENABLED_MECHANISMS=PLAIN";
    starts(LIST(TLS, stray), NONE);
    does_not_start(stray, LIST("/mnt/shared/config/server.properties", "listeners=SASL_SSL://:1"),
                   "KAFKA_SSL_ENABLED_MECHANISMS");
    does_not_start(stray, NONE, "KAFKA_SSL_ENABLED_MECHANISMS");
    starts(LIST("KAFKA_NUM_PARTITION=3", "KAFKA_ZOOKEEPER_SASL_ENABLED=false",
                "KAFKA_TLS_SERVICE_HOST=10.0.0.2"),
           NONE);
    starts(LIST("KAFKA_CFG_LISTENERS=PLAINTEXT://:1", "KAFKA_TLS_CLIENT_AUTH=required",
                "KAFKA_SSL_TRUSTSTORE_FILENAME=t", "KAFKA_SSL_TRUSTSTORE_CREDENTIALS=c"),
           NONE);
}
END_TEST

#define IMAGE "/etc/kafka/docker/run", ""
#define UNREAD "/opt/kafka/config/server.properties"

START_TEST(a_secured_file_at_another_path_stops_the_node)
{
    does_not_start("A=b", LIST(IMAGE, UNREAD, "listeners=SSL://:1"), UNREAD);
    does_not_start("A=b", LIST(IMAGE, UNREAD, "listener.security.protocol.map=A:SSL"), UNREAD);
    does_not_start(TLS, LIST(IMAGE, UNREAD, "authorizer.class.name=hunter2"), UNREAD);
    does_not_start(TLS, LIST(IMAGE, UNREAD, "a=\\user"), UNREAD);
    does_not_start("KAFKA_CFG_NODE_ID=1", LIST(IMAGE, "/docker-entrypoint-initdb.d", ""),
                   "/docker-entrypoint-initdb.d");
    starts(NONE, LIST(UNREAD, "listeners=SSL://:1"));
    starts(NONE, LIST(IMAGE, "/mnt/shared/config/server.properties", "listeners=SSL://:1"));
    starts(NONE,
           LIST(IMAGE, UNREAD,
                "advertised.listeners=PLAINTEXT://ssl:1\nlistener.security.protocol.map=SSL:SSL"));

    struct buf written = {0};
    plan(LIST(TLS), NONE);
    run_plan_write(&t.plan, false, &written);
    starts(LIST(TLS),
           LIST(IMAGE, "/etc/kafka/kafka.properties", arena_str(&t.arena, buf_slice(&written))));
    buf_fini(&written);
}
END_TEST

START_TEST(an_unread_file_that_places_the_node_stops_it)
{
    does_not_start("A=b", LIST(IMAGE, UNREAD, "log.dirs=/data"), UNREAD);
    does_not_start("A=b", LIST(IMAGE, UNREAD, "controller.quorum.voters=1@a:1,2@b:1"), UNREAD);
    does_not_start("A=b", LIST(IMAGE, UNREAD, "listeners=PLAINTEXT://127.0.0.1:1"), UNREAD);
    starts(LIST("KAFKA_LOG_DIRS=/other"), LIST(IMAGE, UNREAD, "log.dirs=/data"));
    const char *original = "/usr/share/craft/originals" UNREAD;
    starts(NONE, LIST(IMAGE, UNREAD, "log.dirs=/example", original, "log.dirs=/example"));
    does_not_start("A=b", LIST(IMAGE, UNREAD, "log.dirs=/data", original, "log.dirs=/example"),
                   UNREAD);
}
END_TEST

START_TEST(a_restriction_that_no_listener_uses_stops_the_node)
{
    does_not_start("KAFKA_SSL_CLIENT_AUTH=required", NONE, "ssl.client.auth");
    does_not_start("KAFKA_SSL_KEYSTORE_LOCATION=/k", NONE, "ssl.keystore.location");
    does_not_start("KAFKA_SASL_ENABLED_MECHANISMS=PLAIN", NONE, "sasl.enabled.mechanisms");
    starts(LIST("KAFKA_CRAFT_HTTP_LISTENER=https://:1", "KAFKA_SSL_KEYSTORE_LOCATION=/k",
                "KAFKA_LISTENER_NAME_HTTPS_SSL_CLIENT_AUTH=required"),
           NONE);

    const char *const *files =
        LIST("/mnt/shared/config/server.properties",
             "listeners=OUT_SSL://:1\nlistener.security.protocol.map=OUT_SSL:SSL,OUT:SASL_SSL");
    does_not_start("KAFKA_LISTENER_NAME_OUT_SSL_SSL_CLIENT_AUTH=required", files,
                   "listener.name.out.ssl.ssl.client.auth");
    does_not_start("KAFKA_LISTENER_NAME_OTU_SSL_CLIENT_AUTH=required", files,
                   "listener.name.otu.ssl.client.auth");
    does_not_start("KAFKA_LISTENER_NAME_OUT_SASL_SSL_SSL_CLIENT_AUTH=required", files,
                   "KAFKA_LISTENER_NAME_OUT_SASL_SSL_SSL_CLIENT_AUTH");
    starts(
        LIST("KAFKA_PROCESS_ROLES=controller", "KAFKA_LISTENER_NAME_IN_SSL_CLIENT_AUTH=required"),
        files);
    starts(LIST("KAFKA_LISTENER_NAME_OUT__SSL_SSL_CLIENT_AUTH=required",
                "KAFKA_LISTENER_NAME_OUT_PLAIN_CONNECTIONS_MAX_REAUTH_MS=1000"),
           files);
    starts(LIST(TLS, "KAFKA_LISTENER_NAME_SSL_SSL_CLIENT_AUTH=required"), NONE);
}
END_TEST

UNIT_MAIN("run plan", an_unread_file_that_places_the_node_stops_it,
          a_restriction_that_no_listener_uses_stops_the_node,
          bitnami_files_are_read_in_both_directories, a_restriction_that_is_not_read_stops_the_node,
          a_secured_file_at_another_path_stops_the_node, zookeeper_is_refused_with_what_to_write,
          a_migration_takes_only_what_kafka_reads_alike, errors_name_the_variable_and_no_secret,
          nothing_is_a_single_node, a_single_node_keeps_what_is_given,
          new_data_goes_to_the_volume_that_outlives_the_container,
          a_node_of_a_cluster_gets_no_quorum_and_no_lower_replication,
          a_listener_on_every_address_advertises_the_host,
          underscores_stand_for_periods_underscores_and_hyphens,
          variables_override_the_mounted_file, only_a_misspelled_variable_and_jmx_get_a_note,
          a_cluster_needs_no_replication_factor,
          values_have_the_escapes_of_properties_and_survive_the_file, secrets_are_files,
          formatting_follows_each_image, bitnami_requires_client_certificates_by_default,
          bitnami_users_get_only_their_listeners)
