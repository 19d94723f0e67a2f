/* See login_ldap.h. */
#include "daemon/login/login_ldap.h"

#include "base/map.h"
#include "base/mem.h"
#include "base/system.h"
#include "security/acl/authorizer.h"
#include "security/sasl/ldap_bind.h"
#include "security/sasl/secret.h"

enum {
    THREADS = 4,
    PENDING_MAX = 256, /* binds; further clients are disconnected, and retry */
    CACHED_MAX = 10000,
    CACHE_MS = 60 * 1000,
    PASSWORD_BYTES_MAX = 1024, /* Active Directory allows 256 characters */
    LOG_INTERVAL_MS = 10 * 1000,
    FAILURE_LASTS_MS = 60 * 1000, /* clients that wait for the directory retry sooner */
};

struct login_ldap {
    struct net_loop *loop;
    const struct log *log;
    struct sasl_ldap *client;
    struct acl_authorizer *super_users;
    struct net_work_queue *queue; /* NULL until the first bind */
    uint8_t salt[SASL_RANDOM_BYTES];
    struct map binds;   /* pending and cached ones, by `key` */
    struct list cached; /* oldest first */
    size_t pending_count;
    int64_t quiet_until_ms;
    struct buf failure; /* of the latest bind; empty: a server has decided it */
    int64_t failed_ms;
    bool is_closing;
};

struct bind {
    struct login_ldap *ldap;
    struct scram_key key;
    struct list checks; /* that wait for it */
    struct list node;   /* in `cached`; empty while it is pending */
    int64_t expires_ms;

    /* The thread owns these while it is pending. */
    int64_t queued_ms;
    char *user;
    char *password;
    enum err result;
    struct buf cause;
};

static void forget(struct bind *bind)
{
    list_remove(&bind->node);
    map_remove(&bind->ldap->binds, scram_key_slice(&bind->key));
    buf_fini(&bind->cause);
    mem_free(bind);
}

static void evict(struct login_ldap *ldap, int64_t now_ms)
{
    LIST_EACH(node, &ldap->cached)
    {
        struct bind *bind = LIST_ENTRY(node, struct bind, node);
        if (bind->expires_ms > now_ms && ldap->binds.count < CACHED_MAX) {
            break;
        }
        forget(bind);
    }
}

static void log_unavailable(struct login_ldap *ldap, struct slice cause)
{
    if (!ldap->is_closing &&
        log_is_due(&ldap->quiet_until_ms, net_now_ms(ldap->loop), LOG_INTERVAL_MS)) {
        log_warn(ldap->log, "login", "LDAP is unavailable", "reason=\"%.*s\"", SLICE_ARG(cause));
    }
}

/* On a thread. */
static void run_bind(void *arg)
{
    struct bind *bind = arg;
    if (system_now_ms() - bind->queued_ms < SASL_LDAP_TIMEOUT_MS) {
        bind->result = sasl_ldap_bind(bind->ldap->client, bind->user, bind->password, &bind->cause);
    } else {
        bind->result = ERR_BUSY;
        buf_put_str(&bind->cause, "earlier binds take too long");
    }
    secret_free(bind->user); /* people type passwords there, too */
    secret_free(bind->password);
}

/* A completion may begin another check, which must not evict this bind: it is cached last. */
static void on_bound(void *arg)
{
    struct bind *bind = arg;
    struct login_ldap *ldap = bind->ldap;
    ldap->pending_count--;
    while (!list_empty(&bind->checks)) {
        struct sasl_check *check = LIST_ENTRY(bind->checks.next, struct sasl_check, node);
        list_remove(&check->node);
        if (!ldap->is_closing) {
            sasl_check_complete(check, bind->result, buf_slice(&bind->cause));
        }
    }
    buf_reset(&ldap->failure);
    if (bind->result == ERR_BUSY) {
        buf_put_slice(&ldap->failure, buf_slice(&bind->cause));
        ldap->failed_ms = net_now_ms(ldap->loop);
        log_unavailable(ldap, buf_slice(&bind->cause));
        forget(bind);
    } else {
        bind->expires_ms = net_now_ms(ldap->loop) + CACHE_MS;
        list_add_tail(&ldap->cached, &bind->node);
    }
}

static void begin_bind(struct login_ldap *ldap, const struct scram_key *key,
                       struct sasl_check *check)
{
    struct bind *bind = MEM_NEW(struct bind);
    *bind = (struct bind){.ldap = ldap,
                          .key = *key,
                          .queued_ms = system_now_ms(),
                          .user = slice_dup_str(check->user),
                          .password = slice_dup_str(check->password)};
    list_init(&bind->node);
    list_init(&bind->checks);
    list_add_tail(&bind->checks, &check->node);
    map_put(&ldap->binds, scram_key_slice(&bind->key), bind);
    ldap->pending_count++;
    if (ldap->queue == NULL) {
        ldap->queue = net_work_queue_new(ldap->loop, "ldap", THREADS);
    }
    net_work_on(ldap->queue, run_bind, on_bound, bind);
}

