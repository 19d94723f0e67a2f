/* A cluster of real daemons on this machine: `craft cluster start`, `status`, `kill`, …, and
 * scripts/cluster.sh, which hands its words over to them.
 *
 * All of it is in one directory: cluster.conf says what the cluster is (conf.c), NODE.properties
 * are the settings of a node, NODE.log what it said, NODE.pid its process, NODE/ its data. Node
 * controller-N has the id 3000+N and the port P+1000+N, broker-N the id N and the port P+N. A
 * broker that is a controller, too, is one node; controllers reach it at P+3000+N.
 *
 * With --console a node tells how it is at its port + 4000.
 *
 * Nothing is kept but these files: who runs is read from /proc, who serves is asked. */
#ifndef CLI_COMMANDS_CLUSTER_LOCAL_H
#define CLI_COMMANDS_CLUSTER_LOCAL_H

#include <sys/types.h>

#include "cli/frame/cli.h"

#define LOCAL_HOST "127.0.0.1"

enum { LOCAL_NODES_MAX = 1000 /* of a kind: then the ports of controllers begin */ };

struct local_node {
    const char *name;   /* "broker-1" */
    bool is_controller; /* and nothing else */
    int number;         /* 1, … */
    int id;
    int port;
    int quorum_port; /* of its listener for controllers; 0: it is none */
    bool is_chosen;  /* the command is about it */
};

/* Is it a controller, or a broker? Some are both. */
static inline bool local_is(const struct local_node *node, bool a_controller)
{
    return a_controller ? node->quorum_port > 0 : !node->is_controller;
}

/* How its listeners are protected, as cluster.conf has it. What clients need is in DIR/secure. */
#define LOCAL_OPEN "no"
#define LOCAL_LOGINS "yes" /* TLS, logins by SCRAM, ACLs */
#define LOCAL_CERTIFICATES "certificates"

/* Who was asked last of a kind. */
struct local_asked {
    struct client *client;
    const char *servers;
};

struct local {
    struct cli *cli;
    const char *dir;   /* absolute, without links */
    struct slice conf; /* what an earlier start remembered; empty: there was none */
    int controllers;
    int brokers;
    int combined; /* the first of them are controllers, too */
    int port_base;
    int log_dirs;
    int racks;
    const char *secure; /* LOCAL_OPEN, … */
    bool has_console;
    bool is_tiered;
    const char *bin;          /* where the programs are */
    const char **overrides;   /* NULL ends them */
    struct local_node *nodes; /* controllers, then brokers */
    int count;
    struct local_asked asked[2]; /* brokers, controllers */
    bool asks_controllers;
};

/* ---- what it is (conf.c) ---- */

/* Options that all commands take. */
extern const struct args_option local_options[];

bool local_is_secure(const struct local *l, const char *how);

/* DIR/secure/NAME. */
const char *local_secret(const struct local *l, const char *name);

/* What was given, else remembered, else usual; ends the command where that makes no sense. */
void local_open(struct cli *cli, struct local *l);

/* Also says if the directory holds no cluster. The command goes on, and keeps its exit code. */
void local_open_existing(struct cli *cli, struct local *l);

/* The value of a line "key=value" that is remembered; NULL: none. */
const char *local_remembered(const struct local *l, const char *key);

/* Ends the command if the directory holds something else, or a cluster of another shape. */
void local_check_shape(struct local *l);

/* Writes cluster.conf, with the ids that a first start makes. */
void local_remember(struct local *l);

/* A controller is one of the first voters once: who comes with an empty disk later has forgotten
 * its votes and is another voter. */
bool local_was_formatted(const struct local *l, const struct local_node *node);
void local_mark_formatted(struct local *l, const struct local_node *node);

/* DIR/NODE and what is behind it: ".log". */
const char *local_path(const struct local *l, const struct local_node *node, const char *ending);

/* "127.0.0.1:PORT" of a node, as a broker or as a controller; of all that are it, with commas. */
const char *local_address(const struct local *l, const struct local_node *node, bool of_controller);
const char *local_addresses(const struct local *l, bool of_controllers);

/* Where its pages are, with --console (daemon/http/pages.h). */
const char *local_pages(const struct local *l, const struct local_node *node);

/* Writes a file that only its owner can read, as an override may be a secret (conf.c). */
void local_write_private(const struct local *l, const char *path, struct slice text);

/* Writes NODE.properties (properties.c). */
void local_write_properties(struct local *l, const struct local_node *node);

/* ---- processes (process.c) ---- */

/* The process of a node; 0: none. A pid file may be old, and its number another process's. */
pid_t local_pid(const struct local *l, const struct local_node *node);

/* The process in detail; false: it has gone. */
struct local_process {
    bool is_paused;
    int64_t cpu_ms;
    int64_t resident_bytes;
};

bool local_look(pid_t pid, struct local_process *out);

/* Runs a program of the cluster (argv[0] without its directory) with the node's log for what it
 * says; its pid, or 0 with errno. */
pid_t local_run(const struct local *l, const struct local_node *node, const char **argv);

/* Waits until none of these has files or ports any more; false: not within `seconds`. */
bool local_wait_gone(const pid_t *pids, int count, int seconds);

void local_pause(int ms);

/* Does anybody listen on this TCP port of the machine? */
bool local_is_listening(int port);

/* The last lines of a node's log, each behind `indent`. */
void local_put_log_end(const struct local *l, const struct local_node *node, int lines,
                       const char *indent, struct buf *out);

/* ---- what the cluster says of itself (states.c) ---- */

/* A word for each node, in their order; NULL: nobody says anything of it. Brokers are "unfenced" or
 * "fenced", controllers "leader", "follower" or, if they are no voters, "observer". Who is both and
 * unfenced gets the word of a controller, if these are asked after the brokers. */
void local_ask_brokers(struct local *l, const char **states);
void local_ask_controllers(struct local *l, const char **states);

/* ---- what commands share ---- */

void local_start(struct local *l);
void local_stop(struct local *l);

/* Sends the signal and waits only for those that it kills. Ends the command if nobody runs. */
void local_signal(struct local *l, int number);

/* The table of `status` for people. */
void local_put_status(struct local *l);

/* "broker-1 broker-2": those that the command is about. */
const char *local_chosen(const struct local *l);

#endif
