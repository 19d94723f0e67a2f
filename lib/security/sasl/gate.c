/* The table of gate.h, as code. */
#include "security/sasl/gate.h"

#include "base/mem.h"
#include "proto/kafka/messages.h"

/* Kafka's: more often than that nobody needs a new login. */
enum { AGAIN_AFTER_MS = 1000 };

void sasl_gate_init(struct sasl_gate *gate, const struct sasl_rules *rules)
{
    *gate = (struct sasl_gate){.rules = rules};
}

void sasl_gate_fini(struct sasl_gate *gate)
{
    sasl_server_free(gate->server);
    mem_free(gate->principal);
    mem_free(gate->token_id);
    gate->server = NULL;
    gate->principal = NULL;
    gate->token_id = NULL;
}

struct sasl_identity sasl_gate_identity(const struct sasl_gate *gate)
{
    if (gate->server != NULL && !slice_is_null(sasl_server_identity(gate->server)->principal)) {
        return *sasl_server_identity(gate->server);
    }
    return (struct sasl_identity){.principal = slice_str(gate->principal),
                                  .by_token = gate->by_token,
                                  .token_id = slice_str(gate->token_id)};
}

/* ---- where to ---- */

static enum sasl_way way_before(struct sasl_gate *gate, int16_t api_key, bool supported)
{
    if (api_key == WIRE_API_API_VERSIONS && gate->state == GATE_START) {
        gate->state = supported ? GATE_ASKED : GATE_START;
        return SASL_WAY_ON;
    }
    return api_key == WIRE_API_SASL_HANDSHAKE && supported ? SASL_WAY_HANDSHAKE : SASL_WAY_OUT;
}

static enum sasl_way way_open(const struct sasl_gate *gate, int16_t api_key, bool supported,
                              int64_t now_ms)
{
    if (!gate->ends) {
        return SASL_WAY_ON;
    }
    if (api_key == WIRE_API_SASL_HANDSHAKE && supported &&
        now_ms - gate->begun_ms >= AGAIN_AFTER_MS) {
        return SASL_WAY_HANDSHAKE;
    }
    return now_ms >= gate->ends_ms ? SASL_WAY_OUT : SASL_WAY_ON;
}

/* KafkaJS sends requests while it authenticates again. If that closes the connection, its send()
 * fails without a retry. */
static bool renews_advised_session(const struct sasl_gate *gate)
{
    bool is_advised = gate->mechanism == SASL_PLAIN && gate->ends && gate->ends_ms == INT64_MAX;
    return is_advised && (gate->state == GATE_SHAKEN || gate->state == GATE_WAITS);
}

enum sasl_way sasl_gate_way(struct sasl_gate *gate, int16_t api_key, bool supported, int64_t now_ms)
{
    if (renews_advised_session(gate) && api_key != WIRE_API_SASL_HANDSHAKE &&
        api_key != WIRE_API_SASL_AUTHENTICATE) {
        return SASL_WAY_ON;
    }
    switch (gate->state) {
    case GATE_START:
    case GATE_ASKED:
        return way_before(gate, api_key, supported);
    case GATE_SHAKEN:
        if (api_key == WIRE_API_API_VERSIONS && supported) {
            gate->state = GATE_SHUT;
            return SASL_WAY_TOO_LATE;
        }
        return api_key == WIRE_API_SASL_AUTHENTICATE && supported ? SASL_WAY_AUTHENTICATE
                                                                  : SASL_WAY_OUT;
    case GATE_OPEN:
        return way_open(gate, api_key, supported, now_ms);
    case GATE_SHAKEN_0:
    case GATE_WAITS:
    case GATE_SHUT:
        break;
    }
    return SASL_WAY_OUT;
}

/* ---- the mechanism ---- */

bool sasl_rules_offer(const struct sasl_rules *rules, enum sasl_mechanism mechanism)
{
    for (int i = 0; i < rules->count; i++) {
        if (rules->mechanisms[i] == mechanism) {
            return true;
        }
    }
    return false;
}

enum err sasl_gate_handshake(struct sasl_gate *gate, int16_t version, struct slice mechanism,
                             const uint8_t random[SASL_RANDOM_BYTES])
{
    enum sasl_mechanism wanted;
    if (!sasl_mechanism_parse(mechanism, &wanted) || !sasl_rules_offer(gate->rules, wanted)) {
        gate->state = GATE_SHUT;
        return ERR_UNSUPPORTED_SASL_MECHANISM;
    }
    const struct sasl_directory *directory = &gate->rules->directory;
    if (directory->is_loaded != NULL && !directory->is_loaded(directory->arg, wanted)) {
        gate->state = GATE_SHUT; /* KAFKA-6772: good passwords would be refused */
        return ERR_BUSY;
    }
    /* As in Kafka, who changes the mechanism learns it from the end that his next frame gets. */
    bool changes = gate->state == GATE_OPEN && wanted != gate->mechanism;
    gate->state = changes ? GATE_SHUT : version == 0 ? GATE_SHAKEN_0 : GATE_SHAKEN;
    gate->mechanism = wanted;
    gate->server = sasl_server_new(wanted, &gate->rules->directory, random);
    return ERR_NONE;
}

