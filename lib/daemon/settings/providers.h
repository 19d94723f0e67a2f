/* Kafka's config providers (KIP-297, KIP-421, KIP-993): placeholders in settings that stand for
 * what a file or the environment holds.
 *
 *     config.providers=file,dir,env
 *     config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider
 *     config.providers.file.param.allowed.paths=/etc/secrets
 *
 *     ${file:PATH:KEY}    FileConfigProvider: a key of a properties file  param.allowed.paths
 *     ${dir:PATH:NAME}    DirectoryConfigProvider: a whole file           param.allowed.paths
 *     ${env:NAME}         EnvVarConfigProvider: a variable                param.allowlist.pattern
 *
 * A replacement is not searched for placeholders again. Text with an alias that config.providers
 * does not name stays text, as in Kafka. Unlike in Kafka, a placeholder of a named provider that
 * cannot be resolved is an error, since its text would become the password. Messages name the
 * placeholder and never what was read. The calls read small files, and block for that long. */
#ifndef DAEMON_PROVIDERS_H
#define DAEMON_PROVIDERS_H

#include "metadata/settings/lines.h"

enum {
    PROVIDERS_MAX = 64,                 /* aliases; real files have up to three */
    PROVIDERS_FILE_BYTES_MAX = 1 << 20, /* the size of a Kubernetes secret */
    PROVIDERS_BYTES_MAX = 16 << 20,     /* of all files that are read, and of all replacements */
};

/* What providers read from. The first two are as in the C library. */
struct providers_system {
    char *(*getenv)(const char *name);
    char *(*realpath)(const char *path, char *real);
    /* A regular file of at most PROVIDERS_FILE_BYTES_MAX. Errors: ERR_CONFIG with a sentence. */
    enum err (*read)(const char *path, struct buf *text, struct buf *why);
};

struct providers_options {
    /* See jvm_options.h: org.apache.kafka.automatic.config.providers limits the classes. */
    const char *jvm_options;
    /* A line that is not needed is removed if it cannot be resolved. If config.providers is not
     * needed, a provider that cannot be set up matters only to its placeholders. NULL: all are. */
    bool (*is_needed)(const char *name);
    const struct providers_system *system; /* NULL: the real files and environment */
};

/* Replaces the placeholders in all lines by the providers that the same lines define. A line with a
 * placeholder that a later line overrides is removed. Errors: ERR_CONFIG with file, line and name.
 */
enum err providers_resolve(struct settings_lines *lines, const struct providers_options *options,
                           struct buf *why) MUST_USE;

/* Replaces the placeholders in the dynamic values of `s`, a result of settings_in_effect(given, …).
 *
 * The providers are those of the node's file, and those that an earlier release or Apache Kafka has
 * stored under other aliases. The latter are refused if the file limits one of its own by param.…,
 * because they would bypass the limit. Here every placeholder must have a provider: otherwise
 * deleting the provider would turn the placeholder into the password. And that provider must have a
 * limit, or an admin client could use any file or variable of the node. A setting that cannot be
 * resolved gets the value that it has in `before`, the others are resolved all the same, and the
 * result is ERR_CONFIG.
 *
 * `why` is for the node's log: it tells which files and variables exist. */
enum err providers_resolve_dynamic(struct settings *s, const struct settings *given,
                                   const struct settings *before, struct buf *why) MUST_USE;

/* The ssl.… settings of `s`, with the placeholders of keystores and truststores replaced by what
 * their files hold now. NULL if there is no such placeholder; otherwise to be freed.
 *
 * `before` is an earlier result, or NULL. A setting that cannot be resolved keeps its last value,
 * and a sentence for the node's log is appended to `why`. */
struct settings *providers_reread_stores(const struct settings *s, const struct settings *given,
                                         const struct settings *before, struct buf *why);

/* Whether a dynamic value of `s` has a placeholder; ask before they are replaced. If so, no message
 * about `s` may reach a client, as it may quote what was read. */
bool providers_in_dynamic(const struct settings *s);

#endif
