/* Listeners: settings and sockets; see listening.h. */
#include "broker/clients/listening.h"

#include "base/mem.h"
#include "base/system.h"
#include "daemon/front/front.h"
#include "daemon/front/wildcard.h"
#include "daemon/settings/limits.h"
#include "daemon/settings/trial.h"
#include "metadata/settings/rows.h"
#include "migrate/census.h"
#include "net/server/families.h"

enum { LISTENERS_MAX = 8 };
_Static_assert((int)MIGRATE_LISTENERS_MAX == (int)LISTENERS_MAX, "plan checks the same limit");

struct broker_listening {
    struct arena arena; /* what was read from the settings */
    struct metadata_listener *listeners;
    struct net_listener *sockets[LISTENERS_MAX]; /* as `listeners`; NULL: not bound */
    enum daemon_wildcard wildcards[LISTENERS_MAX];
    int count;
    char *inter_broker; /* its name never changes */
    bool open;
    bool closed;                      /* for good */
    char own_host[SYSTEM_HOST_BYTES]; /* "": nobody has asked for it yet */
};

/* ---- what the settings say ---- */

static enum err check(const struct broker_listening *l, struct buf *why)
{
    if (l->count > LISTENERS_MAX) {
        buf_printf(why, "listeners names %d listeners, at most %d are allowed", l->count,
                   LISTENERS_MAX);
        return ERR_CONFIG;
    }
    for (int i = 0; i < l->count; i++) {
        if (strcmp(l->listeners[i].name, l->inter_broker) == 0) {
            return ERR_NONE;
        }
    }
    buf_printf(why, "inter.broker.listener.name: %s is not one of `listeners`", l->inter_broker);
    return ERR_CONFIG;
}

/* A listener on every address that does not say by which it is reached (PLAINTEXT://:9092) tells
 * the name of the machine. */
static enum err read_listeners(const struct settings *settings, struct broker_listening *l,
                               struct buf *why)
{
    TRY(metadata_listeners_read(settings, &l->arena, &l->listeners, &l->count, why));
    for (int i = 0; i < l->count && i < LISTENERS_MAX; i++) {
        l->wildcards[i] = daemon_wildcard_of(settings, &l->listeners[i].bind);
    }
    for (int i = 0; i < l->count; i++) {
        if (l->listeners[i].advertised.host[0] != '\0') {
            continue;
        }
        if (l->own_host[0] == '\0') {
            system_host_name(l->own_host);
        }
        l->listeners[i].advertised.host = arena_str(&l->arena, slice_str(l->own_host));
    }
    return ERR_NONE;
}

static void publish(struct broker *broker)
{
    broker->listeners = broker->listening->listeners;
    broker->listeners_count = broker->listening->count;
    broker->inter_broker_listener = broker->listening->inter_broker;
}

enum err broker_listening_read(struct broker *broker, struct buf *why)
{
    struct broker_listening *l = MEM_NEW(struct broker_listening);
    broker->listening = l;
    TRY(read_listeners(broker->settings, l, why));
    const char *wanted;
    TRY(metadata_inter_broker_listener(broker->settings, l->listeners, l->count, &wanted, why));
    l->inter_broker = mem_strdup(wanted);
    TRY(check(l, why));
    publish(broker);
    return ERR_NONE;
}

/* ---- sockets ---- */

static void set_limits(struct broker *broker)
{
    const struct broker_listening *l = broker->listening;
    struct buf why = {0};
    bool failed = daemon_limits_apply(broker->front->server, broker->settings, &why) != ERR_NONE;
    for (int i = 0; i < l->count; i++) {
        struct net_connection_limits limits =
            daemon_limits_of_listener(broker->settings, l->listeners[i].name);
        /* The listener of the nodes goes first, if there is another one to make room. */
        limits.goes_first = l->count > 1 && strcmp(l->listeners[i].name, l->inter_broker) == 0;
        struct net_error error;
        if (l->sockets[i] != NULL &&
            net_listener_set_limits(l->sockets[i], &limits, &error) != ERR_NONE) {
            buf_printf(&why, "%s%s: %s", failed ? "; " : "", l->listeners[i].name, error.text);
            failed = true;
        }
    }
    if (failed) {
        log_error(broker->log, "server", "a connection limit is not applied", "reason=\"%.*s\"",
                  SLICE_ARG(buf_slice(&why)));
    }
    buf_fini(&why);
}

