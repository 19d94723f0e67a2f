/* See fuzz_logins.h. */
#include "tests/lib/fuzz_logins.h"

#include "metadata/settings/rows.h"
#include "metadata/settings/unsupported.h"
#include "security/sasl/bearer.h"
#include "security/sasl/bearer_client.h"
#include "security/sasl/gate.h"
#include "security/sasl/jaas.h"
#include "security/sasl/scram_user.h"
#include "tests/lib/logins.h"

enum kind { TALK, JAAS, TOKEN, KEYS, USER, JAAS_FILE, SETTINGS, KINDS };

static struct slice rest_of(struct slice bytes, size_t from)
{
    return slice_of(bytes.data + from, bytes.len - from);
}

/* The next piece: a byte says how long it is. */
static bool take_piece(struct slice *bytes, struct slice *piece)
{
    if (bytes->len == 0) {
        return false;
    }
    size_t len = min_size(bytes->data[0], bytes->len - 1);
    *piece = slice_of(bytes->data + 1, len);
    *bytes = rest_of(*bytes, 1 + len);
    return true;
}

/* Requests in any order: nobody is let in but by a password, and then he is alice. */
static void talk(struct slice bytes)
{
    struct logins logins = {.token_expires_ms = 5000};
    struct sasl_rules rules = {.directory = logins_directory(&logins),
                               .mechanisms = {SASL_PLAIN, SASL_SCRAM_SHA_256, SASL_OAUTHBEARER},
                               .count = 3,
                               .reauth_ms = {[SASL_PLAIN] = 3000}};
    struct sasl_gate gate;
    struct slice piece;
    struct buf answer = {0};
    uint8_t random[SASL_RANDOM_BYTES];
    struct sasl_moment now = {0, 0};
    logins_random(5, random);
    sasl_gate_init(&gate, &rules);
    while (take_piece(&bytes, &piece)) {
        int16_t api = piece.len == 0 ? 36 : piece.data[0] % 40;
        enum sasl_way way = sasl_gate_takes_bare(&gate)
                                ? SASL_WAY_AUTHENTICATE
                                : sasl_gate_way(&gate, api, true, now.now_ms);
        if (way == SASL_WAY_OUT) {
            break;
        }
        if (way == SASL_WAY_HANDSHAKE) {
            (void)!sasl_gate_handshake(&gate, (int16_t)(piece.len % 2), rest_of(piece, 1), random);
        } else if (way == SASL_WAY_AUTHENTICATE) {
            buf_reset(&answer);
            struct sasl_gate_answer said = sasl_gate_authenticate(
                &gate, piece.len == 0 ? piece : rest_of(piece, 1), now, &answer);
            ASSERT((said.error == ERR_NONE) == slice_is_null(said.message));
        }
        ASSERT(!sasl_gate_is_open(&gate) || gate.principal != NULL);
        now.now_ms += 400;
        now.wall_ms += 400;
    }
    sasl_gate_fini(&gate);
    buf_fini(&answer);
}

static void read_jaas(struct slice text)
{
    struct arena arena = {0};
    struct jaas_entry entry;
    struct buf why = {0};
    enum err e = jaas_parse(text, &arena, &entry, &why);
    ASSERT((e == ERR_NONE) == (why.len == 0));
    if (e == ERR_NONE) {
        struct sasl_login_from from = {
            .mechanism = SASL_OAUTHBEARER, .entry = &entry, .endpoint = "file:/token"};
        struct sasl_login *login;
        e = sasl_login_read(&from, &login, &why);
        ASSERT((e == ERR_NONE) == (login != NULL));
        sasl_login_free(login);
    }
    arena_fini(&arena);
    buf_fini(&why);
}

static const char *property(void *arg, const char *name)
{
    (void)arg;
    return name[0] == 'x' ? NULL : "${value}";
}

static void read_jaas_file(struct slice text)
{
    struct arena arena = {0};
    struct jaas_file file;
    struct buf why = {0};
    enum err e =
        jaas_file_parse(&(struct jaas_source){"f", text, property, NULL}, &arena, &file, &why);
    ASSERT((e == ERR_NONE) == (why.len == 0));
    for (size_t i = 0; e == ERR_NONE && i < file.count; i++) {
        struct jaas_entry entry;
        buf_reset(&why);
        enum err found = jaas_section_entry(&file.sections[i], SASL_PLAIN, &arena, &entry, &why);
        ASSERT((found == ERR_NONE) == (why.len == 0));
    }
    arena_fini(&arena);
    buf_fini(&why);
}

