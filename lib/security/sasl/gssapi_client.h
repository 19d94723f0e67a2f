/* GSSAPI (RFC 4752), the client's end. Steps ask for tickets, which may take as long as the network
 * does: a thread takes them. Private to security/sasl/. */
#ifndef SECURITY_SASL_GSSAPI_CLIENT_H
#define SECURITY_SASL_GSSAPI_CLIENT_H

#include "security/sasl/client.h"

struct gssapi_client;

/* `login` is borrowed for its life. */
struct gssapi_client *gssapi_client_new(const struct sasl_login *login, const char *host);
void gssapi_client_free(struct gssapi_client *client); /* NULL is allowed */

enum sasl_status gssapi_client_step(struct gssapi_client *client, struct slice answer,
                                    struct buf *token) MUST_USE;

/* After SASL_REFUSED; valid for its life. */
const char *gssapi_client_problem(const struct gssapi_client *client);

#endif
