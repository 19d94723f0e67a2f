/* See kerberos_rules.h. */
#define PCRE2_CODE_UNIT_WIDTH 8
#include "security/sasl/kerberos_rules.h"

#include <ctype.h>
#include <pcre2.h>

#include "base/mem.h"
#include "base/text.h"

enum {
    RULES_MAX = 256,
    STEPS_MAX = 1000000, /* of one match: some ms, whatever the name and the pattern */
    NAME_MAX_BYTES = 1024,
    PARTS_MAX = 2
};

enum letter_case { CASE_KEPT, CASE_LOWER, CASE_UPPER };

struct rule {
    int parts; /* of the names that it is for; 0: DEFAULT */
    struct buf format;
    pcre2_code *match; /* NULL: any */
    pcre2_code *from;  /* NULL: nothing is changed */
    struct buf to;
    bool all; /* not only the first */
    enum letter_case letters;
};

struct kerberos_rules {
    struct rule items[RULES_MAX];
    int count;
    char *realm;
    pcre2_match_context *limits;
};

/* ---- reading them ---- */

/* The text up to `end`, which is skipped. False: it is not there. */
static bool take_until(const char **at, char end, struct slice *text)
{
    const char *found = strchr(*at, end);
    if (found == NULL) {
        return false;
    }
    *text = slice_of(*at, (size_t)(found - *at));
    *at = found + 1;
    return true;
}

static pcre2_code *compile(struct slice pattern)
{
    int error;
    size_t error_at;
    return pcre2_compile(pattern.data, pattern.len, PCRE2_UTF | PCRE2_NEVER_BACKSLASH_C, &error,
                         &error_at, NULL);
}

/* "s/from/to/g" */
static bool take_change(const char **at, struct rule *rule)
{
    struct slice from;
    struct slice to;
    if (strncmp(*at, "s/", 2) != 0) {
        return true;
    }
    *at += 2;
    if (!take_until(at, '/', &from) || !take_until(at, '/', &to)) {
        return false;
    }
    rule->from = compile(from);
    buf_put_slice(&rule->to, to);
    rule->all = **at == 'g';
    *at += rule->all;
    return rule->from != NULL;
}

/* Behind "RULE:". */
static bool parse_rule(const char *at, struct rule *rule)
{
    struct slice text;
    if (at[0] != '[' || at[1] < '1' || at[1] > '0' + PARTS_MAX || at[2] != ':') {
        return false;
    }
    rule->parts = at[1] - '0';
    at += 3;
    if (!take_until(&at, ']', &text)) {
        return false;
    }
    buf_put_slice(&rule->format, text);
    if (*at == '(') {
        at++;
        rule->match = take_until(&at, ')', &text) ? compile(text) : NULL;
        if (rule->match == NULL) {
            return false;
        }
    }
    if (!take_change(&at, rule)) {
        return false;
    }
    at += *at == '/';
    rule->letters = *at == 'L' ? CASE_LOWER : *at == 'U' ? CASE_UPPER : CASE_KEPT;
    return at[rule->letters != CASE_KEPT] == '\0';
}

static bool parse_item(const char *item, struct rule *rule)
{
    static const char mark[] = "RULE:";
    return strcmp(item, "DEFAULT") == 0 ||
           (strncmp(item, mark, strlen(mark)) == 0 && parse_rule(item + strlen(mark), rule));
}

enum err kerberos_rules_new(const char *const *items, const char *realm,
                            struct kerberos_rules **out, struct buf *why)
{
    struct kerberos_rules *rules = MEM_NEW(struct kerberos_rules);
    rules->realm = mem_strdup(realm);
    rules->limits = pcre2_match_context_create(NULL);
    pcre2_set_match_limit(rules->limits, STEPS_MAX);
    *out = rules;
    for (; *items != NULL; items++) {
        if (rules->count == RULES_MAX || !parse_item(*items, &rules->items[rules->count++])) {
            buf_printf(why,
                       "sasl.kerberos.principal.to.local.rules: \"%s\" is neither DEFAULT nor "
                       "RULE:[n:format](match)s/from/to/g/L, or one of more than %d",
                       *items, RULES_MAX);
            kerberos_rules_free(rules);
            *out = NULL;
            return ERR_CONFIG;
        }
    }
    return ERR_NONE;
}

void kerberos_rules_free(struct kerberos_rules *rules)
{
    if (rules == NULL) {
        return;
    }
    for (int i = 0; i < rules->count; i++) {
        pcre2_code_free(rules->items[i].match);
        pcre2_code_free(rules->items[i].from);
        buf_fini(&rules->items[i].format);
        buf_fini(&rules->items[i].to);
    }
    pcre2_match_context_free(rules->limits);
    mem_free(rules->realm);
    mem_free(rules);
}

