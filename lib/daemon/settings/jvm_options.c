/* See jvm_options.h. */
#include "daemon/settings/jvm_options.h"

#include <errno.h>
#include <stdlib.h>

#include "metadata/settings/rows.h"
#include "metadata/settings/unsupported.h"
#include "security/sasl/secret.h"
#include "store/fs/cause.h"
#include "store/store.h"

static const char blanks[] = " \t\r\n";

static const struct variable {
    const char *word;   /* its name and a colon */
    bool is_of_any_jvm; /* the JVM reads it itself, and removes quotes */
    bool is_of_nodes;
} variables[] = {
    {"JAVA_TOOL_OPTIONS:", true, false},  {"JDK_JAVA_OPTIONS:", true, false},
    {"KAFKA_HEAP_OPTS:", false, false},   {"KAFKA_JVM_PERFORMANCE_OPTS:", false, false},
    {"KAFKA_GC_LOG_OPTS:", false, false}, {"KAFKA_JMX_OPTS:", false, false},
    {"KAFKA_LOG4J_OPTS:", false, false},  {"KAFKA_OPTS:", false, false},
    {"EXTRA_ARGS:", false, true},         {"_JAVA_OPTIONS:", true, false},
};

static void put_without_quotes(const char *text, struct buf *out)
{
    char quote = '\0';
    for (const char *c = text; *c != '\0'; c++) {
        if (*c == quote) {
            quote = '\0';
        } else if (quote == '\0' && (*c == '"' || *c == '\'')) {
            quote = *c;
        } else {
            buf_put_u8(out, (uint8_t)*c);
        }
    }
}

const char *jvm_options_of_environment(enum jvm_program program, struct arena *arena)
{
    struct buf all = {0};
    for (size_t i = 0; i < ARRAY_LEN(variables); i++) {
        const struct variable *v = &variables[i];
        const char *text = getenv(arena_str(arena, slice_of(v->word, strlen(v->word) - 1)));
        if (text == NULL || (v->is_of_nodes && program != JVM_OF_NODE)) {
            continue;
        }
        buf_printf(&all, " %s ", v->word);
        if (v->is_of_any_jvm) {
            put_without_quotes(text, &all);
        } else {
            buf_put_str(&all, text);
        }
    }
    const char *options = all.len == 0 ? NULL : arena_str(arena, buf_slice(&all));
    secret_buf_fini(&all);
    return options;
}

struct found {
    struct slice value; /* null: the property is not there */
    struct variable in;
};

static struct found find_property(const char *options, const char *name)
{
    struct variable in = {.word = "KAFKA_OPTS:"};
    struct found found = {SLICE_NULL, in};
    size_t name_len = strlen(name);
    for (const char *at = options; at != NULL && *at != '\0';) {
        size_t len = strcspn(at, blanks);
        for (size_t i = 0; i < ARRAY_LEN(variables); i++) {
            in = slice_eq_str(slice_of(at, len), variables[i].word) ? variables[i] : in;
        }
        if (len >= 2 + name_len && memcmp(at, "-D", 2) == 0 &&
            memcmp(at + 2, name, name_len) == 0) {
            const char *rest = at + 2 + name_len;
            if (rest == at + len) {
                found = (struct found){slice_str(""), in};
            } else if (*rest == '=') {
                found = (struct found){slice_of(rest + 1, len - name_len - 3), in};
            }
        }
        at += len + strspn(at + len, blanks);
    }
    return found;
}

const char *jvm_property(const char *options, const char *name, struct arena *arena)
{
    return arena_str(arena, find_property(options, name).value);
}

const char *jvm_jaas_path(const char *options, struct arena *arena)
{
    const char *path = jvm_property(options, "java.security.auth.login.config", arena);
    if (path == NULL) {
        return NULL;
    }
    path += path[0] == '='; /* "==FILE" means this file alone, which is all that is read here */
    if (strncmp(path, "file:", 5) == 0) {
        path += strncmp(path, "file:///", 8) == 0 ? 7 : 5;
    }
    return path[0] == '\0' ? NULL : path;
}

