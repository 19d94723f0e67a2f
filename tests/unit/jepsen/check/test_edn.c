/* The reader of histories: what is none is refused with its place, and no bytes end it otherwise.
 */
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/prng.h"
#include "jepsen/check/check.h"
#include "tests/lib/kafka_model.h"
#include "tests/unit/unit.h"

#define OP "{:process 0 :type :invoke :f :poll :value [[:poll]]}\n"

static const struct wrong {
    const char *text;
    const char *place; /* line and column, and a part of what is said */
} wrongs[] = {
    {"{:process 0 :type :ok :f ]", ":1:26: this bracket closes nothing"},
    {OP "{:process 0", ":2:12: the text ends within a form"},
    {OP OP, ":2:1: process 0 begins this before its last one has ended"},
    {OP "[1 2]", ":2:1: this is not an operation"},
    {"{:process 0 :type :done :f :poll}", ":1:19: :type is"},
    {"{:process x :type :ok :f :poll}", ":1:11: :process is"},
    {"{:process 0 :type :ok}", ":1:1: this operation lacks"},
    {"{:process 0 :type :ok :f}", ":1:25: the last key of this map has no value"},
    {"{:process 0 :type :ok :type :ok :f :poll}", ":1:23: this key appears twice"},
    {"{:process 0 :type :invoke :f :send :value [[:send 1]]}", ":1:44: a send is"},
    {"{:process 0 :type :invoke :f :send\n  :value [[:push 1 2]]}", ":2:11: this is neither"},
    {OP "{:process 0 :type :ok :f :poll :value [[:poll {1 [[-3 4]]}]]}", ":2:52: an offset is"},
    {OP "{:process 0 :type :ok :f :poll :value [[:poll {1 [[3]]}]]}", ":2:51: this is not a pair"},
    {OP "{:process 0 :type :ok :f :poll :value [[:poll {1 [[3 [4]]]}]]}", ":2:54: keys and values"},
};

static void write_text(char *path, const void *text, size_t len)
{
    int fd = mkstemp(path);
    ck_assert_int_eq(write(fd, text, len), (ssize_t)len);
    close(fd);
}

/* The wait status of a checker of its own, and the beginning of what it says. */
static int run(const char *path, char *said, size_t size)
{
    int pipes[2];
    ck_assert_int_eq(pipe(pipes), 0);
    fflush(NULL);
    pid_t child = fork();
    if (child == 0) {
        dup2(pipes[1], STDERR_FILENO);
        ck_assert_ptr_nonnull(freopen("/dev/null", "w", stdout));
        const char *paths[] = {path, NULL};
        _exit((int)check_kafka(&(struct check_options){.paths = paths}));
    }
    close(pipes[1]);
    size_t len = 0;
    ssize_t got;
    while ((got = read(pipes[0], said + len, size - 1 - len)) > 0) {
        len += (size_t)got;
    }
    said[len] = 0;
    close(pipes[0]);
    int status;
    ck_assert_int_eq(waitpid(child, &status, 0), child);
    return status;
}

START_TEST(what_is_no_history_is_refused_with_its_place)
{
    int wrong = 0;
    for (size_t i = 0; i < ARRAY_LEN(wrongs); i++) {
        char path[] = "/tmp/test_edn.XXXXXX";
        char said[1000];
        write_text(path, wrongs[i].text, strlen(wrongs[i].text));
        int status = run(path, said, sizeof said);
        if (strncmp(said, path, strlen(path)) != 0 ||
            strncmp(said + strlen(path), wrongs[i].place, strlen(wrongs[i].place)) != 0) {
            fprintf(stderr, "%s  and not %s\n", said, wrongs[i].place);
            wrong++;
        }
        ck_assert(WIFEXITED(status));
        ck_assert_int_eq(WEXITSTATUS(status), VERDICT_UNKNOWN);
        unlink(path);
    }
    ck_assert_int_eq(wrong, 0);
}
END_TEST

/* Changes bytes, and moves pieces. */
static void damage(struct prng *prng, uint8_t *text, size_t len)
{
    static const char letters[] = "[]{}()\"#_;:\\ \n-0129aik,";
    for (uint64_t i = prng_below(prng, 4) + 1; i > 0; i--) {
        size_t at = (size_t)prng_below(prng, len);
        size_t from = (size_t)prng_below(prng, len);
        size_t piece = (size_t)prng_below(prng, min_size(200, len - (at > from ? at : from)) + 1);
        if (prng_chance(prng, 1, 2)) {
            text[at] = (uint8_t)letters[prng_below(prng, sizeof letters - 1)];
        } else {
            memmove(text + at, text + from, piece);
        }
    }
}

START_TEST(no_bytes_end_it_otherwise)
{
    struct prng prng;
    prng_init(&prng, 11);
    char *text = NULL;
    size_t len = 0;
    FILE *file = open_memstream(&text, &len);
    struct kafka_model_options options = {
        .seed = 3, .operations = 60, .processes = 3, .keys = 2, .key_writes = 9, .txns = true};
    ck_assert(kafka_model_write(&options, file));
    fclose(file);
    int read = 0;
    for (int i = 0; i < 120; i++) {
        uint8_t *damaged = mem_alloc(len);
        memcpy(damaged, text, len);
        damage(&prng, damaged, len);
        char path[] = "/tmp/test_edn.XXXXXX";
        char said[10000];
        write_text(path, damaged, len);
        int status = run(path, said, sizeof said);
        ck_assert_msg(WIFEXITED(status) && WEXITSTATUS(status) <= VERDICT_UNKNOWN, "%d: %s", i,
                      said);
        read += WEXITSTATUS(status) != VERDICT_UNKNOWN;
        unlink(path);
        mem_free(damaged);
    }
    free(text);
    ck_assert_int_gt(read, 0);
    ck_assert_int_lt(read, 120);
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("edn");
    tcase_set_timeout(tc, 60); /* a process for each text */
    tcase_add_test(tc, what_is_no_history_is_refused_with_its_place);
    tcase_add_test(tc, no_bytes_end_it_otherwise);
    return unit_run(suite_create("jepsen-check's reader"), tc);
}
