/* The gate of a listener with SASL: what a connection may say until it is logged in, and when it
 * has to do so again. Each connection has one. The gate decides; net/server/sasl.c reads and
 * answers.
 *
 * The rules, one a row; tests/unit/security/sasl/test_gate.c goes by them:
 *
 *     state                the client sends                  what becomes of it
 *     -----                ----------------                  ------------------
 *     start                ApiVersions                       answered
 *                          ApiVersions, unknown version      error 35 in version 0; ask again
 *                          ApiVersions once more             closed
 *                          SaslHandshake, mechanism offered  0 and all mechanisms
 *                          SaslHandshake, another one        33 and all mechanisms, late; closed
 *                          a GSSAPI token as first frame     as after handshake v0, if offered
 *                          anything else                     closed; its body is not looked at
 *     handshake v1 done    SaslAuthenticate                  0 and the mechanism's answer
 *                          SaslAuthenticate, refused         58 and a sentence, late; closed
 *                          anything else                     closed
 *     handshake v0 done    frames without a header           the same without headers
 *                          the last token of GSSAPI          no response
 *                          one that is refused               closed, late
 *     logged in            SaslHandshake                     34; or a new login, see below
 *                          SaslAuthenticate                  34
 *                          anything else                     handled
 *
 * `late` is after connection.failed.authentication.delay.ms, during which nothing is read: both the
 * answer and the end wait for it, so that guessing takes time.
 *
 * Sessions. A login is good for connections.max.reauth.ms, and no longer than what proved it. The
 * client is told how long. When that is over the next request closes the connection, whatever the
 * client was told or understood, unless it is a SaslHandshake. This begins a new login on the same
 * connection, before the end or after it, once a second at most: by the same mechanism, as the same
 * principal. Where logins last for ever there are no new ones.
 *
 * An advised lifetime is told in the same way, but only a refusal ends its session: no version
 * shows whether a client can authenticate again, and one that is disconnected may lose records.
 *
 * Memory. Until it is logged in, a frame may have sasl.server.max.receive.size bytes. */
#ifndef SECURITY_SASL_GATE_H
#define SECURITY_SASL_GATE_H

#include "base/err.h"
#include "security/sasl/server.h"

/* What a listener's settings say; shared by its gates. */
struct sasl_rules {
    struct sasl_directory directory;
    enum sasl_mechanism mechanisms[SASL_MECHANISMS]; /* offered, in the order of the setting */
    int count;
    int64_t reauth_ms[SASL_MECHANISMS]; /* by mechanism: a login is good for so long; 0: for ever */
    int64_t advised_ms; /* for a checked password in place of "for ever", not enforced; 0: none */
};

bool sasl_rules_offer(const struct sasl_rules *rules, enum sasl_mechanism mechanism);

enum sasl_gate_state {
    GATE_START,
    GATE_ASKED,    /* ApiVersions has been answered */
    GATE_SHAKEN,   /* the mechanism is chosen, tokens come in SaslAuthenticate */
    GATE_SHAKEN_0, /* … they come bare */
    GATE_WAITS,    /* for a thread that takes a step of the exchange */
    GATE_OPEN,     /* logged in */
    GATE_SHUT      /* refused */
};

struct sasl_gate {
    const struct sasl_rules *rules;
    enum sasl_gate_state state;
    enum sasl_mechanism mechanism; /* once it is chosen */
    struct sasl_server *server;    /* the exchange under way, or NULL */
    enum sasl_gate_state before;   /* GATE_WAITS: */
    char *principal;               /* "User:alice"; NULL: nobody has logged in yet */
    char *token_id;                /* with by_token */
    bool has_seen_frame;
    bool by_token;    /* with a delegation token */
    bool ends;        /* the session does, at ends_ms */
    int64_t ends_ms;  /* by the clock of now_ms */
    int64_t begun_ms; /* the last login ended then */
};

/* The same moment twice: since some start, for sessions, and since 1970, for what expires. */
struct sasl_moment {
    int64_t now_ms;
    int64_t wall_ms;
};

/* `rules` are borrowed for its life. */
void sasl_gate_init(struct sasl_gate *gate, const struct sasl_rules *rules);
void sasl_gate_fini(struct sasl_gate *gate);

static inline bool sasl_gate_is_open(const struct sasl_gate *gate)
{
    return gate->state == GATE_OPEN;
}

/* Whom the exchange under way has named, else who has authenticated, without `expires_ms`. The
 * principal is null if there is neither. Borrowed until the next step. */
struct sasl_identity sasl_gate_identity(const struct sasl_gate *gate);

/* Must see each frame before sasl_gate_takes_bare(). Clients of Kafka 0.9, and Sarama before
 * 1.46.1, begin Kerberos without a handshake. */
void sasl_gate_see_frame(struct sasl_gate *gate, struct slice frame);

/* Is the next frame a bare token? */
static inline bool sasl_gate_takes_bare(const struct sasl_gate *gate)
{
    return gate->state == GATE_SHAKEN_0;
}

enum sasl_way {
    SASL_WAY_ON,           /* to its handler */
    SASL_WAY_HANDSHAKE,    /* to sasl_gate_handshake() */
    SASL_WAY_AUTHENTICATE, /* to sasl_gate_authenticate() */
    SASL_WAY_TOO_LATE,     /* ApiVersions gets ILLEGAL_SASL_STATE, and the connection is closed */
    SASL_WAY_OUT           /* the connection is closed without an answer */
};

/* Where a request goes of which only the header has been read. `supported`: we have that version
 * of the API. */
enum sasl_way sasl_gate_way(struct sasl_gate *gate, int16_t api_key, bool supported,
                            int64_t now_ms) MUST_USE;

/* Returns ERR_NONE, or ERR_UNSUPPORTED_SASL_MECHANISM: the answer is late and the last one; or
 * ERR_BUSY: nobody is known yet, and the connection is closed without an answer. */
enum err sasl_gate_handshake(struct sasl_gate *gate, int16_t version, struct slice mechanism,
                             const uint8_t random[SASL_RANDOM_BYTES]) MUST_USE;

struct sasl_gate_answer {
    enum err error;       /* SASL_AUTHENTICATION_FAILED: late, and the last one */
    struct slice message; /* with an error; borrowed from the gate */
    int64_t lifetime_ms;  /* of the session that has begun; 0: for ever, or none has */
    const char *cause;    /* of an error, for the log */
};

/* Takes a token, from a SaslAuthenticate or bare, and appends the mechanism's answer to `token`. */
struct sasl_gate_answer sasl_gate_authenticate(struct sasl_gate *gate, struct slice from_client,
                                               struct sasl_moment now, struct buf *token) MUST_USE;

/* The same in three parts, where sasl_mechanism_may_wait(gate->mechanism): the exchange is lent,
 * any thread takes the step with sasl_server_step(), and its outcome is told. Meanwhile whatever
 * the client says closes the connection. Who cannot give it back frees it. */
struct sasl_server *sasl_gate_lend(struct sasl_gate *gate);
struct sasl_gate_answer sasl_gate_take_back(struct sasl_gate *gate, struct sasl_server *server,
                                            enum sasl_status status,
                                            struct sasl_moment now) MUST_USE;

#endif
