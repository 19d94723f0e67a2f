/* How a broker of Apache Kafka authenticates at ZooKeeper and reads the passwords there, from its
 * settings and its JAAS file. Errors: CONFIG, with a sentence in `why`. */
#ifndef MIGRATE_CREDENTIALS_H
#define MIGRATE_CREDENTIALS_H

#include "metadata/settings/settings.h"
#include "migrate/zookeeper.h"

/* `struct migrate_credentials c = {0};` … migrate_credentials_fini(&c), after the client is closed.
 */
struct migrate_credentials {
    struct migrate_zookeeper_options options;
    struct sasl_login *kerberos;
    struct arena arena;
};

/* From zookeeper.ssl.*. */
enum err migrate_credentials_read_tls(struct migrate_credentials *c,
                                      const struct settings *settings, struct buf *why) MUST_USE;

/* From the section Client. Both texts may be NULL. */
enum err migrate_credentials_read_sasl(struct migrate_credentials *c, const char *jvm_options,
                                       const char *jaas_path, struct buf *why) MUST_USE;

/* Both, with the address and the timeouts, for a node in a rolling migration. */
enum err migrate_credentials_of_node(struct migrate_credentials *c, const struct settings *settings,
                                     struct buf *why) MUST_USE;

void migrate_credentials_fini(struct migrate_credentials *c);

/* With password.encoder.secret or its predecessor. CONFIG, without a sentence: neither is set. */
enum err migrate_decrypt(const struct settings *settings, struct slice text, struct buf *out,
                         struct buf *why) MUST_USE;

#endif
