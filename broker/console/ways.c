/* See ways.h. */
#include "broker/console/ways.h"

#include <strings.h>

#include "base/mem.h"
#include "daemon/front/front.h"
#include "metadata/settings/settings.h"
#include "net/http/http_request.h"
#include "security/sasl/secret.h"

/* ---- listeners ---- */

static const struct metadata_listener *find_listener(const struct broker *broker, const char *name)
{
    for (int i = 0; i < broker->listeners_count; i++) {
        if (strcmp(broker->listeners[i].name, name) == 0) {
            return &broker->listeners[i];
        }
    }
    return NULL;
}

/* With SASL only the listener's own ssl.client.auth counts. */
static bool requires_certificate(const struct settings *settings,
                                 const struct metadata_listener *listener)
{
    static const char auth[] = "ssl.client.auth";
    return listener->protocol == METADATA_SASL_SSL &&
           settings_listener_is_set(settings, listener->name, auth) &&
           strcasecmp(settings_listener_str(settings, listener->name, auth), "required") == 0;
}

static bool shares_with_https(const struct settings *settings, const char *listener,
                              const char *name)
{
    const char *ours = settings_listener_str(settings, "https", name);
    const char *theirs = settings_listener_str(settings, listener, name);
    return strcmp(ours == NULL ? "" : ours, theirs == NULL ? "" : theirs) == 0;
}

static bool has_certificate_for(const struct settings *settings, const char *listener,
                                const struct net_http_request *req)
{
    struct buf name = {0};
    bool has_one = net_http_principal(req, &name);
    buf_fini(&name);
    return has_one && shares_with_https(settings, listener, "ssl.truststore.location") &&
           shares_with_https(settings, listener, "ssl.truststore.certificates");
}

const struct net_login *console_way_listener(const struct broker *broker, const char *listener,
                                             const struct net_http_request *req)
{
    const struct metadata_listener *found = find_listener(broker, listener);
    if (found == NULL ||
        (broker->listeners_count > 1 && strcmp(listener, broker->inter_broker_listener) == 0)) {
        return NULL;
    }
    if (requires_certificate(broker->settings, found) &&
        !has_certificate_for(broker->settings, listener, req)) {
        return NULL;
    }
    const struct net_login *login = NULL;
    struct buf why = {0};
    enum err e = daemon_logins_listener(broker->front->logins, listener, &login, &why);
    buf_fini(&why);
    return e == ERR_NONE ? login : NULL;
}

/* ---- proofs ---- */

/* Empty for an unknown user, and for one of LDAP. */
static struct scram_key credential_of(const struct sasl_rules *rules, enum sasl_mechanism mechanism,
                                      const char *user)
{
    const struct sasl_directory *directory = &rules->directory;
    struct scram_key digest = {0};
    struct scram_credential stored;
    if (mechanism == SASL_PLAIN) {
        struct slice password = directory->password(directory->arg, slice_str(user));
        if (!slice_is_null(password)) {
            struct scram_key key; /* a name may be too short a key for FIPS mode */
            scram_hash(SASL_SCRAM_SHA_256, slice_str(user), &key);
            scram_hmac(SASL_SCRAM_SHA_256, scram_key_slice(&key), password, &digest);
        }
    } else if (directory->scram(directory->arg, mechanism, slice_str(user), &stored)) {
        digest = stored.stored_key;
    }
    return digest;
}

void console_proof_init(struct console_proof *proof, const char *listener,
                        const struct sasl_rules *rules, enum sasl_mechanism mechanism,
                        const char *user)
{
    *proof = (struct console_proof){.listener = mem_strdup(listener),
                                    .user = mem_strdup(user),
                                    .mechanism = mechanism,
                                    .credential = credential_of(rules, mechanism, user)};
}

void console_proof_fini(struct console_proof *proof)
{
    mem_free(proof->listener);
    secret_free(proof->user); /* people type passwords there, too */
    secret_wipe(proof, sizeof *proof);
}

bool console_proof_holds(const struct console_proof *proof, const struct broker *broker,
                         const struct net_http_request *req, int64_t age_ms)
{
    const struct net_login *login = console_way_listener(broker, proof->listener, req);
    if (login == NULL || !sasl_rules_offer(login->rules, proof->mechanism)) {
        return false;
    }
    int64_t reauth_ms = login->rules->reauth_ms[proof->mechanism];
    struct scram_key now = credential_of(login->rules, proof->mechanism, proof->user);
    bool has_ldap = proof->mechanism == SASL_PLAIN && login->rules->directory.begin_check != NULL;
    return (reauth_ms <= 0 || age_ms < reauth_ms) && (now.len > 0 || has_ldap) &&
           secret_eq(scram_key_slice(&now), scram_key_slice(&proof->credential));
}