const char *jvm_jaas_path_of(const struct settings *settings, struct arena *arena)
{
    const char *path = settings_str(settings, "craft.jaas.file");
    return path != NULL && path[0] != '\0'
               ? path
               : jvm_jaas_path(settings_str(settings, JVM_OPTIONS_SETTING), arena);
}

struct properties {
    const char *options;
    struct arena *arena;
};

static const char *property(void *arg, const char *name)
{
    const struct properties *p = arg;
    const char *value = jvm_property(p->options, name, p->arena);
    return value == NULL && strcmp(name, "user.home") == 0 ? getenv("HOME") : value;
}

static enum err parse_file(const struct jvm_jaas_from *from, struct slice text, struct arena *arena,
                           struct jaas_file *out, struct buf *why)
{
    struct properties properties = {from->options, arena};
    struct jaas_source source = {from->path, text, property, &properties};
    return jaas_file_parse(&source, arena, out, why);
}

enum err jvm_jaas_read(const char *options, const char *path, struct arena *arena,
                       struct jaas_file *out, struct buf *why)
{
    struct buf text = {0};
    enum err e = store_fs_read_text(store_fs_posix(), path, JAAS_FILE_BYTES_MAX, &text);
    if (e != ERR_NONE) {
        buf_printf(why, "the JAAS file %s cannot be read: %s", path,
                   e == ERR_CORRUPT ? "it is larger than 16 MiB" : store_cause(e));
        e = ERR_CONFIG;
    } else {
        struct jvm_jaas_from from = {.options = options, .path = path};
        e = parse_file(&from, buf_slice(&text), arena, out, why);
    }
    secret_buf_fini(&text);
    return e;
}

static enum err entry_of_file(const struct jvm_jaas_from *from, struct arena *arena,
                              struct jaas_entry *out, struct buf *why)
{
    struct jaas_file file = {0};
    if (from->path != NULL) {
        TRY(from->file_text == NULL
                ? jvm_jaas_read(from->options, from->path, arena, &file, why)
                : parse_file(from, slice_str(from->file_text), arena, &file, why));
    }
    const char *name = NULL;
    const struct jaas_section *section = NULL;
    for (size_t i = 0;
         i < ARRAY_LEN(from->sections) && from->sections[i] != NULL && section == NULL; i++) {
        name = from->sections[i];
        section = jaas_file_section(&file, name);
    }
    if (section != NULL) {
        buf_printf(why, "%s:%d: ", from->path, section->line);
        return jaas_section_entry(section, from->mechanism, arena, out, why);
    }
    buf_printf(why, "%s is not set, and ", from->setting);
    if (from->path == NULL) {
        buf_printf(why,
                   "there is no JAAS file with a section %s (craft.jaas.file, or "
                   "-Djava.security.auth.login.config in KAFKA_OPTS)",
                   name);
    } else {
        buf_printf(why, "%s has no section %s", from->path, name);
    }
    buf_printf(why, ": one of them must have the credentials for %s",
               sasl_mechanism_name(from->mechanism));
    return ERR_CONFIG;
}

static bool allows_module(const char *options, struct slice class_name, struct arena *arena)
{
    const char *name = arena_str(arena, class_name);
    const char *allowed = jvm_property(options, "org.apache.kafka.allowed.login.modules", arena);
    const char *others = jvm_property(options, "org.apache.kafka.disallowed.login.modules", arena);
    return allowed != NULL ? settings_list_has(slice_str(allowed), name)
                           : !settings_list_has(slice_str(others), name);
}

