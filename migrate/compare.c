/* The differences of two images as findings. */
#include "migrate/compare.h"

#include "base/buf.h"
#include "metadata/metadata.h"
#include "metadata/record/redact.h"
#include "migrate/tree/back.h"

struct comparing {
    const struct metadata_image *zookeeper;
    const struct metadata_image *quorum;
    struct migrate_findings *findings;
    bool is_back; /* leaders and partition epochs do not count */
};

#define ONLY_ZOOKEEPER "ZooKeeper has it, the quorum does not"
#define ONLY_QUORUM "the quorum has it, ZooKeeper does not"

static const char *what(const void *before, const void *after)
{
    return after == NULL    ? ONLY_ZOOKEEPER
           : before == NULL ? ONLY_QUORUM
                            : "ZooKeeper and the quorum do not have the same";
}

static void find(const struct comparing *c, const char *kind, struct slice name, const char *text)
{
    struct buf about = {0};
    buf_printf(&about, "%s %.*s", kind, SLICE_ARG(name));
    migrate_find(c->findings, MIGRATE_STOP, buf_slice(&about), "%s", text);
    buf_fini(&about);
}

/* But for who leads, and how often the state was written. `a` is ZooKeeper's; a release before 2.4
 * has no field for replicas that are being added or removed. */
static bool is_same(const struct metadata_partition *a, const struct metadata_partition *b)
{
    return a->leader_epoch == b->leader_epoch && a->recovering == b->recovering &&
           metadata_ids_equal(metadata_replicas(a), metadata_replicas(b)) &&
           metadata_ids_equal(metadata_isr(a), metadata_isr(b)) &&
           (a->adding_count + a->removing_count == 0 ||
            (metadata_ids_equal(metadata_adding_replicas(a), metadata_adding_replicas(b)) &&
             metadata_ids_equal(metadata_removing_replicas(a), metadata_removing_replicas(b))));
}

/* But for the directories of the replicas, which ZooKeeper does not know. */
static bool is_identical(const struct metadata_partition *a, const struct metadata_partition *b)
{
    return is_same(a, b) && is_same(b, a) && a->leader == b->leader &&
           a->partition_epoch == b->partition_epoch;
}

static bool has_same_partitions(const struct metadata_topic *a, const struct metadata_topic *b)
{
    bool is_equal = a->partition_count == b->partition_count;
    for (int32_t i = 0; is_equal && i < a->partition_count; i++) {
        is_equal = is_same(metadata_partition(a, i), metadata_partition(b, i));
    }
    return is_equal;
}

static void on_topic(void *arg, const struct metadata_topic *before,
                     const struct metadata_topic *after)
{
    const struct comparing *c = arg;
    if (before != NULL && after != NULL) {
        return;
    }
    struct slice name = before == NULL ? after->name : before->name;
    const struct metadata_topic *of_zookeeper = metadata_topic_by_name(c->zookeeper, name);
    const struct metadata_topic *of_quorum = metadata_topic_by_name(c->quorum, name);
    if (!c->is_back || of_zookeeper == NULL || of_quorum == NULL) {
        find(c, "topic", name, what(before, after));
    } else if (before == NULL && !has_same_partitions(of_zookeeper, of_quorum)) {
        find(c, "topic", name, what(of_zookeeper, of_quorum));
    }
}

static void on_partition(void *arg, const struct metadata_partition_diff *diff)
{
    const struct comparing *c = arg;
    struct uuid dirs[2][METADATA_REPLICAS_MAX];
    struct buf name = {0};
    struct buf text = {0};
    if (metadata_topic_by_id(c->zookeeper, diff->topic->id) == NULL ||
        metadata_topic_by_id(c->quorum, diff->topic->id) == NULL) {
        return; /* the topic has been told */
    }
    if (diff->before != NULL && diff->after != NULL &&
        (c->is_back ? is_same : is_identical)(diff->before, diff->after)) {
        return;
    }
    buf_printf(&name, "%.*s-%" PRId32, SLICE_ARG(diff->topic->name), diff->index);
    if (diff->before != NULL && diff->after != NULL) {
        struct metadata_record records[2] = {
            metadata_record_of_partition(c->zookeeper,
                                         metadata_topic_by_id(c->zookeeper, diff->topic->id),
                                         diff->index, dirs[0]),
            metadata_record_of_partition(
                c->quorum, metadata_topic_by_id(c->quorum, diff->topic->id), diff->index, dirs[1])};
        buf_put_str(&text, "from ZooKeeper to the quorum:");
        metadata_record_print_changes(&records[0], &records[1], &text);
    } else {
        buf_put_str(&text, what(diff->before, diff->after));
    }
    buf_put(&text, "", 1);
    find(c, "partition", buf_slice(&name), (const char *)text.data);
    buf_fini(&name);
    buf_fini(&text);
}

/* Whether `other` has all settings of `resource` that can be written to ZooKeeper. */
static bool has_writable(const struct metadata_image *other,
                         const struct metadata_config_resource *resource)
{
    for (size_t i = 0; resource != NULL && i < resource->count; i++) {
        const struct metadata_config_entry *entry = &resource->entries[i];
        int8_t type = resource->key.type;
        bool is_writable = type == METADATA_CONFIG_TOPIC ||
                           (type == METADATA_CONFIG_BROKER &&
                            !metadata_config_is_sensitive(METADATA_CONFIG_BROKER, entry->name));
        if (is_writable &&
            !slice_eq(entry->value,
                      metadata_config_get(other, type, resource->key.name, entry->name))) {
            return false;
        }
    }
    return true;
}

