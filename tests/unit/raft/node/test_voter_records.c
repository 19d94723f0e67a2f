/* The KRaftVoters records that a node remembers follow the truncations of its log. */
#include "raft/node/private.h"
#include "tests/unit/unit.h"

static bool newest_is(const struct node_voters *voters, const char *value)
{
    return slice_eq_str(node_voters_value(voters, INT64_MAX), value);
}

START_TEST(a_truncation_forgets_the_records_from_its_offset_on)
{
    struct node_voters voters = {0};
    node_voters_put(&voters, -1, slice_str("bootstrap"));
    node_voters_put(&voters, 5, slice_str("a"));
    node_voters_put(&voters, 7, slice_str("b"));
    node_voters_put(&voters, 9, slice_str("c"));
    node_voters_truncate(&voters, 10);
    ck_assert(newest_is(&voters, "c"));
    node_voters_truncate(&voters, 7);
    ck_assert(newest_is(&voters, "a"));
    node_voters_put(&voters, 4, slice_str("of another leader"));
    ck_assert(newest_is(&voters, "of another leader"));
    ck_assert_int_eq(voters.count, 2);
    node_voters_truncate(&voters, 0);
    ck_assert(newest_is(&voters, "bootstrap"));
    node_voters_fini(&voters);
}
END_TEST

UNIT_MAIN("voter_records", a_truncation_forgets_the_records_from_its_offset_on)
