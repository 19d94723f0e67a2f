/* Regular expressions; see pattern.h.
 *
 * PCRE2 has two matchers. Backtracking is the faster one for most expressions and exponential for
 * some. The automaton (its "DFA") is linear in the name but quadratic in its active states. Neither
 * reports what a match has cost, so they take turns with growing limits, up to an estimated
 * cost. The unit is a step of backtracking, which takes 20 to 50 ns.
 *
 * Limits overstate the work several times. So a name for which they leave no room is not refused
 * yet: it is matched with a callout at each item, which is slower but counts the real work. */
#include "metadata/pattern.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

#include "base/mem.h"

enum {
    ATTEMPT_STEPS_MAX = 400000,
    CHEAP_STEPS = 10000,
    BACKTRACKS_MAX = 100000, /* for one name */
    /* In the units of count_work(). */
    COUNTED_PER_NAME = 37500000,
    COUNTED_PER_ITEM = 3,
    COUNTED_PER_BACKTRACK = 8,
    COUNTED_PER_CALLOUT_MIN = 8, /* counting a simple item takes longer than matching it */
    HEAP_KIB_MAX = 32 << 10,
    STATES_MAX = 1024,
    INTS_PER_STATE = 6,  /* of the automaton's workspace */
    LOOKAROUNDS_MAX = 8, /* that the automaton evaluates for one name */
};

/* Each has one limit, which also selects the matcher. */
static const struct attempt {
    uint32_t steps;
    uint32_t states;
} attempts[] = {
    {.steps = 512},
    {.states = 16},
    {.states = 32},
    {.steps = 2048},
    {.states = 64},
    {.steps = 8192},
    {.states = 128},
    {.states = 256},
    {.steps = 32768},
    {.states = 512},
    {.steps = BACKTRACKS_MAX},
    {.states = STATES_MAX},
};

struct metadata_pattern {
    pcre2_code *code;
    pcre2_match_data *data;
    pcre2_match_context *limits;
    uint32_t groups;
    size_t class_bytes; /* of the longest item, if classes may be lists and not bitmaps; else 0 */
    struct buf text;
    bool has_variants;     /* the next two are compiled when one is first needed */
    pcre2_code *automaton; /* NULL: it cannot run the expression */
    pcre2_code *counted;   /* has a callout at each item; NULL: that is too large */
    size_t first_attempt;  /* the last cheap one that has decided a name; names are often alike */
};

/* PCRE2 takes no NULL, not even for nothing. */
static const uint8_t *bytes_of(struct slice text)
{
    return text.len == 0 ? (const uint8_t *)"" : text.data;
}

static pcre2_code *compile(struct slice text, uint32_t options, struct buf *why)
{
    int error;
    PCRE2_SIZE at;
    options |= PCRE2_ANCHORED | PCRE2_NEVER_BACKSLASH_C;
    pcre2_code *code = pcre2_compile(bytes_of(text), text.len, options, &error, &at, NULL);
    if (code == NULL && why != NULL) {
        PCRE2_UCHAR said[256];
        pcre2_get_error_message(error, said, sizeof said);
        buf_printf(why, "%s at %zu", (const char *)said, (size_t)at);
    }
    return code;
}

/* ---- the expression for the automaton ---- */

/* `rest` follows "(?". Is it a named or plain group, a lookaround, or one of RE2's flags? */
static bool is_plain_group(const char *rest)
{
    char after_flags = rest[strspn(rest, "imsU-")];
    return after_flags == ':' || after_flags == ')' || *rest == '=' || *rest == '!' ||
           *rest == '<' || strncmp(rest, "P<", 2) == 0;
}

/* The automaton gives other results for atomic groups, possessive repeats, recursion and the like.
 * Text that only looks like one of them, as in a character class, is left to backtracking too. */
static bool suits_automaton(const char *text)
{
    bool suits =
        strstr(text, "\\g") == NULL && strstr(text, "\\E+") == NULL && strstr(text, "(*") == NULL;
    bool has_group = false; /* a possessive repeat of one character means the same to both */
    for (const char *at = text; suits && *at != '\0'; at++) {
        if (at[0] == '(' && at[1] == '?') {
            suits = is_plain_group(at + 2);
        } else if (at[1] == '+' && strchr("*+?}", at[0]) != NULL) {
            suits = !has_group;
        }
        has_group = at[0] == ')' || (has_group && strchr("{,0123456789\\QE", at[0]) != NULL);
    }
    return suits;
}

struct rewrite {
    const char *text;
    size_t done; /* bytes of `text` */
    struct buf out;
};

/* Writes `X+` as `XX*`, where X is one character. The automaton keeps a state for each count of the
 * first, and only one for the second. The items of a counted group come several times. */
