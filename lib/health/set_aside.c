/* Findings about files that brokers keep until an operator deletes them. They blame no node: the
 * broker that has saved the records is seldom the one that lost them. */
#include "health/private.h"
#include "proto/kafka/set_aside.h"

static const char *largest_of(const struct evaluation *e,
                              const struct wire_describe_broker_stats_response *stats, int8_t kind)
{
    for (int32_t i = 0; i < stats->set_aside_count; i++) {
        const struct wire_set_aside_file *file = &stats->set_aside[i];
        if (file->kind == kind) {
            return arena_printf(e->arena, "; the largest is %.*s, with %" PRId64 " bytes",
                                SLICE_ARG(file->path), file->bytes);
        }
    }
    return ""; /* the observer may not see its topic */
}

static void check_kind(const struct evaluation *e, const struct health_broker *broker,
                       const struct wire_set_aside_total *total)
{
    static const char *const texts[WIRE_ASIDE_KINDS] = {
        [WIRE_ASIDE_LOST] = "files with committed records that their partitions have lost",
        [WIRE_ASIDE_TRUNCATED] = "files with records that were truncated from their logs",
        [WIRE_ASIDE_STRAY] = "stray partition directories",
        [WIRE_ASIDE_SNAPSHOT] = "damaged metadata snapshots",
    };
    bool is_known = total->kind >= 0 && total->kind < WIRE_ASIDE_KINDS;
    struct health_finding *f =
        health_add(e->report, HEALTH_SET_ASIDE, health_node_name(e, broker->id),
                   "%s: %" PRId32 ", %" PRId64 " bytes in all%s",
                   is_known ? texts[total->kind] : "other files", total->count, total->bytes,
                   largest_of(e, broker->stats, total->kind));
    const char *id = health_number(e, broker->id);
    if (total->kind == WIRE_ASIDE_LOST) {
        health_fail(f, "records_lost", HEALTH_NOBODY,
                    "read them with craft log dump, and produce again what you need");
        health_advise(e->report, "then run",
                      HINT("set-aside accept-loss", .options = {"--broker", id, "--all"}));
        f->problem = "records_lost";
    } else {
        health_warn(
            f, "set_aside", HEALTH_NOBODY,
            "they may be the last copy of acknowledged records, which craft log dump reads");
        health_advise(e->report, "list them", HINT("set-aside list", .options = {"--broker", id}));
        health_advise(e->report, "delete them for good",
                      HINT("set-aside delete", .options = {"--broker", id, "--all"}));
        f->problem = "set_aside";
    }
}

void health_check_set_aside(const struct evaluation *e)
{
    for (size_t i = 0; i < e->facts->broker_count; i++) {
        const struct health_broker *broker = &e->facts->brokers[i];
        for (int32_t k = 0; broker->stats != NULL && k < broker->stats->set_aside_totals_count;
             k++) {
            if (broker->stats->set_aside_totals[k].count > 0) {
                check_kind(e, broker, &broker->stats->set_aside_totals[k]);
            }
        }
    }
}
