/* The values of DiskSpeed in BrokerHeartbeat. A greater one is worse. */
#ifndef PROTO_KAFKA_DISK_SPEED_H
#define PROTO_KAFKA_DISK_SPEED_H

/* A shorter sync may be usual for a disk. */
enum { WIRE_DISK_LONG_SYNC_MS = 500 };

enum wire_disk_speed {
    WIRE_DISK_QUICK = 0,      /* also from a broker that does not tell */
    WIRE_DISK_DOUBTFUL = 1,   /* a recent sync was long: the broker replaces no slow one */
    WIRE_DISK_RECOVERING = 2, /* it was slow: the broker joins only ISRs that need it */
    WIRE_DISK_SLOW = 3,       /* the broker also leaves the ISRs that can do without it */
};

#endif
