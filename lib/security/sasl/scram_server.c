/* SCRAM (RFC 5802), the server's end.
 *
 *     client  n,[a=user],n=user,r=CNONCE[,tokenauth=true]
 *     server  r=CNONCE SNONCE,s=SALT,i=ITERATIONS
 *     client  c=biws,r=CNONCE SNONCE,p=PROOF
 *     server  v=SIGNATURE
 *
 * The nonces of the second message must be those that were sent, all of them (CVE-2024-56128).
 * librdkafka before 2.6.1, which Debian 12 has, puts its own before them once more; that form is
 * taken too, as the server's part is checked in full in both. */
#include "base/text.h"
#include "security/sasl/secret.h"
#include "security/sasl/server_private.h"

/* ---- the first message ---- */

/* "n,[a=user]," and what follows it. Channel binding is refused: there is none to check. */
static bool take_header(struct slice token, struct slice *header, struct slice *authzid,
                        struct slice *rest)
{
    struct slice left = token;
    *authzid = SLICE_NULL;
    if (left.len < 3 || memcmp(left.data, "n,", 2) != 0) {
        return false;
    }
    left = slice_of(left.data + 2, left.len - 2);
    if (left.data[0] == ',') {
        left = slice_of(left.data + 1, left.len - 1);
    } else if (!scram_take(&left, 'a', authzid)) {
        return false;
    }
    *header = slice_of(token.data, token.len - left.len);
    *rest = left;
    return true;
}

/* A name as it was before it was written into the message. */
static bool plain_name(struct sasl_server *server, struct slice written, struct slice *out)
{
    struct buf name = {0};
    bool good = scram_take_name(written, &name) && text_is_utf8(buf_slice(&name));
    *out = arena_take(&server->arena, &name);
    return good;
}

/* Extensions: letters, "=", value; Kafka's clients send tokenauth=true. */
static bool wants_token(struct slice extensions)
{
    for (struct slice item; text_item(&extensions, ',', &item);) {
        if (slice_eq_str(item, "tokenauth=true")) {
            return true;
        }
    }
    return false;
}

/* ---- whose keys ---- */

static void find_token(struct sasl_server *server, struct slice id, int64_t now_ms)
{
    const struct sasl_directory *directory = server->directory;
    struct scram_server *scram = &server->scram;
    struct sasl_token token;
    scram->unknown = "unknown delegation token";
    if (directory->token == NULL ||
        !directory->token(directory->arg, server->mechanism, id, &token)) {
        return;
    }
    if (token.expires_ms <= now_ms) {
        scram->unknown = "the delegation token has expired";
        return;
    }
    scram->credential = token.credential;
    scram->credential.salt = arena_dup(&server->arena, token.credential.salt);
    scram->known = true;
    server->identity = (struct sasl_identity){
        .principal = arena_dup(&server->arena, token.owner),
        .expires_ms = token.expires_ms,
        .by_token = true,
        .token_id = arena_dup(&server->arena, id),
    };
}

static void find_user(struct sasl_server *server, struct slice user)
{
    const struct sasl_directory *directory = server->directory;
    struct scram_server *scram = &server->scram;
    scram->unknown = "unknown user";
    scram->known = directory->scram != NULL &&
                   directory->scram(directory->arg, server->mechanism, user, &scram->credential);
    if (scram->known) {
        scram->credential.salt = arena_dup(&server->arena, scram->credential.salt);
        (void)sasl_accept(server, user); /* as far as it is proved later */
    }
}

/* The same salt for the same name at any time and node, as if there were such a user. */
static bool play_user(struct sasl_server *server, struct slice name, bool is_token)
{
    const struct sasl_directory *directory = server->directory;
    int32_t iterations = SCRAM_ITERATIONS_MIN;
    struct slice key = directory->decoy_key == NULL
                           ? SLICE_NULL
                           : directory->decoy_key(directory->arg, &iterations);
    if (slice_is_null(key)) {
        return false;
    }
    struct scram_key made;
    char salt[SCRAM_NONCE_CHARS + 1];
    scram_hmac(server->mechanism, key, name, &made);
    scram_text(made.bytes, salt);
    server->scram.credential = (struct scram_credential){
        .salt = arena_dup(&server->arena, slice_str(salt)),
        .stored_key = made, /* nothing hashes to it that anybody could find */
        .server_key = made,
        .iterations = is_token ? SCRAM_ITERATIONS_MIN : iterations, /* as token.c has it */
    };
    return true;
}

/* ---- the steps ---- */

static void put_challenge(struct sasl_server *server, struct buf *answer)
{
    struct scram_server *scram = &server->scram;
    size_t from = answer->len;
    buf_put_str(answer, "r=");
    buf_put_slice(answer, scram->nonces);
    buf_put_str(answer, ",s=");
    text_put_base64(answer, scram->credential.salt);
    buf_printf(answer, ",i=%" PRId32, scram->credential.iterations);
    scram->reply = arena_dup(&server->arena, slice_of(answer->data + from, answer->len - from));
}

