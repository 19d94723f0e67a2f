/* The count of inputs in the output. */
#include "tests/unit/jepsen/check/judge.h"

/* Two inputs, 5 and 6, of which the second may have been sent. */
#define INPUTS \
    "{:process 0 :type :invoke :f :send :value [[:send 0 5]]}" \
    "{:process 0 :type :ok :f :send :value [[:send 0 [0 5]]]}" \
    "{:process 0 :type :invoke :f :send :value [[:send 0 6]]}" \
    "{:process 0 :type :info :f :send :value [[:send 0 6]]}"
#define TAKES(process, type, value, offset) \
    "{:process " process " :type :invoke :f :txn :value [[:poll]]}" \
    "{:process " process " :type :" type " :f :txn :value [[:poll {0 [[0 " value "]]}] " \
    "[:send 1 [" offset " " value "]]]}"
#define POLLS(output) \
    "{:process 9 :type :invoke :f :poll :value [[:poll]]}" \
    "{:process 9 :type :ok :f :poll :value [[:poll {1 [" output "]}]]}"

static const struct history histories[] = {
    {INPUTS TAKES("1", "ok", "5", "0") POLLS("[0 5]") POLLS("[0 5]"), NULL},
    {INPUTS TAKES("1", "ok", "5", "0") TAKES("1", "ok", "6", "2") POLLS("[0 5] [2 6]"), NULL},
    {INPUTS TAKES("1", "fail", "5", "0") TAKES("1", "ok", "5", "2") POLLS("[2 5]"), NULL},
    {INPUTS TAKES("1", "fail", "5", "0") TAKES("1", "ok", "5", "2") POLLS("[0 5] [2 5]"),
     "processed-twice"},
    {INPUTS TAKES("1", "ok", "5", "0") TAKES("2", "ok", "5", "2") POLLS("[0 5] [2 5]"),
     "processed-twice"},
    {INPUTS TAKES("1", "ok", "6", "0") POLLS("[0 6]"), "not-processed"},
    {INPUTS TAKES("1", "ok", "5", "0") TAKES("1", "ok", "6", "2") POLLS("[0 5]"), "not-processed"},
    {INPUTS TAKES("1", "ok", "5", "0") POLLS("[0 5] [1 7]"), "no-writer-of-value"},
    {"{:process 0 :type :invoke :f :send :value [[:send 0 5]]}"
     "{:process 0 :type :fail :f :send :value [[:send 0 5]]}" TAKES("1", "ok", "5", "0")
         POLLS("[0 5]"),
     "G1a"},
};

START_TEST(inputs_are_counted)
{
    judge_all(check_eos, (struct check_options){0}, histories, ARRAY_LEN(histories));
}
END_TEST

UNIT_MAIN("jepsen-check eos", inputs_are_counted)
