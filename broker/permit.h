/* What handlers ask about names that are not in the request (security/acl/guard.h): may its client
 * do that? `told`: it has asked for it, and is told that it may not. */
#ifndef BROKER_PERMIT_H
#define BROKER_PERMIT_H

#include "broker/broker.h"
#include "security/acl/guard.h"

static inline bool broker_has_authorizer(const struct broker *broker)
{
    return broker->guard != NULL && broker->guard->authorizer != NULL;
}

/* For that principal, at the address of the request's client. */
static inline bool broker_permits_as(const struct broker *broker, const struct net_request *req,
                                     struct slice principal, const struct acl_question *question,
                                     bool told)
{
    if (!broker_has_authorizer(broker)) {
        return true;
    }
    struct acl_request asks = {
        .api = req->header.api_key,
        .client = {principal, slice_str(net_conn_peer_host(req->conn))},
        .image = broker->image,
    };
    return acl_guard_may(broker->guard, &asks, question, told);
}

static inline bool broker_permits(const struct broker *broker, const struct net_request *req,
                                  const struct acl_question *question, bool told)
{
    return !broker_has_authorizer(broker) ||
           broker_permits_as(broker, req, slice_str(net_conn_principal(req->conn)), question, told);
}

static inline bool broker_permits_topic(const struct broker *broker, const struct net_request *req,
                                        enum metadata_acl_operation operation, struct slice topic,
                                        bool told)
{
    struct acl_question question = {(int8_t)operation, METADATA_RESOURCE_TOPIC, topic};
    return broker_permits(broker, req, &question, told);
}

#endif
