/* InitProducerId: an id for an idempotent producer, or the coordinator's word for a transactional
 * one.
 */
#include "broker/api/api.h"
#include "broker/api/txn.h"
#include "broker/link/producer_ids.h"
#include "proto/kafka/wire.h"

static enum err check(const struct wire_init_producer_id_request *request)
{
    /* An id comes with its epoch; which, does not matter: idempotent producers get a new one. */
    if ((request->producer_id == -1) != (request->producer_epoch == -1)) {
        return ERR_INVALID_REQUEST;
    }
    bool empty = !slice_is_null(request->transactional_id) && request->transactional_id.len == 0;
    return empty ? ERR_INVALID_REQUEST : ERR_NONE;
}

void broker_api_init_producer_id(void *arg, struct net_request *req)
{
    struct broker *broker = arg;
    const struct wire_init_producer_id_request *request = req->body;
    enum err e = check(request);
    if (e == ERR_NONE && slice_is_null(request->transactional_id)) {
        broker_producer_ids_answer(broker->producer_ids, req);
        return;
    }
    if (e == ERR_NONE) {
        txn_init_producer(broker, req);
        return;
    }
    struct wire_init_producer_id_response response;
    wire_init(wire_response(WIRE_API_INIT_PRODUCER_ID), &response);
    response.error_code = err_wire(e);
    response.producer_id = -1;
    response.producer_epoch = -1;
    net_reply(req, &response);
}
