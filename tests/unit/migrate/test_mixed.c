/* A cluster whose nodes are Apache Kafka's and craft's: who is next, and what is in the way. */
#include "tests/unit/unit.h"

#include "metadata/settings/settings.h"
#include "migrate/mixed.h"
#include "proto/kafka/messages.h"

enum { NODES_MAX = 6 };

/* Each letter is a node: A, C and ? are Apache Kafka's, craft's and nobody knows whose; a dot in
 * front says that it is away, a star that it leads. Controllers stand behind the slash; behind the
 * equals sign they are the brokers. */
static size_t read_nodes(const char *text, struct migrate_node out[NODES_MAX])
{
    struct migrate_node node = {.id = 1};
    size_t count = 0;
    for (; *text != '\0'; text++) {
        node.is_away = node.is_away || *text == '.';
        node.is_leader = node.is_leader || *text == '*';
        if (*text == '/' || *text == '=') {
            node = (struct migrate_node){.id = *text == '=' ? 1 : 3001, .is_controller = true};
        } else if (*text != '.' && *text != '*') {
            node.maker = *text == 'A'   ? MIGRATE_APACHE
                         : *text == 'C' ? MIGRATE_CRAFT
                                        : MIGRATE_SOMEBODY;
            ck_assert_uint_lt(count, NODES_MAX);
            out[count++] = node;
            node = (struct migrate_node){.id = node.id + 1, .is_controller = node.is_controller};
        }
    }
    return count;
}

static const struct {
    const char *nodes;
    enum migrate_step step;
    int32_t node; /* 0: none */
    int64_t under_replicated;
    bool is_craft_encoding;
} steps[] = {
    {"AA/*A", MIGRATE_MOVE, 1, 0, false},
    {"CA/*A", MIGRATE_MOVE, 2, 0, false},
    {"CA/*A", MIGRATE_MOVE, 2, 3, false}, /* only health_may_stop() can object */
    {"CC/*C", MIGRATE_WAIT, 0, 3, false},
    {".?A/*A", MIGRATE_START, 1, 3, false},
    {"CC/*AA", MIGRATE_MOVE, 3002, 0, false}, /* who leads is the last one */
    {"CC/*AC", MIGRATE_MOVE, 3001, 0, false},
    {"CC/*C.A", MIGRATE_START, 3002, 0, false},
    {"CA/*??", MIGRATE_MOVE, 2, 0, false}, /* brokers can be moved meanwhile */
    {"CC/*??", MIGRATE_ASK, 3002, 0, false},
    {"CC/*A?", MIGRATE_ASK, 3002, 0, false}, /* it may be the one that is left */
    {"AAA=*AAA", MIGRATE_MOVE, 2, 0, false}, /* so is a broker that leads the controllers */
    {"CAA=C*AA", MIGRATE_MOVE, 3, 0, false},
    {"ACC=*ACC", MIGRATE_MOVE, 1, 0, false},
    {"CC/*CC", MIGRATE_FINALIZE, 0, 0, false},
    {"CC/*CC", MIGRATE_DONE, 0, 0, true},
};

START_TEST(one_after_the_other)
{
    struct migrate_node nodes[NODES_MAX];
    struct migrate_mixed cluster = {.nodes = nodes,
                                    .count = read_nodes(steps[_i].nodes, nodes),
                                    .has_brokers = true,
                                    .under_replicated = steps[_i].under_replicated,
                                    .is_craft_encoding = steps[_i].is_craft_encoding};
    struct migrate_next next = migrate_mixed_next(&cluster);
    ck_assert_int_eq(next.step, steps[_i].step);
    ck_assert_int_eq(next.node == NULL ? 0 : next.node->id, steps[_i].node);
    cluster.obstacle = "too few replicas";
    ck_assert_int_eq(migrate_mixed_next(&cluster).step,
                     next.step == MIGRATE_MOVE ? MIGRATE_WAIT : next.step);
}
END_TEST

static const struct {
    const char *name;
    int16_t level;
    const char *says; /* NULL: it is fine */
} features[] = {
    {"metadata.version", 33, NULL},
    {"metadata.version", 34, "craft feature downgrade metadata.version=33 -b here"},
    {"metadata.version", 5, "craft feature upgrade metadata.version=7 -b here"},
    {"group.version", 1, NULL},
    {"group.version", 0, NULL},
    {"share.version", 2, NULL},
    {"streams.version", 1, NULL},
    {"future.version", 0, NULL},
    {"future.version", 1, "craft feature downgrade future.version=0 -b here"},
};

START_TEST(features_that_craft_has)
{
    struct migrate_findings findings = {.items = NULL};
    migrate_mixed_feature(slice_str(features[_i].name), features[_i].level, "-b here", &findings);
    ck_assert_uint_eq(findings.stops, features[_i].says == NULL ? 0 : 1);
    if (findings.stops > 0) {
        struct slice text = findings.items[0].text;
        const char *says = features[_i].says;
        ck_assert_msg(memmem(text.data, text.len, says, strlen(says)) != NULL, "%.*s",
                      SLICE_ARG(text));
    }
    migrate_findings_fini(&findings);
}
END_TEST

