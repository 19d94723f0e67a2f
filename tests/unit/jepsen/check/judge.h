/* Runs a checker on a history that is given as text. */
#ifndef TESTS_UNIT_JEPSEN_CHECK_JUDGE_H
#define TESTS_UNIT_JEPSEN_CHECK_JUDGE_H

#include <jansson.h>
#include <unistd.h>

#include "jepsen/check/check.h"
#include "tests/unit/unit.h"

struct history {
    const char *text;
    const char *found; /* the only type of anomaly; NULL: valid */
};

/* Appends the checker's JSON to `report`. */
static inline enum verdict judge_text(enum verdict (*checker)(const struct check_options *),
                                      struct check_options options, const char *text,
                                      struct buf *report)
{
    char path[] = "/tmp/test_check.XXXXXX";
    char json_path[] = "/tmp/test_check.XXXXXX";
    int fd = mkstemp(path);
    ck_assert_int_eq(write(fd, text, strlen(text)), (ssize_t)strlen(text));
    close(fd);
    close(mkstemp(json_path));
    options.paths = (const char *[]){path, NULL};
    options.json_path = json_path;
    enum verdict verdict = checker(&options);
    unit_read_file(json_path, report);
    unlink(path);
    unlink(json_path);
    return verdict;
}

static inline void judge_all(enum verdict (*checker)(const struct check_options *),
                             struct check_options options, const struct history *histories,
                             size_t count)
{
    for (size_t i = 0; i < count; i++) {
        struct buf report = {0};
        enum verdict verdict = judge_text(checker, options, histories[i].text, &report);
        json_t *json = json_loadb((const char *)report.data, report.len, 0, NULL);
        json_t *types = json_object_get(json, "types");
        const char *found = histories[i].found;
        if (options.no_idempotent) {
            json_object_del(types, "duplicate");
        }
        ck_assert_msg(verdict == (found == NULL ? VERDICT_VALID : VERDICT_ANOMALIES) &&
                          json_object_size(types) == (found != NULL) &&
                          (found == NULL || json_object_get(types, found) != NULL),
                      "history %zu", i);
        json_decref(json);
        buf_fini(&report);
    }
}

#endif
