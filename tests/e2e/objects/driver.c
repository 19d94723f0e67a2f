/* Runs operations of lib/objects for tests/e2e/stores.py: `objects NAME=VALUE…`.
 *
 * Each line of stdin begins one, and each line of stdout ends one; fields are separated by tabs.
 *
 *     ID put KEY FILE | ID get KEY POSITION LENGTH FILE | ID list PREFIX SHALLOW [PAGE] |
 *     ID delete KEY… | ID cancel | ID health
 *     ID ERROR WHY NEXT_PAGE [KEY SIZE]…
 *
 * The variables AS_FIPS and AS_OLD_GLIBC make it imitate such a system. */
#include <dlfcn.h>
#include <inttypes.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "base/mem.h"
#include "metadata/settings/settings.h"
#include "net/net.h"
#include "objects/objects.h"
#include "store/store.h"

struct driver {
    struct net_loop *loop;
    struct objects *store;
    struct list calls;
    char *line;
    size_t capacity;
    ssize_t len;
};

struct call {
    struct list node;
    char *line;
    const char *fields[OBJECTS_KEYS_MAX + 3];
    size_t count;
    const char *output; /* the file of a get */
    struct objects_op *op;
};

/* No provider that is loaded has MD4, just as the FIPS provider has no MD5. */
const EVP_MD *EVP_md5(void)
{
    const EVP_MD *(*real)(void) = dlsym(RTLD_NEXT, "EVP_md5");
    return getenv("AS_FIPS") != NULL ? EVP_md4() : real();
}

/* In glibc 2.17, %z does not accept "Z". */
char *strptime(const char *s, const char *fmt, struct tm *tp)
{
    char *(*real)(const char *, const char *, struct tm *) = dlsym(RTLD_NEXT, "strptime");
    bool refuses = getenv("AS_OLD_GLIBC") != NULL && strcmp(fmt, "%z") == 0 && s[0] == 'Z';
    return refuses ? NULL : real(s, fmt, tp);
}

static void call_free(struct call *call)
{
    list_remove(&call->node);
    mem_free(call->line);
    mem_free(call);
}

static void on_done(void *arg, struct objects_result *result)
{
    struct call *call = arg;
    if (call->output != NULL && call->output[0] != '\0' && result->error == ERR_NONE) {
        ASSERT(store_fs_write_file(store_fs_posix(), call->output, buf_slice(&result->body),
                                   false) == ERR_NONE);
    }
    const char *error = result->error == ERR_NONE        ? "ok"
                        : result->error == ERR_NOT_FOUND ? "not found"
                        : result->error == ERR_CONFIG    ? "config"
                        : result->error == ERR_CORRUPT   ? "corrupt"
                        : result->error == ERR_IO        ? "io"
                                                         : "undocumented";
    printf("%s\t%s\t%s\t%s", call->fields[0], error, result->why == NULL ? "" : result->why,
           result->next_page == NULL ? "" : result->next_page);
    for (size_t i = 0; i < result->count; i++) {
        printf("\t%s\t%" PRIu64, result->entries[i].key, result->entries[i].size);
    }
    printf("\n");
    fflush(stdout);
    call_free(call);
}

static void put(struct driver *d, struct call *call)
{
    struct buf body = {0};
    ASSERT(store_fs_read_file(store_fs_posix(), call->fields[3], SIZE_MAX, &body) == ERR_NONE);
    call->op = objects_put(d->store, call->fields[2], &body, on_done, call);
}

static void get(struct driver *d, struct call *call)
{
    struct objects_range range = {strtoull(call->fields[3], NULL, 10),
                                  strtoull(call->fields[4], NULL, 10)};
    call->output = call->fields[5];
    call->op = objects_get(d->store, call->fields[2], range, on_done, call);
}

static void list(struct driver *d, struct call *call)
{
    struct objects_listing listing = {call->fields[2], call->fields[3][0] == '1', call->fields[4]};
    call->op = objects_list(d->store, &listing, on_done, call);
}

static void delete_keys(struct driver *d, struct call *call)
{
    call->op = objects_delete(d->store, call->fields + 2, call->count - 2, on_done, call);
}

static void cancel(struct driver *d, struct call *call)
{
    LIST_EACH(node, &d->calls)
    {
        struct call *other = LIST_ENTRY(node, struct call, node);
        if (strcmp(other->fields[0], call->fields[0]) == 0) {
            objects_cancel(other->op);
            call_free(other);
        }
    }
}

static void health(struct driver *d, struct call *call)
{
    struct objects_health h = objects_health(d->store);
    const struct objects_entry numbers[] = {
        {"failing", h.failing_since_ms >= 0}, {"requests", h.requests}, {"errors", h.errors}};
    on_done(call, &(struct objects_result){.why = h.last_error,
                                           .next_page = h.name,
                                           .entries = numbers,
                                           .count = ARRAY_LEN(numbers)});
}

static void read_line(void *arg)
{
    struct driver *d = arg;
    d->len = getline(&d->line, &d->capacity, stdin);
}

static void on_line(void *arg)
{
    static const struct {
        const char *name;
        void (*run)(struct driver *d, struct call *call);
    } verbs[] = {{"put", put},       {"get", get},       {"list", list},
                 {"cancel", cancel}, {"health", health}, {"delete", delete_keys}};
    struct driver *d = arg;
    if (d->len <= 0) {
        net_loop_stop(d->loop);
        return;
    }
    struct call *call = MEM_NEW(struct call);
    list_add_tail(&d->calls, &call->node);
    call->line = slice_dup_str(slice_of(d->line, (size_t)d->len - 1));
    for (char *rest = call->line; rest != NULL && call->count < ARRAY_LEN(call->fields);) {
        call->fields[call->count++] = strsep(&rest, "\t");
    }
    ASSERT(call->count >= 2);
    size_t i = 0;
    while (strcmp(verbs[i].name, call->fields[1]) != 0) {
        i++;
        ASSERT(i < ARRAY_LEN(verbs));
    }
    verbs[i].run(d, call);
    net_work(d->loop, read_line, on_line, d);
}

int main(int argc, char **argv)
{
    struct log log = {.level = LOG_DEBUG, .write = log_to_stderr};
    struct driver d = {.loop = net_loop_new(NULL)};
    struct settings *settings = settings_new();
    struct buf why = {0};
    enum err e = ERR_NONE;
    for (int i = 1; i < argc && e == ERR_NONE; i++) {
        e = settings_set_pair(settings, argv[i], &why);
    }
    struct objects_options options = {
        .loop = d.loop, .log = &log, .settings = settings, .fs = store_fs_posix()};
    e = e == ERR_NONE ? objects_open(&options, &d.store, &why) : e;
    settings_free(settings);
    printf("%s%.*s\n", d.store == NULL ? "no store: " : "open", SLICE_ARG(buf_slice(&why)));
    fflush(stdout);
    list_init(&d.calls);
    if (d.store != NULL) {
        net_work(d.loop, read_line, on_line, &d);
        net_loop_run(d.loop);
    }
    objects_close(d.store);
    LIST_EACH(node, &d.calls)
    {
        call_free(LIST_ENTRY(node, struct call, node));
    }
    net_loop_free(d.loop);
    free(d.line);
    buf_fini(&why);
    return e == ERR_NONE ? 0 : 1;
}