/* A listener that cannot be bound stays without a socket until the next change. */
enum err broker_listening_bind(struct broker *broker, struct buf *why)
{
    struct broker_listening *all = broker->listening;
    enum err result = ERR_NONE;
    for (int i = 0; i < all->count; i++) {
        struct metadata_listener *l = &all->listeners[i];
        if (all->sockets[i] != NULL) {
            continue;
        }
        size_t told = why->len;
        enum err e = daemon_front_bind(broker->front, broker->settings, l, &all->sockets[i], why);
        if (e != ERR_NONE) {
            why->len = result == ERR_NONE ? why->len : told; /* the first reason is enough */
            result = result == ERR_NONE ? e : result;
            continue;
        }
        log_info(broker->log, "server", "listening",
                 "listener=%s at=%s:%d advertised=%s:%d families=%s", l->name, l->bind.host,
                 net_listener_port(all->sockets[i]), l->advertised.host, l->advertised.port,
                 net_listener_families(all->sockets[i]));
        if (all->open) {
            net_listener_open(all->sockets[i]);
        }
    }
    return result;
}

void broker_listening_open(struct broker *broker)
{
    struct broker_listening *l = broker->listening;
    l->open = true;
    set_limits(broker);
    for (int i = 0; i < l->count; i++) {
        if (l->sockets[i] != NULL) {
            net_listener_open(l->sockets[i]);
        }
    }
}

int broker_listening_port(const struct broker *broker)
{
    return net_listener_port(broker->listening->sockets[0]);
}

struct net_listener *broker_listening_socket(const struct broker *broker, int i)
{
    return broker->listening->sockets[i];
}

void broker_listening_close_clients(struct broker *broker)
{
    for (int i = 0; i < LISTENERS_MAX; i++) {
        if (broker->listening->sockets[i] != NULL) {
            net_listener_close_clients(broker->listening->sockets[i]);
        }
    }
}

void broker_listening_close(struct broker *broker)
{
    struct broker_listening *l = broker->listening;
    l->closed = true;
    for (int i = 0; i < LISTENERS_MAX; i++) {
        net_listener_free(l->sockets[i]);
        l->sockets[i] = NULL;
    }
}

void broker_listening_free(struct broker *broker)
{
    struct broker_listening *l = broker->listening;
    if (l == NULL) {
        return;
    }
    broker_listening_close(broker);
    arena_fini(&l->arena);
    mem_free(l->inter_broker);
    mem_free(l);
    broker->listening = NULL;
}

/* ---- changes ---- */

static bool same_address(const struct metadata_address *a, const struct metadata_address *b)
{
    return a->port == b->port && strcmp(a->host, b->host) == 0;
}

/* The index of the listener of that name; −1: there is none. */
static int find_name(const struct broker_listening *l, const char *name)
{
    for (int i = 0; i < l->count; i++) {
        if (strcmp(l->listeners[i].name, name) == 0) {
            return i;
        }
    }
    return -1;
}

/* The index of the socket that can go on serving as listener `i` of `next`; −1: none. */
static int find_socket(const struct broker_listening *l, const struct broker_listening *next, int i)
{
    const struct metadata_listener *wanted = &next->listeners[i];
    int at = find_name(l, wanted->name);
    bool fits = at >= 0 && l->sockets[at] != NULL &&
                l->listeners[at].protocol == wanted->protocol &&
                same_address(&l->listeners[at].bind, &wanted->bind);
    /* A socket for 0.0.0.0 must give up IPv6 for a new listener on its port. */
    bool is_too_wide = fits && next->wildcards[i] == DAEMON_WILDCARD_IPV4 &&
                       strcmp(net_listener_families(l->sockets[at]), "IPv4") != 0;
    return fits && !is_too_wide ? at : -1;
}

