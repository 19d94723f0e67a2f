/* See ldap_bind.h. libldap gets a connected socket: by itself it either waits for a handshake
 * without a limit, or tries only the first address of a host. */
#include "security/sasl/ldap_bind.h"

#include <errno.h>
#include <fcntl.h>
#include <ldap.h>
#include <openldap.h>
#include <openssl/err.h>
#include <openssl/x509_vfy.h>
#include <stdatomic.h>
#include <sys/time.h>
#include <unistd.h>

#include "base/grow.h"
#include "base/library.h"
#include "base/mem.h"
#include "base/tcp.h"

#define REFUSE(why, ...) (buf_printf(why, __VA_ARGS__), ERR_CONFIG)
#define NO_TLS "libldap cannot set up TLS with craft.sasl.ldap.ca.file"
#define PLACEHOLDER "{0}"
#define LIBRARY (LDAP_VENDOR_VERSION_MINOR == 5 ? "libldap-2.5.so.0" : "libldap.so.2")
#define FUNCTIONS(X) \
    X(url_parse) \
    X(free_urldesc) \
    X(init_fd) \
    X(set_option) \
    X(get_option) \
    X(memfree) \
    X(install_tls) \
    X(sasl_bind_s) \
    X(unbind_ext) \
    X(err2string)

enum {
    NAME_BYTES_MAX = 256,       /* the limit of uid in RFC 1274 */
    DIAGNOSTIC_BYTES_MAX = 200, /* those of Active Directory have about 100 */
};

struct server {
    const char *url;
    const char *host;
    int port;
    atomic_size_t first_address;
};

struct sasl_ldap {
#define X(name) __typeof__(ldap_##name) *(name);
    FUNCTIONS(X)
#undef X
    struct arena arena;
    const char *user_dn;
    const char *ca_file;
    bool needs_async; /* see probe_handshake() */
    struct server *servers;
    size_t server_count;
    atomic_size_t first_server;
    atomic_bool is_stopped;
};

bool sasl_ldap_is_name(struct slice user)
{
    static const char allowed[] = "abcdefghijklmnopqrstuvwxyz0123456789._-";
    bool is_name = user.len > 0 && user.len <= NAME_BYTES_MAX;
    for (size_t i = 0; i < user.len && is_name; i++) {
        is_name = user.data[i] != '\0' && strchr(allowed, user.data[i]) != NULL;
    }
    return is_name;
}

/* ---- binds ---- */

/* These override ldap.conf and the environment. The CA file is read each time. */
static bool set_options(const struct sasl_ldap *ldap, LDAP *session, int64_t timeout_ms)
{
    const struct timeval timeout = {timeout_ms / 1000, timeout_ms % 1000 * 1000};
    const struct {
        int option;
        const void *value;
    } options[] = {
        {LDAP_OPT_PROTOCOL_VERSION, &(int){LDAP_VERSION3}},
        {LDAP_OPT_REFERRALS, LDAP_OPT_OFF},
        {LDAP_OPT_TIMEOUT, &timeout},
        {LDAP_OPT_NETWORK_TIMEOUT, &timeout},
        {LDAP_OPT_CONNECT_ASYNC, ldap->needs_async ? "on" : LDAP_OPT_OFF},
        {LDAP_OPT_X_TLS_REQUIRE_CERT, &(int){LDAP_OPT_X_TLS_HARD}},
        {LDAP_OPT_X_TLS_CACERTDIR, NULL},
        {LDAP_OPT_X_TLS_CACERTFILE, ldap->ca_file},
        {LDAP_OPT_X_TLS_NEWCTX, &(int){0}},
    };
    bool is_set = true;
    for (size_t i = 0; i < ARRAY_LEN(options) && is_set; i++) {
        is_set = ldap->set_option(session, options[i].option, options[i].value) == LDAP_OPT_SUCCESS;
    }
    return is_set;
}

static enum err result_of(int code)
{
    switch (code) {
    case LDAP_SUCCESS:
        return ERR_NONE;
    case LDAP_INVALID_CREDENTIALS:
    case LDAP_INVALID_DN_SYNTAX:
    case LDAP_NO_SUCH_OBJECT:
    case LDAP_INAPPROPRIATE_AUTH:   /* the account has no password */
    case LDAP_CONSTRAINT_VIOLATION: /* it is locked */
    case LDAP_UNWILLING_TO_PERFORM: /* it is disabled */
        return ERR_SASL_AUTHENTICATION_FAILED;
    default:
        return ERR_BUSY;
    }
}

