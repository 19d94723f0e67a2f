/* See users.h. */
#include "cli/client/admin/users.h"

#include "metadata/record/record.h"

const char *users_mechanism(int8_t mechanism)
{
    return mechanism == METADATA_SCRAM_SHA_256   ? "SCRAM-SHA-256"
           : mechanism == METADATA_SCRAM_SHA_512 ? "SCRAM-SHA-512"
                                                 : "UNKNOWN";
}

const struct wire_describe_user_scram_credentials_response *users_ask(struct cli *cli,
                                                                      const char *user)
{
    struct wire_describe_user_scram_credentials_request request;
    struct wire_describe_user_scram_credentials_request_users one = {.name = slice_str(user)};
    wire_init(wire_request(WIRE_API_DESCRIBE_USER_SCRAM_CREDENTIALS), &request);
    request.users = user == NULL ? NULL : &one;
    request.users_count = user == NULL ? -1 : 1;
    return ask_cluster(cli, NULL,
                       CLIENT_CALL(ASK_ACTIVE, DESCRIBE_USER_SCRAM_CREDENTIALS, 0, &request));
}

static void alter(struct cli *cli, struct slice name,
                  const struct wire_alter_user_scram_credentials_request *request)
{
    (void)ask_cluster(cli, arena_str(&cli->arena, name),
                      CLIENT_CALL(ASK_ACTIVE, ALTER_USER_SCRAM_CREDENTIALS, 0, request));
}

void users_put(struct cli *cli, const struct scram_user *user)
{
    struct wire_alter_user_scram_credentials_request request;
    struct wire_alter_user_scram_credentials_request_upsertions one = {
        .name = user->name,
        .mechanism =
            user->mechanism == SASL_SCRAM_SHA_256 ? METADATA_SCRAM_SHA_256 : METADATA_SCRAM_SHA_512,
        .iterations = user->iterations,
        .salt = user->salt,
        .salted_password = scram_key_slice(&user->salted)};
    wire_init(wire_request(WIRE_API_ALTER_USER_SCRAM_CREDENTIALS), &request);
    request.upsertions = &one;
    request.upsertions_count = 1;
    alter(cli, user->name, &request);
}

void users_remove(struct cli *cli, struct slice name, int8_t mechanism)
{
    struct wire_alter_user_scram_credentials_request request;
    struct wire_alter_user_scram_credentials_request_deletions one = {name, mechanism};
    wire_init(wire_request(WIRE_API_ALTER_USER_SCRAM_CREDENTIALS), &request);
    request.deletions = &one;
    request.deletions_count = 1;
    alter(cli, name, &request);
}