enum err jvm_jaas_entry(const struct jvm_jaas_from *from, struct arena *arena,
                        struct jaas_entry *out, struct buf *why)
{
    size_t why_len = why->len;
    if (from->text == NULL) {
        TRY(entry_of_file(from, arena, out, why));
    } else {
        buf_printf(why, "%s ", from->setting);
        TRY(jaas_parse(slice_str(from->text), arena, out, why));
    }
    if (!allows_module(from->options, out->class_name, arena)) {
        buf_printf(why,
                   "names %.*s, which the lists of login modules in the JVM's options do not allow",
                   SLICE_ARG(out->class_name));
        return ERR_CONFIG;
    }
    why->len = why_len;
    return ERR_NONE;
}

/* ---- other properties ---- */

#define NO_REVOCATION "craft does not check whether certificates are revoked. Use short-lived ones"
#define PROTOCOLS "other TLS versions would be spoken. Set ssl.enabled.protocols"
#define SUITES "other cipher suites would be used. Set ssl.cipher.suites"
#define OPENSSL \
    "craft uses OpenSSL. Restrict it by ssl.enabled.protocols, ssl.cipher.suites or openssl.cnf"
#define NO_MANAGER "there is no security manager. Confine the process, as the systemd unit does"
#define KRB5 "craft takes realm and KDC from krb5.conf"

static const struct {
    const char *name;
    const char *harmless; /* values that restrict nothing */
    const char *reason;
} refused[] = {
    {"com.sun.net.ssl.checkRevocation", "false", NO_REVOCATION},
    {"com.sun.security.enableCRLDP", "false", NO_REVOCATION},
    {"https.cipherSuites", "", OPENSSL},
    {"https.protocols", "", OPENSSL},
    {"java.security.krb5.kdc", "", KRB5},
    {"java.security.krb5.realm", "", KRB5},
    {"java.security.manager", "allow,disallow", NO_MANAGER},
    {"java.security.properties", "", OPENSSL},
    {"javax.net.ssl.trustStore", "",
     "the system's authorities would be trusted in its place. Set ssl.truststore.location"},
    {"jdk.certpath.disabledAlgorithms", "", OPENSSL},
    {"jdk.tls.client.SignatureSchemes", "", OPENSSL},
    {"jdk.tls.client.cipherSuites", "", SUITES},
    {"jdk.tls.client.protocols", "", PROTOCOLS},
    {"jdk.tls.disabledAlgorithms", "", OPENSSL},
    {"jdk.tls.namedGroups", "", OPENSSL},
    {"jdk.tls.server.SignatureSchemes", "", OPENSSL},
    {"jdk.tls.server.cipherSuites", "", SUITES},
    {"jdk.tls.server.protocols", "", PROTOCOLS},
    {"ocsp.enable", "false", NO_REVOCATION},
    {"org.bouncycastle.fips.approved_only", "false", OPENSSL},
};

enum err jvm_options_check(const char *options, const char *ignored, bool is_secured,
                           struct buf *why)
{
    struct arena arena = {0};
    enum err e = ERR_NONE;
    for (size_t i = 0; i < ARRAY_LEN(refused); i++) {
        struct slice name = slice_str(refused[i].name);
        struct found found = find_property(options, refused[i].name);
        const char *value = arena_str(&arena, found.value);
        if (value != NULL && (is_secured || !found.in.is_of_any_jvm) &&
            strcmp(value, refused[i].harmless) != 0 &&
            !settings_list_has(slice_str(refused[i].harmless), value) &&
            !settings_is_ignored(ignored, name)) {
            buf_printf(why, "%s%s ", e == ERR_NONE ? "" : "\n", found.in.word);
            settings_put_unsupported(name, refused[i].reason, why);
            e = ERR_CONFIG;
        }
    }
    arena_fini(&arena);
    return e;
}

void jvm_options_apply(const char *options)
{
    struct arena arena = {0};
    const char *path = jvm_property(options, "java.security.krb5.conf", &arena);
    if (path != NULL && path[0] != '\0') {
        setenv("KRB5_CONFIG", path, 1);
    }
    arena_fini(&arena);
}