struct attempt {
    const struct sasl_ldap *ldap;
    const char *dn;
    struct berval password;
    struct buf cause; /* at the last address */
};

/* Appends the server's own words. Only they tell a disabled account of Active Directory from a
 * wrong password. */
static void put_diagnostic(const struct sasl_ldap *ldap, LDAP *session, struct buf *out)
{
    char *text = NULL;
    (void)ldap->get_option(session, LDAP_OPT_DIAGNOSTIC_MESSAGE, (void *)&text);
    if (text != NULL && text[0] != '\0') {
        buf_printf(out, " (%.*s)", DIAGNOSTIC_BYTES_MAX, text);
    }
    ldap->memfree(text);
}

static enum err bind_at_address(struct attempt *a, const char *url, const struct tcp_address *at)
{
    const struct sasl_ldap *ldap = a->ldap;
    LDAP *session;
    int fd;
    buf_reset(&a->cause);
    if (tcp_connect(at, SASL_LDAP_TIMEOUT_MS, &fd, &a->cause) != ERR_NONE) {
        return ERR_BUSY;
    }
    int code = ldap->init_fd(fd, LDAP_PROTO_TCP, url, &session);
    if (code != LDAP_SUCCESS) {
        buf_put_str(&a->cause, ldap->err2string(code));
        close(fd);
        return ERR_BUSY;
    }
    enum err e = ERR_BUSY;
    if (!set_options(ldap, session, SASL_LDAP_TIMEOUT_MS)) {
        buf_put_str(&a->cause, NO_TLS);
    } else if ((code = ldap->install_tls(session)) != LDAP_SUCCESS) {
        buf_put_str(&a->cause, code == LDAP_TIMEOUT
                                   ? "the TLS handshake timed out"
                                   : "the TLS handshake failed: the certificate must be valid, "
                                     "name this host, and have its CA in craft.sasl.ldap.ca.file");
    } else {
        (void)fcntl(fd, F_SETFL, O_NONBLOCK); /* a read that blocks would miss the timeout */
        code = ldap->sasl_bind_s(session, a->dn, LDAP_SASL_SIMPLE, &a->password, NULL, NULL, NULL);
        buf_put_str(&a->cause, ldap->err2string(code));
        put_diagnostic(ldap, session, &a->cause);
        e = result_of(code);
    }
    (void)ldap->unbind_ext(session, NULL, NULL);
    return e;
}

static enum err bind_at_server(struct attempt *a, struct server *server)
{
    struct tcp_addresses addresses;
    size_t first = server->first_address;
    buf_reset(&a->cause);
    (void)!tcp_resolve(server->host, server->port, &addresses, &a->cause);
    for (size_t i = 0; i < addresses.count && !a->ldap->is_stopped; i++) {
        size_t at = (first + i) % addresses.count;
        enum err e = bind_at_address(a, server->url, &addresses.items[at]);
        if (e != ERR_BUSY) {
            server->first_address = at;
            return e;
        }
    }
    return ERR_BUSY;
}

enum err sasl_ldap_bind(struct sasl_ldap *ldap, const char *user, char *password, struct buf *why)
{
    ASSERT(sasl_ldap_is_name(slice_str(user)));
    ASSERT(password[0] != '\0');
    struct arena arena = {0};
    const char *mark = strstr(ldap->user_dn, PLACEHOLDER);
    struct attempt a = {.ldap = ldap,
                        .dn = arena_printf(&arena, "%.*s%s%s", (int)(mark - ldap->user_dn),
                                           ldap->user_dn, user, mark + strlen(PLACEHOLDER)),
                        .password = {strlen(password), password}};
    size_t first = ldap->first_server;
    enum err e = ERR_BUSY;
    for (size_t i = 0; i < ldap->server_count && e == ERR_BUSY && !ldap->is_stopped; i++) {
        size_t at = (first + i) % ldap->server_count;
        e = bind_at_server(&a, &ldap->servers[at]);
        if (e != ERR_BUSY) {
            ldap->first_server = at;
        }
        buf_printf(why, "%s%s: %.*s", i == 0 ? "" : "; ", ldap->servers[at].url,
                   SLICE_ARG(buf_slice(&a.cause)));
    }
    buf_fini(&a.cause);
    arena_fini(&arena);
    return e;
}

void sasl_ldap_stop(struct sasl_ldap *ldap)
{
    ldap->is_stopped = true;
}

/* ---- settings ---- */

