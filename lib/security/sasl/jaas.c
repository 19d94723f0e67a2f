/* Words, quotes and comments as Java's StreamTokenizer has them; see jaas.h. */
#include "security/sasl/jaas.h"

#include <string.h>

#include "base/grow.h"
#include "base/text.h"
#include "security/sasl/secret.h"

#define MODULES "org.apache.kafka.common.security."

static const struct {
    const char *name;
    enum jaas_module module;
} modules[] = {
    {MODULES "plain.PlainLoginModule", JAAS_PLAIN},
    {MODULES "scram.ScramLoginModule", JAAS_SCRAM},
    {MODULES "oauthbearer.OAuthBearerLoginModule", JAAS_OAUTHBEARER},
    {"com.sun.security.auth.module.Krb5LoginModule", JAAS_KERBEROS},
};

static const char *const flags[] = {"required", "requisite", "sufficient", "optional"};

/* ---- tokens ---- */

enum token_kind {
    TOKEN_WORD,
    TOKEN_EQUALS,
    TOKEN_SEMICOLON,
    TOKEN_OPEN,
    TOKEN_CLOSE,
    TOKEN_END,
    TOKEN_OTHER,
};

struct tokens {
    const char *at;
    const char *end;
    const char *begin;              /* of the last token */
    struct buf word;                /* of a TOKEN_WORD */
    const struct jaas_source *file; /* NULL: the text of a setting */
    size_t expanded;                /* bytes that system properties have added */
};

static bool is_word_start(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_' || c == '$' || c == '*' ||
           (uint8_t)c >= 0x80;
}

static bool is_word(char c)
{
    return is_word_start(c) || (c >= '0' && c <= '9') || c == '-' || c == '.';
}

/* Blanks and comments. */
static void skip_blanks(struct tokens *t)
{
    while (t->at < t->end) {
        size_t left = (size_t)(t->end - t->at);
        if ((uint8_t)*t->at <= ' ') {
            t->at++;
        } else if (left > 1 && memcmp(t->at, "//", 2) == 0) {
            while (t->at < t->end && *t->at != '\n' && *t->at != '\r') {
                t->at++;
            }
        } else if (left > 1 && memcmp(t->at, "/*", 2) == 0) {
            const char *close = memmem(t->at + 2, left - 2, "*/", 2);
            t->at = close == NULL ? t->end : close + 2;
        } else {
            return;
        }
    }
}

/* \101 is a letter; at most \377. */
static char take_octal(struct tokens *t, char first)
{
    int code = first - '0';
    int digits_max = first <= '3' ? 3 : 2;
    for (int i = 1; i < digits_max && t->at < t->end && *t->at >= '0' && *t->at <= '7'; i++) {
        code = code * 8 + (*t->at++ - '0');
    }
    return (char)code;
}

static char take_escaped(struct tokens *t)
{
    static const char names[] = "abfnrtv";
    static const char values[] = "\a\b\f\n\r\t\v";
    char c = *t->at++;
    const char *name = c == '\0' ? NULL : strchr(names, c);
    if (name != NULL) {
        return values[name - names];
    }
    return c >= '0' && c <= '7' ? take_octal(t, c) : c;
}

/* Up to the same quote or the end of the line. */
static void take_quoted(struct tokens *t)
{
    char quote = *t->at++;
    while (t->at < t->end && *t->at != quote && *t->at != '\n' && *t->at != '\r') {
        char c = *t->at++;
        if (c == '\\' && t->at < t->end) {
            c = take_escaped(t);
        }
        buf_put_u8(&t->word, (uint8_t)c);
    }
    if (t->at < t->end && *t->at == quote) {
        t->at++;
    }
}

static enum token_kind next(struct tokens *t)
{
    skip_blanks(t);
    buf_reset(&t->word);
    t->begin = t->at;
    if (t->at == t->end) {
        return TOKEN_END;
    }
    if (*t->at == '"' || *t->at == '\'') {
        take_quoted(t);
        return TOKEN_WORD;
    }
    if (is_word_start(*t->at)) {
        while (t->at < t->end && is_word(*t->at)) {
            buf_put_u8(&t->word, (uint8_t)*t->at++);
        }
        return TOKEN_WORD;
    }
    switch (*t->at++) {
    case '=':
        return TOKEN_EQUALS;
    case ';':
        return TOKEN_SEMICOLON;
    case '{':
        return TOKEN_OPEN;
    case '}':
        return TOKEN_CLOSE;
    default:
        return TOKEN_OTHER;
    }
}

