/* The life of a server's end; see server.h. */
#include "security/sasl/server.h"

#include "base/mem.h"
#include "security/sasl/secret.h"
#include "security/sasl/server_private.h"

void sasl_server_free(struct sasl_server *server)
{
    if (server != NULL) {
        if (server->release != NULL) {
            server->release(server->held);
        }
        arena_fini(&server->arena);
        secret_wipe(server, sizeof *server);
        mem_free(server);
    }
}

enum sasl_status sasl_refuse(struct sasl_server *server, const char *cause)
{
    server->cause = cause;
    if (slice_is_null(server->message)) {
        /* Kafka's words for PLAIN; for SCRAM its own would name the cause. */
        server->message =
            server->mechanism == SASL_PLAIN
                ? slice_str("Authentication failed: Invalid username or password")
                : slice_str(arena_printf(&server->arena,
                                         "Authentication failed during authentication due to "
                                         "invalid credentials with SASL mechanism %s",
                                         sasl_mechanism_name(server->mechanism)));
    }
    return SASL_REFUSED;
}

enum sasl_status sasl_accept(struct sasl_server *server, struct slice user)
{
    server->identity.principal =
        slice_str(arena_printf(&server->arena, "User:%.*s", SLICE_ARG(user)));
    return SASL_DONE;
}

const struct sasl_identity *sasl_server_identity(const struct sasl_server *server)
{
    return &server->identity;
}

struct slice sasl_server_message(const struct sasl_server *server)
{
    return server->message;
}

const char *sasl_server_cause(const struct sasl_server *server)
{
    return server->cause;
}
