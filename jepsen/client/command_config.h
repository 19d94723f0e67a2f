/* --command-config: the security settings of a Java client's properties file, for librdkafka.
 *
 * The file is read as `craft` reads it: config providers, JAAS, and stores in PEM, PKCS12 or JKS.
 * Its other settings (acks, timeouts, ids) are not used, because the checks depend on the test's.
 */
#ifndef JEPSEN_CLIENT_COMMAND_CONFIG_H
#define JEPSEN_CLIENT_COMMAND_CONFIG_H

#include <librdkafka/rdkafka.h>
#include <stdbool.h>

/* Call it once, before any thread starts. False, with a message on standard error: the file is
 * wrong, or asks for something that librdkafka cannot do. */
bool command_config_read(const char *path);

/* Sets what was read, if anything. */
void command_config_apply(rd_kafka_conf_t *conf);

/* The same for connections of net/; NULL: they are plain. */
const struct net_security *command_config_security(void);

#endif
