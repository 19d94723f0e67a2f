/* Real controllers and brokers on simulated machines, for tests of the whole: c1, c2, … and b1, b2,
 * …, whose node ids are 3001, … and 1, …, and a machine "client" with a connection to b1.
 *
 *     struct house h;
 *     house_init(&h, seed, 3, 3);
 *     HOUSE_UNTIL(&h, 30, house_all_unfenced(&h));
 *     house_create_topic(&h, "t", 6, 3);
 *     house_fini(&h);
 *
 * The same seed brings the same. What goes wrong fails the Check test. CRAFT_TRACE=1 prints what
 * happens. */
#ifndef TESTS_LIB_HOUSE_H
#define TESTS_LIB_HOUSE_H

#include "broker/server.h"
#include "controller/server.h"
#include "metadata/metadata.h"
#include "net/net.h"
#include "tests/sim/fs/sim_fs.h"
#include "tests/sim/net/sim_net.h"
#include "tests/unit/unit.h"

#define HOUSE_CLUSTER_ID "bootbootbootbootbootbA"
#define HOUSE_STORE "/store"
#define HOUSE_UNSYNCED "log.flush.interval.messages=9223372036854775807\n"
#define HOUSE_SECOND_CLUSTER_ID "nextnextnextnextnextnA"

enum {
    HOUSE_NODES_MAX = 6,
    HOUSE_CONTROLLER_PORT = 9093,
    HOUSE_BROKER_PORT = 9092,
    HOUSE_SECOND_US = 1000 * 1000,
    HOUSE_CALL_MS = 5000,
    HOUSE_LAG_MS_MAX = 2000
};

struct house_node {
    struct house *world;
    struct sim_host *host;
    struct sim_disk *disk;
    struct settings *settings;
    struct net_loop *loop;
    struct net_offload offload; /* of a broker with a single loop */
    struct controller_server *controller;
    struct broker_server *broker;
    struct log log;
    bool failed;
};

struct house_options {
    uint64_t seed;
    int controllers;
    int brokers;
    const char *settings;         /* more lines for every node, or NULL */
    const struct store_fs *store; /* its directory HOUSE_STORE is the object store; or NULL */
    /* A second cluster shares the network of this first one, and must end before it. The names of
     * its machines begin with "x". */
    const struct house *beside;
};

struct house {
    bool is_second;
    struct sim_net *net;
    struct sim_fs *fs;
    const struct store_fs *store;
    struct house_node nodes[HOUSE_NODES_MAX];
    int controllers;
    int count;
    int64_t disk_hangs_until_us; /* that with a time for syncs */
    int64_t mkdir_us;            /* for which creating a directory occupies a thread */
    struct sim_host *client_host;
    struct net_loop *client_loop;
    struct net_client *client;
    enum err answer_error;
    int16_t answer_code;
    bool answered;
};

void house_init(struct house *w, uint64_t seed, int controllers, int brokers);
void house_init_with(struct house *w, const struct house_options *options);

/* No process may have failed. Returns the hash of all that happened. */
uint64_t house_fini(struct house *w);

void house_run_for(struct house *w, int64_t us);

/* Runs on until the condition holds, which it must in so many simulated seconds. */
#define HOUSE_UNTIL(w, seconds, condition) \
    do { \
        int64_t end_us_ = sim_net_now_us((w)->net) + (int64_t)(seconds)*HOUSE_SECOND_US; \
        while (!(condition)) { \
            ck_assert_msg(sim_net_now_us((w)->net) < end_us_, "never: %s", #condition); \
            ck_assert(sim_net_step((w)->net)); \
        } \
    } while (0)

/* ---- nodes ---- */

/* On a machine that is up. */
void house_node_start(struct house_node *node, bool is_broker);
void house_node_crash(struct house_node *node, enum sim_crash how);

/* Ends a process whose server has stopped. */
void house_node_free(struct house_node *node);

/* The controller that leads, or NULL. */
struct house_node *house_active(struct house *w);

/* Do all brokers serve, as the active controller sees it? */
bool house_all_unfenced(struct house *w);

/* ---- requests ---- */

/* The client asks b1, which must answer. Returns the first error code of the response. */
enum err house_call(struct house *w, int16_t api, int16_t version, const void *request);

void house_create(struct house *w, struct wire_create_topics_request_topics *topic);
void house_create_topic(struct house *w, const char *name, int32_t partitions, int16_t replicas);

#endif
