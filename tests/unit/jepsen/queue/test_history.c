/* The rules of a queue on small histories: each anomaly, and beside it the nearest history that the
 * guarantees allow. */
#include <check.h>
#include <stdlib.h>

#include "jepsen/queue/history.h"

enum { LIMIT = 3, LOCK = 100, EVENTS_MAX = 12, VALUE = 7 };

/* Sessions: who has it, at which broker, and in which leader epoch. */
#define A .member = 1, .broker = 1, .epoch = 5, .term = 1
#define A_AGAIN .member = 1, .broker = 1, .epoch = 5, .term = 2
#define B .member = 2, .broker = 1, .epoch = 5, .term = 3
#define B_NEW_LEADER .member = 2, .broker = 2, .epoch = 6, .term = 4

/* Times are in tenths of a second. All is about one record, unless an offset is given. */
#define US(time) ((int64_t)(time)*100000)
#define AT(sent, answered) .sent_us = US(sent), .answered_us = US(answered), .lock_us = US(LOCK)
#define SENT(...) \
    { \
        .kind = QUEUE_SENT, .value = VALUE, __VA_ARGS__ \
    }
#define RECORD SENT(.outcome = QUEUE_CONFIRMED)
#define GETS(n, time, ...) \
    { \
        .kind = QUEUE_DELIVERED, .value = VALUE, .count = (n), AT(time, (time) + 1), __VA_ARGS__ \
    }
#define ACK(what, time, ...) \
    { \
        .kind = QUEUE_##what, AT(time, (time) + 1), __VA_ARGS__ \
    }
#define ALIVE(time, ...) \
    { \
        .kind = QUEUE_ALIVE, .sent_us = US(time), __VA_ARGS__ \
    }
#define BOTH_ALIVE ALIVE(900, A), ALIVE(900, B)
#define LOST \
    { \
        .kind = QUEUE_LOST_FETCH \
    }
#define LOST_AT(time) \
    { \
        .kind = QUEUE_LOST_FETCH, .sent_us = US(time) \
    }
#define STARTS(start, time) \
    { \
        .kind = QUEUE_STARTS, .offset = (start), .answered_us = US(time) \
    }
#define ACQUIRED(n, time) \
    { \
        .kind = QUEUE_ACQUIRED, .count = (n), .sent_us = US(time) \
    }
#define TWICE RECORD, GETS(1, 0, A), GETS(2, 200, A)
#define NEXT_TWICE(time) \
    SENT(.offset = 1, .sent_us = US(time)), GETS(1, 600, A, .offset = 1), \
        GETS(2, 800, A, .offset = 1)
#define REMOVED \
    { \
        .kind = QUEUE_REMOVED \
    }
#define REMOVED_AT(time) \
    { \
        .kind = QUEUE_REMOVED, .sent_us = US(time) \
    }
#define NEXT_IS_ACCEPTED(time) \
    SENT(.offset = 1), GETS(1, time, A, .offset = 1), ACK(ACCEPTED, (time) + 2, A, .offset = 1)
#define LETTER(copy) \
    { \
        .kind = QUEUE_LETTER, .value = (copy) \
    }
#define UNKNOWN .outcome = QUEUE_UNKNOWN
#define REFUSED .outcome = QUEUE_REFUSED

#define PLAIN \
    { \
        0 \
    }
#define LETTERS \
    { \
        .letters = true, .copies = true \
    }
#define SIMULATED \
    { \
        .has_acquisitions = true \
    }
#define BACKOFF \
    { \
        .backoff_us = US(20), .backoff_max_us = US(30) \
    }

