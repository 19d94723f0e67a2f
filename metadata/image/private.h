/* What the files of metadata/ share: the image's inside and the steps of replay. */
#ifndef METADATA_IMAGE_PRIVATE_H
#define METADATA_IMAGE_PRIVATE_H

#include "metadata/image/delta.h"
#include "metadata/image/image.h"
#include "metadata/record/body.h"
#include "metadata/security/users.h"

/* Copies the first `used` bytes of an item, which begins with its reference count, into a new one
 * of `size` bytes and one reference. It does not read that count, which another thread may be
 * changing. The caller takes references to what the item points to. */
void *metadata_item_copy(const void *item, size_t used, size_t size);

/* Text that several images share. */
struct metadata_text {
    struct ref refs;
    size_t len;
    char bytes[];
};

/* All maps are persistent. A topic's `number` is its short name within one line of images, given in
 * order of creation; directories have numbers likewise. Numbers never leave the image. */
struct metadata_image {
    struct ref refs;
    int32_t epoch;
    int64_t offset;
    int64_t timestamp_ms;
    int64_t next_producer_id;
    int64_t acls_offset; /* of the last record of one */
    int64_t quotas_offset;
    size_t partition_count;
    size_t partitions_by_factor[METADATA_FACTOR_MAX + 1]; /* see metadata_widest_factor() */
    uint64_t next_topic_number;
    bool is_kafka; /* its records are written in Kafka's encoding (format.h) */
    struct metadata_text *cluster_id;
    struct metadata_image *before_transaction; /* NULL: no transaction is open */
    struct pmap features;                      /* by name: struct metadata_feature */
    struct pmap controllers;                   /* by id: struct metadata_controller */
    struct pmap brokers;                       /* by id: struct metadata_broker */
    struct pmap topics;                        /* by id: struct metadata_topic */
    struct pmap topics_by_name;                /* struct metadata_identity */
    struct pmap topics_by_number;              /* struct metadata_identity */
    struct pmap configs;        /* by type and name: struct metadata_config_resource */
    struct pmap scrams;         /* by user and mechanism: struct metadata_scram */
    struct pmap tokens;         /* by id: struct metadata_token */
    struct pmap sets;           /* by set id: struct metadata_set */
    struct pmap dirs_by_id;     /* struct metadata_dir */
    struct pmap dirs_by_number; /* struct metadata_dir */
    struct pmap acls;           /* by id: struct metadata_stored_acl, as in the next two */
    struct pmap acls_by_resource;
    struct pmap acls_by_principal;
    struct pmap acl_twins; /* those of `acls` that are not in these two: by content, then id */
    struct pmap quotas;    /* by entity: struct metadata_quotas */
    struct metadata_archive archive; /* generation 0: none */
    struct pmap pointers;            /* by topic id and index: struct metadata_pointer */
    struct pmap deleted_topics;      /* by id: struct metadata_deleted_topic */
    struct pmap mirrors;             /* struct metadata_mirror_entry */
};

/* Partitions come by the thousand, and name the same few things: what was looked up for the last
 * ones. All of it is in the image, and what is changed is ours alone; anything but a partition may
 * end that. Most batches have no partitions and do without. */
enum { METADATA_RECENT = 128 };

struct metadata_recent_dir {
    struct uuid id; /* zero: none */
    int32_t number;
};

struct metadata_recent {
    struct metadata_topic *topic; /* whose partition was stored last */
    struct metadata_set *sets[METADATA_RECENT];
    struct metadata_recent_dir dirs[METADATA_RECENT];
};

struct metadata_delta {
    const struct metadata_image *base; /* NULL: it is changed in place */
    struct metadata_image *image;      /* ours alone */
    int64_t offset;                    /* of the record being replayed */
    struct metadata_recent *recent;    /* NULL: empty; see metadata_recent() */
    struct metadata_since now;         /* of the batch being replayed */
    bool is_kafka;                     /* the encoding of the record being replayed */
    bool failed;
    char error[256];
};

/* A delta that changes `image`, of which nobody else has a reference. */
struct metadata_delta *metadata_delta_begin_in_place(struct metadata_image *image);

