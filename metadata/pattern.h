/* Names that match a regular expression, in the tools and in the brokers. It is one of PCRE2, which
 * has what Java's expressions have.
 *
 * The work for each name is bounded. An expression that backtracks badly is run as an automaton,
 * as Kafka's RE2 does, unless it has something that needs backtracking, such as a back reference.
 */
#ifndef METADATA_PATTERN_H
#define METADATA_PATTERN_H

#include "base/buf.h"

struct metadata_pattern;

/* NULL: this is no regular expression, and `why` (NULL is allowed) has the reason. The whole name
 * must match. Free it. */
struct metadata_pattern *metadata_pattern_new(struct slice text, struct buf *why);

/* NULL is allowed. */
void metadata_pattern_free(struct metadata_pattern *pattern);

enum metadata_match {
    METADATA_MATCH_NO,
    METADATA_MATCH_YES,
    METADATA_MATCH_TOO_COSTLY, /* it is not known; the caller must report an error */
};

/* NULL matches everything. A pattern is for one thread at a time. */
enum metadata_match metadata_pattern_match(struct metadata_pattern *pattern, struct slice name);

#endif