void sasl_gate_see_frame(struct sasl_gate *gate, struct slice frame)
{
    enum { GSSAPI_TOKEN_TAG = 0x60 }; /* RFC 2743, 3.1; no API key begins with it */
    static const uint8_t no_nonce[SASL_RANDOM_BYTES];
    if (!gate->has_seen_frame && frame.len > 0 && frame.data[0] == GSSAPI_TOKEN_TAG) {
        /* A failure shuts the gate, so that the frame closes the connection. */
        (void)!sasl_gate_handshake(gate, 0, slice_str("GSSAPI"), no_nonce);
    }
    gate->has_seen_frame = true;
}

/* ---- the exchange ---- */

static struct sasl_gate_answer refuse(struct sasl_gate *gate, struct slice message,
                                      const char *cause)
{
    gate->state = GATE_SHUT;
    return (struct sasl_gate_answer){
        .error = ERR_SASL_AUTHENTICATION_FAILED, .message = message, .cause = cause};
}

/* What has expired by now has no time left, which is not the same as to last for ever. */
static int64_t begin_session(struct sasl_gate *gate, const struct sasl_identity *who,
                             struct sasl_moment now)
{
    int64_t reauth_ms = gate->rules->reauth_ms[gate->mechanism];
    int64_t left_ms = reauth_ms > 0 ? reauth_ms : INT64_MAX;
    if (who->expires_ms > 0) {
        left_ms = min_i64(left_ms, max_i64(0, who->expires_ms - now.wall_ms));
    }
    gate->ends = left_ms != INT64_MAX;
    gate->begun_ms = now.now_ms;
    gate->ends_ms = gate->ends ? now.now_ms + min_i64(left_ms, INT64_MAX - now.now_ms) : 0;
    if (!gate->ends && who->by_check && gate->rules->advised_ms > 0) {
        gate->ends = true;
        gate->ends_ms = INT64_MAX;
        return gate->rules->advised_ms;
    }
    return gate->ends ? left_ms : 0;
}

static struct sasl_gate_answer finish(struct sasl_gate *gate, struct sasl_moment now)
{
    const struct sasl_identity *who = sasl_server_identity(gate->server);
    if (gate->principal != NULL && !slice_eq_str(who->principal, gate->principal)) {
        return refuse(gate, slice_str("Cannot change principals during re-authentication"),
                      "re-authenticates as another principal");
    }
    int64_t lifetime_ms = begin_session(gate, who, now);
    mem_free(gate->principal);
    gate->principal = slice_dup_str(who->principal);
    gate->by_token = who->by_token;
    mem_free(gate->token_id);
    gate->token_id = who->by_token ? slice_dup_str(who->token_id) : NULL;
    gate->state = GATE_OPEN;
    sasl_server_free(gate->server);
    gate->server = NULL;
    return (struct sasl_gate_answer){.lifetime_ms = lifetime_ms};
}

static struct sasl_gate_answer answer(struct sasl_gate *gate, enum sasl_status status,
                                      struct sasl_moment now)
{
    switch (status) {
    case SASL_GOES_ON:
        break;
    case SASL_DONE:
        return finish(gate, now);
    case SASL_REFUSED:
        return refuse(gate, sasl_server_message(gate->server), sasl_server_cause(gate->server));
    }
    return (struct sasl_gate_answer){0};
}

struct sasl_gate_answer sasl_gate_authenticate(struct sasl_gate *gate, struct slice from_client,
                                               struct sasl_moment now, struct buf *token)
{
    ASSERT(gate->server != NULL);
    return answer(gate, sasl_server_step(gate->server, from_client, now.wall_ms, token), now);
}

struct sasl_server *sasl_gate_lend(struct sasl_gate *gate)
{
    struct sasl_server *server = gate->server;
    ASSERT(server != NULL);
    gate->server = NULL;
    gate->before = gate->state;
    gate->state = GATE_WAITS;
    return server;
}

struct sasl_gate_answer sasl_gate_take_back(struct sasl_gate *gate, struct sasl_server *server,
                                            enum sasl_status status, struct sasl_moment now)
{
    ASSERT(gate->state == GATE_WAITS);
    gate->state = gate->before;
    gate->server = server;
    return answer(gate, status, now);
}
