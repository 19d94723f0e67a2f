/* The settings craft.remote.s3.…, checked, with what the environment adds to them. */
#ifndef OBJECTS_S3_CONFIG_H
#define OBJECTS_S3_CONFIG_H

#include "objects/s3/sign.h"

#define S3_SETTING(name) "craft.remote.s3." name

enum s3_source {
    S3_FROM_SETTINGS,
    S3_FROM_ENVIRONMENT,
    S3_FROM_WEB_IDENTITY,
    S3_FROM_PROFILE,
    S3_FROM_CONTAINER,
    S3_FROM_INSTANCE,
};

/* Never changes, so any thread may read it. What is not set is NULL. */
struct s3_config {
    struct arena arena;
    const struct store_fs *fs;
    const char *bucket;
    const char *region;
    /* With AWS_REGION: the setting's default, for a store that refuses the region of the machine.
     * Earlier releases did not read the variable. */
    const char *fallback_region;
    const char *scheme;      /* "https://" */
    const char *endpoint;    /* host, and port unless it is the scheme's */
    const char *host;        /* the same, with the bucket if addressing is virtual */
    const char *bucket_path; /* "/bucket", or empty if addressing is virtual */
    const char *ca_file;
    const char *proxy;
    const char *sse;
    const char *kms_key;
    const char *storage_class;

    enum s3_source source;
    struct s3_keys keys;     /* settings, environment, profile */
    const char *file;        /* the profile file, or the token of web identity or container */
    const char *profile;     /* profile */
    const char *service_url; /* web identity, container, instance */
    const char *role_arn;    /* web identity */
    const char *session;     /* web identity */
    const char *token;       /* container */
};

/* The caller frees `out->arena`, also after an error. Errors: ERR_CONFIG. */
enum err s3_config_read(const struct objects_options *options, struct s3_config *out,
                        struct buf *why) MUST_USE;

#endif