/* Is there a listener of that name and protocol, at whatever address? */
static bool has_alike(const struct broker_listening *l, const struct metadata_listener *wanted)
{
    int at = find_name(l, wanted->name);
    return at >= 0 && l->listeners[at].protocol == wanted->protocol;
}

static bool tells_the_same(const struct broker_listening *a, const struct broker_listening *b)
{
    bool same = a->count == b->count;
    for (int i = 0; same && i < a->count; i++) {
        same = strcmp(a->listeners[i].name, b->listeners[i].name) == 0 &&
               a->listeners[i].protocol == b->listeners[i].protocol &&
               same_address(&a->listeners[i].advertised, &b->listeners[i].advertised);
    }
    return same;
}

/* A stored map replaces the file's, and a listener that no map names may be PLAINTEXT by default.
 * One that the file secures must not be opened by being left out. */
static enum err check_not_left_out(const struct broker *broker, const struct settings *settings,
                                   const struct metadata_listener *l, struct buf *why)
{
    static const char map[] = "listener.security.protocol.map";
    struct arena arena = {0};
    struct buf ignored = {0};
    enum metadata_security_protocol of_file;
    bool is_left_out =
        l->protocol == METADATA_PLAINTEXT &&
        metadata_listener_protocol(broker->given, l->name, &of_file, &ignored) == ERR_NONE &&
        of_file != METADATA_PLAINTEXT &&
        !settings_list_has(slice_str(settings_str(settings, map)),
                           arena_printf(&arena, "%s:PLAINTEXT", l->name));
    if (is_left_out) {
        buf_printf(why, "%s: name the protocol of %s there, which is %s in the file", map, l->name,
                   metadata_protocol_name(of_file));
    }
    buf_fini(&ignored);
    arena_fini(&arena);
    return is_left_out ? ERR_CONFIG : ERR_NONE;
}

/* Listeners by other settings, without sockets; `next` is to be discarded or adopted. */
static enum err read_next(const struct broker *broker, const struct settings *settings,
                          struct broker_listening *next, struct buf *why)
{
    const struct broker_listening *now = broker->listening;
    *next = (struct broker_listening){.inter_broker = now->inter_broker, .open = now->open};
    memcpy(next->own_host, now->own_host, sizeof next->own_host);
    TRY(read_listeners(settings, next, why));
    for (int i = 0; i < next->count; i++) {
        TRY(check_not_left_out(broker, settings, &next->listeners[i], why));
    }
    return check(next, why);
}

static enum err check_protocol(const struct broker_listening *now,
                               const struct metadata_listener *wanted, struct buf *why)
{
    int at = find_name(now, wanted->name);
    if (at < 0 || now->listeners[at].protocol == wanted->protocol) {
        return ERR_NONE;
    }
    buf_printf(why,
               "Security protocol cannot be updated for existing listener %s, which is %s: add "
               "another listener, or remove this one first",
               wanted->name, metadata_protocol_name(now->listeners[at].protocol));
    return ERR_CONFIG;
}

/* Other brokers, and this one's own fetchers, would go on dialling by the old protocol. */
static enum err check_inter_broker(const struct broker_listening *now,
                                   const struct broker_listening *next, struct buf *why)
{
    return check_protocol(now, &next->listeners[find_name(next, next->inter_broker)], why);
}

static bool frees_port(const struct broker_listening *now, const struct broker_listening *next,
                       int port)
{
    for (int i = 0; i < now->count; i++) {
        int at = find_name(next, now->listeners[i].name);
        if (now->sockets[i] != NULL && net_listener_port(now->sockets[i]) == port &&
            (at < 0 || find_socket(now, next, at) < 0)) {
            return true;
        }
    }
    return false;
}

