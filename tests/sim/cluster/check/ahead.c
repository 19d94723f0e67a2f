/* The checks do not read the metadata log of a damaged disk (X-DAMAGE). What only such a node knows
 * to be committed, they learn when another node does; verdicts that depend on it wait until then.
 */
#include "base/grow.h"
#include "tests/sim/cluster/check/state.h"

bool check_is_ahead(const struct sim_checks *checks, const struct sim_machine *m)
{
    return m->unsound && checks->nodes[m->index].high_watermark > checks->log.end;
}

static int64_t committed_end(const struct sim_checks *checks)
{
    int64_t end = checks->log.end;
    for (int i = 0; i < checks->world->count; i++) {
        if (check_is_ahead(checks, &checks->world->machines[i])) {
            end = max_i64(end, checks->nodes[i].high_watermark);
        }
    }
    return end;
}

bool check_is_any_ahead(const struct sim_checks *checks)
{
    return committed_end(checks) > checks->log.end;
}

void check_defer(struct sim_checks *checks, struct check_deferred deferred)
{
    sim_tally(checks->world->report, "verdicts deferred", 1);
    deferred.until = committed_end(checks);
    checks->deferred = GROW(&checks->world->arena, checks->deferred, checks->deferred_count);
    checks->deferred[checks->deferred_count++] = deferred;
}

void check_judge_deferred(struct sim_checks *checks)
{
    for (int i = 0; i < checks->deferred_count; i++) {
        struct check_deferred *deferred = &checks->deferred[i];
        if (deferred->until <= checks->log.end) {
            deferred->until = INT64_MAX;
            deferred->judge(checks, deferred);
        }
    }
}
