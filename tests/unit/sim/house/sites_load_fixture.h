/* The load on two sites, a ledger of its writes, and the comparison of logs with that ledger.
 *
 * An idempotent producer writes to `in` and to the compacted `table`. A transactional one turns
 * each record of `in` into one in both partitions of `out`, and commits its group's offset with
 * them. */
#ifndef TESTS_UNIT_SIM_HOUSE_SITES_LOAD_FIXTURE_H
#define TESTS_UNIT_SIM_HOUSE_SITES_LOAD_FIXTURE_H

#include "proto/kafka/batch.h"
#include "store/store.h"
#include "tests/unit/sim/house/sites_fixture.h"

#define GROUP "transform"

enum part { IN, OUT_0, OUT_1, TABLE, PARTS };
enum { WRITES_MAX = 4096, KEYS = 32, HOT_KEYS = 2, LOG_BYTES_MAX = 1 << 20 };
enum { TXN_TIMEOUT_MS = 600000, DELETE_RETENTION_MS = 60000 };

static const struct {
    const char *topic;
    int32_t index;
} parts[PARTS] = {{"in", 0}, {"out", 0}, {"out", 1}, {"table", 0}};

struct writer {
    enum site site;
    struct slice txn_id; /* null: it is only idempotent */
    int64_t id;
    int16_t epoch;
    int32_t sequences[PARTS];
    int64_t input; /* the offset of `in` that it is transforming, or -1 */
};

/* The value of a record is its index here. */
static struct entry {
    enum site origin;
    enum part part;
    int64_t offset; /* -1: refused */
    int64_t input;
    const struct writer *open_in; /* NULL: in no open transaction */
    int64_t committed_ms;         /* INT64_MAX: it is not */
    bool is_owed[SITES];          /* that site must have it */
    uint8_t key;
} ledger[WRITES_MAX];
static uint32_t ledger_count;

#define EACH_ENTRY(e) for (struct entry *e = ledger; e < ledger + ledger_count; e++)
#define EXPECT_OF(e, condition, text) \
    EXPECT(condition, text " (%s-%d, offset %" PRId64 ")", parts[(e)->part].topic, \
           parts[(e)->part].index, (e)->offset)

static inline const struct metadata_topic *topic_of(enum site site, enum part part)
{
    return metadata_topic_by_name(image_of(site), slice_str(parts[part].topic));
}

static inline const struct metadata_partition *state_of(enum site site, enum part part)
{
    return metadata_partition(topic_of(site, part), parts[part].index);
}

static inline void create_topic(enum part last)
{
    struct wire_create_topics_request_topics_configs compacted[] = {
        {slice_str("cleanup.policy"), slice_str("compact")},
        {slice_str("segment.ms"), slice_str("500")},
        {slice_str("delete.retention.ms"), slice_str("60000")}};
    house_create(&sites[PRIMARY], &(struct wire_create_topics_request_topics){
                                      .name = slice_str(parts[last].topic),
                                      .num_partitions = parts[last].index + 1,
                                      .replication_factor = BROKERS,
                                      .configs = compacted,
                                      .configs_count = last == TABLE ? ARRAY_LEN(compacted) : 0});
}

static inline void configure(enum site site, enum part part, const char *name, const char *value)
{
    struct wire_incremental_alter_configs_request_resources_configs config = {
        .name = slice_str(name), .value = slice_str(value)};
    struct wire_incremental_alter_configs_request_resources resource = {
        .resource_type = METADATA_CONFIG_TOPIC,
        .resource_name = slice_str(parts[part].topic),
        .configs = &config,
        .configs_count = 1};
    call(site, WIRE_API_INCREMENTAL_ALTER_CONFIGS, 1,
         &(struct wire_incremental_alter_configs_request){.resources = &resource,
                                                          .resources_count = 1});
}

/* ---- writing ---- */

static inline struct writer writer_new(enum site site, const char *txn_id)
{
    struct wire_init_producer_id_request request = {.transactional_id = slice_str(txn_id),
                                                    .transaction_timeout_ms = TXN_TIMEOUT_MS,
                                                    .producer_id = -1,
                                                    .producer_epoch = -1};
    if (txn_id != NULL) {
        call(site, WIRE_API_FIND_COORDINATOR, 3,
             &(struct wire_find_coordinator_request){.key = slice_str(txn_id), .key_type = 1});
    }
    const struct wire_init_producer_id_response *r =
        call(site, WIRE_API_INIT_PRODUCER_ID, 5, &request);
    return (struct writer){.site = site,
                           .txn_id = slice_str(txn_id),
                           .id = r->producer_id,
                           .epoch = r->producer_epoch,
                           .input = -1};
}

