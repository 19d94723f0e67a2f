/* From the outcomes of attempts to objects_health() and the log. Private to this folder.
 *
 * Permissions are granted by verb and by prefix, so a success vouches for no more than that. A verb
 * fails until it has worked again. A folder that is refused again and again while the verb works
 * elsewhere fails until the verb works there, or until nobody has tried for a minute. */
#ifndef OBJECTS_MONITOR_H
#define OBJECTS_MONITOR_H

#include "objects/backend.h"

struct objects_fault {
    int64_t since_ms; /* wall clock */
    int64_t until_ms; /* monotonic; it is over from then on */
    char why[OBJECTS_WHY_MAX];
};

struct objects_refusal {
    struct objects_fault fault;
    uint32_t folder;   /* the CRC of the key up to its last '/' */
    bool others_work;  /* the verb has worked elsewhere since */
    bool is_selective; /* and was refused here after that */
};

/* The owner sets the first three members, and zeroes the rest. */
struct objects_monitor {
    struct net_loop *loop;
    const struct log *log;
    const char *name;

    struct objects_fault verbs[OBJECTS_VERBS];
    struct objects_refusal refusals[OBJECTS_VERBS];
    struct objects_fault damage;
    bool is_read_refused;
    uint64_t requests;
    uint64_t errors;
    const struct objects_fault *last; /* NULL: there was no error */
    int64_t next_warning_ms;
    bool has_warned; /* about the present failure */
};

void objects_monitor_note(struct objects_monitor *m, const struct objects_request *request,
                          enum err e, const char *why);
void objects_monitor_note_damage(struct objects_monitor *m, const char *why);

struct objects_health objects_monitor_health(const struct objects_monitor *m);

#endif
