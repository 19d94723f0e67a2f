/* Lists of patterns: where a comma separates, and which slips are refused. */
#include "metadata/pattern_list.h"

#include "tests/unit/unit.h"

static bool matches(const char *list, const char *name)
{
    struct metadata_pattern *pattern = metadata_pattern_list_new(slice_str(list));
    ck_assert_msg(pattern != NULL, "%s", list);
    enum metadata_match match = metadata_pattern_match(pattern, slice_str(name));
    metadata_pattern_free(pattern);
    return match == METADATA_MATCH_YES;
}

static bool is_refused(const char *list, enum metadata_names names)
{
    return metadata_pattern_list_fault(slice_str(list), names) != NULL;
}

START_TEST(slips_are_refused_but_still_compile)
{
    static const char *const slips[] = {"\"a.*\"", "'a','b'",      "a, \"b\"", "a | b",
                                        "a| b",    "a.* # in use", "a,*"};
    static const char *const only_groups[] = {"a b", "a;b", "a/b", "a:b", "o'clock", "\xc3\xa4"};
    for (size_t i = 0; i < ARRAY_LEN(slips); i++) {
        ck_assert_msg(is_refused(slips[i], METADATA_TOPIC_NAMES), "%s", slips[i]);
        ck_assert_msg(is_refused(slips[i], METADATA_GROUP_NAMES), "%s", slips[i]);
        ck_assert(!matches(slips[i], "b"));
    }
    for (size_t i = 0; i < ARRAY_LEN(only_groups); i++) {
        ck_assert_msg(is_refused(only_groups[i], METADATA_TOPIC_NAMES), "%s", only_groups[i]);
        ck_assert_msg(!is_refused(only_groups[i], METADATA_GROUP_NAMES), "%s", only_groups[i]);
        ck_assert(matches(only_groups[i], only_groups[i]));
    }
    ck_assert(is_refused("[a", METADATA_GROUP_NAMES) && is_refused("a\\", METADATA_GROUP_NAMES));
}
END_TEST

START_TEST(a_plain_comma_means_or)
{
    /* A list, a name that it matches, and one that it does not. */
    static const char *const rows[][3] = {
        {"pii,salaries", "pii", "pii,salaries"},
        {" a.* ,\tb.*, ", "b.eu", "cb"},
        {"a,ab", "ab", "abc"},
        {"x-(a,b)", "x-b", "b"},
        {"a{1,2},b", "aa", "aaa"},
        {"[^, ]+", "a|b", "a,b"},
        {"[][:digit:],],b", ",", "|"},
        {"a\\,b", "a,b", "a"},
        {"\\Qa, b\\E,c", "a, b", "a"},
        {"(?!tmp)(?<team>\\w+)(?# a, b)", "app", "tmp1"},
        {"(?x) a | b", "b", " b"},
        {"", "", "a"},
    };
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const char *list = rows[i][0];
        ck_assert_msg(!is_refused(list, METADATA_TOPIC_NAMES), "%s", list);
        ck_assert_msg(matches(list, rows[i][1]) && !matches(list, rows[i][2]), "%s", list);
    }
}
END_TEST

UNIT_MAIN("pattern_list", slips_are_refused_but_still_compile, a_plain_comma_means_or)
