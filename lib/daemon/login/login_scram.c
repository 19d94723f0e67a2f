/* SCRAM users from a JAAS entry; see login_scram.h. */
#include "daemon/login/login_scram.h"

#include <strings.h>

#include "base/grow.h"
#include "base/system.h"
#include "base/text.h"
#include "metadata/security/users.h"
#include "security/sasl/scram_user.h"
#include "security/sasl/secret.h"

static const char prefix[] = "user_";

struct login_scram_user {
    enum sasl_mechanism mechanism;
    struct slice name;
    struct scram_credential credential;
};

int8_t login_scram_code(enum sasl_mechanism mechanism)
{
    return mechanism == SASL_SCRAM_SHA_256 ? METADATA_SCRAM_SHA_256 : METADATA_SCRAM_SHA_512;
}

bool login_scram_is_from_jaas(const struct settings *settings, const char *listener)
{
    struct arena arena = {0};
    const char *first = settings_list(settings, "controller.listener.names", &arena)[0];
    bool is_first = first != NULL && strcasecmp(first, listener) == 0;
    arena_fini(&arena);
    return is_first && strcmp(settings_str(settings, "craft.controller.scram.users"), "jaas") == 0;
}

/* Returns NULL, or why OpenSSL refuses. */
static const char *derive(enum sasl_mechanism mechanism, struct slice password, struct arena *arena,
                          struct scram_credential *out)
{
    uint8_t random[SASL_RANDOM_BYTES];
    struct scram_user user = {.mechanism = mechanism, .iterations = SCRAM_ITERATIONS_MIN};
    system_random(random, sizeof random);
    const char *refusal = scram_user_set_password(&user, password, random, arena);
    *out = (struct scram_credential){.salt = user.salt, .iterations = user.iterations};
    refusal = refusal != NULL ? refusal : scram_derive(mechanism, &user.salted, out);
    secret_wipe(&user, sizeof user);
    return refusal;
}

static enum err refuse(const struct login_place *at, const char *problem, struct buf *why)
{
    buf_printf(why, "craft.controller.scram.users = jaas: the JAAS entry of %s for %s has %s",
               at->listener, sasl_mechanism_name(at->mechanism), problem);
    return ERR_CONFIG;
}

enum err login_scram_read(struct login_scram *scram, const struct login_place *at,
                          struct arena *arena, struct buf *why)
{
    struct jaas_entry entry;
    TRY(login_jaas(at, arena, &entry, why));
    size_t before = scram->count;
    for (size_t i = 0; i < entry.count; i++) {
        struct slice name = text_behind(entry.options[i].name, prefix);
        if (name.len == 0) {
            continue;
        }
        struct slice password = jaas_option_of(&entry, prefix, name); /* the last, if repeated */
        if (password.len == 0) {
            return refuse(at, "a user with an empty password", why);
        }
        struct scram_credential keys;
        const char *refusal = derive(at->mechanism, password, arena, &keys);
        if (refusal != NULL) {
            return refuse(at, arena_printf(arena, "an unusable password: %s", refusal), why);
        }
        scram->users = GROW(arena, scram->users, scram->count);
        scram->users[scram->count++] = (struct login_scram_user){at->mechanism, name, keys};
    }
    if (scram->count == before) {
        return refuse(at, "no user_NAME=\"password\"", why);
    }
    struct slice own = jaas_option(&entry, "username");
    if (!slice_is_null(own) &&
        slice_cmp(jaas_option_of(&entry, prefix, own), jaas_option(&entry, "password")) != 0) {
        return refuse(at, "no user_NAME=\"password\" for its own username and password", why);
    }
    system_random(scram->decoy_key, sizeof scram->decoy_key);
    return ERR_NONE;
}

bool login_scram_find(const struct login_scram *scram, enum sasl_mechanism mechanism,
                      struct slice name, struct scram_credential *out)
{
    for (size_t i = 0; i < scram->count; i++) {
        if (scram->users[i].mechanism == mechanism && slice_cmp(scram->users[i].name, name) == 0) {
            *out = scram->users[i].credential;
            return true;
        }
    }
    return false;
}
