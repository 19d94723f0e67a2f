/* What a new certificate keeps of the one before; see change.h. */
#include "security/tls/change.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include "security/tls/name.h"
#include "security/tls/system_cas.h"

static bool is_allowed(const struct tls_settings *settings, enum tls_setting which)
{
    const char *value = tls_value(settings, which);
    return value != NULL && strcasecmp(value, "true") == 0;
}

/* Names are compared as people read them: the same subject may come in another string type. */
static bool same_subject(X509 *before, X509 *after, struct buf *names)
{
    tls_name_put(X509_get_subject_name(before), names);
    size_t len = names->len;
    tls_name_put(X509_get_subject_name(after), names);
    return names->len == 2 * len && memcmp(names->data, names->data + len, len) == 0;
}

static bool has_name(const GENERAL_NAMES *names, GENERAL_NAME *wanted)
{
    for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
        if (GENERAL_NAME_cmp(sk_GENERAL_NAME_value(names, i), wanted) == 0) {
            return true;
        }
    }
    return false;
}

/* More of them are fine. */
static bool keeps_names(X509 *before, X509 *after)
{
    GENERAL_NAMES *had = X509_get_ext_d2i(before, NID_subject_alt_name, NULL, NULL);
    GENERAL_NAMES *has = X509_get_ext_d2i(after, NID_subject_alt_name, NULL, NULL);
    bool all = true;
    for (int i = 0; i < sk_GENERAL_NAME_num(had); i++) {
        all = all && has_name(has, sk_GENERAL_NAME_value(had, i));
    }
    GENERAL_NAMES_free(had);
    GENERAL_NAMES_free(has);
    return all;
}

enum err tls_check_change(const struct tls_settings *settings, X509 *before, X509 *after,
                          struct buf *why)
{
    if (before == NULL || after == NULL) {
        return ERR_NONE;
    }
    struct buf names = {0};
    bool same = is_allowed(settings, TLS_ALLOW_DN_CHANGES) || same_subject(before, after, &names);
    buf_fini(&names);
    if (!same) {
        buf_put_str(why, "the new certificate has another subject (ssl.allow.dn.changes)");
        return ERR_CONFIG;
    }
    if (!is_allowed(settings, TLS_ALLOW_SAN_CHANGES) && !keeps_names(before, after)) {
        buf_put_str(why, "the new certificate lacks a subject alternative name of the present one "
                         "(ssl.allow.san.changes)");
        return ERR_CONFIG;
    }
    return ERR_NONE;
}

/* ---- a handshake within this process ---- */

/* Messages of TLS 1.3 and 1.2 go to and fro three times at most. */
enum { TURNS_MAX = 5 };

/* A node that may have loaded only one of its new stores. */
struct party {
    const struct tls_stores *keystore;
    const struct tls_stores *truststore;
};

/* Whom the client would accept; names of hosts are not known here. */
static SSL *new_end(struct party party, bool is_server)
{
    const struct tls_settings *settings = party.truststore->settings;
    const char *auth = tls_value(settings, TLS_CLIENT_AUTH);
    bool looks = !is_server || (auth != NULL && strcasecmp(auth, "none") != 0);
    if (looks && tls_value(settings, TLS_TRUSTSTORE_LOCATION) == NULL &&
        tls_value(settings, TLS_TRUSTSTORE_CERTIFICATES) == NULL) {
        tls_system_cas_trust(party.truststore->ctx);
    }
    SSL *end = SSL_new(party.keystore->ctx);
    ASSERT(end != NULL);
    SSL_set1_verify_cert_store(end, SSL_CTX_get_cert_store(party.truststore->ctx));
    SSL_set_verify(end, looks ? SSL_VERIFY_PEER : SSL_VERIFY_NONE, NULL);
    if (is_server) {
        SSL_set_accept_state(end);
    } else {
        SSL_set_connect_state(end);
    }
    return end;
}

static bool is_waiting(SSL *end, int result)
{
    return result == 1 || SSL_get_error(end, result) == SSL_ERROR_WANT_READ;
}

/* Why the two do not get on; NULL: they do. */
static const char *shake_hands(SSL *client, SSL *server)
{
    BIO *to_server = BIO_new(BIO_s_mem());
    BIO *to_client = BIO_new(BIO_s_mem());
    BIO_up_ref(to_server);
    BIO_up_ref(to_client);
    SSL_set_bio(client, to_client, to_server);
    SSL_set_bio(server, to_server, to_client);
    for (int turn = 0; turn < TURNS_MAX; turn++) {
        SSL *const ends[] = {client, server};
        int done = 0;
        for (size_t i = 0; i < ARRAY_LEN(ends); i++) {
            ERR_clear_error();
            int result = SSL_do_handshake(ends[i]);
            if (!is_waiting(ends[i], result)) {
                long verified = SSL_get_verify_result(ends[i]);
                const char *reason = ERR_reason_error_string(ERR_peek_last_error());
                return verified != X509_V_OK ? X509_verify_cert_error_string(verified)
                       : reason != NULL      ? reason
                                             : "the handshake fails";
            }
            done += result == 1;
        }
        if (done == (int)ARRAY_LEN(ends)) {
            return NULL;
        }
    }
    return "the handshake does not end";
}

static const char *try_handshake(struct party client, struct party server)
{
    if (SSL_CTX_get0_certificate(server.keystore->ctx) == NULL) {
        return NULL; /* nobody dials who has none */
    }
    SSL *dials = new_end(client, false);
    SSL *answers = new_end(server, true);
    const char *problem = shake_hands(dials, answers);
    SSL_free(dials);
    SSL_free(answers);
    ERR_clear_error();
    return problem;
}

static const char *try_both_ways(struct party one, struct party other)
{
    const char *problem = try_handshake(one, other);
    return problem != NULL ? problem : try_handshake(other, one);
}

enum err tls_try_change(const struct tls_stores *before, const struct tls_stores *after,
                        struct buf *why)
{
    struct party present = {before, before};
    /* Nodes that refuse each other as it is, as without a truststore that knows them, lose nothing
     * (KAFKA-8241). */
    if (try_handshake(present, present) != NULL) {
        return ERR_NONE;
    }
    struct party next = {after, after};
    const char *problem = try_both_ways(present, next);
    problem = problem != NULL ? problem : try_handshake(next, next);
    if (problem != NULL) {
        buf_printf(why,
                   "nodes with these stores and nodes with the present ones would refuse each "
                   "other: %s",
                   problem);
    }
    return problem == NULL ? ERR_NONE : ERR_CONFIG;
}

bool tls_fits_in_two_steps(const struct tls_stores *before, const struct tls_stores *after)
{
    const struct party halfway[] = {{before, after}, {after, before}};
    for (size_t i = 0; i < ARRAY_LEN(halfway); i++) {
        if (try_both_ways((struct party){before, before}, halfway[i]) == NULL &&
            try_both_ways(halfway[i], (struct party){after, after}) == NULL) {
            return true;
        }
    }
    return false;
}
