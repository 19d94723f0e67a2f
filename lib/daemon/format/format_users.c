/* See format_users.h. */
#include "daemon/format/format_users.h"

#include "base/system.h"
#include "metadata/metadata.h"
#include "security/sasl/scram_user.h"
#include "security/sasl/secret.h"

static struct metadata_record record_of(const struct scram_user *user,
                                        const struct scram_credential *keys, struct arena *arena)
{
    bool is_256 = user->mechanism == SASL_SCRAM_SHA_256;
    return (struct metadata_record){
        .type = METADATA_RECORD_USER_SCRAM_CREDENTIAL,
        .user_scram_credential = {
            .name = user->name,
            .mechanism = is_256 ? METADATA_SCRAM_SHA_256 : METADATA_SCRAM_SHA_512,
            .salt = user->salt,
            .stored_key = arena_dup(arena, scram_key_slice(&keys->stored_key)),
            .server_key = arena_dup(arena, scram_key_slice(&keys->server_key)),
            .iterations = user->iterations}};
}

enum err format_users_read(const struct daemon_format_options *options, int16_t level,
                           struct arena *arena, struct metadata_record **out, struct buf *why)
{
    *out = ARENA_ARRAY(arena, (size_t)options->user_count, struct metadata_record);
    if (options->user_count > 0 && level < METADATA_LEVEL_SECURITY) {
        buf_printf(why, "users of SCRAM need metadata.version %d (%s), but %d is asked for",
                   METADATA_LEVEL_SECURITY, metadata_level_name(METADATA_LEVEL_SECURITY), level);
        return ERR_CONFIG;
    }
    for (int i = 0; i < options->user_count; i++) {
        uint8_t random[SASL_RANDOM_BYTES];
        struct scram_user user;
        system_random(random, sizeof random);
        TRY(scram_user_parse(slice_str(options->users[i]), random, arena, &user, why));
        struct scram_credential keys;
        const char *refusal = scram_derive(user.mechanism, &user.salted, &keys);
        (*out)[i] = record_of(&user, &keys, arena);
        secret_wipe(&user, sizeof user);
        if (refusal != NULL) {
            buf_printf(why, "OpenSSL refuses SCRAM: %s", refusal);
            return ERR_CONFIG;
        }
    }
    return ERR_NONE;
}
