/* The requests that a survey or a coordinator wants sent, and their results. */
#ifndef BROKER_MIRROR_CALLS_H
#define BROKER_MIRROR_CALLS_H

#include "proto/kafka/vendor.h"
#include "proto/kafka/wire.h"

/* In place of a broker id: any broker of the source; the active controller of our own cluster. */
enum { MIRROR_ANY_BROKER = -1, MIRROR_CONTROLLER = -2 };

/* Below this version, Metadata has old leader epochs during a reassignment (KAFKA-9212). */
enum { MIRROR_METADATA_HAS_EPOCHS = 9 };

/* It lives, with its request, until its result has been given to the machine. */
struct mirror_call {
    struct mirror_call *next;
    int32_t node;
    int16_t api;
    int16_t version_min; /* the highest of these that the peer offers is used */
    int16_t version_max;
    const void *request;
    void *about; /* for the machine */
};

struct mirror_result {
    enum err error;       /* of the connection */
    const char *problem;  /* with an error: the peer's address and the cause */
    const void *response; /* without one; borrowed */
    int16_t version;
    enum wire_vendor vendor;
};

struct mirror_calls {
    struct mirror_call *unsent;
    size_t open; /* sent or not */
};

/* For the machine. Returns the request, with its defaults. The call gets the versions that
 * Kafka 2.1 to 4.4 have, which the machine may then change. */
void *mirror_calls_add(struct mirror_calls *calls, struct mirror_call call, struct arena *arena);

/* For the driver, after each event, until it returns NULL. */
static inline struct mirror_call *mirror_calls_take(struct mirror_calls *calls)
{
    struct mirror_call *call = calls->unsent;
    calls->unsent = call == NULL ? NULL : call->next;
    return call;
}

/* A clause for an operator. The first one that is noted stays. */
struct mirror_problem {
    char text[512]; /* "": none */
};

void mirror_note(struct mirror_problem *problem, const char *format, ...) PRINTF_LIKE(2, 3);

static inline bool mirror_has_problem(const struct mirror_problem *problem)
{
    return problem->text[0] != '\0';
}

/* Null: none. */
struct slice mirror_problem_dup(const struct mirror_problem *problem, struct arena *arena);

#endif
