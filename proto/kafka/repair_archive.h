/* The constants of RepairArchive, an API of ours. */
#ifndef PROTO_KAFKA_REPAIR_ARCHIVE_H
#define PROTO_KAFKA_REPAIR_ARCHIVE_H

enum wire_repair_action {
    WIRE_REPAIR_VERIFY,
    WIRE_REPAIR_LISTS,
    WIRE_REPAIR_GIVE_UP,
    WIRE_REPAIR_RELEASE
};

enum { WIRE_REPAIR_PARTITIONS_MAX = 16 };

#endif
