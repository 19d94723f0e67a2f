/* Reading Java's properties syntax. */
#include "base/text.h"
#include "metadata/settings/lines.h"
#include "metadata/settings/rows.h"

struct scanner {
    const uint8_t *p;
    const uint8_t *end;
    int line; /* of *p, from 1 */
    enum settings_encoding encoding;
    struct buf escapes; /* with SETTINGS_ASCII: what to write for the bytes beyond it */
};

enum char_kind {
    CHAR_PLAIN,
    CHAR_ESCAPED, /* the character has lost its meaning */
    CHAR_CODE,    /* a code point */
    CHAR_LINE_END,
    CHAR_BAD, /* a wrong escape, or NUL */
};

/* One byte of a logical line, or a character that was escaped. */
struct character {
    enum char_kind kind;
    uint32_t code;
};

static bool at_line_end(const struct scanner *s)
{
    return s->p == s->end || *s->p == '\n' || *s->p == '\r';
}

static bool at_blank(const struct scanner *s)
{
    return s->p < s->end && (*s->p == ' ' || *s->p == '\t' || *s->p == '\f');
}

static void skip_blanks(struct scanner *s)
{
    while (at_blank(s)) {
        s->p++;
    }
}

static void skip_line_end(struct scanner *s)
{
    if (s->p < s->end) {
        bool crlf = *s->p == '\r' && s->p + 1 < s->end && s->p[1] == '\n';
        s->p += crlf ? 2 : 1;
        s->line++;
    }
}

/* Four hexadecimal digits. */
static bool read_hex(struct scanner *s, uint32_t *unit)
{
    *unit = 0;
    for (int i = 0; i < 4; i++) {
        int digit = s->p < s->end ? text_hex_digit(*s->p) : -1;
        if (digit < 0) {
            return false;
        }
        *unit = *unit << 4 | (uint32_t)digit;
        s->p++;
    }
    return true;
}

/* What follows \u: a UTF-16 unit, or two of them for what lies beyond 16 bits. */
static struct character read_unicode(struct scanner *s)
{
    static const struct character bad = {CHAR_BAD, 0};
    uint32_t high;
    uint32_t low;
    if (!read_hex(s, &high) || high == 0) {
        return bad;
    }
    if (high < 0xd800 || high > 0xdfff) {
        return (struct character){CHAR_CODE, high};
    }
    if (high > 0xdbff || s->end - s->p < 2 || s->p[0] != '\\' || s->p[1] != 'u') {
        return bad;
    }
    s->p += 2;
    if (!read_hex(s, &low) || low < 0xdc00 || low > 0xdfff) {
        return bad;
    }
    return (struct character){CHAR_CODE, 0x10000 + ((high - 0xd800) << 10) + (low - 0xdc00)};
}

/* What follows a backslash that does not end the line. */
static struct character read_escape(struct scanner *s)
{
    static const char letters[] = {['t'] = '\t', ['n'] = '\n', ['r'] = '\r', ['f'] = '\f'};
    uint8_t c = *s->p++;
    if (c == 'u') {
        return read_unicode(s);
    }
    bool is_letter = c < sizeof letters && letters[c] != 0;
    return (struct character){CHAR_ESCAPED, is_letter ? (uint8_t)letters[c] : c};
}

static struct character read_char(struct scanner *s)
{
    while (s->p < s->end && *s->p == '\\') {
        s->p++;
        if (!at_line_end(s)) {
            return read_escape(s);
        }
        skip_line_end(s);
        skip_blanks(s);
    }
    if (at_line_end(s)) {
        return (struct character){CHAR_LINE_END, 0};
    }
    uint8_t c = *s->p++;
    return (struct character){c == '\0' ? CHAR_BAD : CHAR_PLAIN, c};
}

/* Bytes that follow each other get one sequence of escapes, since they may look like one character.
 */
