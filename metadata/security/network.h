/* Addresses and networks, as ACLs and quotas name them. Nothing is looked up. */
#ifndef METADATA_SECURITY_NETWORK_H
#define METADATA_SECURITY_NETWORK_H

#include "base/slice.h"

/* An address, IPv4 as IPv6 has it (::ffff:1.2.3.4), so that one form is compared. */
struct metadata_ip {
    uint8_t bytes[16];
    bool known;
};

/* Addresses whose first `bits` are the same; with bits < 0 none. */
struct metadata_network {
    uint8_t bytes[16];
    int16_t bits;
};

/* `known` is false for what is no address. */
struct metadata_ip metadata_ip_parse(struct slice text);

/* Are both the same address, however it is written? */
bool metadata_ip_same(struct slice a, struct slice b);

/* The host of an ACL. Names of hosts are nobody's: nothing is looked up. */
struct metadata_network metadata_network_parse(struct slice host);
bool metadata_network_has(const struct metadata_network *network,
                          const struct metadata_ip *address);

/* Is it written as a network (KIP-1276)? Whether it is a good one: metadata_network_parse(). */
bool metadata_host_is_network(struct slice host);

#endif
