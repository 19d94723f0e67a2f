/* The tokens of a client that logs in by OAUTHBEARER.
 *
 * They come from where sasl.oauthbearer.token.endpoint.url says: a file, or their issuer, who is
 * shown the client's own name and secret (RFC 6749, client credentials). A thread asks, as both may
 * take their time. A token is kept for as long as it is good, and shared by all clients with the
 * same login; after most of its life the next login asks for another one, and makes do with the old
 * one if there is none to be had. On one loop. */
#ifndef NET_CLIENT_TOKENS_H
#define NET_CLIENT_TOKENS_H

#include "base/list.h"
#include "net/loop/loop.h"

struct net_tokens;
struct sasl_login;

/* NULL unless the login is by OAUTHBEARER. It is copied. */
struct net_tokens *net_tokens_new(const struct sasl_login *login);

/* NULL is allowed. Nobody may be waiting. */
void net_tokens_free(struct net_tokens *tokens);

/* ---- for clients of net/ ---- */

/* Who waits for a token; in a list once it is initialized, and as long as it waits. */
struct token_wait {
    struct list link;
    net_fn *ready;
    void *arg;
};

/* True: there is a good token. False: `ready` is called when there is one, or none could be had.
 * Leave the list to wait no more. */
bool tokens_want(struct net_tokens *tokens, struct net_loop *loop, struct token_wait *wait);

/* The login with the token as its password; NULL: there is none. */
const struct sasl_login *tokens_login(const struct net_tokens *tokens);

/* A server has refused the token, maybe because the issuer has replaced its key. Once the token is
 * 10 s old, the next authentication requests another. NULL is allowed. */
void tokens_refused(struct net_tokens *tokens);

/* Why the last attempt to get one failed; NULL: it did not. */
const char *tokens_problem(const struct net_tokens *tokens);

#endif
