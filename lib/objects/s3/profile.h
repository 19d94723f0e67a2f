/* Keys and tokens in files: AWS's profile files (~/.aws/credentials), as people save them. */
#ifndef OBJECTS_S3_PROFILE_H
#define OBJECTS_S3_PROFILE_H

#include "objects/s3/config.h"

/* The keys of [profile] or [profile profile]; those that it lacks are NULL. False: there is no such
 * section. */
bool s3_profile_parse(struct slice text, const char *profile, struct s3_keys *out,
                      struct arena *arena);

/* Reads config->profile from config->file, or fails the outcome. */
void s3_profile_load(const struct s3_config *config, struct s3_keys *out, struct arena *arena,
                     struct objects_outcome *outcome);

/* Reads config->file, without the blanks around it. NULL: the outcome has failed. */
const char *s3_read_file(const struct s3_config *config, struct arena *arena,
                         struct objects_outcome *outcome);

/* Printable ASCII without spaces, and not empty: it cannot break out of a header. */
bool s3_is_token(const char *text);
bool s3_keys_are_valid(const struct s3_keys *keys);

#endif