/* A DN or a filter in the URL would look like a restriction, and be none. */
static enum err add_server(struct sasl_ldap *ldap, const char *url, struct buf *why)
{
    LDAPURLDesc *parts = NULL;
    bool is_valid =
        strpbrk(url, " ?@") == NULL && ldap->url_parse(url, &parts) == LDAP_URL_SUCCESS &&
        strcmp(parts->lud_scheme, "ldaps") == 0 && slice_str(parts->lud_host).len > 0 &&
        slice_str(parts->lud_dn).len == 0 && parts->lud_port > 0 && parts->lud_port <= UINT16_MAX;
    if (is_valid) {
        ldap->servers = GROW(&ldap->arena, ldap->servers, ldap->server_count);
        ldap->servers[ldap->server_count++] =
            (struct server){.url = arena_str(&ldap->arena, slice_str(url)),
                            .host = arena_str(&ldap->arena, slice_str(parts->lud_host)),
                            .port = parts->lud_port};
    }
    ldap->free_urldesc(parts);
    return is_valid ? ERR_NONE
                    : REFUSE(why, "craft.sasl.ldap.urls: write ldaps://HOST or ldaps://HOST:PORT, "
                                  "separated by commas");
}

static bool has_certificates(const char *file)
{
    X509_STORE *store = X509_STORE_new();
    bool has = store != NULL && X509_STORE_load_file(store, file) == 1;
    X509_STORE_free(store);
    ERR_clear_error();
    return has;
}

/* libldap 2.5.13 applies its timeout to a handshake only with LDAP_OPT_CONNECT_ASYNC, and 2.6.13
 * waits for one only without it. A handshake with a silent socket shows which kind this is. It also
 * initializes the library's TLS, which is not thread-safe. */
static enum err probe_handshake(struct sasl_ldap *ldap, struct buf *why)
{
    int fds[2];
    LDAP *session;
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, fds) != 0) {
        return REFUSE(why, "craft.sasl.ldap.urls: %s", strerror(errno));
    }
    int code = ldap->init_fd(fds[0], LDAP_PROTO_TCP, ldap->servers[0].url, &session);
    if (code == LDAP_SUCCESS) {
        ldap->needs_async = true;
        code = set_options(ldap, session, 1) ? ldap->install_tls(session) : LDAP_LOCAL_ERROR;
        ldap->needs_async = code != LDAP_X_CONNECTING;
        (void)ldap->unbind_ext(session, NULL, NULL);
    } else {
        close(fds[0]);
    }
    close(fds[1]);
    return code == LDAP_TIMEOUT || code == LDAP_X_CONNECTING
               ? ERR_NONE
               : REFUSE(why, NO_TLS ": %s", ldap->err2string(code));
}

static enum err configure(struct sasl_ldap *ldap, char *const *urls, struct buf *why)
{
#define X(name) {"ldap_" #name, offsetof(struct sasl_ldap, name)},
    static const struct library_function functions[] = {FUNCTIONS(X){NULL, 0}};
#undef X
    const char *mark = strstr(ldap->user_dn, PLACEHOLDER);
    if (mark == NULL || strstr(mark + 1, PLACEHOLDER) != NULL) {
        return REFUSE(why, "craft.sasl.ldap.user.dn must have " PLACEHOLDER
                           " once, as in uid=" PLACEHOLDER ",ou=people,dc=example,dc=org");
    }
    if (!has_certificates(ldap->ca_file)) {
        return REFUSE(why,
                      "craft.sasl.ldap.ca.file: '%s' is not a readable file of PEM certificates",
                      ldap->ca_file);
    }
    const char *failure = library_load(LIBRARY, functions, ldap);
    if (failure != NULL) {
        return REFUSE(why, "craft.sasl.ldap.urls needs OpenLDAP's libldap: %s", failure);
    }
    for (; *urls != NULL; urls++) {
        TRY(add_server(ldap, *urls, why));
    }
    return probe_handshake(ldap, why);
}

enum err sasl_ldap_new(const struct sasl_ldap_options *options, struct sasl_ldap **out,
                       struct buf *why)
{
    struct sasl_ldap *ldap = MEM_NEW(struct sasl_ldap);
    ldap->user_dn = arena_str(&ldap->arena, slice_str(options->user_dn));
    ldap->ca_file = arena_str(&ldap->arena, slice_str(options->ca_file));
    enum err e = configure(ldap, options->urls, why);
    if (e != ERR_NONE) {
        sasl_ldap_free(ldap);
        ldap = NULL;
    }
    *out = ldap;
    return e;
}

void sasl_ldap_free(struct sasl_ldap *ldap)
{
    arena_fini(&ldap->arena);
    mem_free(ldap);
}