static inline struct slice build_batch(const struct writer *w, const struct entry *e,
                                       struct buf *out)
{
    uint32_t value = (uint32_t)(e - ledger);
    struct wire_builder builder;
    struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS};
    options.producer_id = w->id;
    options.producer_epoch = w->epoch;
    options.base_sequence = w->sequences[e->part];
    options.attributes = w->txn_id.len > 0 ? WIRE_BATCH_TRANSACTIONAL : 0;
    wire_builder_init(&builder, &options, out);
    wire_builder_add(&builder, &(struct wire_record){.timestamp = WALL_MS + now_ms(),
                                                     .key = slice_of(&e->key, 1),
                                                     .value = slice_of(&value, sizeof value)});
    return wire_builder_finish(&builder);
}

/* NULL: the partition is read-only. */
static inline struct entry *try_write(struct writer *w, enum part part, int key)
{
    EXPECT(ledger_count < WRITES_MAX, "the load is never refused");
    struct entry *e = &ledger[ledger_count++];
    *e = (struct entry){.origin = w->site,
                        .part = part,
                        .key = (uint8_t)key,
                        .offset = -1,
                        .input = w->input,
                        .committed_ms = INT64_MAX};
    struct buf bytes = {0};
    struct wire_produce_request_topic_data_partition_data data = {parts[part].index,
                                                                  build_batch(w, e, &bytes)};
    struct wire_produce_request_topic_data topic = {
        .name = slice_str(parts[part].topic), .partition_data = &data, .partition_data_count = 1};
    struct wire_produce_request request = {.transactional_id = w->txn_id,
                                           .acks = -1,
                                           .timeout_ms = CALL_MS,
                                           .topic_data = &topic,
                                           .topic_data_count = 1};
    const struct wire_produce_response *r = try_call(w->site, WIRE_API_PRODUCE, 12, &request);
    buf_fini(&bytes);
    if (r == NULL) {
        return NULL;
    }
    e->offset = r->responses[0].partition_responses[0].base_offset;
    for (const struct entry *old = ledger; old < e; old++) {
        EXPECT_OF(e, old->part != part || old->offset < e->offset || !old->is_owed[old->origin],
                  "a write is not behind all earlier ones of both sites");
    }
    w->sequences[part]++;
    e->is_owed[w->site] = true;
    e->open_in = w->txn_id.len > 0 ? w : NULL;
    e->committed_ms = w->txn_id.len > 0 ? INT64_MAX : now_ms();
    return e;
}

static inline struct entry *write_one(struct writer *w, enum part part, int key)
{
    struct entry *e = try_write(w, part, key);
    EXPECT(e != NULL, "a write is refused (%s)", parts[part].topic);
    return e;
}

static inline void end_txn(struct writer *w, bool commits)
{
    struct wire_end_txn_request request = {.transactional_id = w->txn_id,
                                           .producer_id = w->id,
                                           .producer_epoch = w->epoch,
                                           .committed = commits};
    const struct wire_end_txn_response *r = call(w->site, WIRE_API_END_TXN, 5, &request);
    w->epoch = r->producer_epoch;
    memset(w->sequences, 0, sizeof w->sequences);
    EACH_ENTRY(e)
    {
        if (e->open_in == w) {
            e->open_in = NULL;
            e->committed_ms = commits ? now_ms() : INT64_MAX;
        }
    }
}

/* ---- deleting ---- */

/* The site may lose these offsets. */
static inline void waive(enum site site, enum part part, int64_t from, int64_t to)
{
    EACH_ENTRY(e)
    {
        e->is_owed[site] &= e->part != part || e->offset < from || e->offset >= to;
    }
}

static inline void delete_records(enum site site, enum part part, int64_t below)
{
    struct wire_delete_records_request_topics_partitions partition = {
        .partition_index = parts[part].index, .offset = below};
    struct wire_delete_records_request_topics topic = {slice_str(parts[part].topic), &partition, 1};
    call(site, WIRE_API_DELETE_RECORDS, 2,
         &(struct wire_delete_records_request){
             .topics = &topic, .topics_count = 1, .timeout_ms = CALL_MS});
    waive(site, part, 0, below);
}

static inline void delete_topic(enum site site, const char *topic)
{
    struct slice name = slice_str(topic);
    call(site, WIRE_API_DELETE_TOPICS, 5,
         &(struct wire_delete_topics_request){
             .topic_names = &name, .topic_names_count = 1, .timeout_ms = CALL_MS});
    for (enum part part = IN; part < PARTS; part++) {
        waive(site, part, 0, strcmp(parts[part].topic, topic) == 0 ? INT64_MAX : 0);
    }
}

/* ---- the group ---- */

