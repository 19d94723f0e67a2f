/* A token bucket, which limits a rate. Tokens accrue with time, up to a burst. Taking more than
 * there are leaves a debt, which time pays. The caller gives the time. */
#ifndef BASE_TOKEN_BUCKET_H
#define BASE_TOKEN_BUCKET_H

#include "base/base.h"

struct token_limit {
    double rate;     /* tokens a second */
    int64_t burst_s; /* the bucket holds so many seconds' worth */
    int64_t debt_s;  /* a larger debt is forgiven; 0: none is */
};

/* A zeroed bucket is full. */
struct token_bucket {
    double tokens; /* negative: the debt */
    double rate;   /* of the last limit; a higher one adds its additional burst at once */
    int64_t at_ms;
};

/* An `amount` of 0 only brings the bucket up to date. */
void token_bucket_take(struct token_bucket *bucket, struct token_limit limit, int64_t now_ms,
                       double amount);

/* Returns the whole milliseconds from the last take until the bucket holds `amount`, at most
 * INT32_MAX. */
int64_t token_bucket_wait_ms(const struct token_bucket *bucket, double amount);

#endif
