/* Who still needs a listener: its owner, its connections, tasks on their way; and what the end of a
 * connection means for those that wait. */
#include "base/mem.h"
#include "net/server/listener_struct.h"

void listener_ref(struct net_listener *listener)
{
    pthread_mutex_lock(&listener->lock);
    listener->refs++;
    pthread_mutex_unlock(&listener->lock);
}

static void free_listener(struct net_listener *listener)
{
    pthread_mutex_destroy(&listener->lock);
    places_fini(&listener->places);
    crowd_unref(listener->crowd);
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
static void look_again(void *arg)
{
    struct net_listener *listener = arg;
    if (listener->fd >= 0 && !listener->acceptable.on) {
        net_timer_stop(&listener->retry);
        os_watch_start(&listener->acceptable, listener->fd, OS_READ);
    }
    listener_unref(listener);
}

void listener_call(struct net_listener *listener)
{
    listener_ref(listener);
    loop_post_duty(listener->loop, look_again, listener);
}

void listeners_call_waiting(struct crowd *crowd)
{
    LIST_EACH(node, &crowd->waiting)
    {
        struct net_listener *listener = LIST_ENTRY(node, struct net_listener, waiting);
        list_remove(node);
        listener_call(listener);
    }
}

void listener_conn_gone(struct net_listener *listener, const struct address_text *host)
{
    struct crowd *crowd = listener->crowd;
    pthread_mutex_lock(&crowd->lock);
    places_give_back(&listener->places, host);
    places_give_back(&crowd->places, host);
    listeners_call_waiting(crowd);
    pthread_mutex_unlock(&crowd->lock);
    listener_unref(listener);
}
