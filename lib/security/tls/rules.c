/* Mapping rules of names. */
#define PCRE2_CODE_UNIT_WIDTH 8
#include "security/tls/rules.h"

#include <ctype.h>
#include <pcre2.h>

#include "base/mem.h"

enum {
    RULES_MAX = 256,
    STEPS_MAX = 1000000, /* of one match: some ms, whatever the name and the pattern */
    GROUPS_MAX = 64
};

enum letter_case { CASE_KEPT, CASE_LOWER, CASE_UPPER };

struct rule {
    pcre2_code *pattern; /* NULL: DEFAULT */
    struct buf replacement;
    enum letter_case letters;
};

struct tls_rules {
    struct rule items[RULES_MAX];
    int count;
    pcre2_match_context *limits;
};

/* ---- reading them ---- */

/* Up to the next slash that has no backslash before it; NULL: there is none. */
static const char *part_end(const char *at)
{
    for (; *at != '/'; at++) {
        if (*at == '\\' && at[1] != '\0') {
            at++;
        }
        if (*at == '\0') {
            return NULL;
        }
    }
    return at;
}

static const char *skip_space(const char *at)
{
    while (isspace((unsigned char)*at)) {
        at++;
    }
    return at;
}

/* "pattern/replacement/L"; NULL: it is no rule. */
static const char *parse_rule(const char *at, struct rule *rule)
{
    const char *pattern_end = part_end(at);
    const char *end = pattern_end == NULL ? NULL : part_end(pattern_end + 1);
    if (end == NULL) {
        return NULL;
    }
    int error;
    size_t error_at;
    rule->pattern = pcre2_compile((PCRE2_SPTR)at, (size_t)(pattern_end - at),
                                  PCRE2_UTF | PCRE2_NEVER_BACKSLASH_C, &error, &error_at, NULL);
    if (rule->pattern == NULL) {
        return NULL;
    }
    buf_put(&rule->replacement, pattern_end + 1, (size_t)(end - pattern_end - 1));
    end++;
    rule->letters = *end == 'L' ? CASE_LOWER : *end == 'U' ? CASE_UPPER : CASE_KEPT;
    return end + (rule->letters != CASE_KEPT);
}

static const char *parse_item(const char *at, struct rule *rule)
{
    static const char none[] = "DEFAULT";
    static const char mark[] = "RULE:";
    if (strncmp(at, none, strlen(none)) == 0) {
        return at + strlen(none);
    }
    return strncmp(at, mark, strlen(mark)) == 0 ? parse_rule(at + strlen(mark), rule) : NULL;
}

static enum err parse(struct tls_rules *rules, const char *text, struct buf *why)
{
    const char *at = skip_space(text);
    while (*at != '\0' && rules->count < RULES_MAX) {
        const char *end = parse_item(at, &rules->items[rules->count++]);
        end = end == NULL ? NULL : skip_space(end);
        if (end == NULL || (*end != ',' && *end != '\0')) {
            buf_printf(why,
                       "ssl.principal.mapping.rules: \"%s\" does not begin with DEFAULT or "
                       "RULE:pattern/replacement/[L|U]",
                       at);
            return ERR_CONFIG;
        }
        at = *end == ',' ? skip_space(end + 1) : end;
    }
    if (*at != '\0') {
        buf_printf(why, "ssl.principal.mapping.rules: more than %d rules", RULES_MAX);
        return ERR_CONFIG;
    }
    if (rules->count == 0) {
        rules->count = 1; /* as DEFAULT */
    }
    return ERR_NONE;
}

enum err tls_rules_new(const char *text, struct tls_rules **out, struct buf *why)
{
    struct tls_rules *rules = MEM_NEW(struct tls_rules);
    rules->limits = pcre2_match_context_create(NULL);
    pcre2_set_match_limit(rules->limits, STEPS_MAX);
    enum err e = parse(rules, text, why);
    if (e != ERR_NONE) {
        tls_rules_free(rules);
        rules = NULL;
    }
    *out = rules;
    return e;
}

