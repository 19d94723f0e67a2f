/* How a command secures its connections: as the properties of Kafka's clients say it,
 * `security.protocol`, `ssl.…` and `sasl.…`, from the file of --command-config. */
#ifndef CLI_CLIENT_SECURE_H
#define CLI_CLIENT_SECURE_H

#include "cli/frame/cli.h"
#include "net/net.h"

struct settings_lines;

/* Where properties come from: get(arg, name) is a text or NULL. */
struct client_properties {
    const char *(*get)(void *arg, const char *name);
    void *arg;
};

/* The properties in the file that `option` names; {0} if it is not given. */
struct client_properties client_read_properties(struct cli *cli, const char *option);

/* Those in a file, which follows from `option`. */
struct client_properties client_properties_of(struct cli *cli, const char *option,
                                              const char *path);

/* Replaces the placeholders of config providers, or the command ends. The two above have done so.
 */
void client_resolve(struct cli *cli, struct settings_lines *lines);

/* NULL: plain. What cannot be done ends the command. For as long as the command runs. */
const struct net_security *client_secure(struct cli *cli,
                                         const struct client_properties *properties);

/* The same for a command's own cluster at `servers`, which may be NULL. With the file of a node, it
 * connects as that node does to the `controllers`, or else to other brokers; but plainly to the
 * port of one of the node's PLAINTEXT listeners. */
const struct net_security *client_secure_own(struct cli *cli,
                                             const struct client_properties *properties,
                                             const char *servers, bool controllers);

#endif
