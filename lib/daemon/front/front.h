/* The front end of a server, the same for every role: TLS (secure.h), authentication (logins.h),
 * authorization and quotas (door.h), memory pools, connection limits (limits.h) and listeners.
 * A setting that restricts clients is read here, so that no role can miss it.
 *
 * Clients share one memory pool of queued.max.request.bytes. A connection that a handler has
 * recognized as another node's (net_conn_is_a_node()) uses a second pool. On the main loop. */
#ifndef DAEMON_FRONT_H
#define DAEMON_FRONT_H

#include "daemon/front/door.h"
#include "daemon/front/groups_file.h"
#include "daemon/front/query.h"
#include "daemon/front/revoke.h"
#include "daemon/login/logins.h"
#include "daemon/front/secure.h"

struct metadata_listener;

struct daemon_front_options {
    struct net_loop *loop;
    const struct settings *settings; /* outlive the front end */
    /* The log, handlers and threads; the front end adds the rest. `apis` is copied, and `arg` is
     * passed to all callbacks. */
    struct net_server_options server;
    struct daemon_door_options door;
    const struct metadata_image *(*users)(void *arg); /* `image` of struct daemon_logins_options */
    net_fn *acl_groups_reloaded;                      /* may be NULL */
    struct daemon_groups_state acl_groups;
};

/* Embedded in its owner. */
struct daemon_front {
    struct daemon_secure *secure;
    struct daemon_logins *logins;
    struct daemon_revoker *revoker; /* its owner gives it each new image of `users` */
    struct daemon_door door;
    struct daemon_queries queries;
    struct daemon_groups_file *groups_file;
    struct net_server *server;
    struct net_listener **listeners; /* of daemon_front_listen(), NULL-terminated */
    struct net_budget *client_pool;
    struct net_budget *node_pool;
    char low_memory[96]; /* why the memory limit is too low for the pool, or empty */
    char tmpfs_dir[256]; /* a log directory that is in memory, or empty */
    struct net_api apis[WIRE_API_SLOTS];
};

/* Errors: CONFIG, with a sentence in `why`; daemon_front_fini() is still due. */
enum err daemon_front_init(struct daemon_front *front, const struct daemon_front_options *options,
                           struct buf *why) MUST_USE;

/* After all requests have their responses. A zeroed front end is allowed. */
void daemon_front_fini(struct daemon_front *front);

/* Binds a listener that accepts nothing before net_listener_open(). The caller frees it before the
 * front end. An advertised port of 0 becomes the bound one. Errors: as net_listen(). */
enum err daemon_front_bind(struct daemon_front *front, const struct settings *settings,
                           struct metadata_listener *listener, struct net_listener **out,
                           struct buf *why) MUST_USE;

/* Binds and opens listeners that last as long as the front end. Once. Errors: as above. */
enum err daemon_front_listen(struct daemon_front *front, const struct settings *settings,
                             struct metadata_listener *listeners, int count,
                             struct buf *why) MUST_USE;

enum { DAEMON_FRONT_CONDITIONS_MAX = 8 };

/* Lists what is wrong with its handshakes, security files, services, memory limit and directories
 * (proto/kafka/diagnosis.h), and returns the count. The details are borrowed until the loop turns.
 */
int daemon_front_conditions(const struct daemon_front *front,
                            struct wire_condition out[DAEMON_FRONT_CONDITIONS_MAX]);

/* Adds the metrics of the clients' pool and of handshakes. A combined node has them for each
 * `role`. */
void daemon_front_metrics(const struct daemon_front *front, const char *role,
                          struct metrics_page *page);

/* A row without a max_version is served up to the newest version of its schema. */
static inline int16_t daemon_api_max_version(const struct net_api *api)
{
    return (int16_t)(api->max_version > 0 ? api->max_version : wire_api(api->key)->version_max);
}

#endif
