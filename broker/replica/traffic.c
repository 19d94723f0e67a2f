/* Counters by topic; see traffic.h. */
#include "broker/replica/traffic.h"

#include "base/mem.h"

struct topic_traffic *traffic_join(struct traffic *traffic, struct uuid topic_id, const char *topic)
{
    struct topic_traffic *found = map_get(&traffic->topics, MAP_KEY(topic_id));
    if (found == NULL) {
        found = MEM_NEW(struct topic_traffic);
        found->topic_id = topic_id;
        found->topic = mem_strdup(topic);
        map_put(&traffic->topics, MAP_KEY(found->topic_id), found);
    } else if (strcmp(found->topic, topic) != 0) { /* restored under another name */
        mem_free(found->topic);
        found->topic = mem_strdup(topic);
    }
    found->replicas++;
    return found;
}

void traffic_add(struct traffic_counts *to, const struct traffic_counts *counts)
{
    to->bytes_in += counts->bytes_in;
    to->messages_in += counts->messages_in;
    to->bytes_out += counts->bytes_out;
    to->produces += counts->produces;
    to->failed_produces += counts->failed_produces;
    to->fetches += counts->fetches;
    to->failed_fetches += counts->failed_fetches;
    to->replicated_in += counts->replicated_in;
    to->replicated_out += counts->replicated_out;
    to->remote_fetches += counts->remote_fetches;
    to->remote_fetch_bytes += counts->remote_fetch_bytes;
    to->remote_fetch_errors += counts->remote_fetch_errors;
    to->remote_copies += counts->remote_copies;
    to->remote_copy_bytes += counts->remote_copy_bytes;
    to->remote_copy_errors += counts->remote_copy_errors;
    to->remote_deletes += counts->remote_deletes;
    to->remote_delete_errors += counts->remote_delete_errors;
    to->isr_shrinks += counts->isr_shrinks;
    to->isr_expands += counts->isr_expands;
    to->rebuilds += counts->rebuilds;
    to->rebuild_errors += counts->rebuild_errors;
    to->recalled_bytes += counts->recalled_bytes;
}

void traffic_leave(struct traffic *traffic, struct topic_traffic *topic)
{
    if (--topic->replicas > 0) {
        return;
    }
    traffic_add(&traffic->gone, &topic->counts);
    map_remove(&traffic->topics, MAP_KEY(topic->topic_id));
    mem_free(topic->topic);
    mem_free(topic);
}

void traffic_fini(struct traffic *traffic)
{
    ASSERT(traffic->topics.count == 0);
    map_fini(&traffic->topics);
}
