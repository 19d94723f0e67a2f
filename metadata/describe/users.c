/* See users.h. */
#include "metadata/describe/users.h"

#include "base/map.h"

enum { MECHANISMS = 2 };

static void add_credential(const struct metadata_scram *scram, struct arena *arena,
                           struct wire_describe_user_scram_credentials_response_results *out)
{
    if (out->credential_infos_count == 0) {
        out->credential_infos = wire_new_array(
            &wire_msg_describe_user_scram_credentials_response_results_credential_infos, arena,
            MECHANISMS);
    }
    out->credential_infos[out->credential_infos_count].mechanism = scram->key.mechanism;
    out->credential_infos[out->credential_infos_count++].iterations = scram->record.iterations;
}

/* Those of all users, which come one behind the other. */
static void describe_all(const struct metadata_image *image, struct arena *arena,
                         struct wire_describe_user_scram_credentials_response *out)
{
    struct metadata_iter it = metadata_scrams(image);
    const struct metadata_scram *scram;
    int32_t count = 0;
    while (metadata_scram_next(&it) != NULL) {
        count++;
    }
    out->results =
        wire_new_array(&wire_msg_describe_user_scram_credentials_response_results, arena, count);
    it = metadata_scrams(image);
    while ((scram = metadata_scram_next(&it)) != NULL) {
        int32_t last = out->results_count - 1;
        if (last < 0 || !slice_eq(out->results[last].user, scram->key.user)) {
            out->results[++last].user = scram->key.user;
            out->results_count++;
        }
        add_credential(scram, arena, &out->results[last]);
    }
}

static void refuse(struct wire_describe_user_scram_credentials_response_results *out, enum err e,
                   const char *text)
{
    out->error_code = err_wire(e);
    out->error_message = slice_str(text);
    out->credential_infos_count = 0;
}

void metadata_describe_users(const struct metadata_image *image,
                             const struct wire_describe_user_scram_credentials_request *request,
                             struct arena *arena,
                             struct wire_describe_user_scram_credentials_response *out)
{
    if (request->users_count <= 0) {
        describe_all(image, arena, out);
        return;
    }
    out->results = wire_new_array(&wire_msg_describe_user_scram_credentials_response_results, arena,
                                  request->users_count);
    struct map by_user = {0};
    for (int32_t i = 0; i < request->users_count; i++) {
        struct slice user = request->users[i].name;
        struct wire_describe_user_scram_credentials_response_results *result =
            map_get(&by_user, user);
        if (result != NULL) {
            refuse(result, ERR_DUPLICATE_RESOURCE,
                   "Cannot describe SCRAM credentials for the same user twice in a single request");
            continue;
        }
        result = &out->results[out->results_count++];
        result->user = user;
        map_put(&by_user, user, result);
        for (int8_t mechanism = METADATA_SCRAM_SHA_256; mechanism <= METADATA_SCRAM_SHA_512;
             mechanism++) {
            const struct metadata_scram *scram = metadata_scram(image, user, mechanism);
            if (scram != NULL) {
                add_credential(scram, arena, result);
            }
        }
        if (result->credential_infos_count == 0) {
            refuse(result, ERR_RESOURCE_NOT_FOUND,
                   "Attempt to describe a user credential that does not exist");
        }
    }
    map_fini(&by_user);
}
