/* The part of AlterConfigs and IncrementalAlterConfigs that comes before the active controller's
 * decision, on the node that received the request.
 *
 * - BROKER_LOGGER is handled here and never stored (loggers.h).
 * - A change of one node's settings is tried by that node, since only it knows its files, ports and
 *   open listeners (trial.h). If that is another node, it is sent the change with validate_only. A
 *   node that is not running cannot try anything: its settings are stored untried, which is how an
 *   operator repairs those that keep it from starting.
 * - A default whose effect depends on a broker's own settings is tried by every running broker.
 *
 *     daemon_alter_begin(alterer, &call);
 *     … call.done(arg, alter), at once or later:
 *     rest = daemon_alter_rest(alter);             for the controller, unless NULL
 *     reply(daemon_alter_response(alter, the controller's response or NULL));
 *
 * The caller has checked that the client may alter the cluster's configs. On the node's loop. */
#ifndef DAEMON_ALTER_H
#define DAEMON_ALTER_H

#include "base/list.h"
#include "daemon/settings/trial.h"
#include "net/net.h"

struct daemon_alter;
struct metadata_endpoint;
struct metadata_image;

/* Who tries the settings of a node. */
struct daemon_alter_route {
    enum {
        DAEMON_ALTER_NOBODY,
        DAEMON_ALTER_HERE,
        DAEMON_ALTER_THERE,
    } who;
    const struct metadata_endpoint *at;  /* THERE; NULL: it is running, but cannot be reached */
    const struct net_security *security; /* for `at` */
};

/* Embedded in the node, which fills in all before `waiting` and calls daemon_alterer_init(). */
struct daemon_alterer {
    struct net_loop *loop;
    struct log *log;
    int32_t node_id;
    const struct settings *given; /* of the file and the command line */
    /* To controllers. If it has TLS, a change, which may hold keys, is not relayed without. */
    const struct net_security *to_controllers;
    /* A running node cannot be asked: refuse the change, else store it untried with a warning. */
    bool insists;
    const struct metadata_image *(*image)(void *arg);
    struct daemon_alter_route (*route)(void *arg, int32_t node_id, bool forwarded);
    /* Errors: any, with a sentence in `why`. All but INVALID_CONFIG become INVALID_REQUEST. */
    enum err (*try_here)(void *arg, const struct daemon_trial *trial, struct buf *why);
    void *arg;
    struct list waiting;            /* for other nodes */
    struct net_work_queue *lookups; /* of host names; NULL until one is needed */
    bool is_ending;
};

void daemon_alterer_init(struct daemon_alterer *alterer);

/* Closes the connections of requests that wait; their `done` is not called. */
void daemon_alterer_fini(struct daemon_alterer *alterer);

struct daemon_alter_call {
    struct net_request *request; /* everything lives in its arena */
    int16_t api;
    const void *body;
    bool forwarded; /* it came in an Envelope */
    void (*done)(void *arg, struct daemon_alter *alter);
    void *arg;
};

void daemon_alter_begin(struct daemon_alterer *alterer, const struct daemon_alter_call *call);

/* The request with the resources that are left for the controller: call.body itself if all are,
 * NULL if none is. */
const void *daemon_alter_rest(const struct daemon_alter *alter);

/* The response to the whole request, given the one to its rest. */
const void *daemon_alter_response(const struct daemon_alter *alter, const void *to_rest);

#endif
