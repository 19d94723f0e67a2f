/* See scram_user.h. */
#include "security/sasl/scram_user.h"

#include <stdlib.h>

#include "base/text.h"

const char *scram_user_set_password(struct scram_user *user, struct slice password,
                                    const uint8_t random[SASL_RANDOM_BYTES], struct arena *arena)
{
    char salt[SCRAM_NONCE_CHARS + 1];
    scram_text(random, salt);
    user->salt = arena_dup(arena, slice_str(salt));
    const char *refusal =
        scram_salt_password(user->mechanism, password, user->salt, user->iterations, &user->salted);
    return refusal == NULL ? NULL : arena_printf(arena, "OpenSSL refuses SCRAM: %s", refusal);
}

/* What the brackets hold; null: not said. */
struct said {
    struct slice name;
    struct slice password;
    struct slice salt;
    struct slice salted;
    struct slice iterations;
};

/* A value up to the comma or the end; in quotation marks it may have commas. */
static bool take_value(struct slice *rest, struct slice *value)
{
    bool quoted = rest->len > 0 && rest->data[0] == '"';
    const uint8_t *from = rest->data + quoted;
    size_t left = rest->len - quoted;
    const uint8_t *end = left == 0 ? NULL : memchr(from, quoted ? '"' : ',', left);
    if (quoted && end == NULL) {
        return false;
    }
    size_t len = end == NULL ? left : (size_t)(end - from);
    *value = slice_of(from, len);
    size_t used = len + quoted;
    *rest = slice_of(from + used, left - used);
    if (rest->len > 0) {
        if (rest->data[0] != ',') {
            return false;
        }
        *rest = slice_of(rest->data + 1, rest->len - 1);
    }
    return true;
}

/* What is wrong; NULL: nothing. */
static const char *take_pairs(struct slice rest, struct said *out)
{
    const struct {
        const char *name;
        struct slice *value;
    } keys[] = {{"name", &out->name},
                {"password", &out->password},
                {"salt", &out->salt},
                {"saltedpassword", &out->salted},
                {"iterations", &out->iterations}};
    while (rest.len > 0) {
        const uint8_t *equals = memchr(rest.data, '=', rest.len);
        struct slice *value = NULL;
        size_t len = equals == NULL ? 0 : (size_t)(equals - rest.data);
        for (size_t i = 0; i < ARRAY_LEN(keys); i++) {
            if (slice_eq_str(slice_of(rest.data, len), keys[i].name)) {
                value = keys[i].value;
            }
        }
        if (value == NULL) {
            return "the brackets hold name, password, salt, saltedpassword and iterations";
        }
        if (!slice_is_null(*value)) {
            return "something is said twice";
        }
        rest = slice_of(equals + 1, rest.len - len - 1);
        if (!take_value(&rest, value)) {
            return "a quotation mark is not closed";
        }
    }
    return NULL;
}

static const char *read_iterations(struct slice text, int32_t *out)
{
    char digits[8] = {0};
    *out = SCRAM_ITERATIONS_MIN;
    if (slice_is_null(text)) {
        return NULL;
    }
    if (text.len < sizeof digits) {
        memcpy(digits, text.data, text.len);
        *out = (int32_t)strtol(digits, NULL, 10);
    }
    return text.len < sizeof digits && *out >= SCRAM_ITERATIONS_MIN && *out <= SCRAM_ITERATIONS_MAX
               ? NULL
               : "there are 4096 to 16384 iterations";
}

static const char *read_salted(const struct said *said, struct arena *arena, struct scram_user *out)
{
    struct buf salt = {0};
    struct buf salted = {0};
    bool good = said->salt.len > 0 && text_take_base64(said->salt, &salt) &&
                text_take_base64(said->salted, &salted) &&
                salted.len == scram_key_len(out->mechanism) &&
                scram_key_set(&out->salted, buf_slice(&salted));
    out->salt = arena_take(arena, &salt);
    buf_fini(&salted);
    return good ? NULL : "saltedpassword and salt are in Base64, and come together";
}

static const char *parse(struct slice text, const uint8_t random[SASL_RANDOM_BYTES],
                         struct arena *arena, struct scram_user *out)
{
    struct said said = {.name = SLICE_NULL};
    const uint8_t *equals = text.len == 0 ? NULL : memchr(text.data, '=', text.len);
    size_t len = equals == NULL ? 0 : (size_t)(equals - text.data);
    if (!sasl_mechanism_parse(slice_of(text.data, len), &out->mechanism) ||
        !sasl_mechanism_is_scram(out->mechanism)) {
        return "it begins with SCRAM-SHA-256= or SCRAM-SHA-512=";
    }
    if (text.len < len + 3 || equals[1] != '[' || text.data[text.len - 1] != ']') {
        return "the user is in [brackets]";
    }
    const char *problem = take_pairs(slice_of(equals + 2, text.len - len - 3), &said);
    if (problem == NULL) {
        problem = read_iterations(said.iterations, &out->iterations);
    }
    if (problem == NULL && said.name.len == 0) {
        problem = "it has no name";
    }
    if (problem == NULL && (said.password.len > 0) == (said.salted.len > 0)) {
        problem = "it has either a password or a saltedpassword";
    }
    if (problem != NULL) {
        return problem;
    }
    out->name = arena_dup(arena, said.name);
    if (said.salted.len > 0) {
        return read_salted(&said, arena, out);
    }
    return scram_user_set_password(out, said.password, random, arena);
}

enum err scram_user_parse(struct slice text, const uint8_t random[SASL_RANDOM_BYTES],
                          struct arena *arena, struct scram_user *out, struct buf *why)
{
    *out = (struct scram_user){.name = SLICE_NULL};
    const char *problem = parse(text, random, arena, out);
    if (problem != NULL) {
        buf_printf(why, "expected a user such as SCRAM-SHA-256=[name=alice,password=secret]: %s",
                   problem);
        return ERR_CONFIG;
    }
    return ERR_NONE;
}