/* NULL: the directory decides. */
static const char *reason_to_refuse(const struct login_ldap *ldap, const struct sasl_check *check)
{
    if (!sasl_ldap_is_name(check->user)) {
        return "a name for LDAP has at most 256 lower-case letters, digits and ._-";
    }
    if (check->password.len > PASSWORD_BYTES_MAX) {
        return "a password for LDAP has at most 1024 bytes";
    }
    struct buf principal = {0};
    buf_printf(&principal, "User:%.*s", SLICE_ARG(check->user));
    bool is_super_user = acl_is_super_user(ldap->super_users, buf_slice(&principal));
    buf_fini(&principal);
    return is_super_user ? "a super user is not checked against LDAP" : NULL;
}

void login_ldap_check(struct login_ldap *ldap, struct sasl_check *check)
{
    const char *reason = reason_to_refuse(ldap, check);
    if (reason != NULL) {
        sasl_check_complete(check, ERR_SASL_AUTHENTICATION_FAILED, slice_str(reason));
        return;
    }
    struct scram_key of_user;
    struct scram_key key;
    scram_hmac(SASL_SCRAM_SHA_256, slice_of(ldap->salt, sizeof ldap->salt), check->user, &of_user);
    scram_hmac(SASL_SCRAM_SHA_256, scram_key_slice(&of_user), check->password, &key);
    evict(ldap, net_now_ms(ldap->loop));
    struct bind *bind = map_get(&ldap->binds, scram_key_slice(&key));
    if (bind != NULL && list_empty(&bind->node)) {
        list_add_tail(&bind->checks, &check->node);
    } else if (bind != NULL) {
        sasl_check_complete(check, bind->result, buf_slice(&bind->cause));
    } else if (ldap->pending_count < PENDING_MAX) {
        begin_bind(ldap, &key, check);
    } else {
        log_unavailable(ldap, slice_str("too many binds are pending"));
        sasl_check_complete(check, ERR_BUSY, SLICE_NULL);
    }
}

struct slice login_ldap_failure(const struct login_ldap *ldap)
{
    bool is_recent = net_now_ms(ldap->loop) - ldap->failed_ms < FAILURE_LASTS_MS;
    return is_recent ? buf_slice(&ldap->failure) : SLICE_NULL;
}

enum err login_ldap_new(const struct login_place *at, struct net_loop *loop, const struct log *log,
                        struct login_ldap **out, struct buf *why)
{
    *out = NULL;
    if (settings_str(at->settings, "craft.sasl.ldap.urls")[0] != '\0') {
        buf_put_str(why,
                    "craft.sasl.ldap.urls would open the listeners of nodes to the directory's "
                    "users too: write listener.name.LISTENER.craft.sasl.ldap.urls");
        return ERR_CONFIG;
    }
    struct arena arena = {0};
    struct sasl_ldap *client = NULL;
    struct sasl_ldap_options options = {
        .urls = login_list(&arena, login_value(at, "craft.sasl.ldap.urls")),
        .user_dn = login_value(at, "craft.sasl.ldap.user.dn"),
        .ca_file = login_value(at, "craft.sasl.ldap.ca.file")};
    enum err e = options.urls == NULL ? ERR_NONE : sasl_ldap_new(&options, &client, why);
    arena_fini(&arena);
    if (client != NULL) {
        struct slice super_users = slice_str(settings_str(at->settings, "super.users"));
        struct login_ldap *ldap = *out = MEM_NEW(struct login_ldap);
        *ldap = (struct login_ldap){.loop = loop,
                                    .log = log,
                                    .client = client,
                                    .super_users = acl_authorizer_of(super_users, false)};
        system_random(ldap->salt, sizeof ldap->salt);
        list_init(&ldap->cached);
    }
    return e;
}

void login_ldap_free(struct login_ldap *ldap)
{
    if (ldap == NULL) {
        return;
    }
    ldap->is_closing = true;
    sasl_ldap_stop(ldap->client);
    net_work_queue_free(ldap->queue);
    evict(ldap, INT64_MAX);
    map_fini(&ldap->binds);
    buf_fini(&ldap->failure);
    acl_authorizer_free(ldap->super_users);
    sasl_ldap_free(ldap->client);
    mem_free(ldap);
}
