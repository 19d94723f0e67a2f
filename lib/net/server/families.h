/* The address families on which a listener accepts connections. */
#ifndef NET_SERVER_FAMILIES_H
#define NET_SERVER_FAMILIES_H

struct net_listener;

/* Returns "IPv4", "IPv6" or "IPv4,IPv6", for the log. */
const char *net_listener_families(const struct net_listener *listener);

#endif
