/* The CPU time that no broker can go below on this machine. Prints one JSON line.
 *
 *     floor FILE PIECE_BYTES SECONDS
 *
 * Large batches: another process sends; this one receives a piece and writes it. The file is
 * truncated now and then, so that its pages are reused.
 *
 *     floor DIRECTORY PIECE_BYTES SECONDS FILES
 *
 * Small batches: appends pieces to so many files in turn, and does nothing else. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

enum { PIECE_MAX = 64 << 20, FILE_MAX = 256 << 20, FILES_MAX = 1000 };

static void die(const char *what)
{
    fprintf(stderr, "floor: %s: %s\n", what, strerror(errno));
    exit(1);
}

static double seconds_of(clockid_t clock)
{
    struct timespec t;
    clock_gettime(clock, &t);
    return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

/* Two ends of a connection through the loopback device. */
static void connect_both(int ends[2])
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof address;
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    ends[0] = socket(AF_INET, SOCK_STREAM, 0);
    if (bind(listener, (struct sockaddr *)&address, size) != 0 || listen(listener, 1) != 0 ||
        getsockname(listener, (struct sockaddr *)&address, &size) != 0 ||
        connect(ends[0], (struct sockaddr *)&address, size) != 0) {
        die("connect");
    }
    ends[1] = accept(listener, NULL, NULL);
    close(listener);
}

static void send_for_ever(int fd, const char *piece, size_t size)
{
    while (send(fd, piece, size, MSG_NOSIGNAL) > 0) {
    }
    exit(0);
}

static void receive(int fd, char *piece, size_t size)
{
    for (size_t got = 0; got < size;) {
        ssize_t n = recv(fd, piece + got, size - got, 0);
        if (n <= 0) {
            die("receive");
        }
        got += (size_t)n;
    }
}

static void append(const char *directory, const char *piece, size_t size, double seconds, int count)
{
    int files[FILES_MAX];
    for (int i = 0; i < count; i++) {
        files[i] = open(directory, O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);
        if (files[i] < 0) {
            die(directory);
        }
    }
    int64_t rounds = 0;
    double cpu = seconds_of(CLOCK_PROCESS_CPUTIME_ID);
    double end = seconds_of(CLOCK_MONOTONIC) + seconds;
    for (; seconds_of(CLOCK_MONOTONIC) < end; rounds++) {
        for (int i = 0; i < count; i++) {
            if (pwrite(files[i], piece, size, rounds * (off_t)size) != (ssize_t)size) {
                die(directory);
            }
        }
    }
    printf("{\"appends\": %" PRId64 ", \"cpu_s\": %.3f}\n", rounds * count,
           seconds_of(CLOCK_PROCESS_CPUTIME_ID) - cpu);
}

static void copy(const char *path, char *piece, size_t size, double seconds)
{
    int ends[2];
    connect_both(ends);
    pid_t sender = fork();
    if (sender == 0) {
        send_for_ever(ends[0], piece, size);
    }
    int file = open(path, O_CREAT | O_TRUNC | O_WRONLY | O_CLOEXEC, 0644);
    if (file < 0) {
        die(path);
    }
    int64_t bytes = 0;
    off_t at = 0;
    double cpu = 0;
    double began = seconds_of(CLOCK_MONOTONIC);
    while (seconds_of(CLOCK_MONOTONIC) < began + seconds) {
        if (at > FILE_MAX) {
            at = 0;
            if (ftruncate(file, 0) != 0) {
                die(path);
            }
        }
        double before = seconds_of(CLOCK_PROCESS_CPUTIME_ID);
        receive(ends[1], piece, size);
        if (pwrite(file, piece, size, at) != (ssize_t)size) {
            die(path);
        }
        cpu += seconds_of(CLOCK_PROCESS_CPUTIME_ID) - before;
        bytes += (int64_t)size;
        at += (off_t)size;
    }
    printf("{\"bytes\": %" PRId64 ", \"MB/s\": %.1f, \"cpu_s\": %.3f}\n", bytes,
           (double)bytes / 1e6 / (seconds_of(CLOCK_MONOTONIC) - began), cpu);
    unlink(path);
    kill(sender, SIGKILL);
    waitpid(sender, NULL, 0);
}

int main(int argc, char **argv)
{
    size_t size = argc == 4 || argc == 5 ? strtoull(argv[2], NULL, 10) : 0;
    long files = argc == 5 ? strtol(argv[4], NULL, 10) : 1;
    if (size == 0 || size > PIECE_MAX || files < 1 || files > FILES_MAX) {
        fprintf(stderr, "usage: see the head of tests/bench/floor.c\n");
        return 2;
    }
    char *piece = malloc(size);
    memset(piece, 'x', size);
    if (argc == 5) {
        append(argv[1], piece, size, strtod(argv[3], NULL), (int)files);
    } else {
        copy(argv[1], piece, size, strtod(argv[3], NULL));
    }
    free(piece);
    return 0;
}
