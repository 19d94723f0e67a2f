/* The syntax of EDN. */
#include "jepsen/check/array.h"
#include "jepsen/check/edn_scan.h"

/* Deeper than any history; what is read by recursion elsewhere stays shallow. */
#define DEPTH_MAX 64

enum class {
    CLASS_WORD, /* what a word may go on with */
    CLASS_BLANK,
    CLASS_END, /* a delimiter: what ends a word and is no blank */
};

static const uint8_t class_of[256] = {
    [0] = CLASS_END,      [' '] = CLASS_BLANK,  ['\t'] = CLASS_BLANK, ['\r'] = CLASS_BLANK,
    ['\n'] = CLASS_BLANK, ['\f'] = CLASS_BLANK, [','] = CLASS_BLANK,  ['('] = CLASS_END,
    [')'] = CLASS_END,    ['['] = CLASS_END,    [']'] = CLASS_END,    ['{'] = CLASS_END,
    ['}'] = CLASS_END,    ['"'] = CLASS_END,    [';'] = CLASS_END,
};

#define OPEN_TAG '#'
#define OPEN_DISCARD '_'

/* What waits for its end. */
struct open {
    char close;     /* the bracket that ends it; OPEN_TAG and OPEN_DISCARD end with the next form */
    uint32_t token; /* the collection's; of a discard: the first that goes */
};

struct scan {
    struct edn *edn;
    const char *p;
    const char *end;
    int64_t line_at; /* where the line begins, from `edn->data`; it may be gone */
    uint64_t line;
    struct open open[DEPTH_MAX];
    uint32_t depth;
    uint32_t count; /* tokens */
};

static size_t column_of(const struct scan *scan, const char *at)
{
    return (size_t)(at - scan->edn->data - scan->line_at) + 1;
}

static _Noreturn void refuse(const struct scan *scan, const char *at, const char *what)
{
    edn_refuse_at(scan->edn, scan->line, column_of(scan, at), what);
}

/* Blanks and comments; false: the text ends there. */
static bool skip_blanks(struct scan *scan)
{
    for (;;) {
        while (class_of[(uint8_t)*scan->p] == CLASS_BLANK) {
            if (*scan->p++ == '\n') {
                scan->line++;
                scan->line_at = scan->p - scan->edn->data;
            }
        }
        if (*scan->p != ';') {
            return scan->p < scan->end;
        }
        while (*scan->p != '\n' && scan->p < scan->end) {
            scan->p++;
        }
    }
}

static inline struct edn_token *add_token(struct scan *scan, enum edn_kind kind, const char *at)
{
    struct edn *edn = scan->edn;
    edn->tokens = array_reserve(edn->tokens, scan->count, &edn->token_cap, sizeof *edn->tokens);
    if (scan->count == 0) {
        edn->form = (size_t)(at - edn->data);
        edn->form_line = scan->line;
        edn->form_line_at = scan->line_at;
    }
    struct edn_token *token = &edn->tokens[scan->count++];
    token->at = (uint32_t)((size_t)(at - edn->data) - edn->form);
    token->kind = (uint8_t)kind;
    return token;
}

static void push(struct scan *scan, char close, const char *at)
{
    if (scan->depth == DEPTH_MAX) {
        refuse(scan, at, "this is nested too deeply");
    }
    scan->open[scan->depth++] = (struct open){.close = close, .token = scan->count};
}

/* A form is complete: its tags are done with, and it is a member or is discarded. */
static void complete(struct scan *scan)
{
    while (scan->depth > 0) {
        struct open *open = &scan->open[scan->depth - 1];
        if (open->close != OPEN_TAG && open->close != OPEN_DISCARD) {
            scan->edn->tokens[open->token].in.count++;
            return;
        }
        scan->depth--;
        if (open->close == OPEN_DISCARD) {
            scan->count = open->token;
            return;
        }
    }
}

static void open_form(struct scan *scan, enum edn_kind kind, char close, const char *at)
{
    push(scan, close, at);
    add_token(scan, kind, at)->in.count = 0;
}

static void close_form(struct scan *scan, char bracket, const char *at)
{
    if (scan->depth == 0 || scan->open[scan->depth - 1].close != bracket) {
        refuse(scan, at, "this bracket closes nothing that is open");
    }
    struct edn_token *token = &scan->edn->tokens[scan->open[scan->depth - 1].token];
    if (token->kind == EDN_MAP && token->in.count % 2 != 0) {
        refuse(scan, at, "the last key of this map has no value");
    }
    token->in.end = scan->count;
    scan->depth--;
    complete(scan);
}

