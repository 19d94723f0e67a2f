/* The members of the quorum; see quorum.h. */
#include "controller/decide/quorum.h"

bool decide_is_voter(const struct decide_quorum *quorum, int32_t id)
{
    return metadata_ids_contain((struct metadata_ids){quorum->voters, (size_t)quorum->voter_count},
                                id);
}

bool decide_controller_is_present(const struct decide_input *in, const struct decide_quorum *quorum,
                                  int32_t id)
{
    struct metadata_ids observers = {quorum->observers, (size_t)quorum->observer_count};
    /* A broker may have the id of a former controller, and has a registration of its own. */
    return id == in->node_id || decide_is_voter(quorum, id) ||
           (metadata_ids_contain(observers, id) && metadata_broker(in->image, id) == NULL);
}
