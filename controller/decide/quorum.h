/* The members of the metadata quorum, as decisions see them. */
#ifndef CONTROLLER_DECIDE_QUORUM_H
#define CONTROLLER_DECIDE_QUORUM_H

#include "controller/decide/decision.h"

/* What the quorum says of itself. */
struct decide_quorum {
    int16_t kraft_version; /* the level that is its own */
    struct slice refusal;  /* why it cannot be raised now; null: it can be */
    const int32_t *voters; /* ids */
    int voter_count;
    const int32_t *observers; /* ids of the brokers and controllers that fetch now */
    int observer_count;
};

bool decide_is_voter(const struct decide_quorum *quorum, int32_t id);

/* Whether a registered controller limits the feature levels: it votes, or follows the log. One that
 * returns later is checked when it registers. */
bool decide_controller_is_present(const struct decide_input *in, const struct decide_quorum *quorum,
                                  int32_t id);

#endif
