/* Reading the history of a share group. The rules have their test in ../queue/. */
#include "tests/unit/jepsen/check/judge.h"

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

static const struct history histories[] = {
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
    judge_all(check_queue, (struct check_options){0}, histories, ARRAY_LEN(histories));
}
END_TEST

UNIT_MAIN("jepsen-check queue", history_is_read)
