/* What Kafka takes from the options of the JVM and not from its settings: the system properties in
 * KAFKA_OPTS, and the JAAS file that one of them names.
 *
 * `options` is the text of that variable, or NULL. Kafka's scripts split it at white space and
 * interpret no quotes; so does this. */
#ifndef DAEMON_JVM_OPTIONS_H
#define DAEMON_JVM_OPTIONS_H

#include "security/sasl/jaas.h"

#define JVM_OPTIONS_VARIABLE "KAFKA_OPTS"

/* The value of the last -DNAME=VALUE, from the arena; "" for -DNAME. NULL: it is not there. */
const char *jvm_property(const char *options, const char *name, struct arena *arena);

/* The path in -Djava.security.auth.login.config, or NULL. */
const char *jvm_jaas_path(const char *options, struct arena *arena);

/* Reads and parses a JAAS file into the arena; ${NAME} in its values are properties of `options`.
 * Errors: ERR_CONFIG with a sentence that names the file. */
enum err jvm_jaas_read(const char *options, const char *path, struct arena *arena,
                       struct jaas_file *out, struct buf *why) MUST_USE;

#endif
