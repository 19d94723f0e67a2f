/* What a cluster is: cluster.conf, lines "key=value" that the first start writes. */
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/text.h"
#include "base/uuid.h"
#include "base/grow.h"
#include "cli/commands/cluster/local.h"
#include "cli/frame/programs.h"
#include "store/fs/cause.h"
#include "store/store.h"

enum {
    CONTROLLERS_PORT = 1000,
    NODES_PORT = 2000,
    COMBINED_PORT = 3000,
    PAGES_PORT = 4000,
    FIRST_CONTROLLER_ID = 3000
};

const struct args_option local_options[] = {
    ARGS_TEXT("dir", "DIR",
              "the cluster's directory; default: craft/cluster in\n"
              "~/.local/share"),
    ARGS_TEXT("controllers", "N", "default: 3; remembered, like the options below"),
    ARGS_TEXT("brokers", "N", "default: 3"),
    ARGS_TEXT("combined", "N",
              "the first N brokers are also controllers; default: 0. With\n"
              "it --controllers defaults to 0"),
    ARGS_TEXT("port-base", "P", "broker N has port P+N, controller N P+1000+N; default: 9091"),
    ARGS_TEXT("log-dirs", "N", "log directories of each broker; default: 1"),
    ARGS_TEXT("racks", "N", "spread the brokers over N racks; default: 0"),
    ARGS_FLAG("secure", "TLS, SCRAM and ACLs; the credentials of the user admin are\n"
                        "in DIR/secure"),
    ARGS_FLAG("certificates", "mutual TLS without an authorizer"),
    ARGS_FLAG("console", "serve the console and Prometheus metrics at each node's port\n"
                         "+ 4000"),
    ARGS_FLAG("tiered", "tiered storage, with DIR/objects as the object store"),
    ARGS_TEXT("bin", "DIR", "the directory of the programs; default: that of this one"),
    ARGS_TEXT("override", "NAME=VALUE", "a setting for every node; may be repeated"),
    ARGS_FLAG("quiet", "start prints nothing on success"),
    {0}};

/* ---- reading ---- */

static const char *find_line(struct slice text, struct arena *arena, const char *key, int skip)
{
    struct slice line;
    struct slice name;
    struct slice value;
    while (text_item(&text, '\n', &line)) {
        if (text_split(line, '=', &name, &value) && slice_eq_str(name, key) && skip-- == 0) {
            return arena_str(arena, value);
        }
    }
    return NULL;
}

const char *local_remembered(const struct local *l, const char *key)
{
    return find_line(l->conf, &l->cli->arena, key, 0);
}

/* Given, remembered, or usual. */
static const char *setting(const struct local *l, const char *key, const char *usual)
{
    const char *text = cli_text(l->cli, key);
    text = text == NULL ? local_remembered(l, key) : text;
    return text == NULL ? usual : text;
}

static int number(const struct local *l, const char *key, const char *usual)
{
    int64_t value;
    const char *text = setting(l, key, usual);
    cli_require(l->cli, text_signed(slice_str(text), &value) && value >= 0 && value <= UINT16_MAX,
                "--%s takes a number, not \"%s\"", key, text);
    return (int)value;
}

static bool flag(const struct local *l, const char *key)
{
    const char *remembered = local_remembered(l, key);
    return cli_has(l->cli, key) || (remembered != NULL && strcmp(remembered, "yes") == 0);
}

static const char **read_overrides(struct local *l)
{
    const char **given = cli_texts(l->cli, "override");
    size_t count = 0;
    for (; given[count] != NULL; count++) {
        struct slice name;
        struct slice value;
        cli_require(l->cli, args_pair(given[count], &name, &value),
                    "--override takes NAME=VALUE, not \"%s\"", given[count]);
    }
    if (count > 0) {
        return given;
    }
    const char *line;
    while ((line = find_line(l->conf, &l->cli->arena, "override", (int)count)) != NULL) {
        given = GROW(&l->cli->arena, given, count);
        given[count++] = line;
    }
    given = GROW(&l->cli->arena, given, count);
    given[count] = NULL;
    return given;
}