/* Borrowed until the next record that is no partition's. */
struct metadata_recent *metadata_recent(struct metadata_delta *delta);
void metadata_recent_forget(struct metadata_delta *delta);

/* An unshared image with the same contents. */
struct metadata_image *metadata_image_copy(const struct metadata_image *image);

/* Puts the contents of `from` into `image`, which keeps its position in the log. */
void metadata_image_restore(struct metadata_image *image, const struct metadata_image *from);

/* ---- objects in the maps; all but topics and sets never change ---- */

struct metadata_identity {
    struct ref refs;
    uint64_t number;
    struct metadata_topic_record record;
};

struct metadata_dir {
    struct ref refs;
    int32_t number;
    struct uuid id;
};

struct metadata_set {
    struct ref refs;
    int64_t id;          /* METADATA_SET_… */
    struct pmap members; /* numbers: topic number << 24 | partition */
};

extern const struct pmap_ops metadata_feature_ops;
extern const struct pmap_ops metadata_controller_ops;
extern const struct pmap_ops metadata_broker_ops;
extern const struct pmap_ops metadata_topic_ops;
extern const struct pmap_ops metadata_topic_name_ops;
extern const struct pmap_ops metadata_topic_number_ops;
extern const struct pmap_ops metadata_config_ops;
extern const struct pmap_ops metadata_scram_ops;
extern const struct pmap_ops metadata_token_ops;
extern const struct pmap_ops metadata_set_ops;
extern const struct pmap_ops metadata_dir_id_ops;
extern const struct pmap_ops metadata_dir_number_ops;
extern const struct pmap_ops metadata_chunk_ops;
extern const struct pmap_ops metadata_pointer_ops;
extern const struct pmap_ops metadata_deleted_topic_ops;
extern const struct pmap_ops metadata_mirror_ops;
extern const struct pmap_ops metadata_quota_ops;  /* quotas.c */
extern const struct pmap_ops metadata_acl_id_ops; /* acls.c */
extern const struct pmap_ops metadata_acl_resource_ops;
extern const struct pmap_ops metadata_acl_principal_ops;
extern const struct pmap_ops metadata_acl_twin_ops;

/* ---- partitions (partition.c) ---- */

/* Sixteen partitions to an allocation: with fewer the bookkeeping would cost more than the data,
 * with more a change would copy too much. */
enum { METADATA_CHUNK_PARTITIONS = 16 };

struct metadata_chunk {
    struct ref refs;
    uint32_t number; /* of the first partition / METADATA_CHUNK_PARTITIONS */
    uint16_t count;  /* of partitions; one without words is missing */
    uint16_t used;   /* of words */
    uint16_t start[METADATA_CHUNK_PARTITIONS];
    int32_t words[]; /* each partition is a struct metadata_partition */
};

/* Words of the largest partition. */
enum {
    METADATA_PARTITION_WORDS_MAX =
        sizeof(struct metadata_partition) / sizeof(int32_t) + 7 * METADATA_REPLICAS_MAX + UINT8_MAX
};

_Static_assert(METADATA_CHUNK_PARTITIONS *METADATA_PARTITION_WORDS_MAX <= UINT16_MAX,
               "a chunk's words are counted in 16 bits");

/* Packs into `words` (METADATA_PARTITION_WORDS_MAX of them); returns how many it took. `dirs` take
 * the place of the record's: numbers, one per replica, or none if all are unassigned. */
size_t metadata_partition_pack(const struct metadata_partition_record *state,
                               struct metadata_ids dirs, int32_t *words);

/* Such numbers, borrowed from `p`. */
struct metadata_ids metadata_partition_dirs(const struct metadata_partition *p);

/* Partition `i` of the chunk; NULL: there is none, or no chunk. */
const struct metadata_partition *metadata_chunk_partition(const struct metadata_chunk *chunk,
                                                          size_t i);

/* The first partition from there on, also behind a gap; −1: there is none. */
int32_t metadata_topic_next_index(const struct metadata_topic *topic, int32_t from);

/* Adds or replaces. `topic` is ours alone. */
void metadata_topic_put_partition(struct metadata_topic *topic, int32_t index, const int32_t *words,
                                  size_t count);

