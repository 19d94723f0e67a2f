/* What a probe makes of a source before a mirror is created or changed. Pure. */
#ifndef BROKER_MIRROR_PROBE_H
#define BROKER_MIRROR_PROBE_H

#include "broker/mirror/survey.h"

struct mirror_probe {
    const struct metadata_image *image; /* the owner keeps a reference */
    struct arena *arena;
    struct mirror_defaults defaults;
    bool is_change;                /* of a mirror that exists */
    struct metadata_mirror mirror; /* to be surveyed */
    struct wire_probe_mirror_response response;
    struct mirror_problem refusal; /* of the source as a whole */
    struct mirror_calls fetches;   /* to the source; the results go to mirror_probe_take() */
};

/* Sets `mirror` and the response's options: those that are given, then those of the mirror that is
 * changed or reversed, then the defaults. `reversed` is NULL, or the source's description. */
void mirror_probe_begin(struct mirror_probe *probe, const struct wire_probe_mirror_request *request,
                        const struct wire_describe_mirror_response *reversed);

/* After the survey: does with each of the request's logs what its leader will do after a reverse,
 * up to the comparison of a batch. The response has their failures once no fetch is open. */
void mirror_probe_compare(struct mirror_probe *probe,
                          const struct wire_probe_mirror_request *request,
                          const struct mirror_survey *survey);
void mirror_probe_take(struct mirror_probe *probe, const struct mirror_call *call,
                       const struct mirror_result *result);

/* The response borrows from the survey. Its error message names the topics that are refused. */
void mirror_probe_end(struct mirror_probe *probe, struct mirror_survey *survey);

#endif
