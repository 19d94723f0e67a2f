/* Dynamic settings of a controller (KIP-226, KIP-919).
 *
 * Of the settings that are stored for its id, a controller follows those of TLS and SASL. It needs
 * its listeners to learn them, so it starts with those of its file. Everything else, listeners and
 * limits included, comes from the file alone. */
#ifndef CONTROLLER_DYNAMIC_H
#define CONTROLLER_DYNAMIC_H

#include "daemon/settings/alter.h"

struct controller_server;

struct controller_dynamic {
    struct controller_server *server; /* NULL: not initialized */
    struct daemon_alterer alterer;
    struct settings *settings; /* in effect; NULL: those of the file */
    struct buf stored;         /* the values that they were made of */
    struct buf problem;        /* the last one that was logged at the start */
    bool has_caught_up;
    struct net_timer apply;
};

/* When the server has its security and its controller. */
void controller_dynamic_init(struct controller_dynamic *dynamic, struct controller_server *server);

/* Ends requests that wait. */
void controller_dynamic_stop(struct controller_dynamic *dynamic);

/* After those that borrow the settings. */
void controller_dynamic_fini(struct controller_dynamic *dynamic);

/* The committed image has changed. */
void controller_dynamic_poke(struct controller_dynamic *dynamic);

/* As in struct daemon_alterer, with the server as its argument. */
enum err controller_dynamic_try(void *server, const struct daemon_trial *trial,
                                struct buf *why) MUST_USE;

#endif
