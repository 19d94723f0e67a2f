/* See registry.h. */
#include "net/server/registry.h"

#include "base/mem.h"
#include "net/server/listener_struct.h"

struct registry *registry_new(void)
{
    struct registry *registry = MEM_NEW(struct registry);
    pthread_mutex_init(&registry->lock, NULL);
    registry->refs = 1;
    list_init(&registry->listeners);
    list_init(&registry->waiting);
    pthread_cond_init(&registry->change, NULL);
    list_init(&registry->conns);
    list_init(&registry->leaving);
    return registry;
}

struct registry *registry_ref(struct registry *registry)
{
    pthread_mutex_lock(&registry->lock);
    registry->refs++;
    pthread_mutex_unlock(&registry->lock);
    return registry;
}

void registry_unref(struct registry *registry)
{
    pthread_mutex_lock(&registry->lock);
    bool last = --registry->refs == 0;
    pthread_mutex_unlock(&registry->lock);
    if (last) {
        conn_limits_fini(&registry->conn_limits);
        pthread_cond_destroy(&registry->change);
        pthread_mutex_destroy(&registry->lock);
        mem_free(registry);
    }
}

void registry_add_remote(struct registry *registry)
{
    pthread_mutex_lock(&registry->lock);
    registry->remote++;
    pthread_mutex_unlock(&registry->lock);
}

void registry_notify(struct registry *registry, bool is_gone)
{
    pthread_mutex_lock(&registry->lock);
    registry->remote -= is_gone;
    registry->changed = true;
    pthread_cond_signal(&registry->change);
    pthread_mutex_unlock(&registry->lock);
}

bool registry_has_remote(struct registry *registry, bool waits)
{
    pthread_mutex_lock(&registry->lock);
    while (waits && registry->remote > 0 && !registry->changed) {
        pthread_cond_wait(&registry->change, &registry->lock);
    }
    registry->changed = false;
    bool any = registry->remote > 0;
    pthread_mutex_unlock(&registry->lock);
    return any;
}

/* ---- listeners ---- */

void listener_ref(struct net_listener *listener)
{
    pthread_mutex_lock(&listener->lock);
    listener->refs++;
    pthread_mutex_unlock(&listener->lock);
}

static void free_listener(struct net_listener *listener)
{
    pthread_mutex_destroy(&listener->lock);
    conn_limits_fini(&listener->conn_limits);
    registry_unref(listener->registry);
    mem_free(listener->branches);
    mem_free(listener->name);
    mem_free(listener);
}

void listener_unref(struct net_listener *listener)
{
    pthread_mutex_lock(&listener->lock);
    bool last = --listener->refs == 0;
    pthread_mutex_unlock(&listener->lock);
    if (last) {
        free_listener(listener);
    }
}

/* On the loop of the listener, with a reference. */
static void resume(void *arg)
{
    struct net_listener *listener = arg;
    if (listener->fd >= 0 && !listener->acceptable.on) {
        net_timer_stop(&listener->retry);
        os_watch_start(&listener->acceptable, listener->fd, OS_READ);
    }
    listener_unref(listener);
}

void listener_resume(struct net_listener *listener)
{
    listener_ref(listener);
    loop_post_duty(listener->loop, resume, listener);
}

void listeners_resume_waiting(struct registry *registry)
{
    LIST_EACH(node, &registry->waiting)
    {
        struct net_listener *listener = LIST_ENTRY(node, struct net_listener, waiting);
        list_remove(node);
        listener_resume(listener);
    }
}

void listener_conn_gone(struct net_listener *listener, const struct address_text *host)
{
    struct registry *registry = listener->registry;
    pthread_mutex_lock(&registry->lock);
    conn_limits_remove(&listener->conn_limits, host);
    conn_limits_remove(&registry->conn_limits, host);
    listeners_resume_waiting(registry);
    pthread_mutex_unlock(&registry->lock);
    listener_unref(listener);
}

/* ---- host names in limits ---- */

/* It holds a reference to the registry and to the listener. */
struct lookup {
    struct registry *registry;
    struct net_listener *listener;
    char *text;
    struct conn_limits_overrides found;
};

static struct conn_limits *conn_limits_of(struct registry *registry, struct net_listener *listener)
{
    return listener == NULL ? &registry->conn_limits : &listener->conn_limits;
}

static void look_up(void *arg)
{
    struct lookup *lookup = arg;
    lookup->found = conn_limits_look_up(lookup->text);
}

static void looked_up(void *arg)
{
    struct lookup *lookup = arg;
    struct registry *registry = lookup->registry;
    struct net_listener *listener = lookup->listener;
    struct conn_limits *conn_limits = conn_limits_of(registry, listener);
    if (lookup->found.lacks_names) {
        log_error(registry->main_loop->log, "net", "a connection limit is not applied",
                  "reason=\"%s\"", lookup->found.why.text);
    }
    pthread_mutex_lock(&registry->lock);
    conn_limits->is_looking_up = false;
    conn_limits_looked_up(conn_limits, lookup->text, &lookup->found);
    /* Without listeners the loop may be ending, and takes no more work. */
    bool is_in_use = !list_empty(&registry->listeners);
    pthread_mutex_unlock(&registry->lock);
    if (is_in_use) {
        registry_maybe_resolve(registry, listener); /* the text may have changed meanwhile */
    }
    if (listener != NULL) {
        listener_unref(listener);
    }
    registry_unref(registry);
    mem_free(lookup->text);
    mem_free(lookup);
}

void registry_maybe_resolve(struct registry *registry, struct net_listener *listener)
{
    struct conn_limits *conn_limits = conn_limits_of(registry, listener);
    char *text = NULL;
    pthread_mutex_lock(&registry->lock);
    if (conn_limits->wanted_text != NULL && !conn_limits->is_looking_up) {
        text = mem_strdup(conn_limits->wanted_text);
        conn_limits->is_looking_up = true;
    }
    pthread_mutex_unlock(&registry->lock);
    if (text == NULL) {
        return;
    }
    struct lookup *lookup = MEM_NEW(struct lookup);
    *lookup =
        (struct lookup){.registry = registry_ref(registry), .listener = listener, .text = text};
    if (listener != NULL) {
        listener_ref(listener);
    }
    loop_work_duty(registry->main_loop, look_up, looked_up, lookup);
}