static bool is_digit(char c)
{
    return c >= '0' && c <= '9';
}

/* An integer that 64 bits hold; false: it is something else. */
static bool take_integer(const char *p, const char *end, int64_t *number)
{
    bool negative = *p == '-';
    p += *p == '-' || *p == '+';
    int64_t value = 0;
    for (; p < end; p++) {
        if (!is_digit(*p) || __builtin_mul_overflow(value, 10, &value) ||
            __builtin_add_overflow(value, *p - '0', &value)) {
            return false;
        }
    }
    *number = negative ? -value : value;
    return true;
}

static void add_word(struct scan *scan, const char *at, size_t len)
{
    struct edn *edn = scan->edn;
    if (*at == ':') {
        if (len == 1) {
            refuse(scan, at, "a colon without its word");
        }
        uint32_t name = names_number(&edn->names, at + 1, len - 1);
        add_token(scan, EDN_KEYWORD, at)->name = name;
    } else if (is_digit(*at) || ((*at == '-' || *at == '+') && is_digit(at[1]))) {
        int64_t number;
        if (take_integer(at, at + len, &number)) {
            add_token(scan, EDN_INT, at)->number = number;
        } else {
            add_token(scan, EDN_NUMBER, at)->name = names_number(&edn->names, at, len);
        }
    } else if (len == 3 && memcmp(at, "nil", 3) == 0) {
        add_token(scan, EDN_NIL, at)->number = 0;
    } else if ((len == 4 && memcmp(at, "true", 4) == 0) ||
               (len == 5 && memcmp(at, "false", 5) == 0)) {
        add_token(scan, EDN_BOOL, at)->number = *at == 't';
    } else {
        add_token(scan, EDN_WORD, at)->name = names_number(&edn->names, at, len);
    }
    complete(scan);
}

/* False: it may go on behind what was read. */
static bool scan_word(struct scan *scan)
{
    const char *at = scan->p;
    scan->p += *at == '\\' && at + 1 < scan->end; /* a character may be any */
    do {
        scan->p++;
    } while (class_of[(uint8_t)*scan->p] == CLASS_WORD);
    if (scan->p >= scan->end && !scan->edn->ended) {
        return false;
    }
    if (*scan->p == 0 && scan->p < scan->end) {
        refuse(scan, scan->p, "a zero byte");
    }
    add_word(scan, at, (size_t)(scan->p - at));
    return true;
}

static bool scan_string(struct scan *scan)
{
    const char *at = scan->p++;
    uint64_t line = scan->line;
    int64_t line_at = scan->line_at;
    for (; *scan->p != '"'; scan->p++) {
        scan->p += *scan->p == '\\';
        if (scan->p >= scan->end) {
            return false;
        }
        if (*scan->p == '\n') {
            line++;
            line_at = scan->p + 1 - scan->edn->data;
        }
    }
    uint32_t name = names_number(&scan->edn->names, at + 1, (size_t)(scan->p - at - 1));
    add_token(scan, EDN_STRING, at)->name = name;
    scan->p++;
    scan->line = line;
    scan->line_at = line_at;
    complete(scan);
    return true;
}

/* "#{", "#_", "##Inf", "#tag". */
static bool scan_hash(struct scan *scan)
{
    const char *at = scan->p++;
    if (scan->p >= scan->end) {
        return false;
    }
    if (*scan->p == '{') {
        scan->p++;
        open_form(scan, EDN_SET, '}', at);
    } else if (*scan->p == '_') {
        scan->p++;
        push(scan, OPEN_DISCARD, at);
    } else if (*scan->p == '"') {
        return scan_string(scan); /* a regular expression */
    } else if (*scan->p == '#') {
        return scan_word(scan); /* ##Inf */
    } else if (class_of[(uint8_t)*scan->p] != CLASS_WORD || *scan->p == ':') {
        refuse(scan, at, "this is not a tag");
    } else {
        while (class_of[(uint8_t)*scan->p] == CLASS_WORD) {
            scan->p++;
        }
        if (scan->p >= scan->end && !scan->edn->ended) {
            return false;
        }
        push(scan, OPEN_TAG, at);
    }
    return true;
}