static void find_placeholders(struct slice value)
{
    struct settings_placeholder at;
    for (struct slice rest = value; settings_next_placeholder(&rest, &at);) {
        size_t colons = at.whole.len - strlen("${}") - at.alias.len - at.path.len - at.key.len;
        ASSERT(colons == 1 || colons == 2);
        ASSERT(at.whole.data + at.whole.len == rest.data);
    }
}

/* A node's file as far as that is pure: no placeholder is resolved, so no file is read. */
static void read_settings(struct slice text)
{
    struct arena arena = {0};
    struct settings_lines lines = {.arena = &arena};
    struct settings *settings = settings_new();
    struct buf why = {0};
    (void)!settings_lines_parse(&lines, text, "f", &why);
    for (size_t i = 0; i < lines.count; i++) {
        find_placeholders(slice_str(lines.items[i].value));
        /* The search for the name nearest to an unknown one would take all of the time. */
        if (settings_find_prefixed(SETTINGS_SERVER, slice_str(lines.items[i].name)) != NULL) {
            (void)!settings_set_line(settings, &lines.items[i], &why);
        }
    }
    /* A text is rarely a known name, so it is tried as a value, too. */
    (void)!settings_set(settings, slice_str("listeners"), text, "f", &why);
    (void)!settings_set(settings, slice_str("config.providers.a.class"), text, "f", &why);
    settings_spell_listeners(settings, NULL);
    lines = settings_lines_of(settings, &arena);
    (void)!settings_check_supported(&lines, &why);
    settings_free(settings);
    arena_fini(&arena);
    buf_fini(&why);
}

/* Unsigned, so that no signature stands in the way. */
static void read_token(struct slice text)
{
    struct bearer_trust trust = {.rules = {.any_issuer = true,
                                           .any_audience = true,
                                           .unsecured = true,
                                           .subject_claim = "sub",
                                           .scope_claim = "scope",
                                           .scope = "a"}};
    struct arena arena = {0};
    struct sasl_bearer found;
    struct bearer_grant grant;
    struct buf why = {0};
    enum err e = bearer_file_read(text, &arena, &grant, &why);
    ASSERT((e == ERR_NONE) == (grant.token.len > 0));
    (void)bearer_token_expires_ms(text);
    buf_fini(&why);
    bearer_check(&trust, text, 1000, &arena, &found);
    trust.rules.unsecured = false;
    bearer_check(&trust, text, 1000, &arena, &found);
    ASSERT(found.why != NULL);
    arena_fini(&arena);
}

static void read_keys(struct slice text)
{
    struct buf why = {0};
    struct bearer_keys *keys = bearer_keys_parse(text, &why);
    ASSERT((keys == NULL) == (why.len > 0));
    bearer_keys_free(keys);
    struct arena arena = {0};
    struct bearer_grant grant;
    enum err e = bearer_answer_read(text, &arena, &grant, &why);
    ASSERT((e == ERR_NONE) == (grant.token.len > 0));
    arena_fini(&arena);
    buf_fini(&why);
}

/* Without a password, which would take long. */
static void read_user(struct slice text)
{
    struct arena arena = {0};
    struct scram_user user;
    struct buf why = {0};
    uint8_t random[SASL_RANDOM_BYTES] = {0};
    if (text.len == 0 || memmem(text.data, text.len, "password=", 9) == NULL) {
        enum err e = scram_user_parse(text, random, &arena, &user, &why);
        ASSERT((e == ERR_NONE) == (why.len == 0));
    }
    arena_fini(&arena);
    buf_fini(&why);
}

void fuzz_logins(struct slice bytes)
{
    if (bytes.len == 0) {
        return;
    }
    struct slice rest = rest_of(bytes, 1);
    switch ((enum kind)(bytes.data[0] % KINDS)) {
    case TALK:
        talk(rest);
        break;
    case JAAS:
        read_jaas(rest);
        break;
    case TOKEN:
        read_token(rest);
        break;
    case KEYS:
        read_keys(rest);
        break;
    case USER:
        read_user(rest);
        break;
    case JAAS_FILE:
        read_jaas_file(rest);
        break;
    case SETTINGS:
        read_settings(rest);
        break;
    case KINDS:
        break;
    }
}
