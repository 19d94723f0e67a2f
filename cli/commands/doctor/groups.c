/* Group lag and hanging transactions, as any Kafka client can find them; see groups.h. */
#include "cli/commands/doctor/groups.h"

#include "cli/client/admin/groups.h"
#include "cli/client/admin/txns.h"

enum {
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
    TRY(cluster_offsets(cli, &young, net_wall_ms(client_loop(cli)) - HEALTH_GROUP_LAG_MS));
    for (int32_t i = 0; i < young.count; i++) {
        const struct part *part = &young.items[i];
        bool none_is_young = part->offset < 0;
        TRY(part->error);
        out->long_ago = out->long_ago || none_is_young || part->offset > committed[i];
    }
    return ERR_NONE;
}

static const char *why_of(const struct cli *cli, enum err e)
{
    return client_why(cli)[0] == '\0' ? err_text(e) : client_why(cli);
}

void doctor_coordinator(struct doctor *d)
{
    static const char target[] = "__consumer_offsets";
    int32_t node;
    client_restart_clock(d->cli);
    enum err e = ask_coordinator(d->cli, "craft-doctor", &node);
    if (e == ERR_NONE) {
        health_add(&d->report, HEALTH_COORDINATOR, target, "broker %" PRId32 ", %s", node,
                   client_node_address(d->cli, node));
    } else {
        health_fail(health_add(&d->report, HEALTH_COORDINATOR, target, "%s", why_of(d->cli, e)),
                    HEALTH_NOBODY,
                    "consumer groups do not work: can __consumer_offsets be created with "
                    "offsets.topic.replication.factor, and has each of its partitions a leader?");
    }
}

static void add_group(struct doctor *d, struct slice name)
{
    struct group group;
    struct behind behind = {0};
    client_restart_clock(d->cli);
    enum err e = group_describe_any(d->cli, name, &group);
    e = e == ERR_NONE ? group_add_offsets(d->cli, &group) : e;
    e = e == ERR_NONE ? group_add_log_ends(d->cli, &group) : e;
    e = e == ERR_NONE && client_left_ms(d->cli) == 0 ? ERR_TIMED_OUT
                                                     : e; /* some ends are missing */
    e = e == ERR_NONE ? look(d->cli, &group, &behind) : e;
    if (e == ERR_NONE) {
        d->facts.groups[d->facts.group_count++] = (struct health_group){
            name, group.member_count, behind.records, behind.long_ago ? HEALTH_GROUP_LAG_MS : 0};
    } else if (e != ERR_GROUP_ID_NOT_FOUND) {
        health_add_unchecked(&d->report, HEALTH_GROUP, arena_str(&d->cli->arena, name),
                             why_of(d->cli, e));
    }
}

void doctor_groups(struct doctor *d)
{
    struct group_list list = {0};
    client_restart_clock(d->cli);
    enum err e = group_list(d->cli, &list);
    if (e != ERR_NONE) {
        health_add_unchecked(&d->report, HEALTH_GROUP, "all groups", why_of(d->cli, e));
    }
    d->facts.groups = ARENA_ARRAY(&d->cli->arena, GROUPS_MAX, struct health_group);
    int32_t done = 0;
    /* After one timeout the other groups would probably time out, too. */
    while (done < list.count && done < GROUPS_MAX && client_left_ms(d->cli) > 0) {
        add_group(d, list.items[done++].name);
    }
    if (done < list.count) {
        health_add_unchecked(
            &d->report, HEALTH_GROUP, "all groups",
            arena_printf(&d->cli->arena, "%" PRId32 " more were not checked", list.count - done));
    }
}

void doctor_transactions(struct doctor *d)
{
    struct hanging_query query = {
        .topic = SLICE_NULL, .partition = -1, .broker = -1, .older_than_ms = HANGING_MS};
    struct open_txns hanging = {0};
    if (d->facts.partition_count > PARTITIONS_MAX) {
        health_add_unchecked(
            &d->report, HEALTH_TRANSACTIONS, "all topics",
            arena_printf(
                &d->cli->arena,
                "%zu partitions are too many to check: see craft txn abort --hanging --dry-run",
                d->facts.partition_count));
        return;
    }
    client_restart_clock(d->cli);
    enum err e = txns_find_hanging(d->cli, &query, &hanging);
    if (e != ERR_NONE) {
        health_add_unchecked(&d->report, HEALTH_TRANSACTIONS, "all topics", why_of(d->cli, e));
        return;
    }
    d->facts.has_searched_transactions = true;
    d->facts.hanging_transactions = hanging.count;
}
