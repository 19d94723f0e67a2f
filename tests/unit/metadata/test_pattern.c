/* Names and regular expressions. */
#include "metadata/pattern.h"

#include "base/arena.h"
#include "base/prng.h"
#include "tests/unit/unit.h"

static const char topic[] = "prod.eu-west-1.tenant-0001.payments.events.v1";

static enum metadata_match match(const char *text, const char *name)
{
    struct metadata_pattern *pattern = metadata_pattern_new(slice_str(text), NULL);
    ck_assert_ptr_nonnull(pattern);
    enum metadata_match result = metadata_pattern_match(pattern, slice_str(name));
    metadata_pattern_free(pattern);
    return result;
}

static bool matches(const char *text, const char *name)
{
    enum metadata_match result = match(text, name);
    ck_assert_int_ne(result, METADATA_MATCH_TOO_COSTLY);
    return result == METADATA_MATCH_YES;
}

START_TEST(refuses_what_is_no_expression)
{
    static const char *const bad[] = {"(", "[", "a[", "*(", "\\", "a{2,1}"};
    for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
        struct buf why = {0};
        ck_assert_msg(metadata_pattern_new(slice_str(bad[i]), &why) == NULL, "%s", bad[i]);
        ck_assert_uint_gt(why.len, 0);
        buf_fini(&why);
    }
}
END_TEST

START_TEST(whole_names)
{
    ck_assert(matches("a.c", "abc"));
    ck_assert(!matches("a.c", "abcd"));
    ck_assert(!matches("b", "abc"));
    ck_assert(matches("a|b", "b"));
    ck_assert(!matches("a|b", "ab"));
    ck_assert(matches("", ""));
    ck_assert(!matches("a\\.c", "abc"));
    ck_assert(matches("a\\.c", "a.c"));
    ck_assert_int_eq(metadata_pattern_match(NULL, slice_str("anything")), METADATA_MATCH_YES);
}
END_TEST

START_TEST(what_java_writes_in_its_own_way)
{
    ck_assert(matches("t-\\d+", "t-123"));
    ck_assert(!matches("t-\\d+", "t-x"));
    ck_assert(matches("(?:a|b)+", "abba"));
    ck_assert(matches("[\\d_]+", "1_2"));
    ck_assert(matches("[a\\-z]+", "a-z"));
    ck_assert(!matches("[a\\-z]+", "m"));
    ck_assert(matches("\\w+", "a_1"));
    ck_assert(matches("(?i)orders", "ORDERS"));
    ck_assert(matches("(?!__).*", "orders"));
    ck_assert(!matches("(?!__).*", "__consumer_offsets"));
    ck_assert(matches("a++b", "aab"));
}
END_TEST

START_TEST(what_needs_backtracking_works_or_says_that_it_cannot)
{
    ck_assert(matches("(\\w+)-\\1", "ab-ab"));
    ck_assert(!matches("(\\w+)-\\1", "ab-ac"));
    ck_assert(matches("(a)?(?(1)b|c)\\Kd", "abd"));
    ck_assert(!matches("(?>a|ab)c", "abc"));
    ck_assert_int_eq(match("(.+)+\\1x|prod.*", topic), METADATA_MATCH_TOO_COSTLY);
}
END_TEST

START_TEST(nested_repeats_are_cheap_and_right)
{
    ck_assert_int_eq(match("([a-z0-9]+[.-]?)+\\.retry", topic), METADATA_MATCH_NO);
    ck_assert_int_eq(match("(?!__)([\\w.-]+)+\\.dlq|prod.*", topic), METADATA_MATCH_YES);
}
END_TEST

START_TEST(a_long_list_of_alternatives_is_matched)
{
    struct arena arena = {0};
    const char *text = "audit";
    for (int i = 0; i < 250; i++) {
        text = arena_printf(&arena, "%s|(.*\\.app%d\\..*)", text, i);
    }
    ck_assert_int_eq(match(text, topic), METADATA_MATCH_NO);
    ck_assert_int_eq(match(text, "prod.app249.events"), METADATA_MATCH_YES);
    arena_fini(&arena);
}
END_TEST