/* ---- where ---- */

/* The path without links, as /proc shows it; of what is not there yet, behind what is. */
static const char *resolve(struct cli *cli, const char *path)
{
    char full[PATH_MAX];
    if (realpath(path, full) != NULL) {
        return arena_str(&cli->arena, slice_str(full));
    }
    cli_require(cli, errno == ENOENT && path[0] != '\0', "%s: %s", path, strerror(errno));
    const char *slash = strrchr(path, '/');
    if (slash == NULL) {
        return arena_printf(&cli->arena, "%s/%s", resolve(cli, "."), path);
    }
    if (slash[1] == '\0') {
        return resolve(cli, arena_str(&cli->arena, slice_of(path, (size_t)(slash - path))));
    }
    const char *parent =
        slash == path ? "/" : arena_str(&cli->arena, slice_of(path, (size_t)(slash - path)));
    parent = resolve(cli, parent);
    return arena_printf(&cli->arena, "%s/%s", strcmp(parent, "/") == 0 ? "" : parent, slash + 1);
}

static const char *usual_dir(struct cli *cli)
{
    const char *data = cli_user_directory(cli, "XDG_DATA_HOME", ".local/share");
    cli_require(cli, data != NULL, "there is no home directory: say --dir");
    return arena_printf(&cli->arena, "%s/cluster", data);
}

/* ---- nodes ---- */

static void add_nodes(struct local *l, bool controllers, int count)
{
    struct cli *cli = l->cli;
    const char *kind = controllers ? "controller" : "broker";
    const char *chosen = cli->args.word_count == 0 ? NULL : cli->args.words[0];
    for (int i = 1; i <= count; i++) {
        struct local_node *node = &l->nodes[l->count++];
        *node = (struct local_node){
            .name = arena_printf(&cli->arena, "%s-%d", kind, i),
            .is_controller = controllers,
            .number = i,
            .id = controllers ? FIRST_CONTROLLER_ID + i : i,
            .port = l->port_base + i + (controllers ? CONTROLLERS_PORT : 0),
        };
        node->quorum_port = controllers        ? node->port
                            : i <= l->combined ? l->port_base + i + COMBINED_PORT
                                               : 0;
        node->is_chosen = chosen == NULL || strcmp(chosen, node->name) == 0;
    }
}

const char *local_chosen(const struct local *l)
{
    const char *list = "";
    for (int i = 0; i < l->count; i++) {
        if (l->nodes[i].is_chosen) {
            list = arena_printf(&l->cli->arena, "%s%s%s", list, list[0] == '\0' ? "" : " ",
                                l->nodes[i].name);
        }
    }
    return list;
}

static int64_t highest_port(const struct local *l)
{
    int pages = l->has_console ? PAGES_PORT : 0;
    int more = l->combined > 0 ? COMBINED_PORT : NODES_PORT;
    return l->port_base +
           max_i64(max_i64(more, pages) + l->brokers, CONTROLLERS_PORT + pages + l->controllers);
}

static void make_nodes(struct local *l)
{
    struct cli *cli = l->cli;
    cli_require(cli, l->controllers + l->combined >= 1, "at least one controller is needed");
    cli_require(cli, l->combined <= l->brokers, "--combined %d: there are only %d brokers",
                l->combined, l->brokers);
    cli_require(cli, l->controllers <= LOCAL_NODES_MAX && l->brokers <= LOCAL_NODES_MAX,
                "at most %d nodes of a kind fit on a machine", LOCAL_NODES_MAX);
    cli_require(cli, highest_port(l) <= UINT16_MAX, "--port-base %d is too high", l->port_base);
    l->nodes =
        ARENA_ARRAY(&cli->arena, (size_t)l->controllers + (size_t)l->brokers, struct local_node);
    add_nodes(l, true, l->controllers);
    add_nodes(l, false, l->brokers);
    if (local_chosen(l)[0] == '\0') {
        for (int i = 0; i < l->count; i++) {
            l->nodes[i].is_chosen = true;
        }
        cli_fail(cli, "no node %s; one of: %s", cli->args.words[0], local_chosen(l));
    }
}