static inline int64_t committed_offset(enum site site, const char *group, enum part part)
{
    int32_t index = parts[part].index;
    struct wire_offset_fetch_request_topics topic = {slice_str(parts[part].topic), &index, 1};
    struct wire_offset_fetch_request request = {
        .group_id = slice_str(group), .topics = &topic, .topics_count = 1, .require_stable = true};
    call(site, WIRE_API_FIND_COORDINATOR, 3,
         &(struct wire_find_coordinator_request){.key = slice_str(group)});
    const struct wire_offset_fetch_response *r = call(site, WIRE_API_OFFSET_FETCH, 7, &request);
    return r->topics[0].partitions[0].committed_offset;
}

static inline int64_t group_offset(enum site site)
{
    return committed_offset(site, GROUP, IN);
}

static inline void commit_input(const struct writer *w)
{
    struct wire_txn_offset_commit_request_topics_partitions partition = {
        .committed_offset = w->input + 1, .committed_leader_epoch = -1};
    struct wire_txn_offset_commit_request_topics topic = {
        .name = slice_str(parts[IN].topic), .partitions = &partition, .partitions_count = 1};
    struct wire_txn_offset_commit_request request = {.transactional_id = w->txn_id,
                                                     .group_id = slice_str(GROUP),
                                                     .producer_id = w->id,
                                                     .producer_epoch = w->epoch,
                                                     .generation_id = -1,
                                                     .member_id = slice_str(""),
                                                     .topics = &topic,
                                                     .topics_count = 1};
    call(w->site, WIRE_API_TXN_OFFSET_COMMIT, 5, &request);
}

/* Leaves the transaction open. False: a write was refused, or there is no input. */
static inline bool begin_transform(struct writer *w)
{
    int64_t position = group_offset(w->site);
    EACH_ENTRY(e)
    {
        if (e->part == IN && e->is_owed[w->site] && e->offset >= position) {
            w->input = e->offset;
            commit_input(w);
            return try_write(w, OUT_0, 0) != NULL && try_write(w, OUT_1, 0) != NULL;
        }
    }
    return false;
}

/* ---- reading ---- */

struct reading {
    enum part part;
    int64_t end;
    bool has[WRITES_MAX];
    bool shows[WRITES_MAX]; /* with read_committed */
    int64_t newest[KEYS];   /* the offset after the last record of each key */
    uint64_t digest;        /* of a replica's batches */
};

/* Every batch of the load has one record, until compaction removes it. */
static inline void read_batch(struct reading *r, const struct wire_batch *batch, bool is_aborted)
{
    struct wire_records records = wire_records_of(batch, wire_batch_payload(batch));
    struct wire_record record;
    bool has_record = false;
    uint32_t value = 0;
    EXPECT(wire_batch_check_crc(batch) == ERR_NONE &&
               wire_record_next(&records, &record, &has_record) == ERR_NONE,
           "a batch is damaged");
    r->end = wire_batch_last_offset(batch) + 1;
    if (has_record && !wire_batch_has(batch, WIRE_BATCH_CONTROL)) {
        memcpy(&value, record.value.data, sizeof value);
        EXPECT(value < ledger_count, "nobody has written a record");
        const struct entry *e = &ledger[value];
        EXPECT_OF(e,
                  e->part == r->part && e->offset == record.offset && e->key == record.key.data[0],
                  "a record is not where it was acknowledged");
        r->has[value] = true;
        r->shows[value] = !is_aborted;
        r->newest[e->key] = record.offset + 1;
    }
}

/* As a consumer decides: from the first offset that is listed until the producer's next marker. */
static inline bool is_aborted(const struct wire_fetch_response_responses_partitions *p,
                              const struct wire_batch *batch)
{
    bool aborted = false;
    for (int32_t i = 0; i < p->aborted_transactions_count; i++) {
        if (p->aborted_transactions[i].producer_id == batch->producer_id &&
            p->aborted_transactions[i].first_offset <= batch->base_offset) {
            aborted = true;
            if (wire_batch_has(batch, WIRE_BATCH_CONTROL)) {
                p->aborted_transactions[i].first_offset = INT64_MAX;
            }
        }
    }
    return aborted;
}

