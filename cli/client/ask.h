/* Questions to a cluster, asked until there is a good answer.
 *
 *     const struct wire_…_response *answer =
 *         ask_cluster(cli, "clicks", CLIENT_CALL(ASK_ACTIVE, …, 7, &request));
 *
 * What another attempt may mend (no leader yet, a coordinator that loads) is asked again until the
 * time of --timeout is over. */
#ifndef CLI_CLIENT_ASK_H
#define CLI_CLIENT_ASK_H

#include "cli/client/client.h"

/* Who is asked, in place of a node. */
enum {
    /* Any broker, which forwards what is the controller's; the active controller, where controllers
     * are asked. */
    ASK_ACTIVE = -100,
    /* The coordinator of the group, or transactional id, that the question is about. */
    ASK_GROUP = -101,
    ASK_TRANSACTION = -102,
};

/* `about` is the one thing that the request is about ("clicks"): the first error in the answer is
 * that of the call. NULL: it is about none, or many, whose errors are theirs. Errors: of
 * client_call(), or the answer's, with the server's sentence in cli->message; `*answer` is NULL if
 * there is none. Who answered is cli->node. The error of a change is that of client_outcome(). */
enum err ask_try(struct cli *cli, const char *about, const struct client_call *call,
                 const void **answer) MUST_USE;

/* The answer. If there is none that is good, the command ends with ask_fail(). */
const void *ask_cluster(struct cli *cli, const char *about, const struct client_call *call);

/* Complains about an error of the calls above, or of client_call(): with client_why() if a call
 * failed, else with what the server says. Kafka's tools have their own way to say it. */
void ask_complain(struct cli *cli, const char *about, enum err e);

/* The same, and that is the end of the command. */
noreturn void ask_fail(struct cli *cli, const char *about, enum err e);

/* ask_fail() if there is an error. */
void ask_need(struct cli *cli, const char *about, enum err e);

/* The same for a command that only reads, except that it goes on without the brokers that do not
 * respond. They are named as by client_name_silent(), and the exit code will be 1. */
void ask_need_most(struct cli *cli, const char *missing, enum err e);

/* ---- nodes ---- */

enum ask_nodes {
    ASK_BROKERS,            /* that serve */
    ASK_BROKERS_AND_FENCED, /* asks for version 2 (Kafka 4.0) */
    ASK_CONTROLLERS,
};

/* Who belongs to the cluster, as `node` says (CLIENT_ANY: whoever answers). Errors: of
 * client_call(), or the answer's. */
enum err ask_nodes(struct cli *cli, int32_t node, enum ask_nodes kind,
                   const struct wire_describe_cluster_response **out) MUST_USE;

/* The same with a single attempt. */
enum err ask_nodes_once(struct cli *cli, int32_t node, enum ask_nodes kind,
                        const struct wire_describe_cluster_response **out) MUST_USE;

/* Makes the nodes of an answer known to the client. */
void ask_learn(struct cli *cli, const struct wire_describe_cluster_response *response);

/* Asks one of the controllers which of them is active, and makes all of them known to the client.
 * `*out` is CLIENT_ANY if they do not know where they are: who is not active says so when asked.
 * Errors: those of ask_nodes(); NOT_CONTROLLER: nobody is known to be. */
enum err ask_active(struct cli *cli, int32_t *out) MUST_USE;

/* The broker that coordinates a group, which the client knows from then on. Errors: of
 * client_call(), or the answer's. */
enum err ask_coordinator(struct cli *cli, const char *group, int32_t *out) MUST_USE;

#endif
