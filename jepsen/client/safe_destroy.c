/* Interceptors that order two threads of librdkafka. */
#include "jepsen/client/safe_destroy.h"

#include <semaphore.h>
#include <stdbool.h>
#include <time.h>

#include "base/mem.h"

enum { ADD_PARTITIONS_TO_TXN = 24, WAIT_MAX_S = 5 };
static const char name[] = "safe-destroy";
static _Thread_local bool is_broker_thread;

static rd_kafka_resp_err_t on_thread_start(rd_kafka_t *rk, rd_kafka_thread_type_t type,
                                           const char *thread_name, void *opaque)
{
    (void)rk, (void)thread_name, (void)opaque;
    is_broker_thread = type == RD_KAFKA_THREAD_BROKER;
    return RD_KAFKA_RESP_ERR_NO_ERROR;
}

/* Runs before the handler of the response, in its thread. */
static rd_kafka_resp_err_t on_response(rd_kafka_t *rk, int fd, const char *broker,
                                       int32_t broker_id, int16_t api, int16_t version,
                                       int32_t correlation_id, size_t size, int64_t rtt_us,
                                       rd_kafka_resp_err_t err, void *loop_ended)
{
    (void)rk, (void)fd, (void)broker, (void)broker_id, (void)version;
    (void)correlation_id, (void)size, (void)rtt_us;
    if (is_broker_thread && api == ADD_PARTITIONS_TO_TXN && err == RD_KAFKA_RESP_ERR__DESTROY) {
        struct timespec deadline = {time(NULL) + WAIT_MAX_S, 0};
        sem_timedwait(loop_ended, &deadline);
        sem_post(loop_ended); /* for the next request */
    }
    return RD_KAFKA_RESP_ERR_NO_ERROR;
}

/* Runs in the main thread, after its loop and before it joins the broker threads. */
static rd_kafka_resp_err_t on_destroy(rd_kafka_t *rk, void *loop_ended)
{
    (void)rk;
    sem_post(loop_ended);
    return RD_KAFKA_RESP_ERR_NO_ERROR;
}

static rd_kafka_resp_err_t on_new(rd_kafka_t *rk, const rd_kafka_conf_t *conf, void *loop_ended,
                                  char *why, size_t why_size)
{
    (void)conf, (void)why, (void)why_size;
    ASSERT(rd_kafka_interceptor_add_on_thread_start(rk, name, on_thread_start, NULL) == 0);
    ASSERT(rd_kafka_interceptor_add_on_response_received(rk, name, on_response, loop_ended) == 0);
    return rd_kafka_interceptor_add_on_destroy(rk, name, on_destroy, loop_ended);
}

static rd_kafka_resp_err_t on_conf_destroy(void *loop_ended)
{
    sem_destroy(loop_ended);
    mem_free(loop_ended);
    return RD_KAFKA_RESP_ERR_NO_ERROR;
}

void safe_destroy_install(rd_kafka_conf_t *conf)
{
    sem_t *loop_ended = MEM_NEW(sem_t);
    sem_init(loop_ended, 0, 0);
    ASSERT(rd_kafka_conf_interceptor_add_on_new(conf, name, on_new, loop_ended) == 0);
    ASSERT(rd_kafka_conf_interceptor_add_on_conf_destroy(conf, name, on_conf_destroy, loop_ended) ==
           0);
}
