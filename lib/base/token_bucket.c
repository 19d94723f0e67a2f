/* See token_bucket.h. */
#include "base/token_bucket.h"

enum { MS_PER_SECOND = 1000 };

void token_bucket_take(struct token_bucket *bucket, struct token_limit limit, int64_t now_ms,
                       double amount)
{
    now_ms = max_i64(now_ms, bucket->at_ms);
    double most = limit.rate * (double)limit.burst_s;
    double least = -limit.rate * (double)limit.debt_s;
    double tokens = bucket->tokens + limit.rate * (double)(now_ms - bucket->at_ms) / MS_PER_SECOND;
    if (limit.rate > bucket->rate) {
        tokens += (limit.rate - bucket->rate) * (double)limit.burst_s;
    }
    tokens = (tokens < most ? tokens : most) - amount;
    *bucket = (struct token_bucket){limit.debt_s > 0 && tokens < least ? least : tokens, limit.rate,
                                    now_ms};
}

int64_t token_bucket_wait_ms(const struct token_bucket *bucket, double amount)
{
    double ms =
        bucket->tokens >= amount ? 0 : (amount - bucket->tokens) / bucket->rate * MS_PER_SECOND;
    return ms < INT32_MAX ? (int64_t)ms : INT32_MAX;
}
