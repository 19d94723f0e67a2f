/* OAUTHBEARER (RFC 7628), the server's end:
 *
 *     client  n,[a=name],^Aauth=Bearer TOKEN^A[key=value^A]...^A      ^A is the byte 1
 *     server  nothing: good; else {"status":"invalid_token"}, the client answers ^A and is refused
 *
 * Extensions, the further keys, must have the right form and are not used. */
#include "base/text.h"
#include "security/sasl/server_private.h"

enum { SEPARATOR = 1 };

struct bearer_message {
    struct slice authzid; /* null: none */
    struct slice token;
};

/* Up to the next separator, which must be there. */
static bool take_pair(struct slice *rest, struct slice *pair)
{
    struct slice after;
    bool has_end = text_split(*rest, SEPARATOR, pair, &after);
    *rest = has_end ? after : *rest;
    return has_end;
}

static bool is_letter(uint8_t c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
}

static bool is_printable(uint8_t c)
{
    return (c >= 0x20 && c <= 0x7e) || c == '\t' || c == '\r' || c == '\n';
}

static bool split_pair(struct slice pair, struct slice *key, struct slice *value)
{
    size_t at = 0;
    while (at < pair.len && is_letter(pair.data[at])) {
        at++;
    }
    if (at == 0 || at == pair.len || pair.data[at] != '=') {
        return false;
    }
    *key = slice_of(pair.data, at);
    *value = slice_of(pair.data + at + 1, pair.len - at - 1);
    for (size_t i = 0; i < value->len; i++) {
        if (!is_printable(value->data[i])) {
            return false;
        }
    }
    return true;
}

/* "Bearer TOKEN", the word in any case. */
static bool take_token(struct slice value, struct slice *token)
{
    static const char word[] = "bearer ";
    size_t len = strlen(word);
    if (value.len <= len || strncasecmp((const char *)value.data, word, len) != 0) {
        return false;
    }
    while (len < value.len && value.data[len] == ' ') {
        len++;
    }
    *token = slice_of(value.data + len, value.len - len);
    return token->len > 0;
}

/* "n,[a=name]," */
static bool take_header(struct slice *rest, struct bearer_message *out)
{
    struct slice header;
    if (!take_pair(rest, &header) || header.len < 3 || memcmp(header.data, "n,", 2) != 0 ||
        header.data[header.len - 1] != ',') {
        return false;
    }
    struct slice name = slice_of(header.data + 2, header.len - 3);
    out->authzid = SLICE_NULL;
    return name.len == 0 || scram_take(&name, 'a', &out->authzid);
}

static bool parse(struct slice text, struct bearer_message *out)
{
    struct slice rest = text;
    struct slice pair;
    struct slice key;
    struct slice value;
    *out = (struct bearer_message){.token = SLICE_NULL};
    if (!take_header(&rest, out)) {
        return false;
    }
    while (take_pair(&rest, &pair)) {
        if (pair.len == 0) {
            return rest.len == 0 && !slice_is_null(out->token);
        }
        if (!split_pair(pair, &key, &value)) {
            return false;
        }
        if (slice_eq_str(key, "auth") &&
            (!slice_is_null(out->token) || !take_token(value, &out->token))) {
            return false;
        }
    }
    return false;
}

/* The client hears it in two steps, as its mechanism wants it. */
static enum sasl_status tell(struct sasl_server *server, const char *cause, struct buf *answer)
{
    server->message = slice_str("{\"status\":\"invalid_token\"}");
    server->told = true;
    server->cause = cause;
    buf_put_slice(answer, server->message);
    return SASL_GOES_ON;
}

enum sasl_status sasl_bearer_step(struct sasl_server *server, struct slice token, int64_t now_ms,
                                  struct buf *answer)
{
    const struct sasl_directory *directory = server->directory;
    struct bearer_message message;
    struct sasl_bearer found = {.why = "no OAUTHBEARER token validation is configured"};
    if (server->told) {
        return sasl_refuse(server, server->cause);
    }
    if (!parse(token, &message)) {
        return sasl_refuse(server, "not of the form that OAUTHBEARER has");
    }
    if (directory->bearer != NULL) {
        directory->bearer(directory->arg, message.token, now_ms, &server->arena, &found);
    }
    if (found.why != NULL) {
        return tell(server, found.why, answer);
    }
    server->identity = found.who;
    struct slice principal = server->identity.principal;
    size_t type = strlen("User:");
    if (!slice_is_null(message.authzid) &&
        !slice_eq(message.authzid, slice_of(principal.data + type, principal.len - type))) {
        return sasl_refuse(server, "the authorization id differs from the authenticated user");
    }
    return SASL_DONE;
}
