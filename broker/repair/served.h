/* Finds damage through readers that cannot get past it.
 *
 * Followers get segments unchecked, as do consumers from memory, and no protocol reports a corrupt
 * batch; but its reader fetches the same offset again and again. Then the bytes of that one
 * response are checked, from the page cache in which they were just served. Only if they are bad is
 * their segment verified. So a healthy reader that repeats itself causes no read from the device.
 */
#ifndef BROKER_REPAIR_SERVED_H
#define BROKER_REPAIR_SERVED_H

#include "broker/replica/replica.h"

/* What is known of the fetches of one connection. */
struct served_connection;

/* Once for each response with records. NULL while the broker starts or stops. */
struct served_connection *served_connection_of(struct broker *broker, struct net_conn *conn);

/* The response has `read` for a fetch from `offset`. `connection` may be NULL. */
void served_note(struct served_connection *connection, struct replica *r, int64_t offset,
                 const struct store_read *read, bool is_follower);

/* After the threads have ended. */
void served_connections_free(struct broker_repairs *repairs);

#endif