static int rewrite_item(pcre2_callout_enumerate_block *block, void *arg)
{
    struct rewrite *r = arg;
    const char *item = r->text + block->pattern_position;
    size_t len = block->next_item_length;
    len -= len > 0 && item[len - 1] == '?'; /* lazy */
    if (block->pattern_position < r->done || len < 2 || item[--len] != '+') {
        return 0;
    }
    if (*item == '[' ? item[len - 1] == ']' : *item != ')' && len == (*item == '\\' ? 2U : 1U)) {
        buf_put(&r->out, r->text + r->done, block->pattern_position + len - r->done);
        buf_printf(&r->out, "%.*s*", (int)len, item);
        r->done = block->pattern_position + len + 1;
    }
    return 0;
}

/* The callouts of `items` make PCRE2 list the items of the expression. */
static pcre2_code *compile_automaton(const char *text, const pcre2_code *items)
{
    struct rewrite r = {.text = text};
    if (items != NULL) {
        pcre2_callout_enumerate(items, rewrite_item, &r);
    }
    buf_put_str(&r.out, text + r.done);
    pcre2_code *code = compile(buf_slice(&r.out), 0, NULL);
    buf_fini(&r.out);
    return code;
}

static void compile_variants(struct metadata_pattern *pattern)
{
    if (pattern->has_variants) {
        return;
    }
    struct slice given = buf_slice(&pattern->text);
    char *text = slice_dup_str(slice_of(bytes_of(given), given.len));
    pattern->has_variants = true;
    pattern->counted = compile(given, PCRE2_ENDANCHORED | PCRE2_AUTO_CALLOUT, NULL);
    if (strlen(text) == given.len && suits_automaton(text)) {
        pattern->automaton = compile_automaton(text, pattern->counted);
    }
    mem_free(text);
}

static bool has_automaton(struct metadata_pattern *pattern)
{
    compile_variants(pattern);
    return pattern->automaton != NULL;
}

/* ---- patterns ---- */

static int measure_item(pcre2_callout_enumerate_block *block, void *arg)
{
    size_t *longest = arg;
    *longest = max_size(*longest, block->next_item_length);
    return 0;
}

/* PCRE2 compares a character with each Unicode property of a class in turn. */
static void measure_classes(struct metadata_pattern *pattern)
{
    static const char *const marks[] = {"\\p", "\\P", "(*U"};
    struct slice text = buf_slice(&pattern->text);
    for (size_t i = 0; i < ARRAY_LEN(marks) && !pattern->has_variants; i++) {
        if (memmem(bytes_of(text), text.len, marks[i], strlen(marks[i])) != NULL) {
            compile_variants(pattern);
            if (pcre2_callout_enumerate(pattern->counted, measure_item, &pattern->class_bytes) !=
                0) {
                pattern->class_bytes = text.len; /* `counted` is NULL */
            }
        }
    }
}

struct metadata_pattern *metadata_pattern_new(struct slice text, struct buf *why)
{
    pcre2_code *code = compile(text, PCRE2_ENDANCHORED, why);
    if (code == NULL) {
        return NULL;
    }
    struct metadata_pattern *pattern = MEM_NEW(struct metadata_pattern);
    pattern->code = code;
    pattern->data = pcre2_match_data_create(1, NULL);
    pattern->limits = pcre2_match_context_create(NULL);
    ASSERT(pattern->data != NULL);
    ASSERT(pattern->limits != NULL);
    pcre2_set_heap_limit(pattern->limits, HEAP_KIB_MAX);
    pcre2_pattern_info(code, PCRE2_INFO_CAPTURECOUNT, &pattern->groups);
    buf_put_slice(&pattern->text, text);
    measure_classes(pattern);
    return pattern;
}

void metadata_pattern_free(struct metadata_pattern *pattern)
{
    if (pattern != NULL) {
        pcre2_match_context_free(pattern->limits);
        pcre2_match_data_free(pattern->data);
        pcre2_code_free(pattern->code);
        pcre2_code_free(pattern->automaton);
        pcre2_code_free(pattern->counted);
        buf_fini(&pattern->text);
        mem_free(pattern);
    }
}

/* ---- matching ---- */

/* An estimate. A step may scan the name, and it copies the positions of all groups. */
static size_t step_weight(const struct metadata_pattern *pattern, size_t len)
{
    return 1 + len / 256 + pattern->groups / 64 + pattern->class_bytes / 32 * len;
}

static int64_t cost_of(const struct metadata_pattern *pattern, struct attempt attempt, size_t len)
{
    size_t per_step = step_weight(pattern, len);
    size_t per_byte = attempt.states / 8 + attempt.states * attempt.states / 256 +
                      attempt.states * (pattern->class_bytes / 32);
    return (int64_t)(attempt.steps * per_step + len * per_byte);
}

