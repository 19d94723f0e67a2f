/* The values of ElectionType in ElectLeaders (KIP-460). */
#ifndef PROTO_KAFKA_ELECT_LEADERS_H
#define PROTO_KAFKA_ELECT_LEADERS_H

enum wire_election_type {
    WIRE_ELECTION_PREFERRED = 0,
    WIRE_ELECTION_UNCLEAN = 1,
    WIRE_ELECTION_DESIGNATED = 100, /* craft's own, for `craft partition recover` */
};

#endif
