/* The text of `sasl.jaas.config`, as Java reads it:
 *
 *     org.apache.kafka.common.security.plain.PlainLoginModule required
 *         username="node" password="x" user_node="x";
 *
 * One entry: a class, a flag, options, a semicolon. What is not a plain word stands in quotes. Only
 * the modules of the mechanisms that are here may be named: any other class would be code that
 * somebody else chose (CVE-2023-25194).
 *
 * A JAAS file has named sections, each with any number of such entries:
 *
 *     KafkaServer { ENTRY; ENTRY; };
 *     Client { ENTRY; };
 *
 * Other programs may share the file, so it may name any class: the reader of a section decides.
 * daemon/settings/jvm_options.h finds and reads the file. */
#ifndef SECURITY_SASL_JAAS_H
#define SECURITY_SASL_JAAS_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"
#include "security/sasl/sasl.h"

enum jaas_module { JAAS_PLAIN, JAAS_SCRAM, JAAS_OAUTHBEARER, JAAS_KERBEROS, JAAS_OTHER };

struct jaas_option {
    struct slice name;
    struct slice value;
};

struct jaas_entry {
    enum jaas_module module;     /* JAAS_OTHER only in a file */
    struct slice class_name;     /* as it was written */
    struct jaas_option *options; /* of equal names only the last one counts */
    size_t count;
};

/* Reads the one entry of `text`; all of it is in the arena. Errors: ERR_CONFIG; `why` then says
 * what is wrong and where, without any value. */
enum err jaas_parse(struct slice text, struct arena *arena, struct jaas_entry *out,
                    struct buf *why) MUST_USE;

enum jaas_module jaas_module_of(enum sasl_mechanism mechanism);

/* The null slice: there is no such option. */
struct slice jaas_option(const struct jaas_entry *entry, const char *name);

/* The value of `<prefix><name>`: user_alice. */
struct slice jaas_option_of(const struct jaas_entry *entry, const char *prefix, struct slice name);

/* ---- files ---- */

enum {
    JAAS_FILE_BYTES_MAX = 16 << 20, /* some 200,000 users of PLAIN; also after expansion */
    JAAS_SECTIONS_MAX = 1000,       /* a node needs one for each listener */
};

struct jaas_section {
    struct slice name;
    int line; /* of the name, from 1 */
    struct jaas_entry *entries;
    size_t count;
};

struct jaas_file {
    struct jaas_section *sections;
    size_t count;
};

struct jaas_source {
    const char *name; /* of the file, for messages */
    struct slice text;
    /* Java replaces ${NAME} in a value by the system property. Returns NULL for one that is not
     * set, which is an error. May itself be NULL: none is set. */
    const char *(*property)(void *arg, const char *name);
    void *arg;
};

/* Parses a file into the arena. Errors: ERR_CONFIG; `why` has "FILE:LINE: " and the cause, without
 * any value. */
enum err jaas_file_parse(const struct jaas_source *source, struct arena *arena,
                         struct jaas_file *out, struct buf *why) MUST_USE;

/* The section of exactly that name. NULL if there is none or, as in Java, if it is empty. */
const struct jaas_section *jaas_file_section(const struct jaas_file *file, const char *name);

/* What a section says for a mechanism, as one entry. Of several entries of its module the first
 * that has an option counts. PLAIN and SCRAM take `username` and `password` from each other if they
 * have none, as in Kafka. Errors: ERR_CONFIG if the module is missing or a foreign one is there. */
enum err jaas_section_entry(const struct jaas_section *section, enum sasl_mechanism mechanism,
                            struct arena *arena, struct jaas_entry *out, struct buf *why) MUST_USE;

#endif
