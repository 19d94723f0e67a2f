/* See unsupported.h. */
#include "metadata/settings/unsupported.h"

#include "base/text.h"
#include "metadata/settings/rows.h"

#define SECURITY "org.apache.kafka.common.security."
#define OAUTH SECURITY "oauthbearer."
#define PROVIDERS "org.apache.kafka.common.config.provider."
#define PROVIDER_CLASS "config.providers.ALIAS.class"
#define NO_JAVA "craft runs no Java classes, so "
#define NO_TIME_DIFFERENCE \
    "it was removed in Apache Kafka 4, so timestamps would not be checked. Set " \
    "[log.]message.timestamp.before.max.ms and [log.]message.timestamp.after.max.ms"
#define ONLY_STICKY NO_JAVA "tasks would be assigned by other rules. Use sticky"
#define NO_ASSERTIONS \
    "craft gets OAuth tokens by a client secret or from a file, not by a signed assertion"
#define OTHER_LOGIN \
    NO_JAVA "it would authenticate to others in another way. Put the credentials in " \
            "sasl.jaas.config or a JAAS file"
#define RULES_OF_CRAFT " on the controllers, and keep the policy on nodes of Apache Kafka"
#define OTHER_TLS "craft uses OpenSSL and no Java providers. Configure OpenSSL in openssl.cnf"

static const struct settings_unsupported rows[] = {
    {"alter.config.policy.class.name", NULL,
     NO_JAVA "changes that the policy forbids would be made. State its rules in "
             "craft.topic.rule.config.ranges" RULES_OF_CRAFT},
    {"client.quota.callback.class", NULL,
     NO_JAVA "its limits would not apply. Set quotas with `craft quota set`"},
    {PROVIDER_CLASS,
     PROVIDERS "FileConfigProvider," PROVIDERS "DirectoryConfigProvider," PROVIDERS
               "EnvVarConfigProvider",
     NO_JAVA "its placeholders could not be resolved. Use Kafka's providers for files, directories "
             "or the environment"},
    {"create.topic.policy.class.name", NULL,
     NO_JAVA "topics that the policy forbids would be created. State its rules in "
             "craft.topic.rule.min.replication.factor, craft.topic.rule.max.partitions, "
             "craft.topic.rule.name.pattern and craft.topic.rule.config.ranges" RULES_OF_CRAFT},
    {"group.consumer.assignors",
     "uniform,range,UniformAssignor,RangeAssignor,"
     "org.apache.kafka.coordinator.group.assignor.UniformAssignor,"
     "org.apache.kafka.coordinator.group.assignor.RangeAssignor",
     NO_JAVA "partitions would be assigned by other rules. Use uniform or range"},
    {"group.share.assignors",
     "SimpleAssignor,org.apache.kafka.coordinator.group.assignor.SimpleAssignor",
     NO_JAVA "partitions would be assigned by other rules. Use simple"},
    {"group.streams.assignors",
     "StickyTaskAssignor,org.apache.kafka.coordinator.group.streams.assignor.StickyTaskAssignor",
     ONLY_STICKY},
    {"group.streams.topology.description.plugin.class", NULL,
     NO_JAVA "descriptions of topologies would not be stored"},
    {"log.message.timestamp.difference.max.ms", NULL, NO_TIME_DIFFERENCE},
    {"message.timestamp.difference.max.ms", NULL, NO_TIME_DIFFERENCE},
    {"principal.builder.class", SECURITY "authenticator.DefaultKafkaPrincipalBuilder",
     NO_JAVA "clients would have other names, which ACLs and quotas would miss. Use "
             "ssl.principal.mapping.rules or sasl.kerberos.principal.to.local.rules, and for "
             "groups craft.authorizer.groups.file"},
    {"replica.selector.class",
     "org.apache.kafka.common.replica.RackAwareReplicaSelector,"
     "org.apache.kafka.common.replica.LeaderSelector",
     NO_JAVA "consumers would read from leaders. Use RackAwareReplicaSelector"},
    {"sasl.client.callback.handler.class",
     SECURITY "authenticator.SaslClientCallbackHandler," SECURITY
              "kerberos.KerberosClientCallbackHandler," OAUTH
              "internals.OAuthBearerSaslClientCallbackHandler",
     OTHER_LOGIN},
    {"sasl.login.callback.handler.class",
     OAUTH "OAuthBearerLoginCallbackHandler," OAUTH "secured.OAuthBearerLoginCallbackHandler," OAUTH
           "internals.unsecured.OAuthBearerUnsecuredLoginCallbackHandler",
     OTHER_LOGIN},
    {"sasl.login.class",
     SECURITY "authenticator.DefaultLogin," SECURITY "kerberos.KerberosLogin," OAUTH
              "internals.OAuthBearerRefreshingLogin",
     OTHER_LOGIN},
    {"sasl.oauthbearer.assertion.file", NULL, NO_ASSERTIONS},
    {"sasl.oauthbearer.assertion.private.key.file", NULL, NO_ASSERTIONS},
    {"sasl.oauthbearer.jwt.retriever.class",
     OAUTH "DefaultJwtRetriever," OAUTH "ClientCredentialsJwtRetriever," OAUTH "FileJwtRetriever",
     NO_ASSERTIONS ", and runs no Java classes"},
    {"sasl.oauthbearer.jwt.validator.class",
     OAUTH "DefaultJwtValidator," OAUTH "BrokerJwtValidator," OAUTH "ClientJwtValidator",
     NO_JAVA "its checks of tokens would not be made. craft checks signature, times, "
             "sasl.oauthbearer.expected.issuer and .audience"},
    {"sasl.server.callback.handler.class",
     SECURITY "plain.internals.PlainServerCallbackHandler," SECURITY
              "scram.internals.ScramServerCallbackHandler," SECURITY
              "authenticator.SaslServerCallbackHandler," OAUTH
              "OAuthBearerValidatorCallbackHandler," OAUTH
              "secured.OAuthBearerValidatorCallbackHandler," OAUTH
              "internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler",
     NO_JAVA "the built-in check would admit users that the handler refuses. Review the user_… "
             "options and the SCRAM users. For LDAP, set craft.sasl.ldap.urls, "
             "craft.sasl.ldap.user.dn and craft.sasl.ldap.ca.file on the listener"},
    {"security.providers", NULL, OTHER_TLS},
    {"ssl.engine.factory.class", SECURITY "ssl.DefaultSslEngineFactory",
     NO_JAVA "its trust and revocation checks would not be made. Set ssl.keystore.… and "
             "ssl.truststore.…"},
    {"ssl.keymanager.algorithm", "PKIX,NewSunX509", OTHER_TLS},
    {"ssl.provider", "SunJSSE", OTHER_TLS},
    {"ssl.trustmanager.algorithm", "SunX509,SunPKIX,X509,X.509", OTHER_TLS},
    {"streams.assignor.name", "sticky", ONLY_STICKY},
    {"transaction.two.phase.commit.enable", NULL,
     "craft has no two-phase commit (KIP-939): every transaction ends at its timeout"},
};

