/* See login_issuer.h. */
#include "daemon/login/login_issuer.h"

#include "base/log.h"
#include "daemon/login/issuer_keys.h"
#include "security/sasl/issuer_tls.h"
#include "security/tls/tls.h"

#define REFUSE(why, ...) (buf_printf(why, __VA_ARGS__), ERR_CONFIG)

static enum err check_rules(const struct bearer_rules *rules, const char *listener, const char *url,
                            struct buf *why)
{
    if (url == NULL) {
        return REFUSE(why,
                      "sasl.oauthbearer.jwks.endpoint.url is not set: %s offers OAUTHBEARER, and "
                      "the tokens' signatures cannot be verified; for development, "
                      "craft.sasl.oauthbearer.unsecured=true takes unsigned ones",
                      listener);
    }
    if (rules->issuer == NULL && !rules->any_issuer) {
        return REFUSE(why, "sasl.oauthbearer.expected.issuer is not set: name who issues the "
                           "tokens, or say sasl.oauthbearer.allow.unverified.issuer=true");
    }
    if (rules->audiences == NULL && !rules->any_audience) {
        return REFUSE(why, "sasl.oauthbearer.expected.audience is not set: name whom the tokens "
                           "are for, or say sasl.oauthbearer.allow.unverified.audience=true");
    }
    return ERR_NONE;
}

static char *text_of(const struct login_place *at, struct arena *arena, const char *name)
{
    return arena_str(arena, slice_str(login_value(at, name)));
}

static void read_rules(const struct login_place *at, struct arena *arena,
                       struct bearer_rules *rules)
{
    *rules = (struct bearer_rules){
        .issuer = text_of(at, arena, "sasl.oauthbearer.expected.issuer"),
        .audiences = login_list(arena, login_value(at, "sasl.oauthbearer.expected.audience")),
        .any_issuer = login_bool(at, "sasl.oauthbearer.allow.unverified.issuer"),
        .any_audience = login_bool(at, "sasl.oauthbearer.allow.unverified.audience"),
        .unsecured = login_bool(at, "craft.sasl.oauthbearer.unsecured"),
        .skew_ms = 1000 * login_long(at, "sasl.oauthbearer.clock.skew.seconds"),
        .subject_claim = text_of(at, arena, "sasl.oauthbearer.sub.claim.name"),
        .scope_claim = text_of(at, arena, "sasl.oauthbearer.scope.claim.name")};
}

/* The listener needs no login module. If it has one, its ssl. options must be usable. */
static enum err read_tls(const struct login_place *at, struct arena *arena, char ***out,
                         struct buf *why)
{
    struct jaas_entry entry;
    struct buf problem = {0};
    enum err e = login_jaas(at, arena, &entry, &problem);
    *out = e == ERR_NONE ? issuer_tls_read(&entry) : NULL;
    if (*out != NULL) {
        buf_printf(&problem, "listener.name.%s.oauthbearer.sasl.jaas.config: ", at->listener);
        e = tls_try(NULL, &(struct tls_from){issuer_tls_setting, *out, TLS_CLIENT, false},
                    &problem);
    } else if (!settings_listener_is_set(at->settings, at->listener,
                                         "oauthbearer.sasl.jaas.config")) {
        e = ERR_NONE;
    }
    if (e != ERR_NONE) {
        buf_put_slice(why, buf_slice(&problem));
    }
    buf_fini(&problem);
    return e;
}

static enum err open_keys(struct login_issuer *issuer, const struct login_issuer_options *options,
                          const struct login_place *at, char *const *tls, struct buf *why)
{
    if (issuer->keys != NULL) {
        issuer_keys_set_tls(issuer->keys, tls);
        return ERR_NONE;
    }
    struct issuer_keys_options keys = {
        .loop = options->loop,
        .log = options->log,
        .url = login_value(at, "sasl.oauthbearer.jwks.endpoint.url"),
        .tls = tls,
        .may_wait = options->may_wait,
        .refresh_ms = login_long(at, "sasl.oauthbearer.jwks.endpoint.refresh.ms"),
        .retry_ms = login_long(at, "sasl.oauthbearer.jwks.endpoint.retry.backoff.ms"),
        .retry_max_ms = login_long(at, "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms")};
    return issuer_keys_new(&keys, &issuer->keys, why);
}

enum err login_issuer_read(struct login_issuer *issuer, const struct login_issuer_options *options,
                           const struct login_place *at, struct arena *arena, struct buf *why)
{
    struct bearer_rules *rules = &issuer->trust.rules;
    const char *url = login_value(at, "sasl.oauthbearer.jwks.endpoint.url");
    read_rules(at, arena, rules);
    if (rules->unsecured) {
        rules->any_issuer = rules->any_issuer || rules->issuer == NULL;
        rules->any_audience = rules->any_audience || rules->audiences == NULL;
        log_warn(options->log, "login", "any client can authenticate as any user",
                 "listener=%s reason=\"craft.sasl.oauthbearer.unsecured is true\"", at->listener);
        return ERR_NONE;
    }
    TRY(check_rules(rules, at->listener, url, why));
    char **tls;
    enum err e = read_tls(at, arena, &tls, why);
    if (e == ERR_NONE && options->loop != NULL) {
        e = open_keys(issuer, options, at, tls, why);
    }
    issuer_tls_free(tls);
    return e;
}

void login_issuer_fini(struct login_issuer *issuer)
{
    issuer_keys_free(issuer->keys);
}

bool login_issuer_is_known(const struct login_issuer *issuer)
{
    return issuer->keys == NULL || issuer_keys_now(issuer->keys) != NULL;
}

void login_issuer_check(struct login_issuer *issuer, struct slice token, int64_t now_ms,
                        struct arena *arena, struct sasl_bearer *out)
{
    issuer->trust.keys = issuer->keys == NULL ? NULL : issuer_keys_now(issuer->keys);
    bearer_check(&issuer->trust, token, now_ms, arena, out);
    if (issuer->keys != NULL && !slice_is_null(out->unknown_key)) {
        issuer_keys_miss(issuer->keys, out->unknown_key);
    }
}
