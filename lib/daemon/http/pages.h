/* The pages of a node: /metrics for Prometheus, /health/… for whoever starts
 * and stops it. On a listener of their own, craft.http.listener, which is off unless it is set:
 * "HOST:PORT" or "http://HOST:PORT", and with TLS "https://HOST:PORT". With
 * craft.http.metrics.token, /metrics requires that bearer token. Without it, a node that has an
 * authorizer, or whose listeners all authenticate, shows the series with names only to a local
 * caller, or to one with a certificate. */
#ifndef DAEMON_PAGES_H
#define DAEMON_PAGES_H

#include "base/metrics.h"
#include "net/net.h"

struct daemon_groups_file;
struct daemon_pages;
struct daemon_secure;
struct health_monitor;
struct node;
struct settings;

/* What the pages show. All of it outlives them, but for the monitor. */
struct daemon_pages_source {
    /* Everything that the node has to tell; NULL: no metrics. */
    void (*gather)(void *arg, struct metrics_page *page);
    void *arg;
    /* The probes of health/probes.h. */
    const char *(*unready)(void *server);
    const char *(*not_serving)(void *server);
    void *server;
    /* For /health/may-stop. The monitor is freed just before the pages. NULL: the node has not
     * started, so nothing depends on it. */
    struct health_monitor *monitor;
    const struct node *node;    /* NULL: no log yet */
    struct net_http_table more; /* what only this kind of node serves; may be empty */
};

struct daemon_pages_options {
    struct net_loop *loop;
    const struct log *log;
    const struct settings *settings;
    struct daemon_secure *secure;                 /* outlives the pages */
    const struct daemon_groups_file *groups_file; /* likewise; may be NULL */
    int32_t node_id;
    struct daemon_pages_source source;
};

/* Is craft.http.listener set? */
bool daemon_pages_wanted(const struct settings *settings);

/* What the setting says without its scheme: "HOST:PORT". */
const char *daemon_pages_address(const struct settings *settings);

/* Errors: CONFIG, ADDRESS_IN_USE, IO, with a sentence in `why`. */
enum err daemon_pages_new(const struct daemon_pages_options *options, struct daemon_pages **out,
                          struct buf *why) MUST_USE;

/* Replaces a source that has no monitor and no table, once the node has started. */
void daemon_pages_set_source(struct daemon_pages *pages, const struct daemon_pages_source *source);

/* NULL is allowed. */
void daemon_pages_free(struct daemon_pages *pages);

#endif
