/* Points in time and spans as people write them (ISO 8601). Pure. */
#ifndef CLI_FRAME_TIMES_H
#define CLI_FRAME_TIMES_H

#include "base/slice.h"

/* "2026-11-21", "2026-11-21T14:50", "…:17", "….229", each perhaps with "Z", "+01", "+0100" or
 * "+01:00"; without a zone it is UTC. Also "2026-11-21 14:50:17 UTC", as the console shows it.
 * Milliseconds since 1970. */
bool times_parse_date(struct slice text, int64_t *out_ms);

/* Such a date, milliseconds since 1970 as a number, or a span before `now_ms`. */
bool times_parse_moment(struct slice text, int64_t now_ms, int64_t *out_ms);

/* "P1DT2H3M4.5S", "pt15m", "-PT1H", "PT1H-6M": Java's durations. Milliseconds. */
bool times_parse_duration(struct slice text, int64_t *out_ms);

/* Such a duration, or "2d", "1h30m", "45s". */
bool times_parse_span(struct slice text, int64_t *out_ms);

/* "2026-11-21T14:50:17.229Z"; the buffer must have TIMES_DATE_BYTES. */
enum { TIMES_DATE_BYTES = 40 };
void times_put_date(int64_t ms, char *out);

#endif
