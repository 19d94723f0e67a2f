/* What callbacks ask of their loop: the time, timers, tasks for later. */
#include "net/loop/loop_struct.h"

/* ---- time ---- */

int64_t net_now_ms(struct net_loop *loop)
{
    return loop_now_ms(loop);
}

int64_t net_now_us(const struct net_loop *loop)
{
    return os_now_us(loop->poll);
}

int64_t net_wall_ms(struct net_loop *loop)
{
    return os_wall_ms(loop->poll);
}

void net_timer_init(struct net_timer *timer, struct net_loop *loop, net_fn *fn, void *arg)
{
    *timer = (struct net_timer){.loop = loop, .fn = fn, .arg = arg};
}

void net_timer_stop(struct net_timer *timer)
{
    if (net_timer_is_set(timer)) {
        heap_remove(&timer->loop->timers, &timer->item);
    }
}

void net_timer_set(struct net_timer *timer, int64_t delay_ms)
{
    net_timer_stop(timer);
    int64_t now_ms = net_now_ms(timer->loop);
    delay_ms = max_i64(delay_ms, 0);
    timer->item.key = delay_ms > INT64_MAX - now_ms ? INT64_MAX : now_ms + delay_ms;
    heap_add(&timer->loop->timers, &timer->item);
}

/* ---- tasks ---- */

void net_post(struct net_loop *loop, net_fn *fn, void *arg)
{
    mailbox_post(&loop->mailbox, (struct task){.fn = fn, .arg = arg});
}

void net_defer(struct net_loop *loop, net_fn *fn, void *arg)
{
    task_list_add(&loop->deferred, (struct task){.fn = fn, .arg = arg});
}

void net_undefer(struct net_loop *loop, net_fn *fn, void *arg)
{
    task_list_forget(&loop->deferred, fn, arg);
    task_list_forget(&loop->deferred_spare, fn, arg);
}

bool net_loop_is_turning(const struct net_loop *loop)
{
    return pthread_equal(loop->owner, pthread_self()) && loop->turning;
}
