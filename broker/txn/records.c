/* The records of `__transaction_state`. */
#include "broker/txn/private.h"
#include "proto/kafka/wire.h"

enum {
    KEY_VERSION = 0,
    VALUE_CLASSIC = 0,  /* transaction.version 0 */
    VALUE_FLEXIBLE = 1, /* since transaction.version 1 */
    CLIENT_V2 = 2,      /* ClientTransactionVersion of the second protocol */
    STATUS_DEAD = 6     /* in memory only, says Kafka; a tombstone follows it */
};

static struct slice encode_key(struct slice id, struct arena *arena)
{
    struct wire_transaction_log_key key = {id};
    return wire_encode_prefixed(&wire_msg_transaction_log_key, KEY_VERSION, KEY_VERSION, &key,
                                arena);
}

struct shard_record txn_record_tombstone(struct slice id, struct arena *arena)
{
    return (struct shard_record){.key = encode_key(id, arena)};
}

/* Sorted by topic, so that each has its partitions beside each other. */
static void fill_partitions(const struct txn_partitions *set, struct arena *arena,
                            struct wire_transaction_log_value *value)
{
    int32_t *ids = ARENA_ARRAY(arena, set->count, int32_t);
    value->transaction_partitions =
        ARENA_ARRAY(arena, set->count, struct wire_transaction_log_value_transaction_partitions);
    value->transaction_partitions_count = 0;
    struct wire_transaction_log_value_transaction_partitions *topic = NULL;
    for (size_t i = 0; i < set->count; i++) {
        if (topic == NULL || !slice_eq(topic->topic, set->at[i].topic)) {
            topic = &value->transaction_partitions[value->transaction_partitions_count++];
            topic->topic = set->at[i].topic;
            topic->partition_ids = &ids[i];
        }
        ids[i] = set->at[i].index;
        topic->partition_ids_count++;
    }
}

struct shard_record txn_record_encode(struct slice id, const struct txn_data *data, int16_t level,
                                      struct arena *arena)
{
    struct wire_transaction_log_value value;
    wire_init(&wire_msg_transaction_log_value, &value);
    value.producer_id = data->producer_id;
    value.producer_epoch = data->producer_epoch;
    value.transaction_timeout_ms = data->timeout_ms;
    value.transaction_status = (int8_t)data->state;
    value.transaction_last_update_timestamp_ms = data->update_ms;
    value.transaction_start_timestamp_ms = data->start_ms;
    value.transaction_partitions_count = -1;
    if (data->state != TXN_STATE_EMPTY) {
        fill_partitions(&data->partitions, arena, &value);
    }
    if (level >= 1) {
        value.previous_producer_id = data->previous_id;
        value.next_producer_id = data->next_id;
        value.last_producer_epoch = data->last_epoch;
        value.client_transaction_version = data->v2 ? CLIENT_V2 : 0;
    }
    int16_t version = level >= 1 ? VALUE_FLEXIBLE : VALUE_CLASSIC;
    return (struct shard_record){.key = encode_key(id, arena),
                                 .value = wire_encode_prefixed(&wire_msg_transaction_log_value,
                                                               version, version, &value, arena)};
}

enum err txn_record_key(struct slice key, struct arena *arena, struct slice *id)
{
    struct reader r = reader_of(key);
    int16_t version = reader_i16(&r);
    struct wire_transaction_log_key k;
    *id = SLICE_NULL;
    if (r.bad) {
        return ERR_CORRUPT;
    }
    if (version != KEY_VERSION) {
        return ERR_NONE;
    }
    if (wire_decode_prefix(&wire_msg_transaction_log_key, version, &r, arena, &k) != ERR_NONE) {
        return ERR_CORRUPT;
    }
    *id = k.transactional_id;
    return ERR_NONE;
}

/* What would break our own invariants; a record that Kafka or we wrote has none of it. */
static bool is_sound(const struct wire_transaction_log_value *value)
{
    return value->transaction_status >= 0 && value->transaction_status <= STATUS_DEAD &&
           value->producer_id >= 0 && value->producer_epoch >= -1;
}

enum err txn_record_value(struct slice bytes, struct arena *arena, struct txn_data *out)
{
    struct reader r = reader_of(bytes);
    int16_t version = reader_i16(&r);
    struct wire_transaction_log_value value;
    if (r.bad ||
        wire_decode_prefix(&wire_msg_transaction_log_value, version, &r, arena, &value) !=
            ERR_NONE ||
        !is_sound(&value)) {
        return ERR_CORRUPT;
    }
    bool dead = value.transaction_status == STATUS_DEAD;
    *out = (struct txn_data){.state =
                                 dead ? TXN_STATE_EMPTY : (enum txn_state)value.transaction_status,
                             .v2 = value.client_transaction_version >= CLIENT_V2,
                             .producer_epoch = value.producer_epoch,
                             .last_epoch = value.last_producer_epoch,
                             .retired_id = -1,
                             .timeout_ms = value.transaction_timeout_ms,
                             .producer_id = value.producer_id,
                             .previous_id = value.previous_producer_id,
                             .next_id = value.next_producer_id,
                             .start_ms = value.transaction_start_timestamp_ms,
                             .update_ms = value.transaction_last_update_timestamp_ms};
    for (int32_t i = 0; i < value.transaction_partitions_count; i++) {
        const struct wire_transaction_log_value_transaction_partitions *topic =
            &value.transaction_partitions[i];
        for (int32_t k = 0; k < topic->partition_ids_count; k++) {
            struct txn_partition p = {topic->topic, topic->partition_ids[k]};
            txn_partitions_add(&out->partitions, &p);
        }
    }
    return ERR_NONE;
}
