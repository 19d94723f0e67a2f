/* See conn_limits.h. */
#include "net/server/conn_limits.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"

enum { NEVER_MS = 1000, LOOKUP_POLL_MS = 10 };

/* A number of connections of one address. */
struct ip_count {
    struct address_text host; /* the key */
    int count;
};

static struct slice host_key(const struct address_text *host)
{
    return slice_str(host->text);
}

void conn_limits_fini(struct conn_limits *conn_limits)
{
    map_free_values(&conn_limits->overrides);
    map_free_values(&conn_limits->per_ip);
    mem_free(conn_limits->overrides_text);
    mem_free(conn_limits->wanted_text);
    conn_limits->overrides_text = conn_limits->wanted_text = NULL;
}

static struct ip_count *count_of(struct map *counts, const struct address_text *host)
{
    struct ip_count *ip = map_get(counts, host_key(host));
    if (ip == NULL) {
        ip = MEM_NEW(struct ip_count);
        ip->host = *host;
        map_put(counts, host_key(&ip->host), ip);
    }
    return ip;
}

/* ---- limits ---- */

/* "127.0.0.1:5", "[::1]:5" or "name:5". Returns the host, or NULL. */
static const char *split_override(char *item, int *count)
{
    char *colon = strrchr(item, ':');
    if (colon == NULL) {
        return NULL;
    }
    *colon = '\0';
    char *end;
    long number = strtol(colon + 1, &end, 10);
    size_t len = strlen(item);
    if (len > 1 && item[0] == '[' && item[len - 1] == ']') {
        item[len - 1] = '\0';
        item++;
    }
    *count = (int)number;
    bool is_number = end != colon + 1 && *end == '\0' && number >= 0 && number <= INT32_MAX;
    return is_number && *item != '\0' ? item : NULL;
}

/* The text of each address, as peers have it, becomes a key. Items that are not found or not
 * well-formed are left out. False: there is one of the latter. */
static bool read_overrides(const char *text, bool numeric_only, struct conn_limits_overrides *out)
{
    char *copy = mem_strdup(text);
    bool is_good = true;
    char *rest = copy;
    for (char *item = strtok_r(copy, ", ", &rest); item != NULL;
         item = strtok_r(NULL, ", ", &rest)) {
        char whole[ADDRESS_TEXT_MAX];
        snprintf(whole, sizeof whole, "%s", item);
        int count = 0;
        struct address_list found = {0};
        const char *name = split_override(item, &count);
        is_good = is_good && name != NULL;
        if (name == NULL || os_resolve(name, 0, numeric_only, &found) != NULL) {
            out->lacks_names = true;
            snprintf(out->why.text, sizeof out->why.text,
                     "max.connections.per.ip.overrides: %.60s is not an address or a known host "
                     "name, and a number, as 127.0.0.1:5",
                     whole);
        }
        for (int i = 0; i < (int)found.count; i++) {
            struct address_text host = address_host(&found.items[i]);
            count_of(&out->counts, &host)->count = count;
        }
    }
    mem_free(copy);
    return is_good;
}

struct conn_limits_overrides conn_limits_look_up(const char *text)
{
    struct conn_limits_overrides found = {0};
    (void)read_overrides(text, false, &found);
    return found;
}

void conn_limits_overrides_fini(struct conn_limits_overrides *found)
{
    map_free_values(&found->counts);
}

void conn_limits_looked_up(struct conn_limits *conn_limits, const char *text,
                           struct conn_limits_overrides *found)
{
    if (conn_limits->wanted_text == NULL || strcmp(conn_limits->wanted_text, text) != 0) {
        conn_limits_overrides_fini(found);
        return;
    }
    map_free_values(&conn_limits->overrides);
    mem_free(conn_limits->overrides_text);
    conn_limits->overrides = found->counts;
    conn_limits->overrides_text = conn_limits->wanted_text;
    conn_limits->lacks_names = found->lacks_names;
    conn_limits->config.connections_per_ip_max = conn_limits->wanted_per_ip_max;
    conn_limits->wanted_text = NULL;
}

