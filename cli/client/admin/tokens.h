/* Delegation tokens, as the commands and Kafka's tool ask for them. What the cluster refuses ends
 * the command. */
#ifndef CLI_CLIENT_ADMIN_TOKENS_H
#define CLI_CLIENT_ADMIN_TOKENS_H

#include "cli/client/ask.h"

struct token_info {
    struct slice id;
    struct slice hmac;     /* in Base64: the password */
    const char *owner;     /* "User:alice" */
    const char *requester; /* who asked for it */
    const char *renewers;  /* "User:bob,User:carol" */
    int64_t issued_ms;     /* since 1970, as the next two */
    int64_t expires_ms;
    int64_t ends_ms; /* it can be renewed until then */
};

struct token_wish {
    const char *owner;     /* "User:alice"; NULL: who asks */
    const char **renewers; /* NULL at the end */
    int64_t lifetime_ms;   /* -1: as long as the cluster allows */
};

struct token_info tokens_create(struct cli *cli, const struct token_wish *wish);

/* Those of `owners` (NULL at the end), of all that may be seen if that has none; `*count` of them.
 */
struct token_info *tokens_list(struct cli *cli, const char **owners, size_t *count);

/* When the token expires then. `period_ms` -1: for the cluster's usual time; to expire: at once. */
int64_t tokens_renew(struct cli *cli, const char *hmac, int64_t period_ms);
int64_t tokens_expire(struct cli *cli, const char *hmac, int64_t period_ms);

#endif
