/* See config.h. */
#include "objects/s3/config.h"

#include <stdlib.h>
#include <strings.h>

#include "base/text.h"
#include "metadata/settings/settings.h"
#include "objects/s3/profile.h"
#include "security/tls/system_cas.h"
#include "store/store.h"

#define ALPHANUMERIC "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

struct reading {
    const struct settings *settings;
    struct s3_config *config;
    struct arena *arena;
    struct buf *why;
};

struct url {
    const char *scheme;
    const char *host; /* with the port */
    const char *path; /* without a final '/' */
};

/* The setting, else the variable of the environment; either name may be NULL. */
static const char *value_of(const struct reading *r, const char *setting, const char *variable)
{
    const char *values[] = {setting == NULL ? NULL : settings_str(r->settings, setting),
                            variable == NULL ? NULL : getenv(variable)};
    for (size_t i = 0; i < ARRAY_LEN(values); i++) {
        struct slice value = text_strip_controls(slice_str(values[i]));
        if (value.len > 0) {
            return arena_str(r->arena, value);
        }
    }
    return NULL;
}

/* Does not show the value, which may hold a secret. */
static enum err refuse(const struct reading *r, const char *setting, const char *rule)
{
    settings_put_origin(r->settings, setting, r->why);
    buf_printf(r->why, "%s %s", setting, rule);
    return ERR_CONFIG;
}

static bool consists_of(const char *text, const char *allowed)
{
    return text != NULL && text[0] != '\0' && text[strspn(text, allowed)] == '\0';
}

static bool has_valid_port(char *host, bool is_tls)
{
    char *colon = strrchr(host, ':');
    if (colon == NULL || strchr(colon, ']') != NULL) {
        return true;
    }
    long port = consists_of(colon + 1, "0123456789") ? strtol(colon + 1, NULL, 10) : 0;
    if (port == (is_tls ? 443 : 80)) {
        *colon = '\0'; /* a proxy would drop it from the signed Host header */
    }
    return colon != host && port > 0 && port <= UINT16_MAX;
}

static bool parse_url(const struct reading *r, const char *text, struct url *out)
{
    if (text == NULL || !s3_is_token(text)) {
        return false;
    }
    bool is_tls = strncasecmp(text, "https://", strlen("https://")) == 0;
    out->scheme = is_tls ? "https://" : "http://";
    if (strncasecmp(text, out->scheme, strlen(out->scheme)) != 0) {
        return false;
    }
    text += strlen(out->scheme);
    size_t len = strcspn(text, "/");
    size_t path_len = strlen(text + len);
    char *host = arena_str(r->arena, slice_of(text, len));
    path_len -= path_len > 0 && text[len + path_len - 1] == '/';
    out->host = host;
    out->path = arena_str(r->arena, slice_of(text + len, path_len));
    return consists_of(host, ALPHANUMERIC "-_.:[]") && has_valid_port(host, is_tls);
}

/* ---- the bucket ---- */

static enum err read_bucket(const struct reading *r)
{
    struct s3_config *c = r->config;
    struct url url;
    if (!parse_url(r, value_of(r, S3_SETTING("endpoint"), NULL), &url) || url.path[0] != '\0') {
        return refuse(r, S3_SETTING("endpoint"),
                      "must be https://HOST[:PORT] or http://HOST[:PORT], without a user or the "
                      "bucket");
    }
    c->bucket = value_of(r, S3_SETTING("bucket"), NULL);
    if (!consists_of(c->bucket, ALPHANUMERIC "-_.") || c->bucket[0] == '.') {
        return refuse(r, S3_SETTING("bucket"),
                      "must be the bare name of a bucket; a path goes into craft.remote.prefix");
    }
    bool is_virtual = strcmp(value_of(r, S3_SETTING("addressing"), NULL), "virtual") == 0;
    if (is_virtual && (url.host[0] == '[' || consists_of(url.host, "0123456789.:"))) {
        return refuse(r, S3_SETTING("addressing"), "must be path if the endpoint is an IP address");
    }
    c->scheme = url.scheme;
    c->endpoint = url.host;
    c->host = is_virtual ? arena_printf(r->arena, "%s.%s", c->bucket, url.host) : url.host;
    c->bucket_path = is_virtual ? "" : arena_printf(r->arena, "/%s", c->bucket);
    return ERR_NONE;
}

static enum err read_region(const struct reading *r)
{
    struct s3_config *c = r->config;
    c->region = value_of(r, S3_SETTING("region"), NULL);
    if (!consists_of(c->region, ALPHANUMERIC "-_.")) {
        return refuse(r, S3_SETTING("region"), "must be like eu-central-1");
    }
    const char *own = value_of(r, NULL, "AWS_REGION");
    own = own != NULL ? own : value_of(r, NULL, "AWS_DEFAULT_REGION");
    if (!settings_is_set(r->settings, S3_SETTING("region")) &&
        consists_of(own, ALPHANUMERIC "-_.")) {
        c->fallback_region = c->region;
        c->region = own;
    }
    return ERR_NONE;
}

