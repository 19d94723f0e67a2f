/* How an exchange begins, and which mechanism takes a step. Apart from server.c, which the
 * mechanisms themselves need. */
#include "base/mem.h"
#include "security/sasl/server_private.h"

struct sasl_server *sasl_server_new(enum sasl_mechanism mechanism,
                                    const struct sasl_directory *directory,
                                    const uint8_t random[SASL_RANDOM_BYTES])
{
    struct sasl_server *server = MEM_NEW(struct sasl_server);
    server->mechanism = mechanism;
    server->directory = directory;
    scram_text(random, server->scram.nonce);
    if (mechanism == SASL_GSSAPI) {
        sasl_gssapi_begin(server);
    }
    return server;
}

enum sasl_status sasl_server_step(struct sasl_server *server, struct slice token, int64_t now_ms,
                                  struct buf *answer)
{
    switch (server->mechanism) {
    case SASL_PLAIN:
        return sasl_plain_step(server, token);
    case SASL_SCRAM_SHA_256:
    case SASL_SCRAM_SHA_512:
        return sasl_scram_step(server, token, now_ms, answer);
    case SASL_OAUTHBEARER:
        return sasl_bearer_step(server, token, now_ms, answer);
    case SASL_GSSAPI:
        return sasl_gssapi_step(server, token, answer);
    case SASL_MECHANISMS:
        break;
    }
    UNREACHABLE();
}