/* ---- the entry ---- */

static enum jaas_module module_of(struct slice name)
{
    for (size_t i = 0; i < ARRAY_LEN(modules); i++) {
        if (slice_eq_str(name, modules[i].name)) {
            return modules[i].module;
        }
    }
    return JAAS_OTHER;
}

static bool is_flag(struct slice word)
{
    for (size_t i = 0; i < ARRAY_LEN(flags); i++) {
        if (text_eq_any_case(word, slice_str(flags[i]))) {
            return true;
        }
    }
    return false;
}

static const char *property_of(const struct jaas_source *file, const char *name)
{
    if (strcmp(name, "/") == 0) {
        return "/";
    }
    return file->property == NULL ? NULL : file->property(file->arg, name);
}

/* Appends the word with each ${NAME} replaced. ${{…}} and an open ${ are text, as in Java. */
static const char *expand(struct tokens *t, struct arena *arena, struct buf *out)
{
    const char *at = (const char *)buf_slice(&t->word).data;
    const char *end = at + t->word.len;
    for (const char *open; (open = memmem(at, (size_t)(end - at), "${", 2)) != NULL;) {
        bool is_text = open + 2 < end && open[2] == '{';
        const char *close = memmem(open, (size_t)(end - open), "}}", is_text ? 2 : 1);
        if (close == NULL) {
            break;
        }
        buf_put(out, at, (size_t)((is_text ? close + 2 : open) - at));
        at = close + (is_text ? 2 : 1);
        if (!is_text) {
            struct slice name = slice_of(open + 2, (size_t)(close - open - 2));
            const char *value = property_of(t->file, arena_str(arena, name));
            if (value == NULL) {
                return "has a value with ${NAME}, and KAFKA_OPTS has no -DNAME=…";
            }
            t->expanded += strlen(value);
            if (t->expanded > JAAS_FILE_BYTES_MAX) {
                return "is larger than 16 MiB when its ${NAME} are replaced";
            }
            buf_put_str(out, value);
        }
    }
    buf_put(out, at, (size_t)(end - at));
    return NULL;
}

static const char *take_value(struct tokens *t, struct arena *arena, struct slice *out)
{
    struct buf expanded = {0};
    const char *problem = t->file == NULL ? NULL : expand(t, arena, &expanded);
    *out = arena_dup(arena, buf_slice(t->file == NULL ? &t->word : &expanded));
    secret_buf_fini(&expanded);
    return problem;
}

/* From the class, which is the present word, to the semicolon. Returns what is wrong, or NULL. */
static const char *parse_entry(struct tokens *t, struct arena *arena, struct jaas_entry *out)
{
    out->class_name = arena_dup(arena, buf_slice(&t->word));
    out->module = module_of(out->class_name);
    if (out->module == JAAS_OTHER && t->file == NULL) {
        return "names a login module that is not allowed; the module of PLAIN is " MODULES
               "plain.PlainLoginModule, that of SCRAM " MODULES
               "scram.ScramLoginModule, that of OAUTHBEARER " MODULES
               "oauthbearer.OAuthBearerLoginModule";
    }
    if (next(t) != TOKEN_WORD || !is_flag(buf_slice(&t->word))) {
        return "has no control flag, as `required`, behind the login module";
    }
    enum token_kind kind;
    while ((kind = next(t)) == TOKEN_WORD) {
        struct jaas_option option = {.name = arena_dup(arena, buf_slice(&t->word))};
        if (next(t) != TOKEN_EQUALS) {
            return "has an option without `=`; put names and values in quotes that are more than "
                   "letters, digits, `_`, `-`, `$` and `.`";
        }
        if (next(t) != TOKEN_WORD) {
            return "has an option without a value; put values in quotes that do not begin with a "
                   "letter";
        }
        if (t->file != NULL && !(text_is_utf8(option.name) &&
                                 text_is_utf8(slice_of(t->begin, (size_t)(t->at - t->begin))))) {
            return "has an option that is not UTF-8: save the file as UTF-8";
        }
        const char *problem = take_value(t, arena, &option.value);
        if (problem != NULL) {
            return problem;
        }
        out->options = GROW(arena, out->options, out->count);
        out->options[out->count++] = option;
    }
    if (kind == TOKEN_END || (kind == TOKEN_CLOSE && t->file != NULL)) {
        return "does not end with a semicolon";
    }
    return kind == TOKEN_SEMICOLON ? NULL : "has a character that must be in quotes";
}

