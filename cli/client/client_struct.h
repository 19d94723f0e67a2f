/* What client.c, call.c and probe.c share. */
#ifndef CLI_CLIENT_CLIENT_STRUCT_H
#define CLI_CLIENT_CLIENT_STRUCT_H

#include "cli/client/client.h"
#include "metadata/metadata.h"

enum {
    /* One server that hangs must not use up the time of the others. */
    ATTEMPT_MS = 5000,
    REQUEST_MS = 30000,
    OPTIONAL_MS = 2000,
    PROBE_AFTER_MS = 1000,
};

enum forwarding { FORWARDING_UNKNOWN, FORWARDING_IN_TEST, FORWARDING_WORKS };

struct peer {
    struct list link;
    struct net_loop *loop;
    int32_t id; /* CLIENT_ANY: of the list of servers */
    const char *address;
    struct metadata_address given;
    struct net_client *net;
    struct net_client *coordinator_net; /* NULL: not needed yet */
    char *reason;                 /* why it could not be reached the last time; NULL: it could */
    bool may_require_sasl;        /* it has closed the connection at the last request; see call.c */
    int rejections;               /* consecutive attempts in which it rejected the credentials */
    bool is_silent;               /* its last call got no response */
    bool is_named;                /* by client_name_silent() */
    struct net_client *probe_net; /* a probe must not delay a call */
    int64_t probe_ms;             /* when it last became suspect; 0: never */
    bool is_suspect;              /* it has not responded since then */
    int64_t probe_sent_ms;        /* 0: none is in flight */
    enum forwarding forwarding;
};

struct kept {
    struct list link;
    struct net_kept *response;
};

struct client {
    struct net_loop *loop;
    struct list servers; /* the first is asked next */
    struct list nodes;
    struct list kept;
    struct buf why;
    int64_t timeout_ms;
    int64_t deadline_ms;
    int64_t pause_ms;
    int64_t slowest_ms;      /* the longest wait for a response that came */
    int64_t longest_ms;      /* or that did not come, since the clock was restarted */
    int64_t optional_end_ms; /* INT64_MAX: no call is optional */
    int64_t stall_report_ms; /* the earliest time for the next report */
    int lost_changes;
    int turns; /* of servers that the time must do for: that of the one asked, and of the next */
    const char *client_id;
    const struct net_security *security;
    bool tells_of_waiting; /* once */
    bool controllers;
    bool outlasts_failures;
    bool is_waiting; /* in a step, or after a pause or a failure: no step restarts the clock */
    bool has_tested_forwarding; /* since the clock was restarted */
};

struct peer *client_find_node(const struct client *client, int32_t id);
int client_server_count(const struct client *client);

/* ---- probe.c ---- */

/* Sends each peer a request in the background, unless it has lately responded to one. */
void client_probe(struct client *client, struct list *peers);

/* Repeats the probe of a peer that is suspect, unless one is in flight. */
void client_probe_suspect(struct peer *peer);

/* Puts a server first that reaches the active controller, if one shows that within `limit_ms`. */
void client_choose_forwarder(struct client *client, int64_t limit_ms);

#endif
