/* Reading the history of a share group. The rules have their test in ../queue/. */
#include <check.h>
#include <jansson.h>
#include <stdlib.h>
#include <unistd.h>

#include "jepsen/check/check.h"

#define LIMIT "{:process 9 :type :ok :f :delivery-limit :value 2}"
#define SENDS(type, sent) \
    LIMIT "{:process 0 :type :invoke :f :send :value [[:send 3 5]]}" \
          "{:process 0 :type :" type " :f :send :value [[:send 3 " sent "]]}"
#define OTHER(type, sent) \
    "{:process 1 :type :invoke :f :send :value [[:send 3 6]]}" \
    "{:process 1 :type :" type " :f :send :value [[:send 3 " sent "]]}"
#define EVENT(type, f, sent, more) \
    "{:process 9 :type :" type " :f :" f " :value {:key 3 :offset 8 :sent-us " sent "0" \
    " :answered-us " sent "5 " more "}}"
#define GETS(sent) EVENT("ok", "deliver", sent, ":record 5 :count 1")
#define GIVEN_UP \
    EVENT("ok", "dead-letter", "9", ":record 5") \
    "{:process 9 :type :ok :f :start-offset :value {:key 3 :offset 9 :answered-us 35}}"

static const struct history {
    const char *text;
    const char *found; /* a type; NULL: valid */
} histories[] = {
    {SENDS("ok", "[8 5]") GETS("1") EVENT("ok", "accept", "2", ""), NULL},
    {SENDS("ok", "[8 5]") GETS("1") EVENT("fail", "accept", "2", "") GIVEN_UP, "needless-letter"},
    {SENDS("ok", "[8 5]") GETS("1") EVENT("ok", "accept", "2", "") GETS("3"), "redelivered"},
    {SENDS("ok", "[8 5]") GETS("1") EVENT("info", "accept", "2", "") GETS("3"), NULL},
    {SENDS("ok", "[8 5]") GETS("1") EVENT("ok", "reject", "2", ""), "letter-dropped"},
    {SENDS("ok", "[8 5]") GETS("1") EVENT("ok", "reject", "2", "")
         EVENT("ok", "dead-letter", "3", ":record 5"),
     NULL},
    /* The fetch was lost before the start offset was seen, or after it (X-SHARE-UNSEEN). */
    {SENDS("ok", "[8 5]") GETS("1") GIVEN_UP EVENT("info", "lost-fetch", "3", ""), NULL},
    {SENDS("ok", "[8 5]") GETS("1") GIVEN_UP EVENT("info", "lost-fetch", "4", ""),
     "needless-letter"},
    /* A send without an offset is found by its value. */
    {SENDS("info", "5") GETS("1"), NULL},
    {SENDS("fail", "5") GETS("1"), "G1a"},
    {LIMIT GETS("1"), "no-writer-of-value"},
    /* A delivered record was committed, whatever its producer knows. */
    {SENDS("info", "5") GETS("1") OTHER("info", "[8 6]"), "inconsistent-offsets"},
    {OTHER("fail", "[8 6]") SENDS("info", "5") GETS("1"), "inconsistent-offsets"},
    {SENDS("info", "5") GETS("1") OTHER("info", "6"), NULL},
};

START_TEST(history_is_read)
{
    char path[] = "/tmp/test_queue.XXXXXX";
    int fd = mkstemp(path);
    size_t len = strlen(histories[_i].text);
    ck_assert_int_eq(write(fd, histories[_i].text, len), (ssize_t)len);
    close(fd);
    char json_path[] = "/tmp/test_queue.XXXXXX";
    close(mkstemp(json_path));
    const char *paths[] = {path, NULL};
    struct check_options options = {.paths = paths, .json_path = json_path};
    enum verdict verdict = check_queue(&options);
    json_t *json = json_load_file(json_path, 0, NULL);
    json_t *types = json_object_get(json, "types");
    const char *found = histories[_i].found;
    ck_assert_int_eq(verdict, found == NULL ? VERDICT_VALID : VERDICT_ANOMALIES);
    ck_assert_int_eq(json_object_size(types), found != NULL);
    ck_assert(found == NULL || json_object_get(types, found) != NULL);
    json_decref(json);
    unlink(path);
    unlink(json_path);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("jepsen-check eos");
    TCase *tc = tcase_create("all");
    tcase_add_loop_test(tc, history_is_read, 0, ARRAY_LEN(histories));
    suite_add_tcase(suite, tc);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
