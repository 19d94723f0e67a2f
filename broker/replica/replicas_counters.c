/* What the table of replicas counts, for metrics and heartbeats. */
#include "broker/replica/replicas.h"
#include "broker/replica/replicas_private.h"

const struct traffic *broker_replicas_traffic(const struct broker *broker)
{
    return &broker->replicas->traffic;
}

const struct histogram *broker_replicas_flushes(const struct broker *broker)
{
    return &broker->replicas->flushes_took;
}

const struct producer_limit *broker_replicas_producer_limit(const struct broker *broker)
{
    return &broker->replicas->evictor.limit;
}

void replica_set_unconfirmed(struct replica *r, bool unconfirmed)
{
    r->broker->replicas->unconfirmed_count += (int)unconfirmed - (int)r->unconfirmed;
    r->unconfirmed = unconfirmed;
}

bool broker_has_unconfirmed_logs(const struct broker *broker)
{
    return !broker->replicas->scanned || broker->replicas->unconfirmed_count > 0;
}