/* ---- applying them ---- */

/* "alice/host@REALM": the realm, then the parts. */
struct parts {
    struct slice items[1 + PARTS_MAX];
    int count; /* without the realm; 0: it is no such name */
};

static struct parts split(struct slice name)
{
    struct parts parts = {0};
    struct slice *items = parts.items;
    if (!text_split(name, '@', &name, &items[0]) || text_has(items[0], "@")) {
        return (struct parts){0};
    }
    parts.count = !text_split(name, '/', &items[1], &items[2]) ? 1
                  : text_has(items[2], "/")                    ? 0
                                                               : 2;
    return parts;
}

static void put_format(const struct rule *rule, const struct parts *parts, struct buf *out)
{
    struct slice format = buf_slice(&rule->format);
    for (size_t i = 0; i < format.len; i++) {
        int next = i + 1 < format.len ? format.data[i + 1] - '0' : -1;
        if (format.data[i] == '$' && next >= 0 && next <= parts->count) {
            buf_put_slice(out, parts->items[next]);
            i++;
        } else {
            buf_put_u8(out, format.data[i]);
        }
    }
}

enum fit { FITS_NOT, FITS, FITS_BADLY };

/* A match that is not decided must not leave the name to a later rule. */
static enum fit match(const struct kerberos_rules *rules, const struct rule *rule,
                      struct slice text)
{
    pcre2_match_data *data = pcre2_match_data_create(1, NULL);
    int found = pcre2_match(rule->match, text.data, text.len, 0, PCRE2_ANCHORED | PCRE2_ENDANCHORED,
                            data, rules->limits);
    pcre2_match_data_free(data);
    return found >= 0 ? FITS : found == PCRE2_ERROR_NOMATCH ? FITS_NOT : FITS_BADLY;
}

/* In place. False: it cannot be done, or would be longer than a name. */
static bool change(const struct kerberos_rules *rules, const struct rule *rule, struct buf *text)
{
    uint8_t changed[NAME_MAX_BYTES];
    PCRE2_SIZE len = sizeof changed;
    int count = pcre2_substitute(rule->from, text->data, text->len, 0,
                                 rule->all ? PCRE2_SUBSTITUTE_GLOBAL : 0, NULL, rules->limits,
                                 rule->to.data == NULL ? (const uint8_t *)"" : rule->to.data,
                                 rule->to.len, changed, &len);
    buf_reset(text);
    buf_put(text, changed, count < 0 ? 0 : len);
    return count >= 0;
}

static void set_case(struct buf *text, enum letter_case letters)
{
    for (size_t i = 0; i < text->len && letters != CASE_KEPT; i++) {
        uint8_t c = text->data[i];
        text->data[i] = c >= 0x80 ? c : (uint8_t)(letters == CASE_LOWER ? tolower(c) : toupper(c));
    }
}

static enum fit apply(const struct kerberos_rules *rules, const struct rule *rule,
                      const struct parts *parts, struct buf *out)
{
    buf_reset(out);
    if (rule->parts == 0) {
        buf_put_slice(out, parts->items[1]);
        return slice_eq_str(parts->items[0], rules->realm) ? FITS : FITS_NOT;
    }
    if (rule->parts != parts->count) {
        return FITS_NOT;
    }
    put_format(rule, parts, out);
    enum fit fit = rule->match == NULL ? FITS : match(rules, rule, buf_slice(out));
    if (fit != FITS) {
        return fit;
    }
    if (rule->from != NULL && !change(rules, rule, out)) {
        return FITS_BADLY;
    }
    set_case(out, rule->letters);
    return out->len > 0 && memchr(out->data, '/', out->len) == NULL &&
                   memchr(out->data, '@', out->len) == NULL
               ? FITS
               : FITS_BADLY;
}

bool kerberos_rules_apply(const struct kerberos_rules *rules, struct slice name, struct buf *out)
{
    struct parts parts = split(name);
    struct buf text = {0};
    enum fit fit = FITS_NOT;
    bool good = parts.count > 0 && parts.items[1].len > 0 && name.len <= NAME_MAX_BYTES;
    for (int i = 0; good && i < rules->count && fit == FITS_NOT; i++) {
        fit = apply(rules, &rules->items[i], &parts, &text);
    }
    if (fit == FITS) {
        buf_put_slice(out, buf_slice(&text));
    }
    buf_fini(&text);
    return fit == FITS;
}
