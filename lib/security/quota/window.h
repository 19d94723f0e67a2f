/* How much there was lately, and how long to wait until it was not too much. Pure: time is given.
 *
 * As Kafka's Rate: amounts are added up in samples of one second (quota.window.size.seconds), of
 * which eleven are kept (quota.window.num). The rate is their sum over the time since the oldest
 * began, but over no less than ten seconds: so ten seconds' worth may come at once, and is paid for
 * then. */
#ifndef SECURITY_QUOTA_WINDOW_H
#define SECURITY_QUOTA_WINDOW_H

#include "base/base.h"

/* The settings allow more, which would only cost memory. */
enum { QUOTA_SAMPLES_MAX = 32 };

struct quota_window_form {
    int samples; /* 2 to QUOTA_SAMPLES_MAX */
    int64_t sample_ms;
};

struct quota_sample {
    int64_t start_ms;
    double sum;
};

struct quota_window {
    int first; /* the oldest sample */
    int count;
    struct quota_sample samples[QUOTA_SAMPLES_MAX];
};

void quota_window_add(struct quota_window *window, const struct quota_window_form *form,
                      int64_t now_ms, double amount);

/* A second. */
double quota_window_rate(struct quota_window *window, const struct quota_window_form *form,
                         int64_t now_ms);

/* How long nothing may come until the rate is `limit` again; 0: it is not over it. */
int64_t quota_window_delay_ms(struct quota_window *window, const struct quota_window_form *form,
                              int64_t now_ms, double limit);

/* ---- a bucket of tokens, which remembers a debt for longer than a window would ---- */

struct quota_bucket {
    double tokens;
    double capacity;   /* a whole window of the last limit; a higher limit adds the difference */
    int64_t filled_ms; /* 0: never; it is full */
};

/* Takes `amount`, and may be in debt then. */
void quota_bucket_owe(struct quota_bucket *bucket, const struct quota_window_form *form,
                      int64_t now_ms, double limit, double amount);

/* Until the debt is paid. */
int64_t quota_bucket_delay_ms(const struct quota_bucket *bucket, double limit);

#endif