static struct tokens tokens_of(struct slice text)
{
    const char *begin = slice_is_null(text) ? "" : (const char *)text.data;
    return (struct tokens){.at = begin, .end = begin + text.len, .begin = begin};
}

enum err jaas_parse(struct slice text, struct arena *arena, struct jaas_entry *out, struct buf *why)
{
    struct tokens t = tokens_of(text);
    const char *begin = t.begin;
    *out = (struct jaas_entry){0};
    const char *problem =
        next(&t) == TOKEN_WORD ? parse_entry(&t, arena, out) : "begins with no login module";
    if (problem == NULL && next(&t) != TOKEN_END) {
        problem = "has more than one login module";
    }
    secret_buf_fini(&t.word);
    if (problem != NULL) {
        buf_printf(why, "%s (at character %td)", problem, t.begin - begin + 1);
        return ERR_CONFIG;
    }
    return ERR_NONE;
}

struct slice jaas_option_of(const struct jaas_entry *entry, const char *prefix, struct slice name)
{
    size_t len = strlen(prefix);
    for (size_t i = entry->count; i-- > 0;) {
        struct slice full = entry->options[i].name;
        if (full.len == len + name.len && memcmp(full.data, prefix, len) == 0 &&
            memcmp(full.data + len, name.data, name.len) == 0) {
            return entry->options[i].value;
        }
    }
    return SLICE_NULL;
}

struct slice jaas_option(const struct jaas_entry *entry, const char *name)
{
    return jaas_option_of(entry, name, slice_str(""));
}

/* ---- files ---- */

/* Lines that end in [from, to), by LF, CRLF or CR. */
static int count_lines(const char *from, const char *to)
{
    int count = 0;
    for (const char *c = from; c < to; c++) {
        count += *c == '\n' || (*c == '\r' && (c + 1 == to || c[1] != '\n'));
    }
    return count;
}

static const struct jaas_section *find_section(const struct jaas_file *file, struct slice name)
{
    for (size_t i = 0; i < file->count; i++) {
        if (slice_eq(file->sections[i].name, name)) {
            return &file->sections[i];
        }
    }
    return NULL;
}

/* From behind the name to the semicolon. Returns what is wrong, or NULL. */
static const char *parse_section(struct tokens *t, struct arena *arena, struct jaas_section *out)
{
    if (next(t) != TOKEN_OPEN) {
        return "has no `{` behind its name";
    }
    enum token_kind kind;
    while ((kind = next(t)) == TOKEN_WORD) {
        out->entries = GROW(arena, out->entries, out->count);
        const char *problem = parse_entry(t, arena, &out->entries[out->count++]);
        if (problem != NULL) {
            return problem;
        }
    }
    if (kind == TOKEN_OTHER) {
        return "has a character that begins no login module; comments are // and /* */";
    }
    return kind == TOKEN_CLOSE && next(t) == TOKEN_SEMICOLON ? NULL : "does not end with `};`";
}

