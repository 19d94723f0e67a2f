/* What the assignors need to know of the members' subscriptions. */
#include "broker/group/consumer/consumer.h"

bool consumer_subscribers_read_all(const struct consumer_subscriber *members, size_t count,
                                   struct group_resolved topics)
{
    for (size_t i = 0; i < count; i++) {
        if (members[i].topics_count < topics.count) {
            return false;
        }
    }
    return count > 0;
}

bool consumer_subscriber_reads(const struct consumer_subscriber *m, struct uuid topic)
{
    return group_topics_have(m->topics, m->topics_count, topic);
}
