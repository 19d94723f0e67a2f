/* A table of clients and topics; see recall.h. */
#include "security/acl/recall.h"

#include "base/mem.h"

/* What has to give way is asked again. */
enum { ENTRIES_BITS = 12, ENTRIES = 1 << ENTRIES_BITS };

enum { TOPIC_MAX = 249 }; /* no topic has a longer name */

struct entry {
    struct acl_recalled what;
    uint8_t topic[];
};

struct acl_recall {
    struct entry *entries[ENTRIES];
};

/* A word at a time, as this is asked all the time. */
static size_t place_of(const struct acl_recalled *what)
{
    struct slice topic = what->topic;
    uint64_t hash = what->who;
    uint64_t word = 0;
    for (; topic.len >= sizeof word; topic.data += sizeof word, topic.len -= sizeof word) {
        memcpy(&word, topic.data, sizeof word);
        hash = (hash ^ word) * 0x9e3779b97f4a7c15u;
    }
    for (word = 0; topic.len > 0; topic.len--) {
        word = word << 8 | topic.data[topic.len - 1];
    }
    hash = (hash ^ word) * 0x9e3779b97f4a7c15u;
    return hash >> (64 - ENTRIES_BITS); /* which every letter has changed */
}

static bool is_same(const struct entry *entry, const struct acl_recalled *what)
{
    return entry != NULL && entry->what.who == what->who &&
           entry->what.acls_offset == what->acls_offset && entry->what.by_id == what->by_id &&
           slice_eq(entry->what.topic, what->topic);
}

bool acl_recall_has(const struct acl_recall *recall, const struct acl_recalled *what)
{
    return is_same(recall->entries[place_of(what)], what);
}

void acl_recall_put(struct acl_recall *recall, const struct acl_recalled *what)
{
    struct entry **entry = &recall->entries[place_of(what)];
    if (what->topic.len == 0 || what->topic.len > TOPIC_MAX || is_same(*entry, what)) {
        return;
    }
    mem_free(*entry);
    *entry = mem_alloc(sizeof **entry + what->topic.len);
    (*entry)->what = *what;
    memcpy((*entry)->topic, what->topic.data, what->topic.len);
    (*entry)->what.topic = slice_of((*entry)->topic, what->topic.len);
}

struct acl_recall *acl_recall_new(void)
{
    return MEM_NEW(struct acl_recall);
}

void acl_recall_free(struct acl_recall *recall)
{
    for (size_t i = 0; i < ENTRIES; i++) {
        mem_free(recall->entries[i]);
    }
    mem_free(recall);
}