void local_open(struct cli *cli, struct local *l)
{
    *l = (struct local){.cli = cli, .conf = slice_str("")};
    const char *dir = cli_text(cli, "dir");
    l->dir = resolve(cli, dir == NULL ? usual_dir(cli) : dir);
    const char *path = arena_printf(&cli->arena, "%s/cluster.conf", l->dir);
    enum err e = cli_read_file(cli, path, &l->conf);
    cli_require(cli, e == ERR_NONE || e == ERR_NOT_FOUND, "%s: %s", path, store_cause(e));
    l->conf = e == ERR_NONE ? l->conf : slice_str("");
    l->combined = number(l, "combined", "0");
    l->controllers = number(l, "controllers", l->combined > 0 ? "0" : "3");
    l->brokers = number(l, "brokers", "3");
    l->port_base = number(l, "port-base", "9091");
    l->log_dirs = number(l, "log-dirs", "1");
    l->racks = number(l, "racks", "0");
    l->secure = cli_has(cli, "secure")         ? LOCAL_LOGINS
                : cli_has(cli, "certificates") ? LOCAL_CERTIFICATES
                                               : local_remembered(l, "secure");
    l->secure = l->secure == NULL ? LOCAL_OPEN : l->secure;
    l->has_console = flag(l, "console");
    l->is_tiered = flag(l, "tiered");
    const char *bin = setting(l, "bin", NULL);
    l->bin = bin == NULL ? cli_programs(cli) : resolve(cli, bin);
    cli_require(cli, l->bin != NULL, "it is not known where the programs are: say --bin");
    l->overrides = read_overrides(l);
    make_nodes(l);
}

void local_open_existing(struct cli *cli, struct local *l)
{
    local_open(cli, l);
    if (l->conf.len == 0) {
        cli_say(cli, "no cluster in %s; --dir names another directory", l->dir);
    }
}

/* ---- writing ---- */

static void check_same(struct local *l, const char *key, const char *value)
{
    const char *was = local_remembered(l, key);
    if (was == NULL && l->conf.len > 0 && strcmp(key, "combined") == 0) {
        was = "0"; /* of a release that did not know the word */
    }
    if (was != NULL && strcmp(was, value) != 0) {
        cli_fail(l->cli, "%s holds a cluster with --%s %s: wipe it, or use another --dir", l->dir,
                 key, was);
    }
}

static void count_name(void *arg, const char *name)
{
    (void)name;
    ++*(int *)arg;
}

void local_check_shape(struct local *l)
{
    int names = 0;
    if (l->conf.len == 0 && store_fs_list(store_fs_posix(), l->dir, count_name, &names) == 0 &&
        names > 0) {
        cli_fail(l->cli, "%s holds something, but not a cluster made here: use another --dir",
                 l->dir);
    }
    if (local_remembered(l, "secure") == NULL && local_is_secure(l, LOCAL_OPEN) &&
        store_fs_exists(store_fs_posix(), local_secret(l, ""))) {
        cli_fail(
            l->cli,
            "%s has keys, but cluster.conf lacks its line secure=: give --secure or --certificates",
            l->dir);
    }
    /* The quorum is written into the data, so that it cannot change under it. */
    check_same(l, "controllers", arena_printf(&l->cli->arena, "%d", l->controllers));
    check_same(l, "combined", arena_printf(&l->cli->arena, "%d", l->combined));
    check_same(l, "port-base", arena_printf(&l->cli->arena, "%d", l->port_base));
    check_same(l, "secure", l->secure);
}

