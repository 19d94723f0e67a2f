/* The settings of a listener's logins by one mechanism: the value with listener and mechanism in
 * front counts before the one for all. */
#ifndef DAEMON_LOGIN_SETTINGS_H
#define DAEMON_LOGIN_SETTINGS_H

#include "metadata/settings/settings.h"
#include "security/sasl/jaas.h"
#include "security/sasl/sasl.h"

struct login_place {
    const struct settings *settings;
    const char *listener;
    enum sasl_mechanism mechanism;
};

/* NULL: not set. Borrowed from the settings. */
const char *login_value(const struct login_place *at, const char *name);
bool login_is_set(const struct login_place *at, const char *name);
int64_t login_long(const struct login_place *at, const char *name);
bool login_bool(const struct login_place *at, const char *name);

/* Reads listener.name.<listener>.<mechanism>.sasl.jaas.config, which as in Kafka counts only with
 * both prefixes; else the JAAS file's section <listener>.KafkaServer, else KafkaServer.
 * Errors: ERR_CONFIG with a sentence in `why`. */
enum err login_jaas(const struct login_place *at, struct arena *arena, struct jaas_entry *out,
                    struct buf *why) MUST_USE;

/* Items between commas, trimmed, NULL at the end; NULL: none. */
char *const *login_list(struct arena *arena, const char *text);

#endif
