/* The constants of craft's own fields and API about files that a broker has set aside. */
#ifndef PROTO_KAFKA_SET_ASIDE_H
#define PROTO_KAFKA_SET_ASIDE_H

#include <stdint.h>

enum wire_aside_kind {
    WIRE_ASIDE_LOST,      /* *.lost.truncated: committed records that no operator has given up */
    WIRE_ASIDE_TRUNCATED, /* *.truncated */
    WIRE_ASIDE_STRAY,     /* a *-stray directory, without the files of the two kinds above */
    WIRE_ASIDE_SNAPSHOT,  /* *.checkpoint.corrupt: a damaged metadata snapshot */
    WIRE_ASIDE_KINDS
};

enum wire_aside_action { WIRE_ASIDE_DELETE, WIRE_ASIDE_ACCEPT_LOSS };

/* In one AlterSetAside. */
enum { WIRE_ASIDE_PATHS_MAX = 1000 };

/* For metrics and commands; scripts depend on these names. */
static inline const char *wire_aside_kind_name(int8_t kind)
{
    static const char *const names[] = {"lost", "truncated", "stray", "snapshot"};
    return kind >= 0 && kind < WIRE_ASIDE_KINDS ? names[kind] : "unknown";
}

#endif
