/* The steps of a survey. Each adds calls, and takes their responses. */
#ifndef BROKER_MIRROR_SURVEY_STEPS_H
#define BROKER_MIRROR_SURVEY_STEPS_H

#include "broker/mirror/survey.h"

struct survey_step {
    void (*ask)(struct mirror_survey *s);
    void (*take)(struct mirror_survey *s, const struct mirror_call *call,
                 const struct mirror_result *result);
    bool when_stopped; /* also for a stopped mirror, which only watches the ends */
};

/* survey_groups.c */
extern const struct survey_step survey_list_groups;
extern const struct survey_step survey_find_groups;
extern const struct survey_step survey_describe_groups;
extern const struct survey_step survey_offsets;

/* survey_topics.c */
extern const struct survey_step survey_topics;
extern const struct survey_step survey_log_starts;
extern const struct survey_step survey_high_watermarks;
extern const struct survey_step survey_log_ends;
extern const struct survey_step survey_log_ends_without_epochs;
extern const struct survey_step survey_configured_groups;
extern const struct survey_step survey_settings;
extern const struct survey_step survey_fetches;

/* Adds a call, and returns its request. */
void *survey_call(struct mirror_survey *s, int32_t node, int16_t api, void *about);

/* A topic that is mirrored stays selected, whatever the patterns say. */
bool survey_selects_topic(struct mirror_survey *s, struct slice name);
bool survey_selects_group(struct mirror_survey *s, struct slice id);

static inline bool survey_is_promoting(const struct mirror_survey *s)
{
    return s->mirror->state == METADATA_MIRROR_PROMOTING;
}

#endif