enum err conn_limits_set(struct conn_limits *conn_limits,
                         const struct net_connection_limits *limits, struct net_error *why)
{
    const char *text = limits->per_ip_overrides == NULL ? "" : limits->per_ip_overrides;
    struct conn_limits_overrides numeric = {0};
    enum err e = read_overrides(text, true, &numeric) ? ERR_NONE : ERR_CONFIG;
    if (e != ERR_NONE && why != NULL) {
        *why = numeric.why;
    }
    bool is_known = conn_limits->overrides_text != NULL && !conn_limits->lacks_names &&
                    strcmp(conn_limits->overrides_text, text) == 0;
    int per_ip_max = conn_limits->config.connections_per_ip_max;
    conn_limits->config = *limits;
    conn_limits->config.per_ip_overrides = NULL;
    mem_free(conn_limits->wanted_text);
    conn_limits->wanted_text = is_known ? NULL : mem_strdup(text);
    conn_limits->wanted_per_ip_max = limits->connections_per_ip_max;
    if (is_known || !numeric.lacks_names) {
        conn_limits_looked_up(conn_limits, text, &numeric);
    } else {
        /* A limit of 0 without its exceptions would lock everybody out. */
        conn_limits->config.connections_per_ip_max = per_ip_max;
        conn_limits_overrides_fini(&numeric);
    }
    return e;
}

/* ---- time ---- */

int64_t conn_limits_delay_ms(struct conn_limits *conn_limits, int64_t now_ms)
{
    int64_t rate = conn_limits->config.accepts_per_second_max;
    if (conn_limits->wanted_text != NULL && conn_limits->overrides_text == NULL) {
        return LOOKUP_POLL_MS;
    }
    if (rate == 0) {
        conn_limits->accepts = (struct token_bucket){0};
        return 0;
    }
    if (rate < 0) {
        return NEVER_MS; /* then it looks again: the limit may change */
    }
    /* A quiet second may be made up for. */
    token_bucket_take(&conn_limits->accepts, (struct token_limit){(double)rate, .burst_s = 1},
                      now_ms, 0);
    return token_bucket_wait_ms(&conn_limits->accepts, 1);
}

void conn_limits_accepted(struct conn_limits *conn_limits)
{
    conn_limits->accepts.tokens--;
}

/* ---- numbers ---- */

static bool is_reached(int limit, int count)
{
    return limit < 0 || (limit > 0 && count >= limit);
}

bool conn_limits_are_reached(const struct conn_limits *conn_limits)
{
    return is_reached(conn_limits->config.connections_max, conn_limits->open);
}

bool conn_limits_by_address(const struct conn_limits *conn_limits)
{
    return conn_limits->config.connections_per_ip_max != 0 || conn_limits->overrides.count > 0;
}

const char *conn_limits_exceeded_by(const struct conn_limits *conn_limits,
                                    const struct address_text *host)
{
    const struct ip_count *has = map_get(&conn_limits->per_ip, host_key(host));
    const struct ip_count *may = map_get(&conn_limits->overrides, host_key(host));
    int count = has == NULL ? 0 : has->count;
    if (may != NULL) {
        return count >= may->count ? "max.connections.per.ip.overrides" : NULL;
    }
    return is_reached(conn_limits->config.connections_per_ip_max, count) ? "max.connections.per.ip"
                                                                         : NULL;
}

void conn_limits_add(struct conn_limits *conn_limits, const struct address_text *host)
{
    count_of(&conn_limits->per_ip, host)->count++;
    conn_limits->open++;
    conn_limits->opened++;
}

void conn_limits_remove(struct conn_limits *conn_limits, const struct address_text *host)
{
    struct ip_count *ip = map_get(&conn_limits->per_ip, host_key(host));
    ASSERT(ip != NULL);
    if (--ip->count == 0) {
        map_remove(&conn_limits->per_ip, host_key(host));
        mem_free(ip);
    }
    conn_limits->open--;
}
