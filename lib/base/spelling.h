/* For suggestions after a typing error. */
#ifndef BASE_SPELLING_H
#define BASE_SPELLING_H

#include "base/slice.h"

enum { SPELLING_LEN_MAX = 80 };

/* The Levenshtein distance: how many bytes must be inserted, deleted or replaced. SIZE_MAX if
 * either is longer than SPELLING_LEN_MAX. */
size_t spelling_distance(struct slice a, struct slice b);

#endif
