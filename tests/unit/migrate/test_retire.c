/* Which controller's log may be written back. */
#include "tests/unit/unit.h"

#include "migrate/retire.h"

/* The first of the ends asks; the voters are 1, 2 and 3 with the directories of the same number. */
static const struct {
    struct migrate_log_end ends[3];
    size_t count;
    bool is_elected;
} elections[] = {
    {{{1, {0, 1}, 4, 50}}, 1, false},
    {{{1, {0, 1}, 4, 50}, {2, {0, 2}, 4, 51}}, 2, false},
    {{{1, {0, 1}, 4, 50}, {2, {0, 2}, 5, 20}}, 2, false}, /* the epoch counts first */
    {{{1, {0, 1}, 4, 50}, {7, {0, 7}, 4, 50}}, 2, false}, /* no voter */
    {{{1, {0, 1}, 4, 50}, {2, {0, 9}, 1, 1}}, 2, false},  /* a replaced disk */
    {{{7, {0, 7}, 4, 50}, {2, {0, 2}, 4, 50}}, 2, false}, /* an observer has no vote */
    {{{1, {0, 1}, 4, 50}, {2, {0, 2}, 4, 50}}, 2, true},
    {{{1, {0, 1}, 5, 20}, {2, {0, 2}, 4, 50}}, 2, true},
    {{{1, {0, 1}, 4, 50}, {2, {0, 2}, 1, 1}, {3, {0, 3}, 4, 51}}, 3, true}, /* 51 is uncommitted */
};

START_TEST(a_majority_must_have_no_newer_log)
{
    struct node_voter items[] = {{.id = 1, .directory_id = {0, 1}},
                                 {.id = 2, .directory_id = {0, 2}},
                                 {.id = 3, .directory_id = {0, 3}}};
    for (size_t i = 0; i < ARRAY_LEN(elections); i++) {
        const struct migrate_log_end *ends = elections[i].ends;
        ck_assert_msg(migrate_log_is_elected(ends, &(struct node_survey_voters){items, 3}, ends,
                                             elections[i].count) == elections[i].is_elected,
                      "election %zu", i);
    }
}
END_TEST

START_TEST(half_is_no_majority)
{
    struct node_voter items[] = {{.id = 1}, {.id = 2}};
    const struct migrate_log_end *ends = elections[0].ends;
    ck_assert(!migrate_log_is_elected(ends, &(struct node_survey_voters){items, 0}, ends, 1));
    ck_assert(!migrate_log_is_elected(ends, &(struct node_survey_voters){items, 2}, ends, 1));
    ck_assert(migrate_log_is_elected(ends, &(struct node_survey_voters){items, 1}, ends, 1));
}
END_TEST

UNIT_MAIN("retire", a_majority_must_have_no_newer_log, half_is_no_majority)
