/* PLAIN, SCRAM and OAUTHBEARER as clients speak them, and where GSSAPI is; see client.h. */
#include "security/sasl/client.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"
#include "base/text.h"
#include "security/sasl/gssapi_client.h"
#include "security/sasl/scram.h"
#include "security/sasl/secret.h"

struct sasl_client {
    const struct sasl_login *login;
    int steps; /* messages sent */
    char nonce[SCRAM_NONCE_CHARS + 1];
    struct buf first;           /* client-first without its header */
    struct scram_key signature; /* what the server must prove */
    const char *problem;
    char refusal[96];             /* the text of a problem with OpenSSL */
    struct gssapi_client *gssapi; /* or NULL */
};

/* ---- life ---- */

struct sasl_client *sasl_client_new(const struct sasl_login *login, const char *host,
                                    const uint8_t random[SASL_RANDOM_BYTES])
{
    struct sasl_client *client = MEM_NEW(struct sasl_client);
    client->login = login;
    scram_text(random, client->nonce);
    client->gssapi = login->mechanism == SASL_GSSAPI ? gssapi_client_new(login, host) : NULL;
    return client;
}

void sasl_client_free(struct sasl_client *client)
{
    if (client != NULL) {
        buf_fini(&client->first);
        gssapi_client_free(client->gssapi);
        secret_wipe(client, sizeof *client);
        mem_free(client);
    }
}

static enum sasl_status refuse(struct sasl_client *client, const char *problem)
{
    client->problem = problem;
    return SASL_REFUSED;
}

const char *sasl_client_problem(const struct sasl_client *client)
{
    return client->problem;
}

/* ---- one message, one answer ---- */

static enum sasl_status plain_step(struct sasl_client *client, struct buf *token)
{
    if (client->steps > 0) {
        return SASL_DONE;
    }
    buf_put_u8(token, 0);
    buf_put_str(token, client->login->user);
    buf_put_u8(token, 0);
    buf_put_str(token, client->login->password);
    return SASL_GOES_ON;
}

static enum sasl_status bearer_step(struct sasl_client *client, struct slice answer,
                                    struct buf *token)
{
    if (client->steps > 0 && answer.len == 0) {
        return SASL_DONE;
    }
    if (client->steps > 0) { /* it says why, and wants to hear that we know */
        client->problem = "the server does not accept the token";
        buf_put_u8(token, 1);
        return client->steps == 1 ? SASL_GOES_ON : SASL_REFUSED;
    }
    buf_put_str(token, "n,,\1auth=Bearer ");
    buf_put_str(token, client->login->password);
    buf_put_str(token, client->login->extensions == NULL ? "" : client->login->extensions);
    buf_put_str(token, "\1\1");
    return SASL_GOES_ON;
}

/* ---- SCRAM ---- */

static void scram_begin(struct sasl_client *client, struct buf *token)
{
    struct buf *first = &client->first;
    buf_put_str(first, "n=");
    scram_put_name(first, slice_str(client->login->user));
    buf_printf(first, ",r=%s", client->nonce);
    if (client->login->token_auth) {
        buf_put_str(first, ",tokenauth=true");
    }
    buf_put_str(token, "n,,");
    buf_put_slice(token, buf_slice(first));
}

struct scram_challenge {
    struct slice nonce;
    struct slice salt;
    int32_t iterations;
};

/* `salt` holds the bytes that `out` points to. */
static const char *take_challenge(const struct sasl_client *client, struct slice answer,
                                  struct buf *salt, struct scram_challenge *out)
{
    struct slice rest = answer;
    struct slice encoded;
    struct slice number;
    size_t ours = SCRAM_NONCE_CHARS;
    if (!scram_take(&rest, 'r', &out->nonce) || !scram_take(&rest, 's', &encoded) ||
        !scram_take(&rest, 'i', &number) || number.len > 9 || !text_take_base64(encoded, salt)) {
        return "the server's first SCRAM message is malformed";
    }
    if (out->nonce.len <= ours || memcmp(out->nonce.data, client->nonce, ours) != 0) {
        return "the server's nonce does not begin with ours";
    }
    char digits[10] = {0};
    memcpy(digits, number.data, number.len);
    out->iterations = (int32_t)strtol(digits, NULL, 10);
    out->salt = buf_slice(salt);
    /* Fewer would give the password away to whoever plays the server, more would keep us busy. */
    if (out->iterations < SCRAM_ITERATIONS_MIN || out->iterations > SCRAM_ITERATIONS_MAX) {
        return "the server asks for a number of iterations that is not safe";
    }
    return NULL;
}

