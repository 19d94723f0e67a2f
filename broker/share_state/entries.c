/* The entries of a shard by their keys. */
#include "broker/share_state/private.h"

enum { ID_PREFIX = sizeof(struct uuid) + sizeof(int32_t) };

static struct slice put_id(struct share_key key, uint8_t *out)
{
    memcpy(out, &key.topic_id, sizeof key.topic_id);
    memcpy(out + sizeof key.topic_id, &key.partition, sizeof key.partition);
    if (key.group.len > 0) {
        memcpy(out + ID_PREFIX, key.group.data, key.group.len);
    }
    return slice_of(out, ID_PREFIX + key.group.len);
}

struct share_entry *share_entry_find(const struct share_state_shard *shard, struct share_key key)
{
    uint8_t *id = mem_alloc(ID_PREFIX + key.group.len);
    struct share_entry *entry = map_get(&shard->entries, put_id(key, id));
    mem_free(id);
    return entry;
}

struct share_entry *share_entry_get(struct share_state_shard *shard, struct share_key key)
{
    struct share_entry *entry = share_entry_find(shard, key);
    if (entry == NULL) {
        entry = mem_zalloc(1, sizeof *entry + ID_PREFIX + key.group.len);
        map_put(&shard->entries, put_id(key, entry->id), entry);
        entry->key = key;
        entry->key.group.data = entry->id + ID_PREFIX;
    }
    return entry;
}

void share_entry_remove(struct share_state_shard *shard, struct share_entry *entry)
{
    map_remove(&shard->entries, slice_of(entry->id, ID_PREFIX + entry->key.group.len));
    share_ranges_fini(&entry->stored.ranges);
    mem_free(entry);
}
