/* craft doctor: groups that are behind, and transactions that hold readers up. */
#include "cli/commands/doctor/subjects.h"
#include "cli/client/admin/groups.h"
#include "cli/client/admin/txns.h"

enum {
    BEHIND_MS = 5 * 60 * 1000, /* a record has waited for so long: the group is behind */
    HANGING_MS = 15 * 60 * 1000,
    /* Each of them takes questions of its own. */
    GROUPS_MAX = 500,
    PARTITIONS_MAX = 2000
};

/* What a group has not read: records, and whether some are old. */
struct behind {
    int64_t records;
    bool long_ago;
};

/* Partitions with records that are not committed, and the first offset that is young. */
static enum err look(struct cli *cli, const struct group *group, struct behind *out)
{
    struct parts young = {0};
    int64_t *committed = ARENA_ARRAY(&cli->arena, (size_t)group->offset_count + 1, int64_t);
    for (int32_t i = 0; i < group->offset_count; i++) {
        const struct group_offset *offset = &group->offsets[i];
        if (offset->lag > 0 && offset->log_end >= 0) {
            out->records += offset->lag;
            committed[young.count] = offset->committed;
            parts_add(&young, &cli->arena, offset->topic, offset->partition);
        }
    }
    if (young.count == 0) {
        return ERR_NONE;
    }
    TRY(cluster_offsets(cli, &young, net_wall_ms(client_loop(cli)) - BEHIND_MS));
    for (int32_t i = 0; i < young.count; i++) {
        const struct part *part = &young.items[i];
        bool none_is_young = part->offset < 0;
        out->long_ago = out->long_ago ||
                        (part->error == ERR_NONE && (none_is_young || part->offset > committed[i]));
    }
    return ERR_NONE;
}

static void judge(struct doctor *d, const struct group_listing *listing)
{
    struct arena *arena = &d->cli->arena;
    struct finding f = {.check = "group", .start_ms = doctor_begin(d)};
    struct group group;
    struct behind behind = {0};
    f.target = arena_str(arena, listing->name);
    enum err e = group_describe_any(d->cli, listing->name, &group);
    e = e == ERR_NONE ? group_add_offsets(d->cli, &group) : e;
    e = e == ERR_NONE ? group_add_log_ends(d->cli, &group) : e;
    e = e == ERR_NONE ? look(d->cli, &group, &behind) : e;
    if (e == ERR_GROUP_ID_NOT_FOUND) {
        return; /* it has gone */
    }
    if (e != ERR_NONE) {
        doctor_add_failure(d, &f, e);
        return;
    }
    f.text = arena_printf(arena, "%" PRId64 " records behind%s", behind.records,
                          behind.long_ago ? ", some for over 5 minutes" : "");
    if (behind.long_ago) {
        f.verdict = DOCTOR_DOUBTFUL;
        f.advice = group.member_count == 0
                       ? arena_printf(arena,
                                      "nobody reads for it: start its consumers; or, if it is not "
                                      "needed any more, craft group delete %s",
                                      f.target)
                       : arena_printf(arena,
                                      "its %" PRId32 " members do not keep up: add some, or see "
                                      "which stands still: craft group describe %s",
                                      group.member_count, f.target);
    }
    doctor_add(d, &f);
}

void doctor_groups(struct doctor *d)
{
    struct group_list list = {0};
    struct finding f = {.check = "group", .target = "all groups", .start_ms = doctor_begin(d)};
    enum err e = group_list(d->cli, &list);
    if (e != ERR_NONE) {
        doctor_add_failure(d, &f, e);
    }
    for (int32_t i = 0; i < list.count && i < GROUPS_MAX; i++) {
        judge(d, &list.items[i]);
    }
    if (list.count > GROUPS_MAX) {
        f.text = arena_printf(&d->cli->arena, "%" PRId32 " more were not looked at",
                              list.count - GROUPS_MAX);
        doctor_add(d, &f);
    }
}

void doctor_transactions(struct doctor *d)
{
    struct finding f = {
        .check = "transactions", .target = "all topics", .start_ms = doctor_begin(d)};
    struct hanging_query query = {
        .topic = SLICE_NULL, .partition = -1, .broker = -1, .older_than_ms = HANGING_MS};
    struct open_txns hanging = {0};
    int64_t partitions = cluster_health(d->cli).partitions;
    if (partitions > PARTITIONS_MAX) {
        f.text =
            arena_printf(&d->cli->arena,
                         "%" PRId64 " partitions are too many to ask each: see craft txn abort "
                         "--hanging --dry-run",
                         partitions);
        doctor_add(d, &f);
        return;
    }
    enum err e = txns_find_hanging(d->cli, &query, &hanging);
    if (e != ERR_NONE) {
        doctor_add_failure(d, &f, e);
        return;
    }
    f.text = arena_printf(&d->cli->arena, "%" PRId32 " hang", hanging.count);
    if (hanging.count > 0) {
        f.verdict = DOCTOR_BAD;
        f.advice = "they hold up all who read committed records: craft txn abort --hanging";
    }
    doctor_add(d, &f);
}
