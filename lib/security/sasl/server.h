/* The server's end of a login: one exchange of one mechanism.
 *
 *     s = sasl_server_new(mechanism, directory, random);
 *     status = sasl_server_step(s, token, now_ms, &answer);     until it does not go on
 *     who = sasl_server_identity(s);                            when it is done
 *
 * Whom it knows is behind `struct sasl_directory`. All it returns is borrowed until the step ends.
 */
#ifndef SECURITY_SASL_SERVER_H
#define SECURITY_SASL_SERVER_H

#include "base/arena.h"
#include "base/err.h"
#include "base/list.h"
#include "security/sasl/scram.h"

/* Who has logged in. */
struct sasl_identity {
    struct slice principal; /* "User:alice" */
    int64_t expires_ms;     /* the proof is good until then, since 1970; 0: for ever */
    bool by_token;          /* a delegation token: may not ask for others */
    bool by_check;          /* a password that an external service checks */
    struct slice token_id;  /* of that token */
};

/* A delegation token as a login sees it. */
struct sasl_token {
    struct slice owner; /* "User:alice" */
    struct scram_credential credential;
    int64_t expires_ms;
};

/* What was found about a token of OAUTHBEARER; texts are constant or in the arena. */
struct sasl_bearer {
    struct sasl_identity who; /* if it is good */
    const char *why;          /* it is not, for the log; NULL: it is good */
    struct slice unknown_key; /* it names a key that is not known, or not yet; else null */
};

/* A password of PLAIN that an external service checks. */
struct sasl_check {
    struct slice user; /* both are borrowed until the check has begun, and are not empty */
    struct slice password;
    struct list node; /* in a list of the directory; a check that is cancelled leaves it */
};

/* `result`: NONE, SASL_AUTHENTICATION_FAILED, or BUSY if the service has not decided. */
void sasl_check_complete(struct sasl_check *check, enum err result, struct slice cause);

struct kerberos;

/* What a listener knows of its users. A member may be NULL: nobody is known that way. */
struct sasl_directory {
    void *arg;

    /* Is it known yet who may log in by that mechanism? Until then those who come are not refused
     * but closed on, and try again. NULL: yes. */
    bool (*is_loaded)(void *arg, enum sasl_mechanism mechanism);

    /* The password of that user of PLAIN; null: there is no such user. */
    struct slice (*password)(void *arg, struct slice user);

    /* For the other users of PLAIN. It calls sasl_check_complete(), at once or later. */
    void (*begin_check)(void *arg, struct sasl_check *check);

    bool (*scram)(void *arg, enum sasl_mechanism mechanism, struct slice user,
                  struct scram_credential *out);

    /* A key that no client knows and that is the same on all nodes: unknown users of SCRAM are
     * given a salt made of it, so that nobody learns who exists, and the iterations that others
     * have. Null: they are refused at once. */
    struct slice (*decoy_key)(void *arg, int32_t *iterations);

    bool (*token)(void *arg, enum sasl_mechanism mechanism, struct slice id,
                  struct sasl_token *out);

    /* The keys for tickets of GSSAPI. */
    struct kerberos *(*kerberos)(void *arg);

    void (*bearer)(void *arg, struct slice token, int64_t now_ms, struct arena *arena,
                   struct sasl_bearer *out);
};

struct sasl_server;

/* `directory` is borrowed for its life, and asked on the thread that made the server; of mechanisms
 * that may wait it is asked here alone. */
struct sasl_server *sasl_server_new(enum sasl_mechanism mechanism,
                                    const struct sasl_directory *directory,
                                    const uint8_t random[SASL_RANDOM_BYTES]);

/* NULL is allowed. */
void sasl_server_free(struct sasl_server *server);

/* Takes what the client has sent and appends what it is to get. `now_ms` is since 1970. */
enum sasl_status sasl_server_step(struct sasl_server *server, struct slice token, int64_t now_ms,
                                  struct buf *answer) MUST_USE;

/* Whether this token is for sasl_server_check() in place of sasl_server_step(). */
bool sasl_server_needs_check(const struct sasl_server *server, struct slice token);

/* Calls `done` with the result of sasl_check_complete(), perhaps before it returns. NONE stands for
 * SASL_DONE, and a failure for SASL_REFUSED. Freeing the server cancels it. */
void sasl_server_check(struct sasl_server *server, struct slice token,
                       void (*done)(void *arg, enum err result), void *arg);

/* Accepts the user of a check that is pending, or has ended with BUSY. `done` is not called. */
void sasl_server_waive_check(struct sasl_server *server);

/* Proved after SASL_DONE; before, SCRAM has the known user or token that was named. Borrowed from
 * the server. */
const struct sasl_identity *sasl_server_identity(const struct sasl_server *server);

/* After SASL_REFUSED: a sentence for the client, which says nothing of the cause, and the cause for
 * the log. Borrowed from the server. */
struct slice sasl_server_message(const struct sasl_server *server);
const char *sasl_server_cause(const struct sasl_server *server);

#endif
