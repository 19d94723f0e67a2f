/* The rules for a topic's settings of tiered storage (KIP-405, KIP-950, KIP-1241). They hold only
 * in a cluster that has an archive; elsewhere the settings have no effect, and any are accepted. */
#ifndef CONTROLLER_DECIDE_TIERS_H
#define CONTROLLER_DECIDE_TIERS_H

#include "controller/decide/decision.h"

/* `changes` are config records of `topic`, which need not exist yet. A change of other settings is
 * not refused. Errors: ERR_INVALID_CONFIG with a sentence in *why. */
enum err MUST_USE decide_check_tiers(const struct decide_input *in, struct slice topic,
                                     const struct metadata_record *changes, size_t count,
                                     struct slice *why);

#endif