/* Of a port that the change frees, only the host can be tried. */
static enum err try_port(const struct broker *broker, const struct broker_listening *next,
                         const struct metadata_listener *l, struct net_listener **probe,
                         struct buf *why)
{
    bool is_ours = frees_port(broker->listening, next, l->bind.port);
    for (const struct metadata_listener *other = next->listeners; is_ours && other < l; other++) {
        is_ours = !same_address(&other->bind, &l->bind);
    }
    struct net_listener_options options = {.name = l->name,
                                           .host = l->bind.host,
                                           .port = is_ours ? 0 : l->bind.port,
                                           .server = broker->front->server,
                                           .paused = true};
    struct net_error error;
    enum err e = net_listen(broker->loop, &options, probe, &error);
    if (e != ERR_NONE) {
        buf_put_str(why, error.text);
    }
    return e == ERR_NETWORK_EXCEPTION ? ERR_CONFIG : e; /* an admin client must not retry */
}

static enum err try_security(const struct settings *settings, const struct metadata_listener *l,
                             struct buf *why)
{
    TRY(daemon_secure_try_new(settings, l->name, why));
    return metadata_protocol_has_sasl(l->protocol) ? daemon_logins_try(settings, l->name, why)
                                                   : ERR_NONE;
}

/* Could the listeners of `next` be opened that are not there yet? */
static enum err try_new_ones(const struct broker *broker, const struct settings *settings,
                             const struct broker_listening *next, struct buf *why)
{
    struct net_listener *probes[LISTENERS_MAX] = {NULL};
    enum err e = ERR_NONE;
    for (int i = 0; i < next->count && e == ERR_NONE; i++) {
        const struct metadata_listener *l = &next->listeners[i];
        size_t before = why->len;
        buf_printf(why, "listener %s: ", l->name);
        e = has_alike(broker->listening, l) ? ERR_NONE : try_security(settings, l, why);
        if (e == ERR_NONE && find_socket(broker->listening, next, i) < 0) {
            e = try_port(broker, next, l, &probes[i], why);
        }
        why->len = e == ERR_NONE ? before : why->len;
    }
    for (int i = 0; i < next->count; i++) {
        net_listener_free(probes[i]);
    }
    return e;
}

static void release(struct broker *broker, const char *listener)
{
    daemon_secure_release_listener(broker->front->secure, listener);
    daemon_logins_release(broker->front->logins, listener);
}

/* `next` takes the place of the present listeners and the sockets that fit; the others are closed.
 * True: clients are to be told other addresses. */
static bool adopt(struct broker *broker, struct broker_listening *next)
{
    struct broker_listening *now = broker->listening;
    for (int i = 0; i < next->count; i++) {
        int at = find_socket(now, next, i);
        if (at >= 0) {
            next->sockets[i] = now->sockets[at];
            now->sockets[at] = NULL;
        }
        if (at >= 0 && next->listeners[i].advertised.port == 0) {
            next->listeners[i].advertised.port = net_listener_port(next->sockets[i]);
        }
    }
    for (int i = 0; i < now->count; i++) {
        if (now->sockets[i] != NULL) {
            log_info(broker->log, "server", "listener closed", "listener=%s",
                     now->listeners[i].name);
            net_listener_free(now->sockets[i]);
        }
        if (!has_alike(next, &now->listeners[i])) {
            release(broker, now->listeners[i].name);
        }
    }
    bool changed = !tells_the_same(now, next);
    arena_fini(&now->arena);
    *now = *next;
    next->arena = (struct arena){0};
    publish(broker);
    return changed;
}

static enum err read_and_try(const struct broker *broker, const struct settings *settings,
                             struct broker_listening *next, struct buf *why)
{
    TRY(read_next(broker, settings, next, why));
    TRY(check_inter_broker(broker->listening, next, why));
    return try_new_ones(broker, settings, next, why);
}

