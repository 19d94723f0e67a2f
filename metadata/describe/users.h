/* Answers about users and delegation tokens, from an image. Brokers and controllers answer alike,
 * so it lives here. */
#ifndef METADATA_DESCRIBE_USERS_H
#define METADATA_DESCRIBE_USERS_H

#include "metadata/security/users.h"
#include "proto/kafka/wire.h"

/* DescribeUserScramCredentials (KIP-554): mechanisms and iterations, nothing more. Errors go into
 * the results: RESOURCE_NOT_FOUND, DUPLICATE_RESOURCE (named twice). Everything comes from `arena`
 * or borrows from request and image. */
void metadata_describe_users(const struct metadata_image *image,
                             const struct wire_describe_user_scram_credentials_request *request,
                             struct arena *arena,
                             struct wire_describe_user_scram_credentials_response *out);

#endif
