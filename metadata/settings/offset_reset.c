/* The values of share.auto.offset.reset: latest, earliest, by_duration:PnDTnHnMn.nS (KIP-1106). */
#include <ctype.h>

#include "base/text.h"
#include "metadata/settings/rows.h"

static bool take_char(struct slice *rest, char wanted)
{
    if (rest->len == 0 || toupper(rest->data[0]) != wanted) {
        return false;
    }
    *rest = slice_of(rest->data + 1, rest->len - 1);
    return true;
}

static struct slice take_digits(struct slice *rest)
{
    size_t len = 0;
    while (len < rest->len && isdigit(rest->data[len])) {
        len++;
    }
    struct slice digits = slice_of(rest->data, len);
    *rest = slice_of(rest->data + len, rest->len - len);
    return digits;
}

/* Adds "12H" or the like to *ms, if *rest begins with that. Seconds may have a fraction. */
static bool take_part(struct slice *rest, char unit, int64_t unit_ms, int64_t *ms)
{
    struct slice text = *rest;
    int64_t part = 0;
    int64_t sum = 0;
    if (!text_signed(take_digits(&text), &part) || __builtin_mul_overflow(part, unit_ms, &part) ||
        __builtin_add_overflow(*ms, part, &sum) || sum > INT64_MAX - unit_ms) {
        return false;
    }
    if (unit == 'S' && (take_char(&text, '.') || take_char(&text, ','))) {
        struct slice fraction = take_digits(&text);
        for (size_t i = 0; i < fraction.len; i++) {
            unit_ms /= 10;
            sum += (fraction.data[i] - '0') * unit_ms;
        }
    }
    if (!take_char(&text, unit)) {
        return false;
    }
    *rest = text;
    *ms = sum;
    return true;
}

/* ISO 8601 as Java's Duration reads it, without signs. */
static bool parse_duration(struct slice text, int64_t *ms)
{
    const int64_t minute_ms = 60000;
    if (!take_char(&text, 'P')) {
        return false;
    }
    bool has_days = take_part(&text, 'D', minute_ms * 60 * 24, ms);
    if (!take_char(&text, 'T')) {
        return has_days && text.len == 0;
    }
    bool has_hours = take_part(&text, 'H', minute_ms * 60, ms);
    bool has_minutes = take_part(&text, 'M', minute_ms, ms);
    bool has_seconds = take_part(&text, 'S', 1000, ms);
    return (has_hours || has_minutes || has_seconds) && text.len == 0;
}

bool settings_parse_offset_reset(struct slice text, struct settings_offset_reset *out)
{
    struct slice duration = text_behind(text, "by_duration:");
    *out = (struct settings_offset_reset){.kind = SETTINGS_RESET_LATEST};
    if (!slice_is_null(duration)) {
        out->kind = SETTINGS_RESET_BY_DURATION;
        return parse_duration(duration, &out->duration_ms);
    }
    if (slice_eq_str(text, "earliest")) {
        out->kind = SETTINGS_RESET_EARLIEST;
        return true;
    }
    return slice_eq_str(text, "latest");
}
