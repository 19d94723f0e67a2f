/* See revoke.h. */
#include "daemon/front/revoke.h"

#include "base/map.h"
#include "base/mem.h"
#include "base/text.h"
#include "daemon/front/secure.h"
#include "daemon/login/login_scram.h"
#include "metadata/image/delta.h"
#include "metadata/security/users.h"
#include "net/server/sessions.h"

/* A sweep visits all connections, so expiries share one. The timer also wakes in between, since the
 * wall clock may step. */
enum { EXPIRY_DELAY_MS_MIN = 1000, EXPIRY_DELAY_MS_MAX = 10 * 1000 };

struct daemon_revoker {
    struct daemon_revoker_options options;
    const struct metadata_image *image; /* NULL: none yet */
    bool has_removal;                   /* since the last sweep */
    int64_t next_expiry_ms;             /* of a token, since 1970; INT64_MAX: none */
    struct net_timer expiry;
};

/* ---- a sweep ---- */

struct closed {
    struct slice fields; /* of the log line */
    int count;
};

struct sweep {
    const struct daemon_revoker *revoker;
    int64_t wall_ms;
    struct arena arena;
    struct map nodes;  /* the set of their node_key() */
    struct map closed; /* struct closed by its fields */
};

static struct slice user_of(const struct net_session *session)
{
    return text_behind(session->who.principal, "User:");
}

static struct slice node_key(struct sweep *sweep, const struct net_session *session)
{
    return slice_str(arena_printf(&sweep->arena, "%s %.*s", net_conn_listener(session->conn),
                                  SLICE_ARG(session->who.principal)));
}

static void note_node(void *arg, const struct net_session *session)
{
    struct sweep *sweep = arg;
    if (session->is_node) {
        map_put(&sweep->nodes, node_key(sweep, session), sweep);
    }
}

/* A token of the nodes' user is a client's. */
static bool is_of_nodes(struct sweep *sweep, const struct net_session *session)
{
    const char *listener = net_conn_listener(session->conn);
    struct slice own = daemon_secure_own_user(sweep->revoker->options.secure, listener);
    if (session->who.by_token) {
        return session->is_node || slice_eq(own, session->who.token_id);
    }
    return slice_eq(own, user_of(session)) ||
           map_get(&sweep->nodes, node_key(sweep, session)) != NULL;
}

/* NULL: its credential is valid. */
static const char *reason_to_close(const struct sweep *sweep, const struct net_session *session)
{
    const struct daemon_revoker *revoker = sweep->revoker;
    if (session->who.by_token) {
        const struct metadata_token *token = metadata_token(revoker->image, session->who.token_id);
        bool is_valid = token != NULL && token->record.expiration_timestamp_ms > sweep->wall_ms;
        return is_valid ? NULL : "the delegation token has expired";
    }
    if (!sasl_mechanism_is_scram(session->mechanism) ||
        metadata_scram(revoker->image, user_of(session), login_scram_code(session->mechanism)) !=
            NULL ||
        login_scram_is_from_jaas(revoker->options.settings, net_conn_listener(session->conn))) {
        return NULL;
    }
    return "the SCRAM credential was removed";
}

static void maybe_close(void *arg, const struct net_session *session)
{
    struct sweep *sweep = arg;
    const char *reason = reason_to_close(sweep, session);
    if (reason == NULL || is_of_nodes(sweep, session)) {
        return;
    }
    struct slice fields = slice_str(arena_printf(&sweep->arena, "principal=\"%.*s\" reason=\"%s\"",
                                                 SLICE_ARG(session->who.principal), reason));
    struct closed *closed = map_get(&sweep->closed, fields);
    if (closed == NULL) {
        closed = ARENA_NEW(&sweep->arena, struct closed);
        closed->fields = fields;
        map_put(&sweep->closed, fields, closed);
    }
    closed->count++;
    net_session_end(session);
}