/* False: the high watermark is further on. */
static inline bool fetch_to_stable_end(enum site site, struct reading *r)
{
    struct wire_fetch_request_topics_partitions partition;
    struct wire_fetch_request_topics topic = {
        .topic = slice_str(parts[r->part].topic), .partitions = &partition, .partitions_count = 1};
    struct wire_fetch_request request;
    wire_init(&wire_msg_fetch_request, &request);
    wire_init(&wire_msg_fetch_request_topics_partitions, &partition);
    request.isolation_level = 1;
    request.topics = &topic;
    request.topics_count = 1;
    partition.partition = parts[r->part].index;
    partition.partition_max_bytes = LOG_BYTES_MAX;
    for (;;) {
        partition.fetch_offset = r->end;
        const struct wire_fetch_response *response = call(site, WIRE_API_FETCH, 10, &request);
        const struct wire_fetch_response_responses_partitions *p = response->responses->partitions;
        struct wire_batches batches = wire_batches_of(p->records);
        struct wire_batch batch;
        for (bool got; wire_batch_next(&batches, &batch, &got) == ERR_NONE && got;) {
            read_batch(r, &batch, is_aborted(p, &batch));
        }
        if (r->end == partition.fetch_offset) {
            return r->end == p->high_watermark;
        }
    }
}

/* ---- replicas ---- */

/* NULL: it is not open. */
static inline struct store_log *log_of(enum site site, enum part part, int32_t id)
{
    struct broker_server_partition p;
    const struct metadata_topic *topic = topic_of(site, part);
    bool is_there =
        topic != NULL && broker(site, id)->broker != NULL &&
        broker_server_partition_find(broker(site, id)->broker, topic->id, parts[part].index, &p);
    return is_there ? p.log : NULL;
}

static inline int64_t start_of(enum site site, enum part part)
{
    return store_log_start_offset(log_of(site, part, state_of(site, part)->leader));
}

static inline int64_t end_of(enum site site, enum part part, int32_t id)
{
    return log_of(site, part, id) == NULL ? -1 : store_log_end_offset(log_of(site, part, id));
}

static inline bool is_replicated(enum site site, enum part part)
{
    for (int32_t id = 1; id <= BROKERS; id++) {
        if (end_of(site, part, id) < 0 || end_of(site, part, id) != end_of(site, part, 1) ||
            store_log_start_offset(log_of(site, part, id)) !=
                store_log_start_offset(log_of(site, part, 1))) {
            return false;
        }
    }
    return outage.node == NULL && state_of(site, part)->isr_count == BROKERS;
}

static inline bool read_stored(void *arg, const struct store_batch *stored)
{
    struct reading *r = arg;
    uint8_t bytes[256];
    struct wire_batch batch;
    EXPECT(stored->size <= sizeof bytes &&
               store_file_pread(stored->file, store_room(bytes, stored->size), stored->position) ==
                   ERR_NONE &&
               wire_batch_parse(slice_of(bytes, stored->size), &batch) == ERR_NONE,
           "a replica cannot be read");
    read_batch(r, &batch, false);
    r->digest += map_hash(batch.bytes);
    return true;
}

static inline struct reading read_replica(enum site site, enum part part, int32_t id)
{
    struct reading r = {.part = part};
    struct store_log *log = log_of(site, part, id);
    sim_disk_observe(broker(site, id)->disk, true);
    EXPECT(store_log_scan(log, store_log_start_offset(log), read_stored, &r) == ERR_NONE,
           "a replica cannot be read");
    sim_disk_observe(broker(site, id)->disk, false);
    return r;
}

/* Each replica compacts by itself. */
static inline void expect_equal_replicas(enum site site, enum part part)
{
    UNTIL(is_replicated(site, part))
    struct reading first = read_replica(site, part, 1);
    for (int32_t id = 2; id <= BROKERS; id++) {
        struct reading r = read_replica(site, part, id);
        EXPECT(part == TABLE ? memcmp(r.newest, first.newest, sizeof r.newest) == 0
                             : r.digest == first.digest,
               "replicas differ (%s-%d)", parts[part].topic, parts[part].index);
    }
}

/* The site serves all that it owes and nothing uncommitted, and no transaction stays open. */
static inline void expect_ledger(enum site site)
{
    for (enum part part = IN; part < PARTS; part++) {
        expect_equal_replicas(site, part);
        struct reading r = {.part = part, .end = store_log_start_offset(log_of(site, part, 1))};
        int64_t end = end_of(site, part, 1);
        UNTIL(fetch_to_stable_end(site, &r) && r.end >= end)
        EACH_ENTRY(e)
        {
            bool is_committed = e->committed_ms != INT64_MAX;
            bool is_replaced = part == TABLE && r.newest[e->key] > e->offset + 1;
            EXPECT_OF(e, is_committed || !r.shows[e - ledger], "an uncommitted record is served");
            if (e->part == part && e->is_owed[site] && !is_replaced) {
                EXPECT_OF(e, r.has[e - ledger], "a record is lost");
                EXPECT_OF(e, r.shows[e - ledger] || !is_committed, "a committed record is aborted");
            }
        }
    }
}

#endif
