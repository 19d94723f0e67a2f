/* The clocks of machines, which run faster or slower than the world's. */
#include "tests/sim/net/private.h"

enum { MILLION = 1000 * 1000 };

int64_t sim_host_clock_us(const struct sim_host *host)
{
    int64_t passed_us = sim_net_now_us(host->net) - host->clock_at_us;
    return host->clock_us + passed_us + passed_us / MILLION * host->drift_ppm +
           passed_us % MILLION * host->drift_ppm / MILLION;
}

int64_t sim_host_now_us(const struct sim_host *host)
{
    return sim_host_clock_us(host) - host->booted_us;
}

int64_t sim_host_when_us(const struct sim_host *host, int64_t due_us)
{
    if (due_us > INT64_MAX / (2 * MILLION)) {
        return INT64_MAX;
    }
    int64_t left_us = due_us + host->booted_us - host->clock_us;
    int64_t passed_us = left_us * MILLION / (MILLION + host->drift_ppm);
    /* Rounding must not make it early. */
    int64_t shown_us = passed_us + passed_us / MILLION * host->drift_ppm +
                       passed_us % MILLION * host->drift_ppm / MILLION;
    return host->clock_at_us + passed_us + max_i64(0, left_us - shown_us);
}

int64_t sim_host_wall_ms(const struct sim_host *host)
{
    return host->net->options.wall_ms + (sim_host_clock_us(host) + host->wall_offset_us) / 1000;
}

int64_t sim_host_ahead_us(const struct sim_host *host)
{
    return max_i64(host->busy_until_us - sim_net_now_us(host->net), 0);
}
