/* Lists of topics. */
#include "cli/kafka/tool.h"

#include "tests/unit/unit.h"

static bool topics(const char *text, const char *name)
{
    struct metadata_pattern *pattern = tool_pattern(slice_str(text));
    ck_assert_ptr_nonnull(pattern);
    bool result = metadata_pattern_match(pattern, slice_str(name)) == METADATA_MATCH_YES;
    metadata_pattern_free(pattern);
    return result;
}

START_TEST(lists_of_topics)
{
    ck_assert(topics("a,b", "b"));
    ck_assert(topics(" \"a, b\"", "a"));
    ck_assert(topics("'a.*'", "abc"));
    ck_assert(!topics("a,b", "a,b"));
}
END_TEST

UNIT_MAIN("topic list", lists_of_topics)
