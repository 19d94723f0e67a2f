/* From the settings to a store; see objects_open(). */
#include "base/log.h"
#include "metadata/settings/settings.h"
#include "objects/directory.h"
#include "objects/s3/s3.h"
#include "objects/store.h"

#define ENABLE "remote.log.storage.system.enable"
#define DIRECTORY "craft.remote.directory"
#define ENDPOINT "craft.remote.s3.endpoint"
#define BUCKET "craft.remote.s3.bucket"
#define SSE "craft.remote.s3.sse"
#define KMS_KEY "craft.remote.s3.sse.kms.key.id"
#define PREFIX "craft.remote.prefix"

enum { PREFIX_MAX = 512 }; /* S3's keys have at most 1,024 bytes */

static bool has(const struct settings *settings, const char *name)
{
    const char *value = settings_str(settings, name);
    return value != NULL && value[0] != '\0';
}

static bool names_s3(const struct settings *settings)
{
    return has(settings, ENDPOINT) || has(settings, BUCKET);
}

/* Earlier releases started with these settings and ignored them, so they are no errors. */
static bool is_enabled(const struct objects_options *options)
{
    static const char *const plugins[] = {"remote.log.storage.manager.class.name",
                                          "remote.log.metadata.manager.class.name"};
    const struct settings *settings = options->settings;
    bool has_store = options->backend != NULL || has(settings, DIRECTORY) || names_s3(settings);
    if (!settings_bool(settings, ENABLE)) {
        if (has_store && !settings_is_set(settings, ENABLE)) {
            log_warn(options->log, "objects", "tiered storage is off",
                     "reason=\"a store is configured, but " ENABLE " is not true\"");
        }
        return false;
    }
    for (size_t i = 0; i < ARRAY_LEN(plugins); i++) {
        if (settings_is_set(settings, plugins[i])) {
            log_warn(options->log, "objects", "plug-in is ignored",
                     "name=%s reason=\"craft runs no Java classes and has its own format: it does "
                     "not read what the plug-in has stored\"",
                     plugins[i]);
        }
    }
    if (!has_store) {
        log_warn(options->log, "objects", "tiered storage is off",
                 "reason=\"" ENABLE " is true, but no store is configured: all records stay on "
                 "the brokers' disks\" hint=\"set " ENDPOINT " and " BUCKET ", or " DIRECTORY "\"");
    }
    return has_store;
}

/* Without a leading '/', and with a trailing one unless it is empty. */
static enum err read_prefix(const struct settings *settings, struct buf *out, struct buf *why)
{
    static const char allowed[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_./=";
    const char *given = settings_str(settings, PREFIX);
    const char *text = given + (given[0] == '/');
    size_t len = strlen(text);
    if (strspn(text, allowed) != len || len > PREFIX_MAX || text[0] == '.' ||
        !objects_key_is_plain(text)) {
        settings_put_origin(settings, PREFIX, why);
        buf_printf(why,
                   PREFIX " is \"%s\"; it must be like \"kafka/prod\": at most %d letters, digits "
                          "and \"-_./=\", with no leading '.' and no empty part",
                   given, PREFIX_MAX);
        return ERR_CONFIG;
    }
    buf_printf(out, "%s%s", text, len == 0 || text[len - 1] == '/' ? "" : "/");
    buf_put_u8(out, 0);
    return ERR_NONE;
}

static enum err open_backend(const struct objects_options *options, const char *prefix,
                             struct objects_backend *out, struct buf *why)
{
    const struct settings *settings = options->settings;
    if (options->backend != NULL) {
        *out = *options->backend;
        return ERR_NONE;
    }
    if (!has(settings, DIRECTORY)) {
        return objects_s3_new(options, prefix, out, why);
    }
    if (names_s3(settings)) {
        settings_put_origin(settings, DIRECTORY, why);
        buf_put_str(why, "there can be only one store: set either " DIRECTORY ", or " ENDPOINT
                         " and " BUCKET);
        return ERR_CONFIG;
    }
    if (has(settings, SSE) || has(settings, KMS_KEY)) {
        settings_put_origin(settings, DIRECTORY, why);
        buf_put_str(why, "craft does not encrypt a directory: remove " SSE " and " KMS_KEY);
        return ERR_CONFIG;
    }
    *out = objects_directory_new(options, settings_str(settings, DIRECTORY), prefix);
    return ERR_NONE;
}

enum err objects_open(const struct objects_options *options, struct objects **out, struct buf *why)
{
    *out = NULL;
    if (!is_enabled(options)) {
        return ERR_NONE;
    }
    struct buf prefix = {0};
    struct objects_backend backend;
    enum err e = read_prefix(options->settings, &prefix, why);
    if (e == ERR_NONE) {
        e = open_backend(options, (const char *)prefix.data, &backend, why);
    }
    if (e == ERR_NONE) {
        *out = objects_new(options, &backend, (const char *)prefix.data);
    }
    buf_fini(&prefix);
    return e;
}