/* The first voters, with the ids that their directories will have. */
static const char *first_voters(const struct local *l)
{
    const char *list = "";
    for (int i = 0; i < l->controllers + l->combined; i++) {
        list = arena_printf(&l->cli->arena, "%s%s%d@%s:%s", list, i == 0 ? "" : ",", l->nodes[i].id,
                            local_address(l, &l->nodes[i], true), uuid_text(uuid_random()).text);
    }
    return list;
}

void local_write_private(const struct local *l, const char *path, struct slice text)
{
    mode_t before = umask(S_IRWXG | S_IRWXO);
    enum err e = store_fs_write_file(store_fs_posix(), path, text, false);
    (void)umask(before);
    if (e != ERR_NONE) {
        cli_fail(l->cli, "%s: %s", path, strerror(errno));
    }
}

static void write_conf(struct local *l, const char *formatted)
{
    const char *id = local_remembered(l, "cluster-id");
    const char *voters = local_remembered(l, "initial-controllers");
    struct buf text = {0};
    buf_printf(&text,
               "controllers=%d\nbrokers=%d\ncombined=%d\nport-base=%d\nlog-dirs=%d\nracks=%d\n"
               "console=%s\ntiered=%s\n",
               l->controllers, l->brokers, l->combined, l->port_base, l->log_dirs, l->racks,
               l->has_console ? "yes" : "no", l->is_tiered ? "yes" : "no");
    buf_printf(&text, "secure=%s\nbin=%s\ncluster-id=%s\ninitial-controllers=%s\nformatted=%s\n",
               l->secure, l->bin, id == NULL ? uuid_text(uuid_random()).text : id,
               voters == NULL ? first_voters(l) : voters, formatted);
    for (const char **at = l->overrides; *at != NULL; at++) {
        buf_printf(&text, "override=%s\n", *at);
    }
    const char *path = arena_printf(&l->cli->arena, "%s/cluster.conf", l->dir);
    local_write_private(l, path, buf_slice(&text));
    l->conf = arena_take(&l->cli->arena, &text);
}

static const char *formatted(const struct local *l)
{
    const char *list = local_remembered(l, "formatted");
    return list == NULL ? "" : list;
}

void local_remember(struct local *l)
{
    write_conf(l, formatted(l));
}

bool local_was_formatted(const struct local *l, const struct local_node *node)
{
    struct slice rest = slice_str(formatted(l));
    struct slice name;
    while (text_item(&rest, ' ', &name)) {
        if (slice_eq_str(name, node->name)) {
            return true;
        }
    }
    return false;
}

void local_mark_formatted(struct local *l, const struct local_node *node)
{
    if (!local_was_formatted(l, node)) {
        const char *list = formatted(l);
        write_conf(l, arena_printf(&l->cli->arena, "%s%s%s", list, list[0] == '\0' ? "" : " ",
                                   node->name));
    }
}

/* ---- names ---- */

bool local_is_secure(const struct local *l, const char *how)
{
    return strcmp(l->secure, how) == 0;
}

const char *local_secret(const struct local *l, const char *name)
{
    return arena_printf(&l->cli->arena, "%s/secure/%s", l->dir, name);
}

const char *local_path(const struct local *l, const struct local_node *node, const char *ending)
{
    return arena_printf(&l->cli->arena, "%s/%s%s", l->dir, node->name, ending);
}

const char *local_address(const struct local *l, const struct local_node *node, bool of_controller)
{
    return arena_printf(&l->cli->arena, LOCAL_HOST ":%d",
                        of_controller ? node->quorum_port : node->port);
}

const char *local_pages(const struct local *l, const struct local_node *node)
{
    return arena_printf(&l->cli->arena, LOCAL_HOST ":%d", node->port + PAGES_PORT);
}

const char *local_addresses(const struct local *l, bool of_controllers)
{
    const char *list = "";
    for (int i = 0; i < l->count; i++) {
        if (local_is(&l->nodes[i], of_controllers)) {
            list = arena_printf(&l->cli->arena, "%s%s%s", list, list[0] == '\0' ? "" : ",",
                                local_address(l, &l->nodes[i], of_controllers));
        }
    }
    return list;
}
