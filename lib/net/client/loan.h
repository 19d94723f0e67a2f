/* A client lends its socket to another loop for the rest of a large response. Private to net/.
 *
 * There a stream of the loan's own reads and decrypts it, within the same limits of time; it is
 * decoded and checked. Then socket and response come back. Calls, deadlines and logins stay with
 * the client, and what it sends meanwhile waits. */
#ifndef NET_CLIENT_LOAN_H
#define NET_CLIENT_LOAN_H

#include "net/client/client_struct.h"

/* A response has come in part: lends the socket, if that is due (relief.h). */
void loan_maybe_begin(struct link *link);

/* The link is closed: so will the socket be, wherever it is. */
void loan_cancel(struct loan *loan);

#endif
