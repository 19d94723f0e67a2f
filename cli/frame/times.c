/* ISO 8601; see times.h. */
#include "cli/frame/times.h"

#include <regex.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "base/text.h"
#include "cli/frame/args.h"

enum { MS_PER_SECOND = 1000, SECONDS_PER_MINUTE = 60, SECONDS_PER_HOUR = 3600 };
enum { SECONDS_PER_DAY = 86400, YEAR_MAX = 9999 };

enum { GROUPS_MAX = 15, TEXT_MAX = 80 };

/* A text and what its parts are: the groups of a regular expression. */
struct match {
    char text[TEXT_MAX];
    regmatch_t groups[GROUPS_MAX];
};

static bool match(struct match *m, const char *pattern, int flags, struct slice text)
{
    regex_t regex;
    if (text.len == 0 || text.len >= sizeof m->text || memchr(text.data, 0, text.len) != NULL) {
        return false;
    }
    memcpy(m->text, text.data, text.len);
    m->text[text.len] = '\0';
    int failed = regcomp(&regex, pattern, REG_EXTENDED | flags);
    ASSERT(failed == 0);
    failed = regexec(&regex, m->text, GROUPS_MAX, m->groups, 0);
    regfree(&regex);
    return failed == 0;
}

/* The number in a group; 0 if it is not there. */
static int64_t number(const struct match *m, size_t group)
{
    char digits[16] = "";
    regmatch_t g = m->groups[group];
    memcpy(digits, m->text + max_i64(g.rm_so, 0), (size_t)(g.rm_eo - g.rm_so));
    return strtoll(digits, NULL, 10);
}

/* Of the digits behind a point three count. */
static int64_t milliseconds(const struct match *m, size_t group)
{
    char digits[] = "000";
    for (regoff_t i = 0; i < 3 && m->groups[group].rm_so + i < m->groups[group].rm_eo; i++) {
        digits[i] = m->text[m->groups[group].rm_so + i];
    }
    return strtoll(digits, NULL, 10);
}

/* Does a group begin with '-'? */
static bool is_negative(const struct match *m, size_t group)
{
    return m->groups[group].rm_so >= 0 && m->text[m->groups[group].rm_so] == '-';
}

#define TWO "([0-9]{2})"
#define CLOCK "([T ]" TWO ":" TWO "(:" TWO "(\\.([0-9]{1,9}))?)?)?"

bool times_parse_date(struct slice text, int64_t *out_ms)
{
    struct match m;
    if (!match(&m, "^([0-9]{4})-" TWO "-" TWO CLOCK " ?(Z|UTC|([+-][0-9]{2})(:?" TWO ")?)?$", 0,
               text)) {
        return false;
    }
    struct tm tm = {.tm_year = (int)number(&m, 1) - 1900,
                    .tm_mon = (int)number(&m, 2) - 1,
                    .tm_mday = (int)number(&m, 3),
                    .tm_hour = (int)number(&m, 5),
                    .tm_min = (int)number(&m, 6),
                    .tm_sec = (int)number(&m, 8)};
    struct tm asked = tm;
    int64_t seconds = timegm(&tm);
    int64_t hours = llabs(number(&m, 12));
    int64_t zone = hours * SECONDS_PER_HOUR + number(&m, 14) * SECONDS_PER_MINUTE;
    *out_ms =
        (seconds + (is_negative(&m, 12) ? zone : -zone)) * MS_PER_SECOND + milliseconds(&m, 10);
    /* The 31st of April would be the 1st of May, 24:00 the next day. */
    return tm.tm_mon == asked.tm_mon && tm.tm_mday == asked.tm_mday &&
           tm.tm_hour == asked.tm_hour && tm.tm_min == asked.tm_min && tm.tm_sec == asked.tm_sec &&
           hours < 24 && number(&m, 14) < 60;
}

#define AMOUNT(unit) "(([+-]?[0-9]{1,10})" unit ")?"

bool times_parse_duration(struct slice text, int64_t *out_ms)
{
    struct match m;
    if (!match(&m,
               "^([+-]?)P" AMOUNT("D") "(T" AMOUNT("H") AMOUNT("M") "(([+-]?[0-9]{1,10})"
                                                                    "(\\.([0-9]{1,9}))?S)?)?$",
               REG_ICASE, text) ||
        strchr("PpTt", m.text[text.len - 1]) != NULL) { /* something must follow these */
        return false;
    }
    int64_t seconds = number(&m, 3) * SECONDS_PER_DAY + number(&m, 6) * SECONDS_PER_HOUR +
                      number(&m, 8) * SECONDS_PER_MINUTE + number(&m, 10);
    int64_t ms = is_negative(&m, 10) ? -milliseconds(&m, 12) : milliseconds(&m, 12);
    *out_ms = (is_negative(&m, 1) ? -1 : 1) * (seconds * MS_PER_SECOND + ms);
    return true;
}

bool times_parse_span(struct slice text, int64_t *out_ms)
{
    struct match m;
    if (!match(&m, "^(([0-9]{1,10})d)?(([0-9]{1,10})h)?(([0-9]{1,10})m)?(([0-9]{1,10})s)?$", 0,
               text)) {
        return times_parse_duration(text, out_ms);
    }
    *out_ms = MS_PER_SECOND * (number(&m, 2) * SECONDS_PER_DAY + number(&m, 4) * SECONDS_PER_HOUR +
                               number(&m, 6) * SECONDS_PER_MINUTE + number(&m, 8));
    return true;
}

bool times_parse_moment(struct slice text, int64_t now_ms, int64_t *out_ms)
{
    if (times_parse_span(text, out_ms)) {
        *out_ms = max_i64(now_ms - *out_ms, 0); /* negative times have other meanings */
        return true;
    }
    return text_signed(text, out_ms) || times_parse_date(text, out_ms);
}

void times_put_date(int64_t ms, char *out)
{
    int64_t seconds = ms / MS_PER_SECOND;
    int64_t rest = ms % MS_PER_SECOND;
    if (rest < 0) {
        rest += MS_PER_SECOND;
        seconds--;
    }
    struct tm tm;
    time_t time = (time_t)seconds;
    if (gmtime_r(&time, &tm) == NULL || tm.tm_year + 1900 > YEAR_MAX) {
        snprintf(out, TIMES_DATE_BYTES, "%" PRId64, ms);
        return;
    }
    size_t len = strftime(out, TIMES_DATE_BYTES, "%Y-%m-%dT%H:%M:%S", &tm);
    snprintf(out + len, TIMES_DATE_BYTES - len, ".%03uZ", (unsigned)rest % MS_PER_SECOND);
}