static enum err read_upload_headers(const struct reading *r)
{
    struct s3_config *c = r->config;
    c->sse = value_of(r, S3_SETTING("sse"), NULL);
    c->kms_key = value_of(r, S3_SETTING("sse.kms.key.id"), NULL);
    c->storage_class = value_of(r, S3_SETTING("storage.class"), NULL);
    bool uses_kms = c->sse != NULL && strstr(c->sse, "kms") != NULL;
    if (c->kms_key != NULL && (!uses_kms || !s3_is_token(c->kms_key))) {
        return refuse(r, S3_SETTING("sse.kms.key.id"),
                      "must be the id or ARN of a key, and needs " S3_SETTING("sse") "=aws:kms");
    }
    if (c->storage_class != NULL && (!consists_of(c->storage_class, ALPHANUMERIC "-_.") ||
                                     strcasecmp(c->storage_class, "GLACIER") == 0 ||
                                     strcasecmp(c->storage_class, "DEEP_ARCHIVE") == 0)) {
        return refuse(r, S3_SETTING("storage.class"),
                      "must be a class whose objects can be read at once, like STANDARD_IA");
    }
    return ERR_NONE;
}

/* libcurl would take the user for the host if the password has a '/', guess a missing port, and
 * repeat a malformed URL in its error. */
static bool is_proxy(const struct reading *r, const char *text)
{
    if (!s3_is_token(text) || strncmp(text, "http://", strlen("http://")) != 0) {
        return false;
    }
    text += strlen("http://");
    size_t user_len = strcspn(text, "@/?#");
    const char *host = text[user_len] == '@' ? text + user_len + 1 : text;
    const char *port = strrchr(host, ':');
    struct url url;
    return port != NULL && strchr(port, ']') == NULL &&
           parse_url(r, arena_printf(r->arena, "http://%s", host), &url) && url.path[0] == '\0';
}

static enum err read_connection(const struct reading *r)
{
    struct s3_config *c = r->config;
    c->proxy = value_of(r, S3_SETTING("proxy"), NULL);
    if (c->proxy != NULL && !is_proxy(r, c->proxy)) {
        return refuse(r, S3_SETTING("proxy"),
                      "must be http://[USER:PASSWORD@]HOST:PORT, with any of @/?# in the user and "
                      "the password percent-encoded");
    }
    c->ca_file = value_of(r, S3_SETTING("ca.file"), NULL);
    if (c->ca_file == NULL) {
        c->ca_file = tls_system_cas_file();
        return ERR_NONE;
    }
    int fd = -1;
    enum err e = store_fs_open(c->fs, c->ca_file, STORE_OPEN_READ, &fd);
    if (e != ERR_NONE) {
        struct store_error error;
        (void)store_fail_errno(&error, e, "read", c->ca_file);
        return refuse(r, S3_SETTING("ca.file"),
                      arena_printf(r->arena, "is unusable: %s", error.text));
    }
    store_fs_close(c->fs, fd);
    return ERR_NONE;
}

/* ---- the source of the keys ---- */

static enum err check_keys(const struct reading *r, const char *id, const char *secret)
{
    if (s3_keys_are_valid(&r->config->keys)) {
        return ERR_NONE;
    }
    buf_printf(r->why, "%s and %s must both be set, in ASCII and without spaces", id, secret);
    return ERR_CONFIG;
}

static enum err from_settings(const struct reading *r)
{
    r->config->keys = (struct s3_keys){value_of(r, S3_SETTING("access.key.id"), NULL),
                                       value_of(r, S3_SETTING("secret.access.key"), NULL),
                                       value_of(r, S3_SETTING("session.token"), NULL)};
    return check_keys(r, S3_SETTING("access.key.id"), S3_SETTING("secret.access.key"));
}

static enum err from_environment(const struct reading *r)
{
    r->config->keys = (struct s3_keys){value_of(r, NULL, "AWS_ACCESS_KEY_ID"),
                                       value_of(r, NULL, "AWS_SECRET_ACCESS_KEY"),
                                       value_of(r, NULL, "AWS_SESSION_TOKEN")};
    return check_keys(r, "AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY");
}

static enum err from_profile(const struct reading *r)
{
    struct s3_config *c = r->config;
    const char *home = value_of(r, NULL, "HOME");
    c->file = value_of(r, S3_SETTING("profile.file"), "AWS_SHARED_CREDENTIALS_FILE");
    c->file = c->file == NULL ? "~/.aws/credentials" : c->file;
    if (home != NULL && strncmp(c->file, "~/", 2) == 0) {
        c->file = arena_printf(r->arena, "%s%s", home, c->file + 1);
    }
    c->profile = value_of(r, S3_SETTING("profile"), "AWS_PROFILE");
    c->profile = c->profile == NULL ? "default" : c->profile;
    struct objects_outcome outcome = {0};
    s3_profile_load(c, &c->keys, r->arena, &outcome);
    if (outcome.error == ERR_NONE) {
        return ERR_NONE;
    }
    buf_printf(r->why,
               "there are no keys for S3: %s. Set " S3_SETTING("access.key.id") " and " S3_SETTING(
                   "secret.access.key") ", or name another source in " S3_SETTING("credentials"),
               outcome.why);
    return ERR_CONFIG;
}