static const struct example {
    const char *found; /* "": valid */
    struct queue_rules rules;
    struct queue_event events[EVENTS_MAX]; /* the unused ones are zero */
} examples[] = {
    /* Every record is finished. */
    {"", PLAIN, {RECORD, GETS(1, 0, A), ACK(ACCEPTED, 5, A)}},
    {"", PLAIN, {RECORD, GETS(1, 0, A), ACK(REJECTED, 5, A, UNKNOWN)}},
    {"undelivered", PLAIN, {RECORD}},
    {"", PLAIN, {SENT(UNKNOWN)}},
    {"", PLAIN, {RECORD, REMOVED}},
    {"skipped", PLAIN, {RECORD, REMOVED_AT(20), NEXT_IS_ACCEPTED(10)}},
    {"", PLAIN, {RECORD, REMOVED_AT(10), NEXT_IS_ACCEPTED(10)}},
    {"", PLAIN, {RECORD, REMOVED_AT(20), NEXT_IS_ACCEPTED(10), LOST}},
    {"skipped",
     PLAIN,
     {RECORD, REMOVED_AT(20), NEXT_IS_ACCEPTED(10), {.kind = QUEUE_LOST_FETCH, .sent_us = US(15)}}},
    {"undelivered", PLAIN, {RECORD, GETS(1, 0, A), ACK(ACCEPTED, 5, A, REFUSED)}},
    {"undelivered", PLAIN, {RECORD, GETS(1, 0, A), GETS(2, 200, A)}},
    {"", PLAIN, {RECORD, GETS(1, 0, A), GETS(2, 200, A), GETS(3, 400, A)}},
    {"", PLAIN, {RECORD, GETS(1, 0, A), GETS(2, 200, A), LOST}},
    {"undelivered", PLAIN, {RECORD, GETS(1, 0, A), LOST, {.kind = QUEUE_LOST_FETCH, .key = 1}}},
    {"",
     {.latest = true},
     {RECORD, SENT(.offset = 1), GETS(1, 0, A, .offset = 1), ACK(ACCEPTED, 5, A, .offset = 1)}},
    {"undelivered",
     {.latest = true},
     {RECORD, SENT(.offset = 1), GETS(1, 0, A), ACK(ACCEPTED, 5, A)}},

    /* X-SHARE-UNSEEN: a lost fetch counts once, and only while the record is unfinished. */
    {"", PLAIN, {TWICE, STARTS(1, 400), LOST_AT(400)}},
    {"undelivered", PLAIN, {TWICE, STARTS(1, 400), LOST_AT(401)}},
    {"", PLAIN, {TWICE, STARTS(0, 400), LOST_AT(401)}},
    {"undelivered", PLAIN, {RECORD, LOST, GETS(2, 0, A)}},
    {"", PLAIN, {RECORD, LOST, LOST, GETS(2, 0, A)}},
    {"", PLAIN, {TWICE, STARTS(1, 400), NEXT_TWICE(400), LOST}},
    {"undelivered", PLAIN, {TWICE, STARTS(1, 400), NEXT_TWICE(401), LOST}},
    {"", PLAIN, {TWICE, STARTS(1, 400), NEXT_TWICE(401), LOST, LOST}},
    {"",
     LETTERS,
     {SENT(UNKNOWN), GETS(1, 0, A), LETTER(VALUE), STARTS(1, 400), LOST, LOST_AT(400)}},
    {"needless-letter",
     LETTERS,
     {SENT(UNKNOWN), GETS(1, 0, A), LETTER(VALUE), STARTS(1, 400), LOST, LOST_AT(401)}},
    {"wrong-count",
     PLAIN,
     {SENT(UNKNOWN), LOST, GETS(2, 10, A), SENT(UNKNOWN, .offset = 1, .sent_us = US(12)),
      GETS(2, 20, A, .offset = 1)}},
    {"",
     PLAIN,
     {SENT(UNKNOWN), LOST, GETS(2, 10, A), SENT(UNKNOWN, .offset = 1, .sent_us = US(11)),
      GETS(2, 20, A, .offset = 1)}},

    /* In a simulation it counts only if it has acquired the record. */
    {"", SIMULATED, {TWICE, LOST, ACQUIRED(1, 0), ACQUIRED(2, 200), ACQUIRED(3, 400)}},
    {"undelivered", SIMULATED, {TWICE, LOST, ACQUIRED(1, 0), ACQUIRED(2, 200)}},
    {"undelivered", SIMULATED, {TWICE, LOST, ACQUIRED(1, 0), ACQUIRED(2, 200), ACQUIRED(2, 400)}},
    {"undelivered", SIMULATED, {TWICE, ACQUIRED(1, 0), ACQUIRED(2, 200), ACQUIRED(3, 400)}},
    {"wrong-count", SIMULATED, {SENT(UNKNOWN), LOST, ACQUIRED(2, 10), GETS(2, 10, A)}},
    {"",
     SIMULATED,
     {RECORD,
      REMOVED_AT(20),
      NEXT_IS_ACCEPTED(10),
      {.kind = QUEUE_ACQUIRED, .offset = 1, .count = 1},
      LOST,
      ACQUIRED(1, 5)}},
    {"skipped",
     SIMULATED,
     {RECORD,
      REMOVED_AT(20),
      NEXT_IS_ACCEPTED(10),
      {.kind = QUEUE_ACQUIRED, .offset = 1, .count = 1},
      LOST}},

    /* What is delivered. */
    {"G1a", PLAIN, {SENT(REFUSED), GETS(1, 0, A)}},
    {"no-writer-of-value", PLAIN, {GETS(1, 0, A)}},
    {"acquired-without-record",
     PLAIN,
     {RECORD,
      {.kind = QUEUE_DELIVERED, .value = QUEUE_NO_VALUE, .count = 1, AT(0, 1)},
      ACK(ACCEPTED, 5, A)}},

    /* Counts. */
    {"wrong-count", PLAIN, {RECORD, GETS(2, 0, A), ACK(ACCEPTED, 5, A)}},
    {"", PLAIN, {RECORD, LOST, GETS(2, 0, A), ACK(ACCEPTED, 5, A)}},
    {"wrong-count",
     PLAIN,
     {RECORD, {.kind = QUEUE_LOST_FETCH, .sent_us = US(2)}, GETS(2, 0, A), ACK(ACCEPTED, 5, A)}},
    {"past-limit", PLAIN, {RECORD, LOST, LOST, LOST, GETS(4, 0, A)}},
    {"count-forgotten",
     PLAIN,
     {RECORD, GETS(1, 0, A), ACK(RELEASED, 5, A), ALIVE(5, A), GETS(1, 10, B_NEW_LEADER),
      ACK(ACCEPTED, 20, B_NEW_LEADER)}},
    {"",
     PLAIN,
     {RECORD, GETS(1, 0, A), ACK(RELEASED, 5, A, UNKNOWN), ALIVE(5, A), GETS(1, 10, B_NEW_LEADER),
      ACK(ACCEPTED, 20, B_NEW_LEADER)}},

    /* Locks. */
    {"held-twice",
     PLAIN,
     {RECORD, GETS(1, 0, A), GETS(2, 98, B), ACK(ACCEPTED, 110, B), BOTH_ALIVE}},
    {"", PLAIN, {RECORD, GETS(1, 0, A), GETS(2, 99, B), ACK(ACCEPTED, 110, B), BOTH_ALIVE}},
    {"",
     {.drift_ppm = 20000},
     {RECORD, GETS(1, 0, A), GETS(2, 98, B), ACK(ACCEPTED, 110, B), BOTH_ALIVE}},
    {"held-twice",
     PLAIN,
     {RECORD, GETS(1, 0, A), ACK(RENEWED, 50, A), GETS(2, 140, B), ACK(ACCEPTED, 160, B),
      BOTH_ALIVE}},
    {"",
     PLAIN,
     {RECORD, GETS(1, 0, A), ACK(RENEWED, 50, A, UNKNOWN), GETS(2, 140, B), ACK(ACCEPTED, 160, B),
      BOTH_ALIVE}},
    {"",
     PLAIN,
     {RECORD, GETS(1, 0, A), ALIVE(9, A), GETS(2, 10, B), ACK(ACCEPTED, 20, B), ALIVE(900, B),
      ALIVE(900, A_AGAIN)}},
    {"held-twice",
     PLAIN,
     {RECORD, GETS(1, 0, A), ALIVE(12, A), GETS(2, 10, B), ACK(ACCEPTED, 20, B), ALIVE(900, B)}},
    {"",
     PLAIN,
     {RECORD, GETS(1, 0, A), ALIVE(900, A), GETS(1, 10, B_NEW_LEADER),
      ACK(ACCEPTED, 20, B_NEW_LEADER), ALIVE(900, B_NEW_LEADER)}},
    {"",
     PLAIN,
     {RECORD, GETS(1, 0, A), ACK(RELEASED, 5, A, UNKNOWN), GETS(2, 10, B), ACK(ACCEPTED, 20, B),
      BOTH_ALIVE}},
    {"held-twice",
     PLAIN,
     {RECORD, GETS(1, 0, A), ACK(RELEASED, 5, A, REFUSED), GETS(2, 10, B), ACK(ACCEPTED, 200, B),
      BOTH_ALIVE}},
    {"foreign-ack",
     PLAIN,
     {RECORD, GETS(1, 0, A), GETS(2, 110, B), ACK(ACCEPTED, 120, A), BOTH_ALIVE}},
    {"",
     PLAIN,
     {RECORD, GETS(1, 0, A), GETS(2, 110, B), ACK(ACCEPTED, 115, B), ACK(ACCEPTED, 120, A),
      BOTH_ALIVE}},

    /* Acceptance is final. */
    {"redelivered", PLAIN, {RECORD, GETS(1, 0, A), ACK(ACCEPTED, 5, A), GETS(1, 10, B)}},
    {"redelivered",
     PLAIN,
     {RECORD, GETS(1, 0, A), ACK(REJECTED, 5, A), ALIVE(5, A), GETS(1, 10, B_NEW_LEADER)}},
    {"", PLAIN, {RECORD, GETS(1, 0, A), ACK(ACCEPTED, 5, A, UNKNOWN), GETS(2, 10, B)}},
    {"",
     PLAIN,
     {RECORD, GETS(1, 0, B_NEW_LEADER), ACK(ACCEPTED, 5, B_NEW_LEADER), ALIVE(5, B_NEW_LEADER),
      GETS(1, 10, A)}},
    {"redelivered",
     PLAIN,
     {RECORD,
      GETS(1, 0, A),
      ACK(ACCEPTED, 5, A),
      {.kind = QUEUE_DELIVERED, .value = VALUE, .count = 2, AT(3, 9), B},
      BOTH_ALIVE}},
    {"",
     PLAIN,
     {RECORD, REMOVED, GETS(1, 0, A), ACK(ACCEPTED, 200, A), ALIVE(200, A),
      GETS(2, 300, B_NEW_LEADER)}},
    {"redelivered",
     PLAIN,
     {RECORD, REMOVED, GETS(1, 0, A), ACK(ACCEPTED, 5, A), ALIVE(5, A),
      GETS(2, 300, B_NEW_LEADER)}},

    /* Back-off. */
    {"early-redelivery",
     BACKOFF,
     {RECORD, GETS(1, 0, A), ACK(RELEASED, 5, A), GETS(2, 23, B), ACK(ACCEPTED, 30, B),
      BOTH_ALIVE}},
    {"",
     BACKOFF,
     {RECORD, GETS(1, 0, A), ACK(RELEASED, 5, A), GETS(2, 24, B), ACK(ACCEPTED, 30, B),
      BOTH_ALIVE}},
    {"early-redelivery",
     BACKOFF,
     {RECORD, LOST, GETS(2, 0, A), ACK(RELEASED, 5, A), GETS(3, 33, B), BOTH_ALIVE}},
    {"", BACKOFF, {RECORD, LOST, GETS(2, 0, A), ACK(RELEASED, 5, A), GETS(3, 34, B), BOTH_ALIVE}},

    /* Dead letters. */
    {"", LETTERS, {RECORD, GETS(1, 0, A), ACK(REJECTED, 5, A), LETTER(VALUE), LETTER(VALUE)}},
    {"letter-dropped", LETTERS, {RECORD, GETS(1, 0, A), ACK(REJECTED, 5, A)}},
    {"letter-dropped", LETTERS, {RECORD, LOST, LOST, LOST}},
    {"letter-dropped", LETTERS, {RECORD, REMOVED, GETS(1, 0, A), ACK(REJECTED, 5, A), ALIVE(5, A)}},
    {"",
     LETTERS,
     {RECORD, GETS(1, 0, A), GETS(2, 110, B), ACK(ACCEPTED, 115, B), ACK(REJECTED, 120, A),
      BOTH_ALIVE}},
    {"needless-letter", LETTERS, {RECORD, GETS(1, 0, A), ACK(ACCEPTED, 200, A), LETTER(VALUE)}},
    {"needless-letter",
     LETTERS,
     {RECORD, LOST, LOST, GETS(3, 0, A), ACK(ACCEPTED, 5, A), ALIVE(5, A), LETTER(VALUE)}},
    {"wrong-letter", LETTERS, {RECORD, GETS(1, 0, A), ACK(REJECTED, 5, A), LETTER(QUEUE_NO_VALUE)}},
    {"", LETTERS, {RECORD, REMOVED, GETS(1, 0, A), ACK(REJECTED, 5, A), LETTER(QUEUE_NO_VALUE)}},
};

/* Each type once, as an overlap is found from both of its sides. */
static void note(void *arg, const struct queue_anomaly *anomaly)
{
    const char **found = arg;
    ck_assert_msg(**found == 0 || strcmp(*found, anomaly->type) == 0, "%s and %s", *found,
                  anomaly->type);
    *found = anomaly->type;
}

START_TEST(example_is_judged_in_either_order)
{
    const struct example *example = &examples[_i / 2];
    struct queue_history history = {0};
    struct queue_rules rules = example->rules;
    const char *found = "";
    rules.delivery_limit = LIMIT;
    for (size_t i = 0; i < EVENTS_MAX; i++) {
        const struct queue_event *event = &example->events[_i % 2 == 0 ? i : EVENTS_MAX - 1 - i];
        if (event->kind != QUEUE_SENT || event->value != 0) {
            queue_history_add(&history, event);
        }
    }
    queue_history_check(&history, &rules, note, &found);
    ck_assert_str_eq(found, example->found);
    queue_history_fini(&history);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("queue history");
    TCase *tcase = tcase_create("rules");
    tcase_add_loop_test(tcase, example_is_judged_in_either_order, 0, 2 * ARRAY_LEN(examples));
    suite_add_tcase(suite, tcase);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
