/* Logins of the cluster's own users, by name and password. The console speaks both ends of an
 * exchange as the listeners of this broker offer it (security/sasl): where the password is only
 * known in SCRAM's form the client's end proves it, which takes a few ms, on a thread.
 *
 *     POST /console/login   {"user": …, "password": …}, answered with a cookie
 *     POST /console/logout
 *
 * ways.h says which listeners count. Where the page has no TLS passwords are taken from this
 * machine alone. */
#include <jansson.h>

#include "net/http/http_request.h"
#include "base/mem.h"
#include "base/system.h"
#include "broker/console/private.h"
#include "broker/console/ways.h"
#include "security/sasl/client.h"
#include "security/sasl/gate.h"
#include "security/sasl/secret.h"

enum {
    LOGINS_MAX = 4, /* at once */
    WAYS_MAX = 8    /* to log in that are tried */
};

/* A mechanism of a listener. */
struct way {
    enum sasl_mechanism mechanism;
    const struct sasl_rules *rules;
    struct console_proof proof; /* taken first: a credential that changes meanwhile ends it */
};

struct login {
    struct list node;
    struct broker_console *console;
    struct net_http_request *req;
    struct sasl_login who;
    struct way ways[WAYS_MAX];
    int way_count;
    bool lacks_users; /* those of SCRAM, when the login began */
    bool is_local;    /* a way has a credential of this user, so its password is not sent to LDAP */
    bool awaits_ldap; /* then it is not counted, so that a slow directory locks nobody else out */
    int way;          /* the one that is tried */
    struct sasl_server *server;
    struct sasl_client *client;
    enum sasl_status status; /* of the client's end */
    struct buf to_client;
    struct buf to_server;
    struct net_timer delay; /* a refusal waits, so that guessing takes time */
    int64_t delay_ms;
};

static void end_exchange(struct login *login)
{
    sasl_server_free(login->server);
    sasl_client_free(login->client);
    login->server = NULL;
    login->client = NULL;
    secret_buf_fini(&login->to_client);
    secret_buf_fini(&login->to_server);
}

static void end_login(struct login *login)
{
    end_exchange(login);
    net_timer_stop(&login->delay);
    for (int i = 0; i < login->way_count; i++) {
        console_proof_fini(&login->ways[i].proof);
    }
    secret_free(login->who.user);
    secret_free(login->who.password);
    list_remove(&login->node);
    login->console->login_count -= !login->awaits_ldap;
    mem_free(login);
}

/* ---- ways to log in ---- */

static void add_way(struct login *login, const char *listener, enum sasl_mechanism mechanism,
                    const struct sasl_rules *rules)
{
    bool known = login->way_count == WAYS_MAX ||
                 (mechanism != SASL_PLAIN && !sasl_mechanism_is_scram(mechanism));
    for (int i = 0; i < login->way_count && !known; i++) { /* users of SCRAM are the cluster's */
        known = sasl_mechanism_is_scram(mechanism) && login->ways[i].mechanism == mechanism;
    }
    if (!known) {
        struct way *way = &login->ways[login->way_count++];
        *way = (struct way){.mechanism = mechanism, .rules = rules};
        console_proof_init(&way->proof, listener, rules, mechanism, login->who.user);
        login->is_local |= way->proof.credential.len > 0;
        /* The first image that a broker publishes has its own registration. */
        const struct broker *broker = login->console->broker;
        login->lacks_users |= sasl_mechanism_is_scram(mechanism) &&
                              metadata_broker(broker->image, broker->id) == NULL;
    }
}

static void find_ways(struct login *login)
{
    const struct broker *broker = login->console->broker;
    for (int i = 0; i < broker->listeners_count; i++) {
        const char *listener = broker->listeners[i].name;
        const struct net_login *at = console_way_listener(broker, listener, login->req);
        if (at == NULL) {
            continue;
        }
        login->delay_ms = max_i64(login->delay_ms, at->delay_ms);
        for (int k = 0; k < at->rules->count; k++) {
            add_way(login, listener, at->rules->mechanisms[k], at->rules);
        }
    }
}

/* ---- the exchange ---- */

static void try_way(struct login *login);

static void refuse_late(void *arg)
{
    struct login *login = arg;
    if (login->lacks_users) {
        console_refuse(login->req, NET_HTTP_UNAVAILABLE,
                       "This broker is starting, and does not know the users yet. Try again.");
    } else {
        console_refuse(login->req, NET_HTTP_UNAUTHORIZED, "Name or password is wrong.");
    }
    end_login(login);
}

static void try_next(struct login *login)
{
    login->way++;
    if (login->way < login->way_count) {
        try_way(login);
        return;
    }
    end_exchange(login);
    log_warn(login->console->broker->log, "console", "login refused", "host=%s",
             net_http_peer(login->req));
    net_timer_set(&login->delay, login->delay_ms);
}

