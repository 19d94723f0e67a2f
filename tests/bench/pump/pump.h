/* The modes of pump (main.c), and what they share. A mode parses its own arguments, runs on
 * one thread, and prints one line of JSON. Every error ends the process. */
#ifndef TESTS_BENCH_PUMP_PUMP_H
#define TESTS_BENCH_PUMP_PUMP_H

#include "proto/kafka/wire.h"

enum {
    SIZE_BYTES = 4, /* in front of a frame */
    EVENTS_MAX = 64,
    TIMEOUT_MS = 60000,
    NS_PER_S = 1000000000,
};

void pump_large(int argc, char **argv);
void pump_fleet(int argc, char **argv);
void pump_consume(int argc, char **argv);
void pump_queue(int argc, char **argv);

__attribute__((noreturn)) void die(const char *what, const char *why);
void check(const char *what, enum err e);

/* A command-line argument from 1 to `max`. */
size_t number(const char *text, size_t max);

/* CLOCK_MONOTONIC, which all processes of a machine share. */
int64_t now_ns(void);

/* CPU time of this process. */
double cpu_s(void);

/* Returns a blocking socket connected to HOST:PORT. */
int dial(const char *address);

/* ---- connections (client.c) ---- */

struct connection {
    int fd;
    struct buf in;
    size_t taken; /* bytes of `in` that were decoded */
};

/* An API at the version that pump uses: if it can, one that names topics, not their ids. */
struct api {
    int16_t key;
    int16_t version;
};

/* Encodes a request and blocks until the socket has taken it. */
void connection_send(struct connection *c, struct api api, const void *request);

/* Reads once, blocking if nothing has arrived. Invalidates decoded responses. */
void connection_read(struct connection *c);

/* Decodes the next response; false if it is not complete. An error code anywhere in it is fatal,
 * except that of Apache Kafka while it has no producer ids to give. */
bool connection_next(struct connection *c, struct api api, struct arena *arena, void *response);

/* Sends a request and waits for its response. */
void *connection_call(struct connection *c, struct api api, const void *request,
                      struct arena *arena);

/* A broker and the partitions of the topic that it leads. */
struct leader {
    const char *address;
    int32_t *partitions;
    size_t count;
};

struct topic {
    const char *name;
    size_t partitions;
    struct leader *leaders;
    size_t leader_count;
    struct uuid id;
};

struct topic topic_describe(const char *bootstrap, const char *name, struct arena *arena);

/* ---- latencies (client.c) ---- */

/* Every sample is kept, so that percentiles are exact. */
struct latencies {
    struct buf samples; /* int64_t, nanoseconds */
};

void latencies_add(struct latencies *l, int64_t ns);

/* Prints the line of results, and frees the samples. `began_ns` and `began_cpu_s` are now_ns() and
 * cpu_s() at the start of the load. */
void print_results(int64_t records, struct latencies *l, int64_t began_ns, double began_cpu_s);

#endif
