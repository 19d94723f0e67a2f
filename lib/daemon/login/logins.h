/* Logins as the settings want them: who may log in at this node's listeners. As whom the node logs
 * in at others: node_login.h.
 *
 *     listener.name.<listener>.sasl.enabled.mechanisms             what a listener offers
 *     listener.name.<listener>.<mechanism>.sasl.jaas.config        users of PLAIN, and this node's
 *                                                                  own name and password
 *     users of SCRAM, delegation tokens                            in the cluster's metadata
 *     listener.name.<listener>.<mechanism>.connections.max.reauth.ms
 *     sasl.oauthbearer.…                                           whose tokens are good
 *
 * What is missing stops the start with a sentence: a mechanism without anybody who could log in by
 * it, OAUTHBEARER without keys, issuer or audience. Nothing falls back to a weaker check. Listeners
 * open when there are metadata, else good passwords would be refused. */
#ifndef DAEMON_LOGINS_H
#define DAEMON_LOGINS_H

#include "base/buf.h"
#include "base/err.h"
#include "base/log.h"

struct daemon_logins;
struct metadata_image;
struct net_login;
struct net_loop;
struct settings;

struct daemon_logins_options {
    struct net_loop *loop;
    const struct log *log;
    const struct settings *settings; /* borrowed until daemon_logins_renew() brings others */
    /* The metadata of now, for users of SCRAM and tokens; NULL: there are none yet. */
    const struct metadata_image *(*image)(void *arg);
    void *arg;
};

struct daemon_logins *daemon_logins_new(const struct daemon_logins_options *options);

/* After the listeners. NULL is allowed. */
void daemon_logins_free(struct daemon_logins *logins);

/* For struct net_listener_options, of the listener of that name; NULL if its protocol has no SASL.
 * The answer stays the same until it is released. Errors: ERR_CONFIG with a sentence in `why`. */
enum err daemon_logins_listener(struct daemon_logins *logins, const char *listener,
                                const struct net_login **out, struct buf *why) MUST_USE;

/* The listener is closed. The next call for its name starts from the settings of that time. What
 * was handed out stays valid. */
void daemon_logins_release(struct daemon_logins *logins, const char *listener);

/* Could a listener with SASL work by these settings? An issuer is not asked for its keys. Errors as
 * above. */
enum err daemon_logins_try(const struct settings *settings, const char *listener,
                           struct buf *why) MUST_USE;

/* Why a service that some listener relies on fails now; empty if it does not. */
struct daemon_logins_failures {
    struct slice ldap;
    struct slice issuer;
};
struct daemon_logins_failures daemon_logins_failures(const struct daemon_logins *logins);

/* Other settings count from now on, for connections that are open, too. What is wrong is told and
 * changes nothing. */
void daemon_logins_renew(struct daemon_logins *logins, const struct settings *settings);

#endif