static enum sasl_status challenge(struct sasl_server *server, struct slice token, int64_t now_ms,
                                  struct buf *answer)
{
    struct scram_server *scram = &server->scram;
    struct slice authzid;
    struct slice rest;
    struct slice written;
    struct slice nonce;
    token = arena_dup(&server->arena, token);
    if (!take_header(token, &scram->header, &authzid, &scram->first)) {
        return sasl_refuse(
            server,
            "invalid GS2 header in SCRAM's first message; channel binding is not supported");
    }
    rest = scram->first;
    if (!scram_take(&rest, 'n', &written) || !scram_take(&rest, 'r', &nonce) || nonce.len == 0) {
        return sasl_refuse(server, "the first message has no name or no nonce");
    }
    struct slice user;
    struct slice asked;
    if (!plain_name(server, written, &user) ||
        (!slice_is_null(authzid) && !plain_name(server, authzid, &asked))) {
        return sasl_refuse(server, "the name is not written as it should be");
    }
    if (!slice_is_null(authzid) && !slice_eq(asked, user)) {
        return sasl_refuse(server, "the authorization id differs from the authenticated user");
    }
    bool is_token = wants_token(rest);
    if (is_token) {
        find_token(server, user, now_ms);
    } else {
        find_user(server, user);
    }
    if (!scram->known && !play_user(server, user, is_token)) {
        return sasl_refuse(server, scram->unknown);
    }
    scram->client_nonce = nonce;
    scram->nonces =
        slice_str(arena_printf(&server->arena, "%.*s%s", SLICE_ARG(nonce), scram->nonce));
    scram->challenged = true;
    put_challenge(server, answer);
    return SASL_GOES_ON;
}

/* Is it both nonces, or the client's and then both? */
static bool is_our_nonce(const struct scram_server *scram, struct slice nonce)
{
    struct slice client = scram->client_nonce;
    if (slice_eq(nonce, scram->nonces)) {
        return true;
    }
    return nonce.len == client.len + scram->nonces.len &&
           memcmp(nonce.data, client.data, client.len) == 0 &&
           memcmp(nonce.data + client.len, scram->nonces.data, scram->nonces.len) == 0;
}

/* What both proofs are made of: all that was said but for the proof itself. */
static void put_said(const struct scram_server *scram, struct slice without_proof, struct buf *out)
{
    buf_put_slice(out, scram->first);
    buf_put_u8(out, ',');
    buf_put_slice(out, scram->reply);
    buf_put_u8(out, ',');
    buf_put_slice(out, without_proof);
}

/* Returns NULL if the client has the salted password, else the cause for the log. */
static const char *check_proof(struct sasl_server *server, struct slice said, struct slice proof)
{
    const struct scram_key *stored_key = &server->scram.credential.stored_key;
    struct scram_key client_key;
    struct scram_key signature;
    struct scram_key hashed;
    if (proof.len != scram_key_len(server->mechanism) || !scram_key_set(&client_key, proof)) {
        return "wrong password";
    }
    const char *refusal =
        scram_hmac(server->mechanism, scram_key_slice(stored_key), said, &signature);
    scram_xor(&client_key, &signature);
    scram_hash(server->mechanism, scram_key_slice(&client_key), &hashed);
    secret_wipe(&client_key, sizeof client_key);
    if (refusal != NULL) {
        return arena_printf(&server->arena, "OpenSSL refuses SCRAM: %s", refusal);
    }
    return secret_eq(scram_key_slice(&hashed), scram_key_slice(stored_key)) ? NULL
                                                                            : "wrong password";
}

static void put_signature(const struct sasl_server *server, struct slice said, struct buf *answer)
{
    struct scram_key signature;
    scram_hmac(server->mechanism, scram_key_slice(&server->scram.credential.server_key), said,
               &signature);
    buf_put_str(answer, "v=");
    text_put_base64(answer, scram_key_slice(&signature));
}

/* The last message without its proof, and the proof. False: it does not end with one. */
static bool take_proof(struct slice token, struct slice *without_proof, struct buf *proof)
{
    struct slice text;
    return text_split_at(token, slice_str(",p="), without_proof, &text) &&
           text_take_base64(text, proof);
}

/* "c=biws,r=NONCES": the header of the first message, and the nonces. */
static const char *check_last(const struct scram_server *scram, struct slice without_proof)
{
    struct slice rest = without_proof;
    struct slice binding;
    struct slice nonce;
    struct buf header = {0};
    bool same = scram_take(&rest, 'c', &binding) && text_take_base64(binding, &header) &&
                slice_eq(buf_slice(&header), scram->header);
    buf_fini(&header);
    if (!same) {
        return "the header of the last message is not that of the first";
    }
    return scram_take(&rest, 'r', &nonce) && is_our_nonce(scram, nonce)
               ? NULL
               : "the nonce is not the one that was sent";
}

static enum sasl_status prove(struct sasl_server *server, struct slice token, struct buf *answer)
{
    struct scram_server *scram = &server->scram;
    struct slice without_proof;
    struct buf proof = {0};
    struct buf said = {0};
    const char *problem = take_proof(token, &without_proof, &proof)
                              ? check_last(scram, without_proof)
                              : "the last message does not end with a proof";
    if (problem == NULL) {
        put_said(scram, without_proof, &said);
        problem = check_proof(server, buf_slice(&said), buf_slice(&proof));
        problem = scram->known ? problem : scram->unknown;
    }
    if (problem == NULL) {
        put_signature(server, buf_slice(&said), answer);
    }
    buf_fini(&proof);
    buf_fini(&said);
    return problem == NULL ? SASL_DONE : sasl_refuse(server, problem);
}

enum sasl_status sasl_scram_step(struct sasl_server *server, struct slice token, int64_t now_ms,
                                 struct buf *answer)
{
    return server->scram.challenged ? prove(server, token, answer)
                                    : challenge(server, token, now_ms, answer);
}
