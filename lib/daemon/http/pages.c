/* Health and metrics over HTTP; see pages.h. */
#include "daemon/http/pages.h"

#include <strings.h>

#include "base/mem.h"
#include "daemon/http/may_stop.h"
#include "daemon/http/quorum_report.h"
#include "daemon/front/secure.h"
#include "metadata/settings/addresses.h"
#include "net/http/http_request.h"
#include "net/http/http_status.h"
#include "security/sasl/secret.h"

enum {
    SCRAPES_MAX = 4 /* at once: each holds the numbers of all partitions */
};

struct daemon_pages {
    struct daemon_pages_options options;
    struct net_http *http;
    struct daemon_may_stop may_stop;
    int scrapes; /* under way */
    char *token; /* that /metrics requires; NULL: none */
};

static const char plain[] = "text/plain; charset=utf-8";

/* ---- health ---- */

/* That there is an answer says it: the loop turns. It must depend on nothing else, or a supervisor
 * would restart a whole cluster in the middle of an outage. */
static void say_live(void *arg, struct net_http_request *req)
{
    (void)arg;
    net_http_reply(req, NET_HTTP_OK, plain, slice_str("live\n"));
}

static void say_probe(struct net_http_request *req, const char *state, const char *why_not)
{
    struct buf text = {0};
    if (why_not == NULL) {
        buf_printf(&text, "%s\n", state);
    } else {
        buf_printf(&text, "not %s: %s\n", state, why_not);
    }
    net_http_reply(req, why_not == NULL ? NET_HTTP_OK : NET_HTTP_UNAVAILABLE, plain,
                   buf_slice(&text));
    buf_fini(&text);
}

static void say_ready(void *arg, struct net_http_request *req)
{
    const struct daemon_pages *pages = arg;
    say_probe(req, "ready", pages->options.source.unready(pages->options.source.server));
}

static void say_serving(void *arg, struct net_http_request *req)
{
    const struct daemon_pages *pages = arg;
    say_probe(req, "serving", pages->options.source.not_serving(pages->options.source.server));
}

static void say_may_stop(void *arg, struct net_http_request *req)
{
    struct daemon_pages *pages = arg;
    if (pages->options.source.monitor == NULL) {
        say_probe(req, "may stop", NULL);
    } else {
        daemon_may_stop_handle(&pages->may_stop, req);
    }
}

static void say_quorum(void *arg, struct net_http_request *req)
{
    const struct daemon_pages *pages = arg;
    struct buf text = {0};
    daemon_quorum_report_write(pages->options.node_id, pages->options.source.node, &text);
    net_http_reply(req, NET_HTTP_OK, plain, buf_slice(&text));
    buf_fini(&text);
}

/* ---- metrics ---- */

struct scrape {
    struct daemon_pages *pages;
    struct metrics_page page;
};

static bool fill(void *arg, struct buf *out)
{
    struct scrape *scrape = arg;
    return metrics_write(&scrape->page, out);
}

static void done(void *arg)
{
    struct scrape *scrape = arg;
    scrape->pages->scrapes--;
    metrics_fini(&scrape->page);
    mem_free(scrape);
}

static bool has_token(const struct net_http_request *req, const char *token)
{
    static const char scheme[] = "Bearer ";
    const char *header = net_http_header(req, "Authorization");
    if (header == NULL || strncasecmp(header, scheme, strlen(scheme)) != 0) {
        return false;
    }
    header += strlen(scheme);
    return secret_eq(slice_str(header + strspn(header, " ")), slice_str(token));
}

/* Visible ASCII without spaces, so that it survives in a header. An empty one, as a template leaves
 * it, must not leave the metrics open. */
static enum err read_token(struct daemon_pages *pages, struct buf *why)
{
    static const char name[] = "craft.http.metrics.token";
    const char *token = settings_str(pages->options.settings, name);
    if (token == NULL) {
        return ERR_NONE;
    }
    size_t len = 0;
    while (token[len] > ' ' && token[len] <= '~') {
        len++;
    }
    if (len == 0 || token[len + strspn(token + len, " \t\r\n")] != '\0') {
        buf_printf(why,
                   "%s must be one word of ASCII characters, and not empty; remove the setting to "
                   "serve /metrics without a token",
                   name);
        return ERR_CONFIG;
    }
    pages->token = slice_dup_str(slice_of(token, len));
    return ERR_NONE;
}

static const struct metric withheld[] = {
    {"craft_metrics_withheld", METRIC_GAUGE,
     "1 if this scrape lacks the series that name topics, groups or clients."},
};

/* ACLs or authentication hide names from strangers, so the metrics do too. A token that is set has
 * been checked. */
static bool may_see_names(const struct daemon_pages *pages, const struct net_http_request *req)
{
    struct buf principal = {0};
    bool is_closed =
        pages->may_stop.has_authorizer || daemon_secure_authenticates_all(pages->options.secure);
    bool may = !is_closed || pages->token != NULL || net_http_is_from_loopback(req) ||
               net_http_principal(req, &principal);
    buf_fini(&principal);
    return may;
}

