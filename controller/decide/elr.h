/* Eligible leader replicas (KIP-966): who has all that was acknowledged, though it is not in sync.
 *
 * A leader acknowledges nothing while its ISR has fewer than min.insync.replicas members. So who
 * leaves an ISR that is, or gets, too small has everything, and may lead when the ISR is empty,
 * until its log cannot be relied on any more. All leaders and the controller must mean the same
 * number: it is that of the topic, else that of the whole cluster, else the default.
 */
#ifndef CONTROLLER_DECIDE_ELR_H
#define CONTROLLER_DECIDE_ELR_H

#include "controller/decide/decision.h"

#define DECIDE_MIN_ISR "min.insync.replicas"

bool decide_elr_enabled(const struct metadata_image *image);

/* metadata_min_isr_setting() of the topic as everybody knows it. */
int32_t decide_min_isr(const struct decide_input *in, struct slice topic);

/* A partition that changes. */
struct decide_elr_change {
    const struct metadata_partition *partition; /* as it is */
    struct metadata_ids isr;                    /* as they will be */
    struct metadata_ids replicas;
    int32_t lost;    /* the log of this broker's replica cannot be relied on; -1: none */
    int32_t min_isr; /* in effect afterwards; 0: the feature is off, nobody becomes eligible */
    int32_t min_isr_before;
};

struct metadata_ids decide_elr_after(struct arena *arena, const struct decide_elr_change *change);

/* The same for metadata_former_elr(): `lost` joins it if it would otherwise be eligible. */
struct metadata_ids decide_former_elr_after(struct arena *arena,
                                            const struct decide_elr_change *change);

/* ---- the number that all mean ---- */

/* May `value` (null: none) be written for that broker, or for all ("")? Errors: INVALID_CONFIG. */
enum err MUST_USE decide_elr_check_config(const struct decide_input *in, struct slice broker,
                                          struct slice name, struct slice value, struct slice *why);

/* Does the cluster have its own value, which must not go away unless its deletion is asked for?
 * That needs the safe defaults. A broker whose file has a value then registers again. */
bool decide_elr_keeps(const struct metadata_image *image, struct slice broker, struct slice name);

/* The records that go with a change of min.insync.replicas of a topic, or ("") of all. They are of
 * the partitions as they are in the image: to be added before other changes of them, and to be
 * written in one batch. */
void decide_elr_clear(const struct decide_input *in, struct slice topic, struct decision *out);

/* The records that go with switching the feature on, if one of those in `out` does so: values of
 * single brokers go, and that of this controller's file becomes the cluster's, if it has one. */
void decide_elr_begin(const struct decide_input *in, struct decision *out);

/* A broker whose file says `min_isr` registers: that is what the cluster means from now on, unless
 * somebody has said so before. */
void decide_elr_agree(const struct decide_input *in, int32_t min_isr, struct decision *out);

#endif