static void welcome(struct login *login)
{
    struct slice principal = sasl_server_identity(login->server)->principal;
    log_info(login->console->broker->log, "console", "logged in", "principal=%.*s host=%s",
             SLICE_ARG(principal), net_http_peer(login->req));
    viewers_add(&login->console->viewers, login->req, principal, &login->ways[login->way].proof);
    net_http_reply(login->req, NET_HTTP_OK, CONSOLE_JSON, slice_str("{}\n"));
    end_login(login);
}

static void on_checked(void *arg, enum err result)
{
    struct login *login = arg;
    login->awaits_ldap = false;
    login->console->login_count++;
    if (result == ERR_NONE) {
        welcome(login);
    } else if (result == ERR_BUSY) {
        console_refuse(login->req, NET_HTTP_UNAVAILABLE, "LDAP is unavailable. Try again.");
        end_login(login);
    } else {
        try_next(login);
    }
}

static void step_client(void *arg)
{
    struct login *login = arg;
    buf_reset(&login->to_server);
    login->status =
        sasl_client_step(login->client, buf_slice(&login->to_client), &login->to_server);
}

static void step_server(void *arg)
{
    struct login *login = arg;
    struct broker_console *console = login->console;
    if (console->ends_all) {
        end_login(login);
        return;
    }
    if (!login->is_local && !login->lacks_users &&
        sasl_server_needs_check(login->server, buf_slice(&login->to_server))) {
        login->awaits_ldap = true;
        console->login_count--;
        sasl_server_check(login->server, buf_slice(&login->to_server), on_checked, login);
        return;
    }
    enum sasl_status status = SASL_REFUSED;
    buf_reset(&login->to_client);
    if (login->status != SASL_REFUSED) {
        status = sasl_server_step(login->server, buf_slice(&login->to_server),
                                  net_wall_ms(console->broker->loop), &login->to_client);
    }
    if (status == SASL_DONE) {
        welcome(login);
    } else if (status == SASL_GOES_ON) {
        net_work_on(console->work, step_client, step_server, login);
    } else {
        try_next(login);
    }
}

static void try_way(struct login *login)
{
    uint8_t random[SASL_RANDOM_BYTES];
    const struct way *way = &login->ways[login->way];
    end_exchange(login);
    login->who.mechanism = way->mechanism;
    system_random(random, sizeof random);
    login->server = sasl_server_new(way->mechanism, &way->rules->directory, random);
    system_random(random, sizeof random);
    login->client = sasl_client_new(&login->who, "localhost", random);
    net_work_on(login->console->work, step_client, step_server, login);
}

/* ---- requests ---- */

/* The text of a member, without a NUL inside; NULL: there is none. */
static char *text_of(const json_t *json, const char *name)
{
    const json_t *text = json_object_get(json, name);
    return json_is_string(text) ? mem_strdup(json_string_value(text)) : NULL;
}

static bool read_who(struct login *login)
{
    struct slice body = net_http_body(login->req);
    json_t *json = json_loadb((const char *)body.data, body.len, JSON_REJECT_DUPLICATES, NULL);
    login->who.user = text_of(json, "user");
    login->who.password = text_of(json, "password");
    json_decref(json);
    return login->who.user != NULL && login->who.password != NULL;
}

static void begin(struct login *login)
{
    if (!read_who(login)) {
        console_refuse(login->req, NET_HTTP_BAD_REQUEST, "Name and password are expected.");
        end_login(login);
        return;
    }
    find_ways(login);
    if (login->way_count == 0) {
        console_refuse(login->req, NET_HTTP_FORBIDDEN,
                       "This broker has no client listener that accepts a PLAIN or SCRAM password "
                       "without a certificate.");
        end_login(login);
    } else {
        try_way(login);
    }
}

void console_log_in(void *arg, struct net_http_request *req)
{
    struct broker_console *console = arg;
    if (!viewer_is_private(req)) {
        console_refuse(req, NET_HTTP_FORBIDDEN,
                       "Without TLS, passwords are accepted only from this broker's own machine. "
                       "Use a tunnel (ssh -L), or set craft.http.listener to "
                       "https://…");
        return;
    }
    if (!console_is_own_post(req)) {
        return;
    }
    if (console->login_count >= LOGINS_MAX) {
        console_refuse(req, NET_HTTP_UNAVAILABLE,
                       "Too many authentications are pending. Try again.");
        return;
    }
    struct login *login = MEM_NEW(struct login);
    login->console = console;
    login->req = req;
    net_timer_init(&login->delay, console->broker->loop, refuse_late, login);
    list_add_tail(&console->logins, &login->node);
    console->login_count++;
    begin(login);
}

void console_log_out(void *arg, struct net_http_request *req)
{
    struct broker_console *console = arg;
    viewers_remove(&console->viewers, req);
    net_http_reply(req, NET_HTTP_OK, CONSOLE_JSON, slice_str("{}\n"));
}

void console_end_logins(struct broker_console *console)
{
    LIST_EACH(at, &console->logins)
    {
        struct login *login = LIST_ENTRY(at, struct login, node);
        if (net_timer_is_set(&login->delay) || login->awaits_ldap) {
            end_login(login);
        }
    }
}
