/* Which partitions get the bytes of a Fetch response when they do not suffice for all.
 *
 * A request that names all its partitions is served in their order (KIP-74). In an incremental
 * session they form a queue, in which one that was served goes last, and a better rank overtakes:
 * so a backlog delays neither a quiet partition nor an acks=all write. The head of the queue is
 * overtaken only once, and then goes last even if it has nothing to give, so nothing starves.
 *
 * A broker with more logs than open files bounds the partitions with records in such a response.
 * Those that it leaves out come first in the next. */
#include <stdlib.h>

#include "base/mem.h"
#include "broker/api/fetch_private.h"
#include "broker/replica/prefetch.h"
#include "broker/replica/replicas.h"

enum {
    /* A response is full when the first batches of so many partitions did not fit into it. */
    MISFITS_MAX = 8,
    FILES_PER_LOG = 2 /* a segment and its index */
};

static enum fetch_rank rank_of(const struct fetch_entry *entry)
{
    if (entry->is_at_end) {
        return FETCH_RANK_AT_END;
    }
    if (!entry->session->incremental || entry->was_overtaken || entry->was_left_out) {
        return FETCH_RANK_FIRST;
    }
    if (entry->fetch_offset >= entry->caught_up_offset) {
        return FETCH_RANK_CAUGHT_UP;
    }
    return entry->is_in_sync ? FETCH_RANK_IN_SYNC : FETCH_RANK_BACKLOG;
}

static int compare_positions(const void *a, const void *b)
{
    uint64_t first = ((const struct fetch_result *)a)->entry->position;
    uint64_t second = ((const struct fetch_result *)b)->entry->position;
    return (first > second) - (first < second);
}

/* Of those that were left out, it takes as many as a response can serve. To visit the others in
 * each pass would make a catch-up quadratic. */
bool fetch_order_collect(struct fetch *fetch)
{
    const struct fetch_session *session = fetch->session;
    if (session->due_count > fetch->room) {
        mem_free(fetch->results);
        fetch->room = session->due_count;
        fetch->results = mem_alloc(fetch->room * sizeof *fetch->results);
    }
    bool is_sorted = true;
    uint64_t position = 0;
    size_t left_out = 0;
    size_t skipped = 0;
    size_t files_max = broker_replicas_files_max(fetch->broker);
    fetch->count = 0;
    LIST_EACH(node, &session->due)
    {
        struct fetch_entry *entry = LIST_ENTRY(node, struct fetch_entry, due_node);
        if (entry->was_left_out && session->incremental &&
            left_out++ * FILES_PER_LOG >= files_max) {
            skipped++;
            continue;
        }
        is_sorted = is_sorted && entry->position > position;
        position = entry->position;
        fetch->results[fetch->count++] = (struct fetch_result){
            .entry = entry, .rank = rank_of(entry), .read_at = BROKER_READ_AT_LEADER};
    }
    ASSERT(fetch->count + skipped == session->due_count);
    if (!session->incremental && !is_sorted) {
        qsort(fetch->results, fetch->count, sizeof *fetch->results, compare_positions);
    }
    return skipped > 0;
}

void fetch_order_prefetch(const struct fetch *fetch, enum fetch_rank rank, size_t index)
{
    const struct fetch_entry *entries[PREFETCH_GROUP];
    struct replica_target targets[PREFETCH_GROUP];
    size_t end = index + replicas_prefetch_count(fetch->broker, index, fetch->count);
    size_t count = 0;
    for (size_t i = index; i < end; i++) {
        if (fetch->results[i].rank == rank) {
            entries[count++] = fetch->results[i].entry;
            prefetch(fetch->results[i].entry, sizeof **entries);
        }
    }
    for (size_t i = 0; i < count; i++) {
        targets[i] = (struct replica_target){.replica = entries[i]->watched,
                                             .topic = entries[i]->topic,
                                             .topic_id = entries[i]->topic_id,
                                             .index = entries[i]->index,
                                             .fetch_offset = entries[i]->fetch_offset};
    }
    replicas_prefetch(fetch->broker,
                      fetch_is_follower(fetch) ? REPLICA_STEP_SERVE_FOLLOWER
                                               : REPLICA_STEP_SERVE_CONSUMER,
                      targets, count);
}

/* A running lookup counts as all that it may find. If the lookups find less, each pass may double
 * their number, so that many small partitions need few passes. */
bool fetch_order_is_full(const struct fetch *fetch, const struct fetch_pass *pass)
{
    bool awaits_enough = fetch->lookups_running > 0 && pass->awaited_bytes >= pass->bytes_left &&
                         2 * fetch->lookups_running >= fetch->lookups.count;
    return awaits_enough || pass->misfits >= MISFITS_MAX;
}

/* A consumer without a session would name the same partitions first again, and starve the others.
 */
bool fetch_order_lacks_files(const struct fetch *fetch, const struct fetch_pass *pass)
{
    if (!broker_replicas_lack_files(fetch->broker) ||
        !(fetch_is_follower(fetch) || fetch->session->incremental)) {
        return false;
    }
    /* The next request may end this one before its lookups have, as while a follower starts. */
    return pass->logs * FILES_PER_LOG >= broker_replicas_files_max(fetch->broker) ||
           (fetch->lookups_running > 0 && fetch_order_is_full(fetch, pass));
}

int32_t fetch_reachable_min_bytes(const struct fetch *fetch, int32_t min_bytes)
{
    const struct list *entries = &fetch->session->entries;
    int64_t sum = 0;
    for (struct list *node = entries->next; node != entries && sum < min_bytes; node = node->next) {
        sum += max_i64(LIST_ENTRY(node, struct fetch_entry, node)->max_bytes, 0);
    }
    return (int32_t)min_i64(min_bytes, max_i64(min_i64(sum, fetch->max_bytes), 1));
}

void fetch_order_advance(struct fetch *fetch)
{
    bool is_head = true;
    for (size_t i = 0; i < fetch->count; i++) {
        const struct fetch_result *result = &fetch->results[i];
        struct fetch_entry *entry = result->entry;
        bool is_served = result->read.length > 0;
        bool had_turn = is_served || (entry->was_overtaken && !list_empty(&entry->due_node));
        entry->was_left_out = result->is_left_out;
        entry->was_overtaken = is_head && !is_served && result->follows_records;
        is_head = is_head && !is_served && !result->follows_records;
        if (is_served) {
            ASSERT(!list_empty(&entry->due_node)); /* there may be more of it */
            entry->caught_up_offset = result->limit;
        }
        if (had_turn) {
            list_remove(&entry->due_node);
            list_add_tail(&fetch->session->due, &entry->due_node);
        }
    }
}