START_TEST(a_class_with_many_properties_is_charged_for_them)
{
    struct arena arena = {0};
    const char *properties = "";
    for (int i = 0; i < 600; i++) {
        properties = arena_printf(&arena, "%s\\p{Lu}", properties);
    }
    const char *text = arena_printf(&arena, "(?>)(?:|){12}[^%s]*+\\s", properties);
    ck_assert_int_eq(match(text, topic), METADATA_MATCH_TOO_COSTLY);
    ck_assert_int_eq(match("([\\p{L}\\p{N}]+[.-]?)+\\.retry", topic), METADATA_MATCH_NO);
    arena_fini(&arena);
}
END_TEST

static const char *repeat(struct arena *arena, const char *text, size_t count)
{
    size_t len = strlen(text);
    char *out = ARENA_ARRAY(arena, len * count + 1, char);
    for (size_t i = 0; i < count; i++) {
        memcpy(out + i * len, text, len);
    }
    out[len * count] = '\0';
    return out;
}

/* The first letter of a name selects the items, which are passed 2^13 times. They are counted,
 * because the groups leave no room for an attempt with so many steps. */
START_TEST(counting_is_charged_for_what_it_takes)
{
    struct arena arena = {0};
    const char *loop = "(?:|){13}";
    const char *text = arena_printf(&arena, "(?<n>)(?:a%s%s|b%s%s|c%s%s)\\s%s", loop,
                                    repeat(&arena, "\\B", 60), loop, repeat(&arena, "\\B", 300),
                                    loop, repeat(&arena, "(?P=n)", 60), repeat(&arena, "()", 800));
    struct metadata_pattern *pattern = metadata_pattern_new(slice_str(text), NULL);
    static const char *const letters[] = {"a", "b", "c"};
    for (size_t i = 0; i < ARRAY_LEN(letters); i++) {
        struct slice name = slice_str(repeat(&arena, letters[i], 249));
        ck_assert_msg(metadata_pattern_match(pattern, name) ==
                          (i == 0 ? METADATA_MATCH_NO : METADATA_MATCH_TOO_COSTLY),
                      "%s", letters[i]);
    }
    metadata_pattern_free(pattern);
    arena_fini(&arena);
}
END_TEST

/* A first alternative that fails after 2^20 steps leaves the second one to the automaton. */
START_TEST(both_matchers_agree)
{
    static const char *const pieces[] = {
        "a",      "b", ".", "[ab]", "\\w", "\\+", "(a|ab)", "(?>a|ab)", "(?!b)", "(?=a+b)",
        "(?<=a)", "|", "*", "+",    "+",   "?",   "{1,2}",  "$",        "\\b",   "\\Qa+\\E"};
    struct prng prng;
    struct arena arena = {0};
    int decided = 0;
    prng_init(&prng, 1);
    for (int i = 0; i < 1000; i++) {
        const char *text = "";
        const char *name = "";
        for (int64_t n = prng_range(&prng, 1, 4); n > 0; n--) {
            text = arena_printf(&arena, "%s%s", text, pieces[prng_next(&prng) % ARRAY_LEN(pieces)]);
            name = arena_printf(&arena, "%s%.1s", name, &"aab+"[prng_next(&prng) % 5]);
        }
        struct metadata_pattern *plain = metadata_pattern_new(slice_str(text), NULL);
        enum metadata_match result = plain == NULL
                                         ? METADATA_MATCH_TOO_COSTLY
                                         : match(arena_printf(&arena, "(?:|){20}x|%s", text), name);
        if (result != METADATA_MATCH_TOO_COSTLY) {
            ck_assert_msg(result == metadata_pattern_match(plain, slice_str(name)), "%s: %s", text,
                          name);
            decided++;
        }
        metadata_pattern_free(plain);
    }
    ck_assert_int_gt(decided, 400);
    arena_fini(&arena);
}
END_TEST

UNIT_MAIN("pattern", refuses_what_is_no_expression, whole_names, what_java_writes_in_its_own_way,
          what_needs_backtracking_works_or_says_that_it_cannot, nested_repeats_are_cheap_and_right,
          a_long_list_of_alternatives_is_matched, a_class_with_many_properties_is_charged_for_them,
          counting_is_charged_for_what_it_takes, both_matchers_agree)
