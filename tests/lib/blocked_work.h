/* Work that keeps a queue's thread busy: net_work_on(queue, wait_for_post, NULL, &semaphore). */
#ifndef TESTS_LIB_BLOCKED_WORK_H
#define TESTS_LIB_BLOCKED_WORK_H

#include <errno.h>
#include <semaphore.h>

static inline void wait_for_post(void *semaphore)
{
    while (sem_wait(semaphore) != 0 && errno == EINTR) {
    }
}

#endif