const struct settings_unsupported *settings_unsupported_next(size_t *at)
{
    return *at < ARRAY_LEN(rows) ? &rows[(*at)++] : NULL;
}

static bool is_accepted(const struct settings_unsupported *row, const char *usual,
                        struct slice value)
{
    int64_t number;
    int64_t usual_number;
    if (text_signed(value, &number) && text_signed(slice_str(usual), &usual_number)) {
        return number == usual_number;
    }
    struct slice item;
    while (settings_next_item(&value, &item)) {
        if (!settings_list_has_item(slice_str(usual), item) &&
            !settings_list_has_item(slice_str(row->accepted), item)) {
            return false;
        }
    }
    return true;
}

const char *settings_unsupported_reason(enum settings_scope scope, struct slice name,
                                        struct slice value)
{
    const struct setting *setting = settings_find_prefixed(scope, name);
    if (setting == NULL) {
        return NULL;
    }
    if (strcmp(setting->name, "group.coordinator.rebalance.protocols") == 0) {
        return value.len == 0 || settings_list_has(value, "classic")
                   ? NULL
                   : "the classic protocol cannot be switched off. Add `classic`";
    }
    bool is_provider =
        strcmp(setting->name, SETTINGS_PROVIDERS) == 0 &&
        memcmp(name.data + name.len - strlen(".class"), ".class", strlen(".class")) == 0;
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        if (strcmp(rows[i].name, is_provider ? PROVIDER_CLASS : setting->name) == 0) {
            return is_accepted(&rows[i], setting->default_text, settings_trim(value))
                       ? NULL
                       : rows[i].reason;
        }
    }
    return NULL;
}

bool settings_is_ignored(const char *ignored, struct slice name)
{
    const struct setting *row = settings_find_prefixed(SETTINGS_SERVER, name);
    return settings_list_has_item(slice_str(ignored), name) ||
           (row != NULL && settings_list_has(slice_str(ignored), row->name));
}

void settings_put_unsupported(struct slice name, const char *reason, struct buf *out)
{
    buf_printf(out,
               "%.*s is not supported with this value: %s. To continue without it, remove it or "
               "name it in " SETTINGS_IGNORED,
               SLICE_ARG(name), reason);
}

enum err settings_check_supported(const struct settings_lines *lines, struct buf *why)
{
    const char *ignored = settings_lines_get(lines, SETTINGS_IGNORED);
    enum err e = ERR_NONE;
    for (size_t i = 0; i < lines->count; i++) {
        const struct settings_line *line = &lines->items[i];
        struct slice name = slice_str(line->name);
        const char *reason =
            settings_unsupported_reason(SETTINGS_SERVER, name, slice_str(line->value));
        if (reason != NULL && !settings_is_ignored(ignored, name) &&
            settings_lines_get(lines, line->name) == line->value) {
            buf_put_str(why, e == ERR_NONE ? "" : "\n");
            settings_line_put_origin(line, why);
            settings_put_unsupported(name, reason, why);
            e = ERR_CONFIG;
        }
    }
    return e;
}

bool settings_is_for_zookeeper(const char *name)
{
    static const char names[] = "zookeeper.connect,zookeeper.session.timeout.ms,"
                                "password.encoder.secret,password.encoder.old.secret,"
                                "inter.broker.protocol.version";
    static const char tls[] = "zookeeper.ssl.";
    return settings_list_has(slice_str(names), name) || strncmp(name, tls, sizeof tls - 1) == 0;
}

const char *settings_no_effect_reason(enum settings_scope scope, struct slice name)
{
    /* Dynamic in Kafka, so a change is accepted. */
    static const char read_at_start[] = "num.io.threads,num.network.threads,num.replica.fetchers";
    const struct setting *row = settings_find_prefixed(scope, name);
    if (row != NULL && !row->has_effect) {
        return "craft does not use this setting of Kafka";
    }
    if (row != NULL && settings_list_has(slice_str(read_at_start), row->name)) {
        return "a broker reads it only from its file, at startup";
    }
    return NULL;
}