/* Names of settings are told, values are not. */
static void on_config(void *arg, const struct metadata_config_resource *before,
                      const struct metadata_config_resource *after)
{
    const struct comparing *c = arg;
    const struct metadata_config_resource *any = before == NULL ? after : before;
    if (c->is_back && has_writable(c->quorum, before) && has_writable(c->zookeeper, after)) {
        return;
    }
    find(arg, any->key.type == METADATA_CONFIG_TOPIC ? "settings of topic" : "settings of broker",
         any->key.name.len == 0 ? slice_str("(all)") : any->key.name, what(before, after));
}

static void on_producer_ids(void *arg, int64_t before, int64_t after)
{
    const struct comparing *c = arg;
    struct buf text = {0};
    if (c->is_back && before > after) {
        return; /* a broker of Apache Kafka that was started by mistake has taken a block */
    }
    buf_printf(&text, "ZooKeeper gives out %" PRId64 " next, the quorum %" PRId64, before, after);
    buf_put(&text, "", 1);
    find(arg, "producer", slice_str("ids"), (const char *)text.data);
    buf_fini(&text);
}

static void on_scram(void *arg, const struct metadata_scram *before,
                     const struct metadata_scram *after)
{
    find(arg, "password of user", before == NULL ? after->key.user : before->key.user,
         what(before, after));
}

static void on_token(void *arg, const struct metadata_token *before,
                     const struct metadata_token *after)
{
    find(arg, "delegation token", before == NULL ? after->record.token_id : before->record.token_id,
         what(before, after));
}

/* Their ids do not count: ZooKeeper has none. */
static void on_acl(void *arg, const struct metadata_stored_acl *before,
                   const struct metadata_stored_acl *after)
{
    const struct comparing *c = arg;
    const struct metadata_acl *acl = before == NULL ? &after->acl : &before->acl;
    struct buf name = {0};
    if (metadata_acl_find(before == NULL ? c->zookeeper : c->quorum, acl) != NULL ||
        (c->is_back && !migrate_acl_can_go_back(acl))) {
        return;
    }
    buf_printf(&name, "%.*s %s %s on %s %.*s", SLICE_ARG(acl->principal),
               metadata_acl_permission_name(acl->permission),
               metadata_acl_operation_name(acl->operation),
               metadata_acl_resource_name(acl->resource_type), SLICE_ARG(acl->resource_name));
    find(arg, "ACL", buf_slice(&name), what(before, after));
    buf_fini(&name);
}

static void put_part(struct buf *out, const char *kind, const struct metadata_quota_part *part)
{
    if (part->is_set) {
        buf_printf(out, "%s%s %.*s", out->len == 0 ? "" : ", ", kind,
                   slice_is_null(part->name) ? 9 : (int)part->name.len,
                   slice_is_null(part->name) ? "(default)" : (const char *)part->name.data);
    }
}

static void on_quotas(void *arg, const struct metadata_quotas *before,
                      const struct metadata_quotas *after)
{
    const struct metadata_quota_entity *entity = before == NULL ? &after->entity : &before->entity;
    struct buf name = {0};
    put_part(&name, "user", &entity->user);
    put_part(&name, "client", &entity->client_id);
    put_part(&name, "address", &entity->ip);
    find(arg, "quotas of", buf_slice(&name), what(before, after));
    buf_fini(&name);
}

static void compare(struct comparing *c)
{
    const struct metadata_visitor visitor = {.arg = c,
                                             .topic = on_topic,
                                             .partition = on_partition,
                                             .config = on_config,
                                             .producer_ids = on_producer_ids,
                                             .scram = on_scram,
                                             .token = on_token,
                                             .acl = on_acl,
                                             .quotas = on_quotas};
    if (!slice_eq(metadata_image_cluster_id(c->zookeeper), metadata_image_cluster_id(c->quorum))) {
        find(c, "cluster", metadata_image_cluster_id(c->quorum),
             "the quorum belongs to another cluster than ZooKeeper");
        return;
    }
    metadata_diff(c->zookeeper, c->quorum, &visitor);
}

void migrate_compare(const struct metadata_image *zookeeper, const struct metadata_image *quorum,
                     struct migrate_findings *findings)
{
    struct comparing c = {.zookeeper = zookeeper, .quorum = quorum, .findings = findings};
    compare(&c);
}

void migrate_compare_back(const struct metadata_image *zookeeper,
                          const struct metadata_image *quorum, struct migrate_findings *findings)
{
    struct comparing c = {
        .zookeeper = zookeeper, .quorum = quorum, .findings = findings, .is_back = true};
    compare(&c);
}

bool migrate_has_later_epoch(const struct metadata_image *a, const struct metadata_image *b)
{
    struct metadata_iter it = metadata_topics(a);
    for (const struct metadata_topic *topic; (topic = metadata_topic_next(&it)) != NULL;) {
        const struct metadata_topic *other = metadata_topic_by_id(b, topic->id);
        int32_t count = other == NULL ? 0 : other->partition_count;
        for (int32_t i = 0; i < count && i < topic->partition_count; i++) {
            if (metadata_partition(topic, i)->leader_epoch >
                metadata_partition(other, i)->leader_epoch) {
                return true;
            }
        }
    }
    return false;
}
