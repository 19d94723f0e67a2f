/* Who may do what.
 *
 * The rooms know neither sockets nor requests; brokers, controllers and `craft` use them alike, at
 * their listeners, at their front door (daemon/front/door.h) and as clients:
 *
 * tls/     keys, certificates and what is trusted, from PEM, PKCS12 and JKS; the name that a
 *          certificate gives its owner
 * sasl/    mechanisms by which a client proves its name
 * acl/     may this principal do that to this resource
 * passphrase.h  encryption of backups
 *
 * A principal is text, "User:alice"; who has not proved a name is SECURITY_ANONYMOUS. Which of TLS
 * and SASL a listener speaks: metadata_listener_protocol() in metadata/settings/addresses.h. The
 * connection has its principal: net_conn_principal() in net/server/conn.h. */
#ifndef SECURITY_SECURITY_H
#define SECURITY_SECURITY_H

#define SECURITY_ANONYMOUS "User:ANONYMOUS"

#endif
