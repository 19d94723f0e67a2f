/* Fits a call to the versions that the peer offers on the open connection. Private to net/. */
#ifndef NET_CLIENT_NEGOTIATE_H
#define NET_CLIENT_NEGOTIATE_H

#include "net/client/client_struct.h"

/* Encodes the call again if it needs another version. False: no version will do. */
bool negotiate_call(struct net_call *call);

#endif