static const char *parse_sections(struct tokens *t, struct arena *arena, struct jaas_file *out)
{
    const char *counted = t->begin;
    int line = 1;
    for (enum token_kind kind; (kind = next(t)) != TOKEN_END;) {
        if (kind != TOKEN_WORD) {
            return "must begin with its name, as `KafkaServer {`; comments are // and /* */";
        }
        if (find_section(out, buf_slice(&t->word)) != NULL) {
            return "has the name of an earlier one";
        }
        if (out->count == JAAS_SECTIONS_MAX) {
            return "is one too many: a file may have 1000";
        }
        line += count_lines(counted, t->begin);
        counted = t->begin;
        out->sections = GROW(arena, out->sections, out->count);
        struct jaas_section *section = &out->sections[out->count++];
        *section = (struct jaas_section){arena_dup(arena, buf_slice(&t->word)), line, NULL, 0};
        const char *problem = parse_section(t, arena, section);
        if (problem != NULL) {
            return problem;
        }
    }
    return NULL;
}

enum err jaas_file_parse(const struct jaas_source *source, struct arena *arena,
                         struct jaas_file *out, struct buf *why)
{
    *out = (struct jaas_file){0};
    if (source->text.len > JAAS_FILE_BYTES_MAX) {
        buf_printf(why, "%s: a JAAS file may have 16 MiB", source->name);
        return ERR_CONFIG;
    }
    struct tokens t = tokens_of(source->text);
    const char *begin = t.begin;
    t.file = source;
    const char *problem = parse_sections(&t, arena, out);
    secret_buf_fini(&t.word);
    if (problem != NULL) {
        buf_printf(why, "%s:%d: a JAAS section %s", source->name, 1 + count_lines(begin, t.begin),
                   problem);
        return ERR_CONFIG;
    }
    return ERR_NONE;
}

const struct jaas_section *jaas_file_section(const struct jaas_file *file, const char *name)
{
    const struct jaas_section *section = find_section(file, slice_str(name));
    return section == NULL || section->count == 0 ? NULL : section;
}

enum jaas_module jaas_module_of(enum sasl_mechanism mechanism)
{
    return mechanism == SASL_PLAIN         ? JAAS_PLAIN
           : mechanism == SASL_OAUTHBEARER ? JAAS_OAUTHBEARER
           : mechanism == SASL_GSSAPI      ? JAAS_KERBEROS
                                           : JAAS_SCRAM;
}

static bool has_password(enum jaas_module module)
{
    return module == JAAS_PLAIN || module == JAAS_SCRAM;
}

/* Appends the options of the module's entries, those of the first entry last, so that they count.
 */
static void merge(const struct jaas_section *section, enum jaas_module module, struct arena *arena,
                  struct jaas_entry *out)
{
    for (size_t i = section->count; i-- > 0;) {
        const struct jaas_entry *entry = &section->entries[i];
        for (size_t k = 0; k < entry->count && entry->module == module; k++) {
            struct jaas_option option = entry->options[k];
            if (module == out->module || slice_eq_str(option.name, "username") ||
                slice_eq_str(option.name, "password")) {
                out->options = GROW(arena, out->options, out->count);
                out->options[out->count++] = option;
            }
        }
    }
}

enum err jaas_section_entry(const struct jaas_section *section, enum sasl_mechanism mechanism,
                            struct arena *arena, struct jaas_entry *out, struct buf *why)
{
    *out = (struct jaas_entry){.module = jaas_module_of(mechanism)};
    for (size_t i = 0; i < section->count; i++) {
        const struct jaas_entry *entry = &section->entries[i];
        if (entry->module == JAAS_OTHER) {
            buf_printf(
                why,
                "%.*s names the login module %.*s, and craft runs no Java classes; it has the "
                "modules of PLAIN, SCRAM, OAUTHBEARER and Kerberos",
                SLICE_ARG(section->name), SLICE_ARG(entry->class_name));
            return ERR_CONFIG;
        }
        out->class_name = entry->module == out->module ? entry->class_name : out->class_name;
    }
    if (slice_is_null(out->class_name)) {
        buf_printf(why, "%.*s has no login module for %s", SLICE_ARG(section->name),
                   sasl_mechanism_name(mechanism));
        return ERR_CONFIG;
    }
    if (has_password(out->module)) {
        merge(section, out->module == JAAS_PLAIN ? JAAS_SCRAM : JAAS_PLAIN, arena, out);
    }
    merge(section, out->module, arena, out);
    return ERR_NONE;
}