static void run_sweep(const struct daemon_revoker *revoker, int64_t wall_ms)
{
    struct sweep sweep = {.revoker = revoker, .wall_ms = wall_ms};
    net_server_visit_sessions(revoker->options.server, note_node, &sweep);
    net_server_visit_sessions(revoker->options.server, maybe_close, &sweep);
    size_t at = 0;
    for (const struct closed *closed; (closed = map_next(&sweep.closed, &at)) != NULL;) {
        log_info(revoker->options.log, "login", "access is withdrawn", "%.*s connections_closed=%d",
                 SLICE_ARG(closed->fields), closed->count);
    }
    map_fini(&sweep.nodes);
    map_fini(&sweep.closed);
    arena_fini(&sweep.arena);
}

/* ---- when ---- */

static int64_t find_next_expiry(const struct metadata_image *image, int64_t wall_ms)
{
    int64_t next_ms = INT64_MAX;
    struct metadata_iter it = metadata_tokens(image);
    for (const struct metadata_token *token; (token = metadata_token_next(&it)) != NULL;) {
        if (token->record.expiration_timestamp_ms > wall_ms) {
            next_ms = min_i64(next_ms, token->record.expiration_timestamp_ms);
        }
    }
    return next_ms;
}

static void check(void *arg)
{
    struct daemon_revoker *revoker = arg;
    int64_t wall_ms = net_wall_ms(revoker->options.loop);
    if (revoker->has_removal || revoker->next_expiry_ms <= wall_ms) {
        revoker->has_removal = false;
        revoker->next_expiry_ms = find_next_expiry(revoker->image, wall_ms);
        run_sweep(revoker, wall_ms);
    }
    if (revoker->next_expiry_ms != INT64_MAX) {
        int64_t left_ms = min_i64(revoker->next_expiry_ms - wall_ms, EXPIRY_DELAY_MS_MAX);
        net_timer_set(&revoker->expiry, max_i64(left_ms, EXPIRY_DELAY_MS_MIN));
    }
}

static void see_scram(void *arg, const struct metadata_scram *before,
                      const struct metadata_scram *after)
{
    struct daemon_revoker *revoker = arg;
    (void)before;
    revoker->has_removal |= after == NULL;
}

static void see_token(void *arg, const struct metadata_token *before,
                      const struct metadata_token *after)
{
    struct daemon_revoker *revoker = arg;
    (void)before;
    if (after == NULL) {
        revoker->has_removal = true;
    } else {
        revoker->next_expiry_ms =
            min_i64(revoker->next_expiry_ms, after->record.expiration_timestamp_ms);
    }
}

void daemon_revoker_set_image(struct daemon_revoker *revoker, const struct metadata_image *image)
{
    const struct metadata_image *before = revoker->image;
    int64_t expiry_ms = revoker->next_expiry_ms;
    revoker->image = metadata_image_ref(image);
    if (before == NULL) {
        revoker->has_removal = true; /* finds the first expiry */
    } else {
        struct metadata_visitor visitor = {.arg = revoker, .scram = see_scram, .token = see_token};
        metadata_diff(before, image, &visitor);
        metadata_image_unref(before);
    }
    if (revoker->has_removal || revoker->next_expiry_ms != expiry_ms) {
        check(revoker);
    }
}

/* ---- life ---- */

struct daemon_revoker *daemon_revoker_new(const struct daemon_revoker_options *options)
{
    struct daemon_revoker *revoker = MEM_NEW(struct daemon_revoker);
    revoker->options = *options;
    revoker->next_expiry_ms = INT64_MAX;
    net_timer_init(&revoker->expiry, options->loop, check, revoker);
    return revoker;
}

void daemon_revoker_free(struct daemon_revoker *revoker)
{
    if (revoker != NULL) {
        net_timer_stop(&revoker->expiry);
        metadata_image_unref(revoker->image);
        mem_free(revoker);
    }
}
