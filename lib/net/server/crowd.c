/* Shared by listeners; see crowd.h. */
#include "net/server/crowd.h"

#include "base/mem.h"

struct crowd *crowd_new(void)
{
    struct crowd *crowd = MEM_NEW(struct crowd);
    pthread_mutex_init(&crowd->lock, NULL);
    crowd->refs = 1;
    list_init(&crowd->listeners);
    list_init(&crowd->waiting);
    pthread_cond_init(&crowd->told, NULL);
    list_init(&crowd->conns);
    list_init(&crowd->leaving);
    return crowd;
}

struct crowd *crowd_ref(struct crowd *crowd)
{
    pthread_mutex_lock(&crowd->lock);
    crowd->refs++;
    pthread_mutex_unlock(&crowd->lock);
    return crowd;
}

void crowd_unref(struct crowd *crowd)
{
    pthread_mutex_lock(&crowd->lock);
    bool last = --crowd->refs == 0;
    pthread_mutex_unlock(&crowd->lock);
    if (last) {
        places_fini(&crowd->places);
        pthread_cond_destroy(&crowd->told);
        pthread_mutex_destroy(&crowd->lock);
        mem_free(crowd);
    }
}

void crowd_send_far(struct crowd *crowd)
{
    pthread_mutex_lock(&crowd->lock);
    crowd->far++;
    pthread_mutex_unlock(&crowd->lock);
}

void crowd_tell(struct crowd *crowd, bool is_gone)
{
    pthread_mutex_lock(&crowd->lock);
    crowd->far -= is_gone;
    crowd->news = true;
    pthread_cond_signal(&crowd->told);
    pthread_mutex_unlock(&crowd->lock);
}

bool crowd_has_far(struct crowd *crowd, bool waits)
{
    pthread_mutex_lock(&crowd->lock);
    while (waits && crowd->far > 0 && !crowd->news) {
        pthread_cond_wait(&crowd->told, &crowd->lock);
    }
    crowd->news = false;
    bool any = crowd->far > 0;
    pthread_mutex_unlock(&crowd->lock);
    return any;
}
