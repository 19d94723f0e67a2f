/* A bootstrap name may resolve to many nodes, and a proxy also accepts connections for a dead one.
 * So a client that has `api_versions` and expects no particular node rotates through the addresses
 * of its host (KAFKA-15817):
 *
 * - Each dial begins with the address that was tried least recently, IPv4 before IPv6. So
 *   net_client_disconnect() leads to another node.
 * - If TLS or ApiVersions fails, calls keep waiting until each address of that family has failed.
 * - After an idle connection has closed, the resolver's order applies again. */
#ifndef NET_CLIENT_ROTATION_H
#define NET_CLIENT_ROTATION_H

struct address_list;
struct net_client;

/* The number of addresses that it rotates through, as of its last dial; at least 1. */
int net_client_address_count(const struct net_client *client);

/* ---- for clients of net/ ---- */

struct rotation;

/* Moves the next address to `index`, from there or from a later position, and records the try. */
void rotation_pick(struct rotation *rotation, struct address_list *addresses, int index);

#endif
