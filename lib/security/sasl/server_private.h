/* What the mechanisms share of a server's end. Private to security/sasl/. */
#ifndef SECURITY_SASL_SERVER_PRIVATE_H
#define SECURITY_SASL_SERVER_PRIVATE_H

#include "security/sasl/server.h"

struct scram_server {
    bool challenged;
    bool known;          /* else what follows is a play for somebody who does not exist */
    const char *unknown; /* why not, for the log */
    char nonce[SCRAM_NONCE_CHARS + 1];
    struct slice header; /* the client's gs2 header */
    struct slice first;  /* client-first without it */
    struct slice reply;  /* server-first */
    struct slice nonces; /* both, the client's first */
    struct slice client_nonce;
    struct scram_credential credential;
};

struct sasl_server {
    enum sasl_mechanism mechanism;
    const struct sasl_directory *directory;
    struct arena arena; /* texts of this exchange */
    struct sasl_identity identity;
    struct slice message;
    const char *cause;
    bool told; /* OAUTHBEARER: the client has been told that its token is not good */
    struct scram_server scram;
    void *held; /* by GSSAPI and by a check; given to `release` at the end */
    void (*release)(void *held);
};

enum sasl_status sasl_plain_step(struct sasl_server *server, struct slice token);
enum sasl_status sasl_scram_step(struct sasl_server *server, struct slice token, int64_t now_ms,
                                 struct buf *answer);
enum sasl_status sasl_bearer_step(struct sasl_server *server, struct slice token, int64_t now_ms,
                                  struct buf *answer);

void sasl_gssapi_begin(struct sasl_server *server);
enum sasl_status sasl_gssapi_step(struct sasl_server *server, struct slice token,
                                  struct buf *answer);

/* `cause` is constant or in the server's arena. */
enum sasl_status sasl_refuse(struct sasl_server *server, const char *cause);

/* It is the user of that name. */
enum sasl_status sasl_accept(struct sasl_server *server, struct slice user);

#endif
