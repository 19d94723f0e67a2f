/* What a decision reads, and what it yields: records and a response, in the memory of one request.
 *
 * A decision changes nothing. The caller replays the records, appends them to the log and gives the
 * response when they are committed. */
#ifndef CONTROLLER_DECIDE_DECISION_H
#define CONTROLLER_DECIDE_DECISION_H

#include "base/arena.h"
#include "base/prng.h"
#include "metadata/defaults.h"
#include "metadata/metadata.h"

/* Kafka's bound for one request of a user: what it asks for must not hold up the log for everybody
 * (MAX_RECORDS_PER_USER_OP, MAX_PARTITIONS_PER_BATCH). */
enum { DECIDE_RECORDS_MAX = 10000, DECIDE_PARTITIONS_MAX = 10000 };

struct decide_full;
struct decide_links;
struct decide_unclean;
struct decide_unclean_wanted;
struct decide_unclean_loss;
struct topic_change;

struct decide_input {
    const struct metadata_image *image;         /* the latest state, uncommitted changes included */
    const struct settings *settings;            /* this controller's own */
    const struct metadata_supported *supported; /* feature levels that this controller knows */
    struct arena *arena;                        /* lives as long as the request; so does `image` */
    struct prng *prng;                          /* placement and ids */
    const struct decide_unclean *unclean; /* what replicas say of their logs; NULL: nobody asks */
    const struct decide_full *full;       /* what brokers say of their disks; NULL: nothing */
    const struct decide_links *links;     /* which brokers reach which; NULL: not known */
    int64_t next_offset;                  /* where the decision's first record will be written */
    int64_t producer_id_min;              /* of this leadership; see producer_ids.h */
    /* controller_mutation_rate: a topic is refused once the request has created or deleted more
     * partitions than this. NULL: no limit. */
    const int64_t *mutations_left;
    size_t voter_count;
    struct metadata_size
        expected; /* by the broker that has sent the request; {0}: it does not say */
    int32_t node_id;
    int16_t api_version; /* of the request, where the answer depends on it */
};

struct decision {
    struct arena *arena;
    struct metadata_record *records; /* they borrow from the arena, the request and the image */
    bool *joined;                    /* must be in the same batch as the record before it */
    size_t count;
    size_t cap;
    bool atomic_open; /* between atomic_begin and atomic_end */
    bool joining;     /* the next record added is joined to the one before it */
    /* What was found that the request or event alone does not say ("all log directories failed"),
     * written with the records' cause; null: nothing. From the arena, or constant. */
    struct slice reason;
    int16_t kraft_version; /* of the quorum, to be raised to this after the records; 0: as it is */
    /* Effects of elections, see unclean.h: what replicas are to tell, and what may be lost. */
    struct decide_unclean_wanted *wanted;
    size_t wanted_count;
    struct decide_unclean_loss *losses;
    size_t losses_count;
    int64_t mutations; /* partitions that it creates or deletes */
    bool is_throttled; /* a topic was refused by `mutations_left` */
    bool awaits_links; /* no response yet: brokers must first report on a candidate (links.h) */
    void *response;    /* struct wire_…_response * of the request's API, or NULL */
};

void decision_init(struct decision *out, struct arena *arena);

/* A zeroed record at the end; the pointer is valid until the next call. */
struct metadata_record *decision_add(struct decision *out, enum metadata_record_type type);

/* The records added from begin to end are written in one batch, all or none. */
void decision_atomic_begin(struct decision *out);
void decision_atomic_end(struct decision *out);

/* Forgets the records from `count` on, of a part of the request that was refused. */
void decision_cut(struct decision *out, size_t count);

/* topic_rules_check() with this controller's settings. */
enum err decide_check_rules(const struct decide_input *in, const struct topic_change *change,
                            struct slice *why) MUST_USE;

/* The last check of a topic whose partitions are created or deleted (KIP-599); counts them. Pass 0
 * for a request that only validates. Errors: THROTTLING_QUOTA_EXCEEDED. */
enum err decide_mutate(const struct decide_input *in, int64_t partitions, struct decision *out,
                       struct slice *why) MUST_USE;

/* The finalized level of metadata.version; the highest while there is none. */
int16_t decide_level(const struct metadata_image *image);

/* The least level at which the cluster may write the record, as it is filled. */
int16_t decide_level_of(const struct metadata_image *image, const struct metadata_record *record);

/* Has the finalized level records of that type at all? */
bool decide_has(const struct metadata_image *image, enum metadata_record_type type);

/* Text of an error message for a response. */
struct slice decide_text(struct arena *arena, const char *fmt, ...) PRINTF_LIKE(2, 3);

/* unclean.leader.election.enable of that topic: its own value, else the cluster's. */
bool decide_unclean_enabled(const struct decide_input *in, struct slice topic);

/* in->expected, or else what this controller's own settings and the voters suggest. */
struct metadata_size decide_expected_size(const struct decide_input *in);

/* A random id for a new topic. */
struct uuid decide_new_id(struct prng *prng);

#endif