bool broker_listening_update(struct broker *broker)
{
    struct broker_listening next = {0};
    struct buf why = {0};
    bool is_closed = broker->listening->closed;
    enum err e = is_closed ? ERR_CLOSED : read_and_try(broker, broker->settings, &next, &why);
    bool changed = e == ERR_NONE && adopt(broker, &next);
    daemon_secure_renew(broker->front->secure, broker->settings);
    daemon_logins_renew(broker->front->logins, broker->settings);
    if (e == ERR_NONE && broker_listening_bind(broker, &why) != ERR_NONE) {
        log_error(broker->log, "server", "a listener cannot be opened", "reason=\"%.*s\"",
                  SLICE_ARG(buf_slice(&why)));
    } else if (e != ERR_NONE && !is_closed) {
        log_error(broker->log, "server", "listeners are unchanged", "reason=\"%.*s\"",
                  SLICE_ARG(buf_slice(&why)));
    }
    arena_fini(&next.arena);
    buf_fini(&why);
    if (!is_closed) {
        set_limits(broker);
    }
    return changed;
}

/* ---- the start ---- */

static enum err restart(struct broker *broker, struct broker_listening *next, bool *changed,
                        struct buf *why)
{
    const struct broker_listening *l = broker->listening;
    for (int i = 0; i < l->count; i++) {
        release(broker, l->listeners[i].name);
    }
    daemon_secure_release_client(broker->front->secure, l->inter_broker);
    daemon_logins_renew(broker->front->logins, broker->settings);
    TRY(daemon_secure_restart(broker->front->secure, broker->settings, why));
    TRY(daemon_secure_client(broker->front->secure, l->inter_broker, &broker->to_brokers, why));
    TRY(read_next(broker, broker->settings, next, why));
    *changed = adopt(broker, next);
    for (int i = 0; i < l->count; i++) {
        /* A socket that is kept has these pointers already. */
        struct tls *tls;
        const struct net_login *login;
        TRY(daemon_secure_listener(broker->front->secure, l->listeners[i].name, &tls, why));
        TRY(daemon_logins_listener(broker->front->logins, l->listeners[i].name, &login, why));
    }
    return broker_listening_bind(broker, why);
}

enum err broker_listening_restart(struct broker *broker, bool *changed, struct buf *why)
{
    struct broker_listening next = {0};
    ASSERT(!broker->listening->open);
    *changed = false;
    enum err e = restart(broker, &next, changed, why);
    arena_fini(&next.arena);
    return e;
}

/* ---- trials ---- */

/* The listeners `next` would take the place of the present ones. */
static enum err try_staying(const struct broker *broker, const struct broker_listening *next,
                            const struct daemon_trial *trial, struct buf *why)
{
    const struct broker_listening *now = broker->listening;
    char *leaving[LISTENERS_MAX + 1] = {NULL};
    int count = 0;
    for (int i = 0; i < now->count; i++) {
        const struct metadata_listener *l = &now->listeners[i];
        int at = find_name(next, l->name);
        /* On the same address clients would not notice that it is another listener. */
        if (at >= 0 && same_address(&l->bind, &next->listeners[at].bind)) {
            TRY(check_protocol(now, &next->listeners[at], why));
        }
        if (!has_alike(next, l)) {
            leaving[count++] = l->name;
        } else if (metadata_protocol_has_sasl(l->protocol) &&
                   daemon_trial_touches(trial, l->name, "sasl.")) {
            TRY(daemon_logins_try(trial->settings, l->name, why));
        }
    }
    return daemon_secure_try(broker->front->secure, trial, leaving, why);
}

enum err broker_listening_try(const struct broker *broker, const struct daemon_trial *trial,
                              struct buf *why)
{
    if (!daemon_trial_moves_listeners(trial)) {
        return try_staying(broker, broker->listening, trial, why);
    }
    struct broker_listening next;
    enum err e = read_next(broker, trial->settings, &next, why);
    e = e == ERR_NONE ? check_inter_broker(broker->listening, &next, why) : e;
    e = e == ERR_NONE ? try_staying(broker, &next, trial, why) : e;
    e = e == ERR_NONE ? try_new_ones(broker, trial->settings, &next, why) : e;
    arena_fini(&next.arena);
    return e;
}
