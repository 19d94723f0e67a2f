/* The client's end of a login: one exchange of one mechanism.
 *
 *     c = sasl_client_new(login, host, random);
 *     status = sasl_client_step(c, empty, &token);     what to send first
 *     status = sasl_client_step(c, answer, &token);    until it is done or refused
 *
 * It is done when the server has proved, too, that it knows the user (SCRAM), or has accepted. */
#ifndef SECURITY_SASL_CLIENT_H
#define SECURITY_SASL_CLIENT_H

#include "base/buf.h"
#include "base/err.h"
#include "security/sasl/jaas.h"
#include "security/sasl/sasl.h"

struct net_tokens;

/* Who logs in, and how. Borrowed or owned as its owner says; see sasl_login_dup(). */
struct sasl_login {
    enum sasl_mechanism mechanism;
    char *user;
    char *password;
    bool token_auth; /* SCRAM: the user is the id of a delegation token */

    /* OAUTHBEARER: the password is a token. Where tokens are still to be had (net/client/tokens.h),
     * user and password are those that their issuer knows, or NULL. */
    char *endpoint;            /* file:, http: or https: */
    char *scope;               /* to ask for; NULL: none */
    char *extensions;          /* "\1name=value" for each; NULL: none */
    char **issuer_tls;         /* see issuer_tls.h */
    struct net_tokens *tokens; /* borrowed; NULL: the password is a token */

    /* GSSAPI: the user is a principal, or NULL with tickets that are there; no password. */
    char *service; /* "kafka": what the principals of servers begin with */
    char *keytab;  /* with the user's keys; NULL: there are tickets */
    char *cache;   /* where; NULL: in the usual place */
};

/* A copy on the heap; NULL for NULL. */
struct sasl_login *sasl_login_dup(const struct sasl_login *login);

/* `tokens` is not compared. */
bool sasl_login_equal(const struct sasl_login *a, const struct sasl_login *b);

/* Wipes and frees; NULL is allowed. */
void sasl_login_free(struct sasl_login *login);

/* Settings of the one who logs in. */
struct sasl_login_from {
    enum sasl_mechanism mechanism;
    const struct jaas_entry *entry; /* of sasl.jaas.config: username, password, tokenauth; clientId,
                                       clientSecret, scope, extension_…, ssl.… */
    const char *endpoint;           /* sasl.oauthbearer.token.endpoint.url, or NULL */
    const char *service;            /* sasl.kerberos.service.name, or NULL */
    /* These count before the options of the entry (KIP-1139); NULL: not set. */
    const char *client_id;     /* sasl.oauthbearer.client.credentials.client.id */
    const char *client_secret; /* sasl.oauthbearer.client.credentials.client.secret */
    const char *scope;         /* sasl.oauthbearer.scope */
};

/* Free it with sasl_login_free(). Errors: ERR_CONFIG with a sentence in `why`, without values. */
enum err sasl_login_read(const struct sasl_login_from *from, struct sasl_login **out,
                         struct buf *why) MUST_USE;

struct sasl_client;

/* `login` is borrowed for its life, the name of the server's host is copied. */
struct sasl_client *sasl_client_new(const struct sasl_login *login, const char *host,
                                    const uint8_t random[SASL_RANDOM_BYTES]);

/* NULL is allowed. */
void sasl_client_free(struct sasl_client *client);

/* Takes what the server has answered and appends what it is to get; after SASL_DONE nothing. It may
 * wait for the network if sasl_mechanism_may_wait(): then a thread takes it. */
enum sasl_status sasl_client_step(struct sasl_client *client, struct slice answer,
                                  struct buf *token) MUST_USE;

/* After SASL_REFUSED: a sentence for people; valid for its life. */
const char *sasl_client_problem(const struct sasl_client *client);

#endif
