/* The facts about this controller; see health.h. */
#include "controller/health.h"

#include "controller/server_struct.h"
#include "health/probes.h"

/* A known leader is no evidence: after a lost pre-vote a voter follows the dead one again. */
static struct health_own_controller observe(const struct controller_server *s)
{
    struct node_glance quorum;
    node_glance(s->node, &quorum);
    int64_t timeout_ms = settings_int(s->options.settings, "controller.quorum.fetch.timeout.ms");
    return (struct health_own_controller){
        .has_full_disk = daemon_space_state(s->space).full,
        .has_live_leader = quorum.leader_id >= 0 && node_leader_silence_ms(s->node) < timeout_ms,
        .is_recovering = quorum.is_recovering,
        .is_joining = quorum.joins && !controller_is_voter(&s->registration),
        .knows_high_watermark = quorum.high_watermark >= 0};
}

const char *controller_health_unready(void *server)
{
    struct health_own_controller own = observe(server);
    return health_controller_unready(&own);
}

const char *controller_health_not_serving(void *server)
{
    struct health_own_controller own = observe(server);
    return health_controller_not_serving(&own);
}

/* Only the leader can describe the quorum. */
static void start_survey(void *arg, struct health_survey *survey)
{
    struct controller_server *s = arg;
    const struct node_voter *voters;
    int count = node_voters(s->node, &voters);
    health_survey_start(survey, SLICE_NULL);
    for (int i = 0; i < count; i++) {
        if (voters[i].id == s->leader_id && voters[i].host != NULL) {
            health_survey_add(survey, HEALTH_BOOTSTRAP, slice_str(voters[i].host), voters[i].port);
        }
    }
}

struct health_monitor *controller_health_monitor_new(struct controller_server *server)
{
    return health_monitor_new(&(struct health_monitor_options){.loop = server->options.loop,
                                                               .of_controllers = true,
                                                               .security = &server->security,
                                                               .start = start_survey,
                                                               .arg = server});
}
