/* The requests of a connection, in the order of their arrival. Private to net/.
 *
 * A slot holds one request and then its response. Responses become ready in any order and are sent
 * in the order of the slots. An open slot belongs to the main side of the connection
 * (conn_struct.h), except for its position in that order; before and after, to the socket side. */
#ifndef NET_SERVER_REQUEST_H
#define NET_SERVER_REQUEST_H

#include "net/server/conn_struct.h"

/* ---- socket side ---- */

/* Makes a slot of a frame, decodes it, and passes it to its handler on the main side. */
void request_receive(struct net_conn *conn, struct slice frame, struct frame_buf *buf);

/* The connection is closed: drops the responses that wait. */
void slots_drop_ready(struct net_conn *conn);

/* Frees all slots, open ones too. For the end of the loop. */
void slots_drop(struct net_conn *conn);

/* ---- main side ---- */

/* Ends the request, with the response in `slot->out` or `silent`ly, and frees its memory. */
void slot_complete(struct slot *slot, bool silent);

/* The connection is closed: calls the hooks of open slots. */
void slots_call_hooks(struct net_conn *conn);

/* Completes the open slots without a response, as no handler will. */
void slots_give_up(struct net_conn *conn);

#endif