static void note_beyond_ascii(struct scanner *s, uint32_t byte, const struct buf *before)
{
    bool is_next = before->len > 0 && before->data[before->len - 1] >= 0x80;
    buf_printf(&s->escapes, "%s\\u%04x", is_next || s->escapes.len == 0 ? "" : ", ", byte);
}

/* Appends characters up to an unescaped one of `until` or the end of the line; returns it, or 0 for
 * the end, or -1 for a bad character. */
static int read_until(struct scanner *s, const char *until, struct buf *out)
{
    for (;;) {
        struct character c = read_char(s);
        if (c.kind == CHAR_LINE_END) {
            return 0;
        }
        if (c.kind == CHAR_BAD) {
            return -1;
        }
        if (c.kind == CHAR_PLAIN && strchr(until, (int)c.code) != NULL) {
            return (int)c.code;
        }
        if (c.kind != CHAR_CODE && c.code >= 0x80 && s->encoding == SETTINGS_ASCII) {
            note_beyond_ascii(s, c.code, out);
        }
        if (c.kind == CHAR_CODE || s->encoding == SETTINGS_LATIN1) {
            text_put_code(out, c.code);
        } else {
            buf_put_u8(out, (uint8_t)c.code);
        }
    }
}

/* key [blanks] [= or :] [blanks] value. False: a bad character. */
static bool read_pair(struct scanner *s, struct buf *key, struct buf *value)
{
    int stop = read_until(s, "=: \t\f", key);
    if (stop > 0) {
        skip_blanks(s);
        if (stop != '=' && stop != ':' && s->p < s->end && (*s->p == '=' || *s->p == ':')) {
            s->p++;
            skip_blanks(s);
        }
        stop = read_until(s, "", value);
    }
    return stop == 0;
}

static enum err add_pair(struct scanner *s, struct settings_lines *lines, const char *origin,
                         struct buf *why)
{
    struct settings_line at = {.origin = origin, .line = s->line};
    struct buf key = {0};
    struct buf value = {0};
    const char *problem = NULL;
    if (!read_pair(s, &key, &value)) {
        at.line = s->line;
        buf_reset(&s->escapes);
        problem = "a NUL, or a \\u that is not followed by the four hexadecimal digits of a "
                  "character; write \\\\ for a backslash";
    } else if (s->escapes.len > 0) {
        problem = "Apache Kafka and craft would read the characters beyond ASCII differently. In "
                  "their places write what Kafka reads: ";
    } else if (s->encoding == SETTINGS_UTF8 &&
               !(text_is_utf8(buf_slice(&key)) && text_is_utf8(buf_slice(&value)))) {
        problem = "the setting is not UTF-8: save it as UTF-8, or write each character beyond "
                  "ASCII as \\uXXXX";
    }
    if (problem == NULL) {
        struct settings_line *line =
            settings_lines_add(lines, settings_trim(buf_slice(&key)), buf_slice(&value));
        line->origin = origin;
        line->line = at.line;
    } else {
        settings_line_put_origin(&at, why);
        buf_printf(why, "%s%.*s", problem, SLICE_ARG(buf_slice(&s->escapes)));
    }
    buf_fini(&key);
    buf_fini(&value);
    buf_fini(&s->escapes);
    return problem == NULL ? ERR_NONE : ERR_CONFIG;
}

enum err settings_lines_parse(struct settings_lines *lines, struct slice text,
                              const char *file_name, struct buf *why)
{
    struct scanner s = {
        .p = text.data, .end = text.data + text.len, .line = 1, .encoding = lines->encoding};
    const char *origin = arena_str(lines->arena, slice_str(file_name));
    while (s.p < s.end) {
        skip_blanks(&s);
        if (s.p < s.end && (*s.p == '#' || *s.p == '!')) {
            while (!at_line_end(&s)) {
                s.p++;
            }
        } else if (!at_line_end(&s)) {
            TRY(add_pair(&s, lines, origin, why));
        }
        skip_line_end(&s);
    }
    return ERR_NONE;
}
