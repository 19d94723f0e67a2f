/* A request to the controller, and its answer: what is common to all of them.
 *
 * A request is decided by the active controller and answered at commit (`decide`), or served from
 * what this node knows (`serve`); dispatch.c does either. It came over the wire as it is, or inside
 * the Envelope of a broker that forwards it (KIP-590); handlers do not see the difference. */
#ifndef CONTROLLER_API_RPC_H
#define CONTROLLER_API_RPC_H

#include "controller/controller.h"
#include "controller/decide/brokers.h"
#include "net/net.h"

struct acl_pass;
struct rpc;
struct controller_server;
struct daemon_alter;
struct daemon_door;
struct decide_backup;

/* One line of the table of APIs (api.c). */
struct rpc_api {
    int16_t key;
    int16_t min_version; /* served from here to the newest version of the schema */
    bool forwarded;      /* may come inside an Envelope */
    bool unconfirmed;    /* as in struct controller_op */
    bool itemized;       /* errors stand only beside the items asked for */

    /* The broker or controller that asks on its own account, from the body; NULL: clients ask. */
    int32_t (*asker)(const void *body);

    /* Answers, now or later, by controller_rpc_reply() or net_reply…(). NULL: the request is
     * decided. */
    void (*serve)(struct rpc *rpc);
    /* `serve` answers from the metadata: only the active controller calls it, and only when the
     * quorum has confirmed that nobody else is. A standby may have been the active controller until
     * just now and knows what was true then: it refuses, unless `standby` (may be NULL) says that
     * this request asks nothing that can be old. */
    bool reads;
    bool (*standby)(const struct rpc *rpc);

    /* Called before `decide`, on any controller; may be NULL. Answers, or calls
     * controller_decide(). */
    void (*before)(struct rpc *rpc);

    /* As in struct controller_op. */
    void (*decide)(struct rpc *rpc, const struct decide_input *in, struct decision *out);

    /* How long the answer may wait for brokers that lead what the request made (settle.h), in
     * milliseconds, from the body; −1: for no broker. NULL: the answer never waits. */
    int64_t (*settle_ms)(const void *body);

    /* Called with the outcome before the answer leaves; may be NULL. */
    void (*after)(struct rpc *rpc, enum err e);
};

struct rpc {
    struct controller_op op;
    struct arena decided; /* what the decision takes; one that is made again begins anew */
    struct controller_server *server;
    const struct rpc_api *api;
    struct net_request *request; /* the one that came over the wire */
    struct wire_header header;   /* of the request itself, maybe from inside the Envelope */
    const void *body;            /* struct wire_…_request *; NULL when only a refusal is wanted */
    bool enveloped;
    struct metadata_size expected; /* of the Envelope */
    struct metadata_cause origin;  /* who asked, as the front door says (daemon/front/door.h) */
    bool by_token;                 /* he has proved it by a delegation token */
    struct daemon_door *door;      /* of an enveloped request: where it passed, */
    int64_t since_us;              /* and when */
    uint64_t news;                 /* of survivors.h, when it was decided */
    struct list waiting;           /* there, to be decided again */
    struct acl_pass *pass; /* of an enveloped request: what ACLs leave to its answer; or NULL */
    struct daemon_alter *alter; /* has a part of the answer, and `body` is the rest; or NULL */
    enum decide_broker_state next_state; /* BrokerHeartbeat: what was decided */
    struct decide_backup *backup; /* RestoreArchive: its image is released with the response */
    struct decide_repair *repair; /* RepairArchive */
    void *rolling_job;            /* of rolling.h */
};

/* One that came over the wire, from its arena. `server` may be NULL if it is only refused. */
struct rpc *controller_rpc_new(struct controller_server *server, const struct rpc_api *api,
                               struct net_request *request);

/* Answers; the rpc is gone afterwards, and so is what is in its arena. */
void controller_rpc_reply(struct rpc *rpc, const void *response);

/* Answers with an error. */
void controller_rpc_refuse(struct rpc *rpc, enum err e);

/* Who asks, for the log; texts are borrowed from the request and its connection. */
struct metadata_cause controller_rpc_cause(const struct rpc *rpc);

/* Memory that lives until the answer. */
static inline struct arena *controller_rpc_arena(const struct rpc *rpc)
{
    return &rpc->request->arena;
}

/* A response that says one error wherever its API has a place for it: NOT_CONTROLLER from a
 * standby, UNSUPPORTED_VERSION, and whatever else refuses a request as a whole. `rpc->body` may be
 * NULL. */
void *controller_refuse(const struct rpc *rpc, enum err e);
void *controller_refuse_with(const struct rpc *rpc, enum err e, struct slice text);

#endif
