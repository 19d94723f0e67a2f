/* Users of SCRAM, as commands ask for them and change them. */
#ifndef CLI_CLIENT_ADMIN_USERS_H
#define CLI_CLIENT_ADMIN_USERS_H

#include "cli/client/ask.h"
#include "security/sasl/scram_user.h"

/* Its mechanisms and their iterations; all users for NULL. The answer has no user with an error but
 * for RESOURCE_NOT_FOUND. */
const struct wire_describe_user_scram_credentials_response *users_ask(struct cli *cli,
                                                                      const char *user);

/* Stores one, or takes one away; the command ends if that is refused. */
void users_put(struct cli *cli, const struct scram_user *user);
void users_remove(struct cli *cli, struct slice name, int8_t mechanism);

/* SCRAM-SHA-256 for 1. */
const char *users_mechanism(int8_t mechanism);

#endif