/* Numbers of directory ids; new ones are added to the image. */
int32_t metadata_dir_number(struct metadata_delta *d, struct uuid id);

bool metadata_partition_equal(const struct metadata_image *image_a,
                              const struct metadata_partition *a,
                              const struct metadata_image *image_b,
                              const struct metadata_partition *b);

/* Keeps METADATA_SET_… and the counts by factor true; `before` or `after` is NULL for a new or
 * removed partition. */
void metadata_sets_update(struct metadata_delta *d, uint64_t member,
                          const struct metadata_partition *before,
                          const struct metadata_partition *after);

static inline uint64_t metadata_set_member(uint64_t topic_number, int32_t index)
{
    return topic_number << 24 | (uint32_t)index;
}

/* ---- replay: one function a record (replay_*.c) ---- */

/* Notes the sentence and returns `err`. */
enum err metadata_delta_fail(struct metadata_delta *delta, enum err err, const char *fmt, ...)
    PRINTF_LIKE(3, 4);

enum err metadata_replay_register_broker(struct metadata_delta *d,
                                         const struct metadata_register_broker *r);
enum err metadata_replay_unregister_broker(struct metadata_delta *d,
                                           const struct metadata_unregister_broker *r);
enum err metadata_replay_registration_change(struct metadata_delta *d,
                                             const struct metadata_broker_registration_change *r);
enum err metadata_replay_register_controller(struct metadata_delta *d,
                                             const struct metadata_register_controller *r);
enum err metadata_replay_unregister_controller(struct metadata_delta *d,
                                               const struct metadata_unregister_controller *r);
enum err metadata_replay_topic(struct metadata_delta *d, const struct metadata_topic_record *r);
enum err metadata_replay_remove_topic(struct metadata_delta *d,
                                      const struct metadata_remove_topic *r);
enum err metadata_replay_partition(struct metadata_delta *d,
                                   const struct metadata_partition_record *r);
enum err metadata_replay_partition_change(struct metadata_delta *d,
                                          const struct metadata_partition_change *r);
enum err metadata_replay_clear_elr(struct metadata_delta *d, const struct metadata_clear_elr *r);
enum err metadata_replay_config(struct metadata_delta *d, const struct metadata_config_record *r);
enum err metadata_replay_feature_level(struct metadata_delta *d,
                                       const struct metadata_feature_level *r);
enum err metadata_replay_producer_ids(struct metadata_delta *d,
                                      const struct metadata_producer_ids *r);
enum err metadata_replay_user(struct metadata_delta *d,
                              const struct metadata_user_scram_credential *r);
enum err metadata_replay_remove_user(struct metadata_delta *d,
                                     const struct metadata_remove_user_scram_credential *r);
enum err metadata_replay_token(struct metadata_delta *d, const struct metadata_delegation_token *r);
enum err metadata_replay_remove_token(struct metadata_delta *d,
                                      const struct metadata_remove_delegation_token *r);
enum err metadata_replay_quota(struct metadata_delta *d, const struct metadata_client_quota *r);
enum err metadata_replay_acl(struct metadata_delta *d,
                             const struct metadata_access_control_entry *r);
enum err metadata_replay_remove_acl(struct metadata_delta *d,
                                    const struct metadata_remove_access_control_entry *r);
enum err metadata_replay_archive(struct metadata_delta *d, const struct metadata_archive *r);
enum err metadata_replay_pointer(struct metadata_delta *d, const struct metadata_remote_pointer *r);
enum err metadata_replay_deleted_topic(struct metadata_delta *d,
                                       const struct metadata_deleted_topic_record *r);
enum err metadata_replay_forget_topic(struct metadata_delta *d,
                                      const struct metadata_forget_topic *r);
enum err metadata_replay_mirror(struct metadata_delta *d, const struct metadata_record *r);
void metadata_forget_mirrored(struct metadata_image *image, const struct metadata_topic *topic);

/* Before the topic is removed: keeps it as a deleted topic if it has pointers. */
void metadata_maybe_keep_deleted(struct metadata_delta *d, const struct metadata_topic *topic);

#endif
