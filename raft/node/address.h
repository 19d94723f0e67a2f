/* Where the members of the quorum listen, and the records of voters that say so. */
#ifndef RAFT_NODE_ADDRESS_H
#define RAFT_NODE_ADDRESS_H

#include "base/slice.h"

enum { NODE_HOST_MAX = 255 }; /* of a DNS name */

struct node_address {
    int32_t id;
    char host[NODE_HOST_MAX + 1];
    uint16_t port;
};

/* Where members are, as far as anybody has said; grows with members only. */
struct node_addresses {
    struct node_address *items;
    int count;
    int cap;
};

/* NULL: not known. Valid until the next change. */
const struct node_address *node_address_find(const struct node_addresses *addresses, int32_t id);

/* Takes note; true if that is news. Addresses that cannot be are ignored. */
bool node_address_learn(struct node_addresses *addresses, int32_t id, struct slice host,
                        int32_t port);
void node_addresses_fini(struct node_addresses *addresses);

/* A KRaftVoters record: its value as it stands in the log. */
struct node_voters_at {
    int64_t offset; /* −1: in the bootstrap snapshot */
    void *value;    /* owned */
    size_t len;
};

/* Those of the log, ascending; what the core has as sets (raft/voters.h), with addresses. */
struct node_voters {
    struct node_voters_at *items;
    int count;
    int cap;
};

#endif