#define NOTHING (-1)
#define IDLE (-2)

static const struct {
    const char *name;
    const char *value;
    int severity; /* enum migrate_severity, or one of the above */
} settings[] = {
    {"log.retention.hours", "24", NOTHING},
    {"ssl.key.password", NULL, NOTHING},
    {"listener.name.client.ssl.key.password", NULL, NOTHING},
    {"confluent.license", NULL, IDLE},
    {"confluent.metadata.server.listeners", NULL, MIGRATE_STOP},
    {"opa.authorizer.url", NULL, MIGRATE_STOP},
    {"metrics.num.samples", "3", IDLE},
    {"num.network.threads", "many", MIGRATE_CHANGE},
    {"create.topic.policy.class.name", "com.example.Policy", MIGRATE_LOSS},
    {"principal.builder.class", "com.example.Names", MIGRATE_LOSS},
    {"listener.name.a.plain.sasl.server.callback.handler.class", "com.example.Ldap", MIGRATE_LOSS},
    {"max.decompressed.message.bytes", "1000", NOTHING},
    {"listeners", "A://host:1,b://host:2", MIGRATE_CHANGE},
    {"listeners", "A://host:1,B://host:2", NOTHING},
    {"authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
     MIGRATE_NOTE},
    {"authorizer.class.name", "com.example.Ranger", MIGRATE_STOP},
    {"remote.log.storage.system.enable", "false", NOTHING},
    {"remote.log.storage.system.enable", "true", MIGRATE_STOP},
    {"process.roles", "broker", NOTHING},
    {"process.roles", "broker,controller", NOTHING},
};

#define RESULT struct wire_describe_configs_response_results
#define CONFIG struct wire_describe_configs_response_results_configs

static CONFIG in_file(const char *name, const char *value)
{
    return (CONFIG){.name = slice_str(name),
                    .value = slice_str(value),
                    .config_source = SETTINGS_SOURCE_STATIC};
}

static bool is_named(const char *about, CONFIG first, CONFIG second)
{
    struct migrate_findings findings = {.items = NULL};
    struct buf idle = {0};
    migrate_mixed_settings(&(RESULT){.configs = (CONFIG[]){first, second}, .configs_count = 2},
                           NULL, &idle, &findings);
    bool is_found = migrate_is_found(&findings, slice_str(about));
    buf_fini(&idle);
    migrate_findings_fini(&findings);
    return is_found;
}

START_TEST(what_craft_restricts_is_named_where_it_matters)
{
    const char *all = "ssl.client.auth";
    const char *own = "listener.name.a.ssl.client.auth";
    CONFIG other = in_file("ssl.truststore.type", "PEM");
    CONFIG store = in_file("listener.name.a.ssl.truststore.location", "/ca.pem");
    ck_assert(is_named(all, in_file(all, "required"), other));
    ck_assert(!is_named(all, in_file(all, "none"), other));
    ck_assert(!is_named(all, in_file(all, "required"), store));
    ck_assert(!is_named(own, in_file(own, "requested"), store));
    ck_assert(
        !is_named(own, in_file(own, "required"), in_file("ssl.truststore.certificates", NULL)));
    store.name = slice_str("listener.name.b.ssl.truststore.location");
    ck_assert(is_named(own, in_file(own, "requested"), store));

    CONFIG providers = in_file("config.providers", NULL);
    ck_assert(!is_named("config providers", providers, other));
    providers.config_source = SETTINGS_SOURCE_CLUSTER;
    ck_assert(is_named("config providers", providers, other));
    ck_assert(is_named("file modes", in_file("log.dirs", "/data"), other));
    ck_assert(!is_named("/metrics", in_file("authorizer.class.name", ""), other));
}
END_TEST

START_TEST(settings_one_by_one)
{
    struct migrate_findings findings = {.items = NULL};
    struct buf idle = {0};
    CONFIG config = in_file(settings[_i].name, settings[_i].value);
    for (int node = 0; node < 3; node++) { /* all have it, and it is told once */
        migrate_mixed_settings(&(RESULT){.configs = &config, .configs_count = 1}, NULL, &idle,
                               &findings);
    }
    ck_assert_uint_le(findings.count - migrate_is_found(&findings, slice_str("/metrics")), 1);
    ck_assert(idle.len == 0 || slice_eq_str(buf_slice(&idle), settings[_i].name));
    int found = findings.count > 0 ? (int)findings.items[0].severity
                : idle.len > 0     ? IDLE
                                   : NOTHING;
    ck_assert_msg(found == settings[_i].severity, "%s: %d", settings[_i].name, found);
    buf_fini(&idle);
    migrate_findings_fini(&findings);
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("mixed");
    tcase_add_loop_test(tc, one_after_the_other, 0, ARRAY_LEN(steps));
    tcase_add_loop_test(tc, features_that_craft_has, 0, ARRAY_LEN(features));
    tcase_add_loop_test(tc, settings_one_by_one, 0, ARRAY_LEN(settings));
    tcase_add_test(tc, what_craft_restricts_is_named_where_it_matters);
    return unit_run(suite_create("mixed"), tc);
}