static void say_metrics(void *arg, struct net_http_request *req)
{
    struct daemon_pages *pages = arg;
    if (pages->token != NULL && !has_token(req, pages->token)) {
        net_http_add_header(req, "WWW-Authenticate", "Bearer");
        net_http_reply(req, NET_HTTP_UNAUTHORIZED, plain, slice_str("A bearer token is needed.\n"));
        return;
    }
    if (pages->scrapes == SCRAPES_MAX) {
        net_http_reply(req, NET_HTTP_UNAVAILABLE, plain, slice_str("Too many ask at once.\n"));
        return;
    }
    struct scrape *scrape = MEM_NEW(struct scrape);
    scrape->pages = pages;
    pages->scrapes++;
    scrape->page.withholds_names = !may_see_names(pages, req);
    metrics_row(metrics_sheet(&scrape->page, withheld, ARRAY_LEN(withheld)))[0] =
        scrape->page.withholds_names;
    if (pages->options.source.gather != NULL) {
        pages->options.source.gather(pages->options.source.arg, &scrape->page);
    }
    net_http_reply_from(req, "text/plain; version=0.0.4; charset=utf-8",
                        &(struct net_http_source){pages->options.loop, fill, done, scrape});
}

/* ---- life ---- */

static const struct net_http_path paths[] = {
    {"/health/live", say_live},       {"/health/ready", say_ready},
    {"/health/serving", say_serving}, {"/health/may-stop", say_may_stop},
    {"/metrics", say_metrics},        {DAEMON_QUORUM_REPORT_PATH, say_quorum},
};

static const char setting[] = "craft.http.listener";

bool daemon_pages_wanted(const struct settings *settings)
{
    const char *text = settings_str(settings, setting);
    return text != NULL && text[0] != '\0';
}

/* Where the pages are. */
struct place {
    struct metadata_address at;
    struct tls *tls;
};

static const char secured[] = "https://";

/* What stands behind a scheme, or NULL: the text has another one, or none. */
static const char *behind(const char *text, const char *scheme)
{
    size_t len = strlen(scheme);
    return strncasecmp(text, scheme, len) == 0 ? text + len : NULL;
}

const char *daemon_pages_address(const struct settings *settings)
{
    const char *text = settings_str(settings, setting);
    const char *address = behind(text, secured);
    address = address != NULL ? address : behind(text, "http://");
    return address != NULL ? address : text;
}

static enum err find_place(const struct daemon_pages_options *options, struct arena *arena,
                           struct place *out, struct buf *why)
{
    const char *text = settings_str(options->settings, setting);
    const char *address = daemon_pages_address(options->settings);
    *out = (struct place){0};
    if (strstr(address, "//") != NULL ||
        !metadata_address_parse(arena, slice_str(address), &out->at)) {
        buf_printf(why,
                   "%s = %s: it must be host:port, or :port for every address, and with TLS "
                   "https://host:port",
                   setting, text);
        return ERR_CONFIG;
    }
    return behind(text, secured) == NULL ? ERR_NONE
                                         : daemon_secure_pages(options->secure, &out->tls, why);
}

static enum err listen_at(struct daemon_pages *pages, const struct place *place, struct buf *why)
{
    const struct daemon_pages_options *options = &pages->options;
    struct net_error problem = {"this system has no HTTP"};
    enum err e = net_http_listen(options->loop,
                                 &(struct net_http_options){.log = options->log,
                                                            .host = place->at.host,
                                                            .port = place->at.port,
                                                            .tls = place->tls,
                                                            .paths = paths,
                                                            .path_count = ARRAY_LEN(paths),
                                                            .arg = pages},
                                 &pages->http, &problem);
    if (e != ERR_NONE) {
        buf_printf(why, "%s: %s", setting, problem.text);
        return e;
    }
    net_http_add_table(pages->http, options->source.more);
    log_info(options->log, "http", "listening", "host=%s port=%d%s",
             place->at.host[0] == '\0' ? "*" : place->at.host, net_http_port(pages->http),
             place->tls == NULL ? "" : " protocol=https");
    return ERR_NONE;
}

enum err daemon_pages_new(const struct daemon_pages_options *options, struct daemon_pages **out,
                          struct buf *why)
{
    struct arena arena = {0};
    struct place place;
    struct daemon_pages *pages = MEM_NEW(struct daemon_pages);
    pages->options = *options;
    const char *authorizer = settings_str(options->settings, "authorizer.class.name");
    pages->may_stop =
        (struct daemon_may_stop){.loop = options->loop,
                                 .monitor = options->source.monitor,
                                 .secure = options->secure,
                                 .groups_file = options->groups_file,
                                 .has_authorizer = authorizer != NULL && authorizer[0] != '\0',
                                 .node_id = options->node_id};
    list_init(&pages->may_stop.questions);
    enum err e = find_place(options, &arena, &place, why);
    e = e != ERR_NONE ? e : read_token(pages, why);
    e = e != ERR_NONE ? e : listen_at(pages, &place, why);
    arena_fini(&arena);
    if (e != ERR_NONE) {
        secret_free(pages->token);
        mem_free(pages);
        pages = NULL;
    }
    *out = pages;
    return e;
}

void daemon_pages_set_source(struct daemon_pages *pages, const struct daemon_pages_source *source)
{
    ASSERT(pages->options.source.monitor == NULL);
    pages->options.source = *source;
    pages->may_stop.monitor = source->monitor;
    net_http_add_table(pages->http, source->more);
}

void daemon_pages_free(struct daemon_pages *pages)
{
    if (pages != NULL) {
        net_http_free(pages->http);
        secret_free(pages->token);
        mem_free(pages);
    }
}