void tls_rules_free(struct tls_rules *rules)
{
    if (rules == NULL) {
        return;
    }
    for (int i = 0; i < rules->count; i++) {
        pcre2_code_free(rules->items[i].pattern);
        buf_fini(&rules->items[i].replacement);
    }
    pcre2_match_context_free(rules->limits);
    mem_free(rules);
}

/* ---- applying them ---- */

struct match {
    const struct tls_rules *rules;
    const struct rule *rule;
    struct slice name;
    pcre2_match_data *data;
    bool undecided; /* the pattern took too long, or the name is no text */
};

static bool matches(struct match *m, size_t from, uint32_t options)
{
    int found = pcre2_match(m->rule->pattern, m->name.data, m->name.len, from, options, m->data,
                            m->rules->limits);
    m->undecided |= found < 0 && found != PCRE2_ERROR_NOMATCH;
    return found > 0;
}

/* The number behind a `$`, as far as there is such a group; its digits are skipped. -1: none. */
static int group_at(const struct match *m, size_t *at)
{
    uint32_t groups = 0;
    pcre2_pattern_info(m->rule->pattern, PCRE2_INFO_CAPTURECOUNT, &groups);
    struct slice text = buf_slice(&m->rule->replacement);
    int group = -1;
    for (; *at < text.len && isdigit(text.data[*at]); (*at)++) {
        int longer = (group < 0 ? 0 : group * 10) + text.data[*at] - '0';
        if (longer > (int)groups) {
            break;
        }
        group = longer;
    }
    return group;
}

static void put_replacement(const struct match *m, struct buf *out)
{
    const PCRE2_SIZE *found = pcre2_get_ovector_pointer(m->data);
    struct slice text = buf_slice(&m->rule->replacement);
    for (size_t i = 0; i < text.len;) {
        uint8_t c = text.data[i++];
        if (c == '\\' && i < text.len) {
            buf_put_u8(out, text.data[i++]);
            continue;
        }
        int group = c == '$' ? group_at(m, &i) : -1;
        if (group < 0) {
            buf_put_u8(out, c);
        } else if (found[2 * group] != PCRE2_UNSET) {
            buf_put(out, m->name.data + found[2 * group], found[2 * group + 1] - found[2 * group]);
        }
    }
}

static void replace_all(struct match *m, struct buf *out)
{
    const PCRE2_SIZE *found = pcre2_get_ovector_pointer(m->data);
    size_t at = 0;   /* what is before it is written */
    size_t from = 0; /* the next match begins here at the earliest */
    while (from <= m->name.len && matches(m, from, 0)) {
        if (found[0] < at || found[1] < found[0]) {
            break; /* by \K a pattern can say so */
        }
        buf_put(out, m->name.data + at, found[0] - at);
        put_replacement(m, out);
        at = found[1];
        from = found[1] + (found[0] == found[1]);
        while (from < m->name.len && (m->name.data[from] & 0xC0) == 0x80) {
            from++; /* inside a character */
        }
    }
    buf_put(out, m->name.data + at, m->name.len - at);
}

static void change_case(struct buf *out, size_t from, enum letter_case letters)
{
    for (size_t i = from; i < out->len && letters != CASE_KEPT; i++) {
        uint8_t c = out->data[i];
        if (c < 0x80) {
            out->data[i] = (uint8_t)(letters == CASE_LOWER ? tolower(c) : toupper(c));
        }
    }
}

static bool apply(struct match *m, struct buf *out)
{
    if (m->rule->pattern == NULL) {
        buf_put_slice(out, m->name);
        return true;
    }
    if (!matches(m, 0, PCRE2_ANCHORED | PCRE2_ENDANCHORED)) {
        return false;
    }
    size_t from = out->len;
    replace_all(m, out);
    change_case(out, from, m->rule->letters);
    return true;
}

bool tls_rules_apply(const struct tls_rules *rules, struct slice name, struct buf *out)
{
    struct match m = {
        .rules = rules, .name = name, .data = pcre2_match_data_create(GROUPS_MAX, NULL)};
    bool applied = false;
    for (int i = 0; i < rules->count && !applied && !m.undecided; i++) {
        m.rule = &rules->items[i];
        applied = apply(&m, out);
    }
    pcre2_match_data_free(m.data);
    return applied && !m.undecided; /* a later rule may give more than this one would have */
}
