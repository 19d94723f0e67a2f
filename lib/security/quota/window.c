/* Sums over time; see window.h. */
#include "security/quota/window.h"

enum { MS_PER_SECOND = 1000 };

static struct quota_sample *sample_at(struct quota_window *w, int i)
{
    return &w->samples[(w->first + i) % QUOTA_SAMPLES_MAX];
}

/* Forgets samples that began too long ago. */
static void forget(struct quota_window *w, const struct quota_window_form *form, int64_t now_ms)
{
    while (w->count > 0 && now_ms - sample_at(w, 0)->start_ms >= form->samples * form->sample_ms) {
        w->first = (w->first + 1) % QUOTA_SAMPLES_MAX;
        w->count--;
    }
}

void quota_window_add(struct quota_window *w, const struct quota_window_form *form, int64_t now_ms,
                      double amount)
{
    forget(w, form, now_ms);
    if (w->count == 0 || now_ms - sample_at(w, w->count - 1)->start_ms >= form->sample_ms) {
        if (w->count == form->samples) {
            w->first = (w->first + 1) % QUOTA_SAMPLES_MAX;
            w->count--;
        }
        *sample_at(w, w->count++) = (struct quota_sample){.start_ms = now_ms};
    }
    sample_at(w, w->count - 1)->sum += amount;
}

/* What the sum is divided by. */
static int64_t length_ms(struct quota_window *w, const struct quota_window_form *form,
                         int64_t now_ms)
{
    int64_t elapsed = w->count == 0 ? 0 : now_ms - sample_at(w, 0)->start_ms;
    int64_t missing = form->samples - 1 - elapsed / form->sample_ms;
    return elapsed + max_i64(missing, 0) * form->sample_ms;
}

double quota_window_rate(struct quota_window *w, const struct quota_window_form *form,
                         int64_t now_ms)
{
    double sum = 0;
    forget(w, form, now_ms);
    for (int i = 0; i < w->count; i++) {
        sum += sample_at(w, i)->sum;
    }
    return sum * MS_PER_SECOND / (double)length_ms(w, form, now_ms);
}

int64_t quota_window_delay_ms(struct quota_window *w, const struct quota_window_form *form,
                              int64_t now_ms, double limit)
{
    double rate = quota_window_rate(w, form, now_ms);
    return rate <= limit ? 0
                         : (int64_t)((rate - limit) / limit * (double)length_ms(w, form, now_ms));
}

/* ---- buckets ---- */

static void fill(struct quota_bucket *bucket, const struct quota_window_form *form, int64_t now_ms,
                 double limit)
{
    double room = limit * (double)(form->samples * form->sample_ms) / MS_PER_SECOND;
    double more = limit * (double)(now_ms - bucket->filled_ms) / MS_PER_SECOND;
    more += room > bucket->capacity ? room - bucket->capacity : 0;
    bucket->capacity = room;
    bool is_full = bucket->filled_ms == 0 || bucket->tokens + more >= room;
    bucket->tokens = is_full ? room : bucket->tokens + more;
    bucket->filled_ms = now_ms;
}

void quota_bucket_owe(struct quota_bucket *bucket, const struct quota_window_form *form,
                      int64_t now_ms, double limit, double amount)
{
    fill(bucket, form, now_ms, limit);
    bucket->tokens -= amount;
}

int64_t quota_bucket_delay_ms(const struct quota_bucket *bucket, double limit)
{
    return bucket->tokens >= 0 ? 0 : (int64_t)(-bucket->tokens / limit * MS_PER_SECOND);
}
