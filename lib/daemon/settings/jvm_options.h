/* What Kafka takes from the options of the JVM and not from its settings: the system properties in
 * KAFKA_OPTS and the other variables that reach the JVM, and the JAAS file that one of them names.
 *
 * `options` is a result of jvm_options_of_environment(), the text of KAFKA_OPTS, or NULL. Kafka's
 * scripts split it at white space; so does this. */
#ifndef DAEMON_JVM_OPTIONS_H
#define DAEMON_JVM_OPTIONS_H

#include "metadata/settings/settings.h"
#include "security/sasl/jaas.h"

/* Where daemon_settings_load() keeps the options and the JAAS file in a node's settings. */
#define JVM_OPTIONS_SETTING "craft.jvm.options"
#define JVM_JAAS_TEXT_SETTING "craft.jaas.text"

/* EXTRA_ARGS reaches only a server's JVM. */
enum jvm_program { JVM_OF_TOOL, JVM_OF_NODE };

/* The options that Kafka's scripts and the JVM would take from the environment, in the order in
 * which they override each other; from the arena. Each variable's part begins with the word
 * "NAME:", for messages. NULL: none is set. */
const char *jvm_options_of_environment(enum jvm_program program, struct arena *arena);

/* The value of the last -DNAME=VALUE, from the arena; "" for -DNAME. NULL: it is not there. */
const char *jvm_property(const char *options, const char *name, struct arena *arena);

/* The path in -Djava.security.auth.login.config, or NULL. */
const char *jvm_jaas_path(const char *options, struct arena *arena);

/* A node's JAAS file: craft.jaas.file, else that of its KAFKA_OPTS; NULL: none. */
const char *jvm_jaas_path_of(const struct settings *settings, struct arena *arena);

/* Reads and parses a JAAS file into the arena; ${NAME} in its values are properties of `options`.
 * Errors: ERR_CONFIG with a sentence that names the file. */
enum err jvm_jaas_read(const char *options, const char *path, struct arena *arena,
                       struct jaas_file *out, struct buf *why) MUST_USE;

/* Where the JAAS entry of a node or a tool comes from. */
struct jvm_jaas_from {
    const char *options;
    const char *setting;     /* the name of its sasl.jaas.config */
    const char *text;        /* the value; NULL: not set, so the file counts */
    const char *path;        /* NULL: there is no file */
    const char *file_text;   /* NULL: the file is read now */
    const char *sections[2]; /* the first that the file has counts; the second may be NULL */
    enum sasl_mechanism mechanism;
};

/* The entry, in the arena. Its module must pass Kafka's lists of allowed and disallowed modules in
 * `options`. Errors: ERR_CONFIG with a sentence that has no value of an option. */
enum err jvm_jaas_entry(const struct jvm_jaas_from *from, struct arena *arena,
                        struct jaas_entry *out, struct buf *why) MUST_USE;

/* Refuses properties that restrict TLS or Kerberos in a JVM and would do nothing here, unless
 * `ignored` (craft.ignored.settings, or NULL) names them. Variables such as JAVA_TOOL_OPTIONS are
 * often set for all programs of a machine, so they count only if the program `is_secured` by TLS or
 * SASL. Errors: ERR_CONFIG, a line for each. */
enum err jvm_options_check(const char *options, const char *ignored, bool is_secured,
                           struct buf *why) MUST_USE;

/* Passes -Djava.security.krb5.conf on to the Kerberos library. Call it before threads start. */
void jvm_options_apply(const char *options);

#endif