/* Returns NULL, or the problem. */
static const char *scram_prove(struct sasl_client *client, struct slice answer,
                               const struct scram_challenge *challenge, struct buf *token)
{
    enum sasl_mechanism mechanism = client->login->mechanism;
    struct scram_key salted;
    struct scram_key proof;
    struct scram_key signature;
    struct scram_credential keys;
    struct buf said = {0};
    const char *refusal = scram_salt_password(mechanism, slice_str(client->login->password),
                                              challenge->salt, challenge->iterations, &salted);
    if (refusal != NULL) {
        snprintf(client->refusal, sizeof client->refusal, "OpenSSL refuses SCRAM: %s", refusal);
        return client->refusal;
    }
    scram_derive(mechanism, &salted, &keys);
    buf_printf(token, "c=biws,r=%.*s", SLICE_ARG(challenge->nonce));
    buf_put_slice(&said, buf_slice(&client->first));
    buf_put_u8(&said, ',');
    buf_put_slice(&said, answer);
    buf_put_u8(&said, ',');
    buf_put_slice(&said, buf_slice(token));
    scram_hmac(mechanism, scram_key_slice(&salted), slice_str("Client Key"), &proof);
    scram_hmac(mechanism, scram_key_slice(&keys.stored_key), buf_slice(&said), &signature);
    scram_hmac(mechanism, scram_key_slice(&keys.server_key), buf_slice(&said), &client->signature);
    scram_xor(&proof, &signature);
    buf_put_str(token, ",p=");
    text_put_base64(token, scram_key_slice(&proof));
    secret_wipe(&salted, sizeof salted);
    buf_fini(&said);
    return NULL;
}

static enum sasl_status scram_check(struct sasl_client *client, struct slice answer)
{
    struct slice rest = answer;
    struct slice encoded;
    struct buf signature = {0};
    bool proved = scram_take(&rest, 'v', &encoded) && text_take_base64(encoded, &signature) &&
                  secret_eq(buf_slice(&signature), scram_key_slice(&client->signature));
    buf_fini(&signature);
    return proved ? SASL_DONE
                  : refuse(client, "the server does not prove that it knows the password");
}

static enum sasl_status scram_step(struct sasl_client *client, struct slice answer,
                                   struct buf *token)
{
    if (client->steps == 0) {
        scram_begin(client, token);
        return SASL_GOES_ON;
    }
    if (client->steps > 1) {
        return scram_check(client, answer);
    }
    struct buf salt = {0};
    struct scram_challenge challenge;
    const char *problem = take_challenge(client, answer, &salt, &challenge);
    if (problem == NULL) {
        problem = scram_prove(client, answer, &challenge, token);
    }
    buf_fini(&salt);
    return problem == NULL ? SASL_GOES_ON : refuse(client, problem);
}

enum sasl_status sasl_client_step(struct sasl_client *client, struct slice answer,
                                  struct buf *token)
{
    enum sasl_status status = SASL_REFUSED;
    switch (client->login->mechanism) {
    case SASL_PLAIN:
        status = plain_step(client, token);
        break;
    case SASL_SCRAM_SHA_256:
    case SASL_SCRAM_SHA_512:
        status = scram_step(client, answer, token);
        break;
    case SASL_OAUTHBEARER:
        status = bearer_step(client, answer, token);
        break;
    case SASL_GSSAPI:
        status = gssapi_client_step(client->gssapi, answer, token);
        client->problem = gssapi_client_problem(client->gssapi);
        break;
    case SASL_MECHANISMS:
        UNREACHABLE();
    }
    client->steps++;
    return status;
}
