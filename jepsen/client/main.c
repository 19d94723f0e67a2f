/* jepsen-client: the clients of a partition test, and the history of what they were told. */
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/standard_files.h"
#include "jepsen/client/admin.h"
#include "jepsen/client/command_config.h"
#include "jepsen/client/consumer.h"
#include "jepsen/client/producer.h"
#include "jepsen/client/stand_in.h"
#include "jepsen/client/workloads.h"

enum { EXIT_READ = 0, EXIT_NOT_STARTED = 1, EXIT_UNREAD = 2 };
static const int64_t ns_per_s = 1000000000;

/* The end before its time: the last line of the history is whole, and nobody is waited for. */
static _Noreturn void end_early(struct program *program)
{
    history_end(&program->history);
    _exit(EXIT_UNREAD);
}

/* Returns when "final" was read; ends the program when it is told to stop, or when there is nobody
 * left who could say it. */
static void wait_for_word(struct program *program, int signals)
{
    static const char word[] = "final\n";
    size_t matched = 0;
    while (matched < sizeof word - 1) {
        struct pollfd files[] = {{signals, POLLIN, 0}, {STDIN_FILENO, POLLIN, 0}};
        poll(files, ARRAY_LEN(files), -1);
        char letter;
        if (files[0].revents != 0) {
            end_early(program);
        }
        if (files[1].revents == 0) {
            continue;
        }
        if (read(STDIN_FILENO, &letter, 1) != 1) {
            end_early(program);
        }
        matched = letter == word[matched] ? matched + 1 : letter == word[0];
    }
}

/* Starts the last phase once the stand-ins have ended. The wait counts towards its time limit. */
static void begin_final(struct program *program, const pthread_t *stand_ins, int count)
{
    int64_t now_ns = max_i64(clock_ns(), program->end_ns);
    for (int i = 0; i < count; i++) {
        pthread_join(stand_ins[i], NULL);
    }
    pthread_mutex_lock(&program->lock);
    program->final_ns = now_ns + program->options->final_time_limit_s * ns_per_s;
    program->final = true;
    pthread_cond_broadcast(&program->changed);
    pthread_mutex_unlock(&program->lock);
}

/* Waits for the signals, in a thread of its own, once the main one waits for the processes. */
static void *watch_signals(void *arg)
{
    struct program *program = arg;
    struct pollfd file = {program->signals, POLLIN, 0};
    while (poll(&file, 1, -1) < 1) {
    }
    end_early(program);
}

static int run(struct program *program)
{
    const struct options *options = program->options;
    const struct workload *workload = workload_find(options->workload);
    size_t count = (size_t)options->concurrency;
    pthread_t *threads = mem_zalloc(count, sizeof *threads);
    struct process *processes = mem_zalloc(count, sizeof *processes);
    program->processes = processes;
    program->unread = mem_zalloc(count, sizeof *program->unread);
    pthread_barrier_init(&program->barrier, NULL, (unsigned)count);
    program->end_ns = clock_ns() + options->time_limit_s * ns_per_s;
    for (size_t i = 0; i < count; i++) {
        processes[i] = (struct process){.program = program,
                                        .workload = workload,
                                        .index = (int)i,
                                        .number = options->first_process + (int64_t)i};
        prng_init(&processes[i].random,
                  (uint64_t)(options->seed * options->process_step + processes[i].number));
        ASSERT(pthread_create(&threads[i], NULL, process_run, &processes[i]) == 0);
    }
    struct process stand_ins[ACTIVE_KEYS];
    pthread_t stand_in_threads[ACTIVE_KEYS];
    int stand_in_count = workload->stand_ins;
    for (int i = 0; i < stand_in_count; i++) {
        stand_in_init(&stand_ins[i], program, workload, i);
        ASSERT(pthread_create(&stand_in_threads[i], NULL, stand_in_run, &stand_ins[i]) == 0);
    }
    wait_for_word(program, program->signals);
    pthread_t watcher;
    ASSERT(pthread_create(&watcher, NULL, watch_signals, program) == 0);
    begin_final(program, stand_in_threads, stand_in_count);
    int status = EXIT_READ;
    for (size_t i = 0; i < count; i++) {
        pthread_join(threads[i], NULL);
        status = program->unread[i] ? EXIT_UNREAD : status;
    }
    mem_free(threads);
    mem_free(processes);
    mem_free(program->unread);
    return status;
}

/* Starts clients that know no broker. The program ends if librdkafka refuses a setting. */
static void try_settings(const struct options *options)
{
    struct consumer consumer = {0};
    const struct workload *workload = options->workload ? workload_find(options->workload) : NULL;
    if (workload != NULL && options->bootstrap != NULL) {
        producer_new(options, workload->transactions ? "check" : NULL);
        consumer_open(&consumer, options, "check", NULL);
        _exit(0);
    }
}

int main(int argc, char **argv)
{
    standard_files_keep();
    struct options options;
    int status;
    if (!options_parse(&options, argc, argv, &status)) {
        if (status == 0) { /* --help */
            workload_print_all();
        }
        return status;
    }
    if (options.command_config != NULL && !command_config_read(options.command_config)) {
        return EXIT_NOT_STARTED;
    }
    if (options.check_config) {
        try_settings(&options);
        return 0;
    }
    if (workload_find(options.workload) == NULL) {
        fprintf(stderr, "jepsen-client: %s: no such workload (--help)\n", options.workload);
        return EXIT_NOT_STARTED;
    }
    if (!names_set_prefix(options.prefix)) {
        fprintf(stderr, "jepsen-client: --prefix: up to %d letters, digits, '.', '_' and '-'\n",
                PREFIX_LEN_MAX);
        return EXIT_NOT_STARTED;
    }
    admin_set_replication_factor((int)min_i64(options.replication_factor, INT16_MAX));
    struct program *program = MEM_NEW(struct program);
    program->options = &options;
    pthread_mutex_init(&program->lock, NULL);
    pthread_cond_init(&program->changed, NULL);
    sigset_t signals;
    sigemptyset(&signals);
    sigaddset(&signals, SIGTERM);
    sigaddset(&signals, SIGINT);
    pthread_sigmask(SIG_BLOCK, &signals, NULL);
    program->signals = signalfd(-1, &signals, SFD_CLOEXEC);
    if (!history_open(&program->history, options.history, options.start_ns)) {
        return EXIT_NOT_STARTED;
    }
    if (!workload_find(options.workload)->prepare(program)) {
        return EXIT_NOT_STARTED;
    }
    status = run(program);
    history_end(&program->history);
    _exit(status); /* the watcher of signals is still there */
}
