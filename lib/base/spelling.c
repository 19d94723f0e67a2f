/* See spelling.h. */
#include "base/spelling.h"

size_t spelling_distance(struct slice a, struct slice b)
{
    if (a.len > SPELLING_LEN_MAX || b.len > SPELLING_LEN_MAX) {
        return SIZE_MAX;
    }
    size_t row[SPELLING_LEN_MAX + 1] = {0};
    for (size_t j = 0; j <= b.len; j++) {
        row[j] = j;
    }
    for (size_t i = 1; i <= a.len; i++) {
        size_t diagonal = row[0];
        row[0] = i;
        for (size_t j = 1; j <= b.len; j++) {
            size_t replaced = diagonal + (a.data[i - 1] != b.data[j - 1]);
            diagonal = row[j];
            row[j] = min_size(replaced, 1 + min_size(row[j], row[j - 1]));
        }
    }
    return row[b.len];
}
