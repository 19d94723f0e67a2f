/* The table of needs.h, applied to requests: what a client may not do never gets to a handler.
 *
 *     a request is decoded
 *       acl_guard_enter()   takes out what is denied, and makes the answers for it
 *     its handler does the rest, and answers
 *       acl_guard_leave()   puts the two together; leaves out what the client may not know of
 *
 * So handlers know nothing of ACLs, but for a few that find names by themselves; they ask
 * acl_guard_may(). A topic that one may not see is answered alike whether it exists or not: it is
 * judged before anybody looks it up, and before anything of the request is validated.
 *
 * A guard belongs to one thread; it knows neither sockets nor the node around it. */
#ifndef SECURITY_ACL_GUARD_H
#define SECURITY_ACL_GUARD_H

#include "base/arena.h"
#include "proto/kafka/messages.h"
#include "security/acl/authorizer.h"

/* Somebody may not do what it asked for; of what is only left out nothing is said. */
struct acl_denial {
    const struct acl_client *client;
    int16_t api;
    int8_t operation;
    int8_t type;
    struct slice name;
};

struct acl_guard {
    struct acl_authorizer *authorizer; /* NULL: everybody may do everything */
    bool on_controller;
    bool creates_topics; /* auto.create.topics.enable: asking for a topic may create it */
    bool elsewhere[WIRE_API_SLOTS]; /* by wire_api_slot(): the node that gets it forwarded judges */
    void (*denied)(void *arg, const struct acl_denial *denial); /* may be NULL */
    void *arg;
};

struct acl_request {
    int16_t api;
    int16_t version;
    uint64_t who;        /* this client has it, and never another one; 0: not known */
    void *body;          /* decoded; what is denied is taken out of it */
    struct arena *arena; /* lives until the answer */
    struct acl_client client;
    bool by_token; /* the client authenticated with a delegation token */
    const struct metadata_image *image;
};

/* What an answer still needs. */
struct acl_pass;

enum acl_verdict {
    ACL_HANDLE, /* by the handler; with *pass its answer is to be given to acl_guard_leave() */
    ACL_ANSWER, /* it is answered: with *answer */
    ACL_CLOSE,  /* a refusal for which there is no answer (acks=0): the connection ends */
    ACL_HANDLE_AND_CLOSE, /* the same for a part of it */
};

/* Was all that it asks for allowed to the client before, by the same ACLs? Then it may pass; else
 * ask acl_guard_enter(). Needs no `client`, and is a fraction of the work. */
bool acl_guard_recalls(const struct acl_guard *guard, const struct acl_request *r);

enum acl_verdict acl_guard_enter(struct acl_guard *guard, struct acl_request *r,
                                 struct acl_pass **pass, const void **answer) MUST_USE;

/* The response that the client is given; in the request's arena, or `response` itself. */
const void *acl_guard_leave(struct acl_guard *guard, struct acl_pass *pass,
                            const struct metadata_image *image, const void *response);

struct acl_refusal {
    enum err error;
    struct slice text; /* null: the usual sentence */
    bool beside;       /* beside the items, although there is a place for it at the top */
};

/* A response that says so for all that the request asks for; its body may be NULL. In the request's
 * arena. */
void *acl_refuse(const struct acl_request *r, const struct acl_refusal *refusal);

/* For handlers. `told`: the client named it and is told; else it is a name among others. */
bool acl_guard_may(struct acl_guard *guard, const struct acl_request *r,
                   const struct acl_question *question, bool told);

#endif
