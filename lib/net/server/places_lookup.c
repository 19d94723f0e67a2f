/* See places_lookup.h. */
#include "net/server/places_lookup.h"

#include "base/mem.h"
#include "net/loop/loop_struct.h"

/* It has a reference to the crowd and to the listener. */
struct lookup {
    struct crowd *crowd;
    struct net_listener *listener;
    char *text;
    struct places_overrides found;
};

static struct places *places_of(struct crowd *crowd, struct net_listener *listener)
{
    return listener == NULL ? &crowd->places : &listener->places;
}

static void look_up(void *arg)
{
    struct lookup *lookup = arg;
    lookup->found = places_look_up(lookup->text);
}

static void looked_up(void *arg)
{
    struct lookup *lookup = arg;
    struct crowd *crowd = lookup->crowd;
    struct net_listener *listener = lookup->listener;
    struct places *places = places_of(crowd, listener);
    if (lookup->found.lacks_names) {
        log_error(crowd->home->log, "net", "a limit of connections is left out", "reason=\"%s\"",
                  lookup->found.why.text);
    }
    pthread_mutex_lock(&crowd->lock);
    places->is_looking_up = false;
    places_looked_up(places, lookup->text, &lookup->found);
    /* Without listeners the loop may be ending, and takes no more work. */
    bool is_in_use = !list_empty(&crowd->listeners);
    pthread_mutex_unlock(&crowd->lock);
    if (is_in_use) {
        places_maybe_look_up(crowd, listener); /* the text may have changed meanwhile */
    }
    if (listener != NULL) {
        listener_unref(listener);
    }
    crowd_unref(crowd);
    mem_free(lookup->text);
    mem_free(lookup);
}

void places_maybe_look_up(struct crowd *crowd, struct net_listener *listener)
{
    struct places *places = places_of(crowd, listener);
    char *text = NULL;
    pthread_mutex_lock(&crowd->lock);
    if (places->wanted_text != NULL && !places->is_looking_up) {
        text = mem_strdup(places->wanted_text);
        places->is_looking_up = true;
    }
    pthread_mutex_unlock(&crowd->lock);
    if (text == NULL) {
        return;
    }
    struct lookup *lookup = MEM_NEW(struct lookup);
    *lookup = (struct lookup){.crowd = crowd_ref(crowd), .listener = listener, .text = text};
    if (listener != NULL) {
        listener_ref(listener);
    }
    loop_work_duty(crowd->home, look_up, looked_up, lookup);
}
