/* The handlers of requests that need more than a decision of controller/decide: what api.c puts
 * into its table. */
#ifndef CONTROLLER_API_HANDLERS_H
#define CONTROLLER_API_HANDLERS_H

#include "controller/api/rpc.h"

/* serve.c */
void controller_serve_node(struct rpc *rpc); /* what the quorum itself answers */
void controller_serve_describe_quorum(struct rpc *rpc);
void controller_serve_api_versions(struct rpc *rpc);
void controller_serve_describe_configs(struct rpc *rpc);
void controller_serve_describe_quotas(struct rpc *rpc);
bool controller_standby_describes_configs(const struct rpc *rpc); /* its own */

/* features.c */
void controller_decide_unregister(struct rpc *rpc, const struct decide_input *in,
                                  struct decision *out);
void controller_decide_features(struct rpc *rpc, const struct decide_input *in,
                                struct decision *out);

/* users.c: users of SCRAM; and logins of those who have logged in, or need not. */
void controller_decide_users(struct rpc *rpc, const struct decide_input *in, struct decision *out);
void controller_serve_describe_users(struct rpc *rpc);
void controller_serve_sasl(struct rpc *rpc);

/* tokens.c: delegation tokens. */
void controller_decide_create_token(struct rpc *rpc, const struct decide_input *in,
                                    struct decision *out);
void controller_decide_renew_token(struct rpc *rpc, const struct decide_input *in,
                                   struct decision *out);
void controller_decide_expire_token(struct rpc *rpc, const struct decide_input *in,
                                    struct decision *out);

/* envelope.c */
void controller_serve_envelope(struct rpc *rpc);

/* voters.c */
void controller_serve_voters(struct rpc *rpc);

/* describe_cluster.c */
void controller_serve_describe_cluster(struct rpc *rpc);

/* acls.c: SECURITY_DISABLED without an authorizer. */
bool controller_acls_are_off(const struct rpc *rpc);
void controller_serve_describe_acls(struct rpc *rpc);
void controller_decide_create_acls(struct rpc *rpc, const struct decide_input *in,
                                   struct decision *out);
void controller_decide_delete_acls(struct rpc *rpc, const struct decide_input *in,
                                   struct decision *out);

/* configs.c: what comes before settings are altered, and what follows from it. */
void controller_before_alter_configs(struct rpc *rpc);

/* migrate.c */
void controller_before_migrate(struct rpc *rpc);
void controller_decide_migrate(struct rpc *rpc, const struct decide_input *in,
                               struct decision *out);

/* archives.c */
void controller_before_repair(struct rpc *rpc);
void controller_decide_repair(struct rpc *rpc, const struct decide_input *in, struct decision *out);
void controller_serve_describe_archives(struct rpc *rpc);
void controller_before_delete_topics(struct rpc *rpc);
void controller_before_restore(struct rpc *rpc);
void controller_decide_restore(struct rpc *rpc, const struct decide_input *in,
                               struct decision *out);
void controller_after_commit_remote(struct rpc *rpc, enum err e);

/* mirrors.c */
void controller_decide_alter_mirror(struct rpc *rpc, const struct decide_input *in,
                                    struct decision *out);
void controller_decide_commit_mirror(struct rpc *rpc, const struct decide_input *in,
                                     struct decision *out);

/* reserve_stop.c */
void controller_decide_reserve_stop(struct rpc *rpc, const struct decide_input *in,
                                    struct decision *out);

/* describe_brokers.c */
void controller_serve_describe_brokers(struct rpc *rpc);

/* describe_stats.c */
void controller_serve_describe_stats(struct rpc *rpc);

/* brokers.c: decisions that know the sessions of brokers, and what follows from them. */
void controller_decide_registration(struct rpc *rpc, const struct decide_input *in,
                                    struct decision *out);
void controller_after_registration(struct rpc *rpc, enum err e);
void controller_before_heartbeat(struct rpc *rpc);
void controller_decide_heartbeat(struct rpc *rpc, const struct decide_input *in,
                                 struct decision *out);
void controller_after_heartbeat(struct rpc *rpc, enum err e);
void controller_after_unregistration(struct rpc *rpc, enum err e);

#endif