/* `default_path` is used if the setting has none. */
static enum err read_service(const struct reading *r, const char *service, const char *default_path)
{
    struct url url;
    if (!parse_url(r, value_of(r, S3_SETTING("credentials.endpoint"), NULL), &url)) {
        return refuse(
            r, S3_SETTING("credentials.endpoint"),
            arena_printf(r->arena, "must be the URL of %s; there is no default", service));
    }
    r->config->service_url = arena_printf(r->arena, "%s%s%s", url.scheme, url.host,
                                          url.path[0] == '\0' ? default_path : url.path);
    return ERR_NONE;
}

static const char *web_identity_file(const struct reading *r)
{
    return value_of(r, S3_SETTING("web.identity.token.file"), "AWS_WEB_IDENTITY_TOKEN_FILE");
}

static enum err from_web_identity(const struct reading *r)
{
    struct s3_config *c = r->config;
    c->file = web_identity_file(r);
    c->role_arn = value_of(r, S3_SETTING("role.arn"), "AWS_ROLE_ARN");
    c->session = value_of(r, NULL, "AWS_ROLE_SESSION_NAME");
    c->session = c->session == NULL ? "craft" : c->session;
    if (c->file == NULL) {
        return refuse(r, S3_SETTING("web.identity.token.file"),
                      "or AWS_WEB_IDENTITY_TOKEN_FILE must be set for web identity");
    }
    if (c->role_arn == NULL) {
        return refuse(r, S3_SETTING("role.arn"), "or AWS_ROLE_ARN must be set for web identity");
    }
    return read_service(r, "STS for web identity", "/");
}

static enum err from_container(const struct reading *r)
{
    const char *path = value_of(r, NULL, "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI");
    r->config->file = value_of(r, NULL, "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE");
    r->config->token = value_of(r, NULL, "AWS_CONTAINER_AUTHORIZATION_TOKEN");
    const char *whole = value_of(r, NULL, "AWS_CONTAINER_CREDENTIALS_FULL_URI");
    struct url url;
    if (value_of(r, S3_SETTING("credentials.endpoint"), NULL) == NULL &&
        parse_url(r, whole, &url)) {
        r->config->service_url = whole;
        return ERR_NONE;
    }
    /* Anything but a path could change the host. */
    return read_service(
        r, "the container's credential service, unless AWS_CONTAINER_CREDENTIALS_FULL_URI is",
        path != NULL && path[0] == '/' ? path : "/");
}

static enum err from_instance(const struct reading *r)
{
    return read_service(r, "the instance metadata service", "");
}

static const char *choose_source(const struct reading *r)
{
    if (value_of(r, S3_SETTING("access.key.id"), NULL) != NULL ||
        value_of(r, S3_SETTING("secret.access.key"), NULL) != NULL) {
        return "settings";
    }
    /* Settings come before the environment. */
    if (value_of(r, S3_SETTING("web.identity.token.file"), NULL) != NULL) {
        return "web-identity";
    }
    if (value_of(r, S3_SETTING("profile"), NULL) != NULL ||
        value_of(r, S3_SETTING("profile.file"), NULL) != NULL) {
        return "profile";
    }
    if (value_of(r, NULL, "AWS_ACCESS_KEY_ID") != NULL) {
        return "environment";
    }
    return web_identity_file(r) != NULL ? "web-identity" : "profile";
}

static enum err read_source(const struct reading *r)
{
    static const struct {
        const char *name;
        enum err (*read)(const struct reading *r);
    } sources[] = {[S3_FROM_SETTINGS] = {"settings", from_settings},
                   [S3_FROM_ENVIRONMENT] = {"environment", from_environment},
                   [S3_FROM_WEB_IDENTITY] = {"web-identity", from_web_identity},
                   [S3_FROM_PROFILE] = {"profile", from_profile},
                   [S3_FROM_CONTAINER] = {"container", from_container},
                   [S3_FROM_INSTANCE] = {"instance", from_instance}};
    const char *name = value_of(r, S3_SETTING("credentials"), NULL);
    name = strcmp(name, "auto") == 0 ? choose_source(r) : name;
    size_t i = 0;
    while (strcmp(sources[i].name, name) != 0) {
        i++;
        ASSERT(i < ARRAY_LEN(sources));
    }
    r->config->source = (enum s3_source)i;
    return sources[i].read(r);
}

enum err s3_config_read(const struct objects_options *options, struct s3_config *out,
                        struct buf *why)
{
    *out = (struct s3_config){.fs = options->fs};
    struct reading r = {options->settings, out, &out->arena, why};
    TRY(read_bucket(&r));
    TRY(read_region(&r));
    TRY(read_upload_headers(&r));
    TRY(read_connection(&r));
    return read_source(&r);
}
