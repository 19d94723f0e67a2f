/* A load generator that costs next to nothing, so that a broker's own limit shows.
 *
 *     pump produce …, pump fetch …   large batches, one broker (large.c)
 *     pump fleet …                   many producers with small batches (fleet.c)
 *     pump consume …                 consumers of all partitions of a topic (consume.c)
 *     pump queue …                   consumers of a share group (queue.c) */
#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "tests/bench/pump/pump.h"

void die(const char *what, const char *why)
{
    fprintf(stderr, "pump: %s: %s\n", what, why);
    exit(1);
}

void check(const char *what, enum err e)
{
    if (e != ERR_NONE) {
        die(what, err_text(e));
    }
}

size_t number(const char *text, size_t max)
{
    char *end = NULL;
    unsigned long long n = strtoull(text, &end, 10);
    if (*end != '\0' || n == 0 || n > max) {
        die(text, "not a number, or too large");
    }
    return (size_t)n;
}

static int64_t clock_ns(clockid_t clock)
{
    struct timespec t;
    clock_gettime(clock, &t);
    return (int64_t)t.tv_sec * NS_PER_S + t.tv_nsec;
}

int64_t now_ns(void)
{
    return clock_ns(CLOCK_MONOTONIC);
}

double cpu_s(void)
{
    return (double)clock_ns(CLOCK_PROCESS_CPUTIME_ID) / NS_PER_S;
}

int dial(const char *address)
{
    char host[256];
    const char *colon = strrchr(address, ':');
    if (colon == NULL || (size_t)(colon - address) >= sizeof host) {
        die(address, "not HOST:PORT");
    }
    snprintf(host, sizeof host, "%.*s", (int)(colon - address), address);
    struct addrinfo *found = NULL;
    struct addrinfo wanted = {.ai_socktype = SOCK_STREAM};
    int e = getaddrinfo(host, colon + 1, &wanted, &found);
    if (e != 0) {
        die(address, gai_strerror(e));
    }
    int fd = socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0 || connect(fd, found->ai_addr, found->ai_addrlen) != 0) {
        die(address, strerror(errno));
    }
    freeaddrinfo(found);
    int on = 1;
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    return fd;
}

int main(int argc, char **argv)
{
    if (argc > 1 && strcmp(argv[1], "fleet") == 0) {
        pump_fleet(argc - 1, argv + 1);
    } else if (argc > 1 && strcmp(argv[1], "consume") == 0) {
        pump_consume(argc - 1, argv + 1);
    } else if (argc > 1 && strcmp(argv[1], "queue") == 0) {
        pump_queue(argc - 1, argv + 1);
    } else {
        pump_large(argc, argv);
    }
    return 0;
}