static int backtrack(const struct metadata_pattern *pattern, struct slice name, uint32_t steps)
{
    pcre2_set_match_limit(pattern->limits, steps);
    return pcre2_match(pattern->code, bytes_of(name), name.len, 0, 0, pattern->data,
                       pattern->limits);
}

/* It finds the longest match from the start of the name. */
static int run_automaton(const struct metadata_pattern *pattern, struct slice name, size_t states)
{
    int workspace[STATES_MAX * INTS_PER_STATE];
    pcre2_set_match_limit(pattern->limits, 1 + LOOKAROUNDS_MAX);
    int result = pcre2_dfa_match(pattern->automaton, bytes_of(name), name.len, 0, 0, pattern->data,
                                 pattern->limits, workspace, states * INTS_PER_STATE);
    bool is_partial = result >= 0 && pcre2_get_ovector_pointer(pattern->data)[1] != name.len;
    return is_partial ? PCRE2_ERROR_NOMATCH : result;
}

struct counter {
    int64_t left;
    size_t weight;
    size_t per_two_bytes;
    size_t position;     /* in the name, at the last item */
    const uint8_t *text; /* of the pattern */
};

/* Charges an item, the bytes that the last one has passed, and a return to an earlier choice. The
 * unit is about 2 ns of matching without callouts. */
static int count_work(pcre2_callout_block *block, void *arg)
{
    struct counter *counter = arg;
    size_t at = block->current_position;
    bool has_backtracked = (block->callout_flags & PCRE2_CALLOUT_BACKTRACK) != 0;
    size_t passed = at > counter->position ? at - counter->position : 0;
    const uint8_t *item = counter->text + block->pattern_position;
    size_t len = block->next_item_length;
    /* A counted repeat or a back reference may scan the rest of the name, and then fail. */
    if (memchr(item, '{', len) != NULL || (len > 4 && memcmp(item, "(?P=", 4) == 0) ||
        (len > 1 && item[0] == '\\' && strchr("123456789gk", item[1]) != NULL)) {
        passed += block->subject_length - at;
    }
    size_t per_item = has_backtracked ? COUNTED_PER_BACKTRACK : COUNTED_PER_ITEM;
    size_t cost = max_size(counter->weight * per_item, COUNTED_PER_CALLOUT_MIN + len / 256);
    counter->left -= (int64_t)(cost + passed * counter->per_two_bytes / 2);
    counter->position = at;
    return counter->left < 0 ? PCRE2_ERROR_CALLOUT : 0;
}

static int backtrack_counted(struct metadata_pattern *pattern, struct slice name)
{
    struct counter counter = {.left = COUNTED_PER_NAME,
                              .weight = step_weight(pattern, name.len),
                              .per_two_bytes = 1 + pattern->class_bytes,
                              .text = bytes_of(buf_slice(&pattern->text))};
    compile_variants(pattern);
    if (pattern->counted == NULL) {
        return PCRE2_ERROR_CALLOUT;
    }
    pcre2_set_match_limit(pattern->limits, BACKTRACKS_MAX);
    pcre2_set_callout(pattern->limits, count_work, &counter);
    int result = pcre2_match(pattern->counted, bytes_of(name), name.len, 0, 0, pattern->data,
                             pattern->limits);
    pcre2_set_callout(pattern->limits, NULL, NULL);
    return result;
}

static enum metadata_match match_of(int result)
{
    return result >= 0                     ? METADATA_MATCH_YES
           : result == PCRE2_ERROR_NOMATCH ? METADATA_MATCH_NO
                                           : METADATA_MATCH_TOO_COSTLY;
}

enum metadata_match metadata_pattern_match(struct metadata_pattern *pattern, struct slice name)
{
    if (pattern == NULL) {
        return METADATA_MATCH_YES;
    }
    bool has_backtracked_fully = false;
    for (size_t i = 0; i < ARRAY_LEN(attempts); i++) {
        /* After the first attempt, the others follow in their order. */
        size_t at = i == 0 ? pattern->first_attempt : i - (i <= pattern->first_attempt);
        struct attempt attempt = attempts[at];
        int64_t cost = cost_of(pattern, attempt, name.len);
        if (cost > ATTEMPT_STEPS_MAX || (attempt.states > 0 && !has_automaton(pattern))) {
            continue;
        }
        enum metadata_match match =
            match_of(attempt.states > 0 ? run_automaton(pattern, name, attempt.states)
                                        : backtrack(pattern, name, attempt.steps));
        if (match != METADATA_MATCH_TOO_COSTLY) {
            /* Backtracking is no slower with a high limit. */
            pattern->first_attempt = cost <= CHEAP_STEPS || attempt.steps > 0 ? at : 0;
            return match;
        }
        has_backtracked_fully |= attempt.steps == BACKTRACKS_MAX;
    }
    return has_backtracked_fully ? METADATA_MATCH_TOO_COSTLY
                                 : match_of(backtrack_counted(pattern, name));
}
