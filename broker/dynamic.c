/* Following dynamic settings; see dynamic.h. */
#include "broker/dynamic.h"

#include "broker/cleaner/cleaner.h"
#include "broker/clients/listening.h"
#include "broker/link/lifecycle.h"
#include "broker/replica/dirs.h"
#include "broker/replica/replicas.h"
#include "daemon/logins.h"
#include "daemon/providers.h"
#include "daemon/secure.h"

void broker_dynamic_set_rates(struct broker *broker)
{
    broker_throttle_set_rate(&broker->leader_throttle,
                             settings_long(broker->settings, "leader.replication.throttled.rate"));
    broker_throttle_set_rate(
        &broker->follower_throttle,
        settings_long(broker->settings, "follower.replication.throttled.rate"));
}

/* It decides what is acknowledged, and the metadata have it for the whole cluster: nobody should
 * think that the line in this broker's file counts. */
static void tell_min_isr(const struct broker *broker, const struct settings *before)
{
    static const char name[] = "min.insync.replicas";
    int32_t given = settings_int(broker->given, name);
    int32_t now = settings_int(broker->settings, name);
    if (settings_is_set(broker->given, name) && now != given &&
        (before == NULL || settings_int(before, name) != now)) {
        log_warn(broker->log, "broker", "the cluster's min.insync.replicas counts, not the file's",
                 "cluster=%" PRId32 " file=%" PRId32, now, given);
    }
}

static void resolve_placeholders(const struct broker *broker, const struct settings *before)
{
    struct buf why = {0};
    if (providers_resolve_dynamic(broker->dynamic, broker->given, before, &why) != ERR_NONE) {
        log_error(broker->log, "broker", "a dynamic setting keeps its previous value",
                  "reason=\"%.*s\"", SLICE_ARG(buf_slice(&why)));
    }
    buf_fini(&why);
}

void broker_dynamic_apply(struct broker *broker)
{
    struct settings *before = broker->dynamic;
    broker->dynamic = settings_in_effect(broker->given, broker->image, broker->id);
    resolve_placeholders(broker, before == NULL ? broker->given : before);
    broker->settings = broker->dynamic;
    tell_min_isr(broker, before);
    daemon_secure_renew(broker->secure, broker->settings);
    daemon_logins_renew(broker->logins, broker->settings);
    broker_dynamic_set_rates(broker);
    broker_replicas_configure(broker, SLICE_NULL);
    broker_cleaner_configure(broker);
    if (broker_dirs_cordon(broker)) {
        broker_lifecycle_heartbeat_now(broker->lifecycle);
    }
    if (broker_listening_update(broker)) {
        broker_lifecycle_register_again(broker->lifecycle);
    }
    settings_free(before);
}