/* A number that 18 digits write; returns what is behind it, NULL: it may be anything else. */
static const char *take_digits(const char *p, int64_t *number)
{
    const char *at = p;
    uint64_t value = 0;
    for (unsigned digit; (digit = (unsigned)*p - '0') < 10; p++) {
        value = 10 * value + digit;
    }
    *number = (int64_t)value;
    return p == at || p - at > 18 ? NULL : p;
}

/* [272 140]; returns what is behind it, NULL: it is something else, or may go on. */
static const char *take_pair(const char *at, int64_t numbers[2], const char **second)
{
    const char *p = take_digits(at + 1, &numbers[0]);
    if (p == NULL || *p != ' ') {
        return NULL;
    }
    *second = p + 1;
    p = take_digits(*second, &numbers[1]);
    return p == NULL || *p != ']' ? NULL : p + 1;
}

/* The pair has its token; those of its numbers are put behind it. */
static void add_numbers(struct scan *scan, const int64_t numbers[2], uint32_t second)
{
    struct edn *edn = scan->edn;
    edn->tokens = array_reserve(edn->tokens, scan->count + 1, &edn->token_cap, sizeof *edn->tokens);
    struct edn_token *pair = &edn->tokens[scan->count - 1];
    pair->in.count = 2;
    pair->in.end = scan->count += 2;
    for (uint32_t i = 0; i < 2; i++) {
        pair[1 + i] = (struct edn_token){
            .number = numbers[i], .at = pair->at + (i == 0 ? 1 : second), .kind = EDN_INT};
    }
}

/* What most of a history is, a row of pairs: [272 140] [273 142]. False: there is none. */
static bool scan_pairs(struct scan *scan)
{
    const char *begin = scan->p;
    const char *end;
    const char *second;
    int64_t numbers[2];
    do {
        if (*scan->p != '[' || (end = take_pair(scan->p, numbers, &second)) == NULL) {
            break;
        }
        add_token(scan, EDN_VECTOR, scan->p);
        add_numbers(scan, numbers, (uint32_t)(second - scan->p));
        complete(scan);
        scan->p = end + (*end == ' ');
    } while (scan->depth > 0);
    return scan->p != begin;
}

static bool scan_small_number(struct scan *scan)
{
    int64_t number;
    const char *end = take_digits(scan->p, &number);
    if (end == NULL || class_of[(uint8_t)*end] == CLASS_WORD || end == scan->end) {
        return false;
    }
    add_token(scan, EDN_INT, scan->p)->number = number;
    scan->p = end;
    complete(scan);
    return true;
}

/* The next form, bracket or word; false: it does not end in what was read. */
static bool scan_one(struct scan *scan)
{
    const char *at = scan->p;
    if (*at == '[' ? scan_pairs(scan) : is_digit(*at) && scan_small_number(scan)) {
        return true;
    }
    switch (*at) {
    case '[':
    case '(':
        scan->p++;
        open_form(scan, EDN_VECTOR, *at == '[' ? ']' : ')', at);
        return true;
    case '{':
        scan->p++;
        open_form(scan, EDN_MAP, '}', at);
        return true;
    case ']':
    case ')':
    case '}':
        scan->p++;
        close_form(scan, *at, at);
        return true;
    case '"':
        return scan_string(scan);
    case '#':
        return scan_hash(scan);
    case 0:
        refuse(scan, at, "a zero byte");
    default:
        return scan_word(scan);
    }
}

enum edn_scan_result edn_scan(struct edn *edn)
{
    struct scan scan = {
        .edn = edn, .p = edn->at, .end = edn->end, .line_at = edn->line_at, .line = edn->line};
    do {
        if (!skip_blanks(&scan) || !scan_one(&scan)) {
            if (!edn->ended) {
                return EDN_SCAN_MORE;
            }
            if (scan.count == 0 && scan.depth == 0) {
                return EDN_SCAN_END;
            }
            refuse(&scan, scan.p > edn->end ? edn->end : scan.p, "the text ends within a form");
        }
    } while (scan.count == 0 || scan.depth > 0);
    edn->at = scan.p;
    edn->line = scan.line;
    edn->line_at = scan.line_at;
    edn->token_count = scan.count;
    return EDN_SCAN_FORM;
}
