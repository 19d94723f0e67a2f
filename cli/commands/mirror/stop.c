/* craft mirror promote and failover. The cluster carries them out; a command that is run again only
 * waits and reports. */
#include "base/grow.h"
#include "base/search.h"
#include "base/text.h"
#include "cli/client/admin/groups.h"
#include "cli/commands/mirror/mirror.h"
#include "cli/frame/hints.h"

enum { MARGIN = 1000000 };

#define STOP_OPTIONS \
    ARGS_TEXT("keep-groups", "REGEX", \
              "groups that have consumed in both clusters, and go on as they are here"), \
        ARGS_TEXT("reset-groups", "REGEX", "such groups that get the source's offsets"), \
        MIRROR_WAIT, MIRROR_DRY_RUN

/* ---- groups on both sides ---- */

static bool is_chosen(struct cli *cli, const char *option, struct slice group)
{
    const char **at = cli_texts(cli, option);
    while (*at != NULL && !mirror_matches(cli, slice_str(*at), group)) {
        at++;
    }
    return *at != NULL;
}

static void choose_sides(struct cli *cli, const MIRROR_STATUS *status,
                         struct wire_alter_mirror_request *r)
{
    for (int32_t i = 0; i < status->contested_groups_count; i++) {
        struct slice id = status->contested_groups[i].group_id;
        bool keeps = is_chosen(cli, "keep-groups", id);
        if (keeps == is_chosen(cli, "reset-groups", id)) {
            cli_complain(cli,
                         "group %.*s has consumed mirrored topics here: name it in either "
                         "--keep-groups or --reset-groups",
                         SLICE_ARG(id));
        } else if (keeps) {
            r->kept_groups = GROW(&cli->arena, r->kept_groups, r->kept_groups_count);
            r->kept_groups[r->kept_groups_count++] = id;
        } else if (status->contested_groups[i].has_members) {
            cli_complain(cli, "group %.*s has members here: stop them first", SLICE_ARG(id));
        } else {
            r->reset_groups = GROW(&cli->arena, r->reset_groups, r->reset_groups_count);
            r->reset_groups[r->reset_groups_count++] = id;
        }
    }
}

/* ---- what else refuses a stop ---- */

/* Drops the skips of groups that keep their offsets here, and returns how many are left. A
 * promotion lets a group skip records only if it is to be reset. */
static int32_t check_skips(struct cli *cli, struct wire_mirror_skip *skips, int32_t listed,
                           struct wire_alter_mirror_request *r)
{
    int32_t count = 0;
    for (int32_t i = 0; i < listed; i++) {
        struct wire_mirror_skip skip = skips[i];
        if (slices_contain(r->kept_groups, (size_t)r->kept_groups_count, skip.group_id)) {
            continue;
        }
        skips[count++] = skip;
        if (!slices_contain(r->reset_groups, (size_t)r->reset_groups_count, skip.group_id)) {
            r->reset_groups = GROW(&cli->arena, r->reset_groups, r->reset_groups_count);
            r->reset_groups[r->reset_groups_count++] = skip.group_id;
        }
    }
    if (count > 0 && !r->accept_loss) {
        cli_complain(
            cli,
            "groups such as %.*s would skip records of %.*s that this cluster lacks: let them "
            "catch up at the source, or add --accept-loss",
            SLICE_ARG(skips[0].group_id), SLICE_ARG(skips[0].topic));
    }
    return count;
}

/* A failover resets a group to the log start where it knows no offset of the source's. */
static void check_resets(struct cli *cli, const MIRROR_STATUS *status,
                         const struct wire_alter_mirror_request *r)
{
    for (int32_t t = 0; t < status->topics_count; t++) {
        const struct wire_mirror_topic *topic = &status->topics[t];
        for (int32_t i = 0; i < topic->groups_count; i++) {
            if (slices_contain(r->reset_groups, (size_t)r->reset_groups_count, topic->groups[i])) {
                cli_say(
                    cli,
                    "group %.*s is reset to the log start of %.*s where the source's offsets are "
                    "not known%s",
                    SLICE_ARG(topic->groups[i]), SLICE_ARG(topic->name),
                    r->accept_loss ? "" : ": use --keep-groups, or add --accept-loss");
                cli->has_failed |= !r->accept_loss;
            }
        }
    }
}

/* A promotion that cannot end would leave both clusters read-only. A user that was removed while
 * the source was in charge would get its access back. */
static void check_promotion(struct cli *cli, const MIRROR_STATUS *status)
{
    for (int32_t i = 0; i < status->omitted_count; i++) {
        cli_complain(cli, "topic %.*s cannot be created or changed here: see craft mirror status",
                     SLICE_ARG(status->omitted[i].name));
    }
    for (int32_t i = 0; i < status->topics_count; i++) {
        if (status->topics[i].problem.len > 0) {
            cli_complain(cli,
                         "topic %.*s is not being copied up to its end: see craft mirror status",
                         SLICE_ARG(status->topics[i].name));
        }
    }
    for (int32_t i = 0; i < status->lone_users_count; i++) {
        struct slice user = text_behind(status->lone_users[i], "User:");
        cli_complain(cli,
                     "the source lacks the SCRAM user %.*s, which may use these topics here: add "
                     "it there, or run %s",
                     SLICE_ARG(user), hints_text(cli, HINT("user remove", .names = {user})));
    }
}

/* ---- the report ---- */

static void add_ends(struct mirror_report *report, const MIRROR_STATUS *status, int64_t margin)
{
    static const struct table_column columns[] = {{"TOPIC", "topic", TABLE_TEXT},
                                                  {"PARTITION", "partition", TABLE_NUMBER},
                                                  {"END", "endOffset", TABLE_NUMBER},
                                                  {"NEXT-WRITE", "firstLocalOffset", TABLE_NUMBER},
                                                  {"IN-CHECKPOINT", "inCheckpoint", TABLE_BOOL}};
    struct table table;
    table_init(&table, columns, ARRAY_LEN(columns));
    for (int32_t t = 0; t < status->topics_count; t++) {
        for (int32_t i = 0; i < status->topics[t].partitions_count; i++) {
            const struct wire_mirror_partition *p = &status->topics[t].partitions[i];
            int64_t next = p->high_watermark < 0
                               ? -1
                               : max_i64(p->high_watermark, p->source_end_offset) + margin;
            bool is_whole =
                status->topics[t].is_covered && p->failure == METADATA_MIRROR_NO_FAILURE;
            TABLE_ROW(&table, status->topics[t].name, i,
                      table_cell_known(p->end_offset >= 0 ? p->end_offset : p->high_watermark),
                      table_cell_known(p->end_offset >= 0 ? p->first_local_offset : next),
                      is_whole);
        }
    }
    mirror_report_table(report, "", "partitions", &table);
}

/* The offsets from `first` to `end`, without those that the last failover has left unused. */
static int64_t used_offsets(const struct wire_mirror_partition *p, int64_t first, int64_t end)
{
    int64_t gap_start = max_i64(first, max_i64(p->fork_offset, p->tail_end_offset));
    return max_i64(end - first - max_i64(min_i64(end, p->join_offset) - gap_start, 0), 0);
}

/* The offsets from before that time, by the status before the stop; -1: not known. */
static int64_t offsets_before(struct cli *cli, const struct wire_mirror_topic *topic,
                              int64_t time_ms)
{
    struct parts parts = {0};
    struct parts firsts = {0}; /* a log may begin with a gap */
    int64_t count = 0;
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        if (topic->partitions[i].high_watermark > topic->partitions[i].log_start_offset) {
            (void)parts_add(&parts, &cli->arena, topic->name, i);
            (void)parts_add(&firsts, &cli->arena, topic->name, i);
        }
    }
    if (parts.count > 0 && (cluster_refresh(cli, &topic->name, 1) != ERR_NONE ||
                            cluster_offsets(cli, &firsts, 0) != ERR_NONE ||
                            cluster_offsets(cli, &parts, time_ms) != ERR_NONE)) {
        return -1;
    }
    for (int32_t i = 0; i < parts.count; i++) {
        const struct wire_mirror_partition *p = &topic->partitions[parts.items[i].partition];
        int64_t offset = parts.items[i].offset < 0 ? INT64_MAX : parts.items[i].offset;
        if (parts.items[i].error != ERR_NONE || firsts.items[i].error != ERR_NONE) {
            return -1;
        }
        count += used_offsets(p, max_i64(firsts.items[i].offset, p->log_start_offset),
                              min_i64(offset, p->high_watermark));
    }
    return count;
}

static void add_retention(struct mirror_report *report, const MIRROR_STATUS *status)
{
    static const struct table_column columns[] = {
        {"TOPIC", "topic", TABLE_TEXT},
        {"RETENTION-MS", "retentionMs", TABLE_NUMBER},
        {"OLDER-OFFSETS", "olderOffsets", TABLE_NUMBER},
        {"RETENTION-BYTES", "retentionBytes", TABLE_NUMBER}};
    struct cli *cli = report->cli;
    struct table table;
    table_init(&table, columns, ARRAY_LEN(columns));
    for (int32_t t = 0; t < status->topics_count; t++) {
        const struct wire_mirror_topic *topic = &status->topics[t];
        int64_t ms = mirror_retention(cli, topic->name, "retention.ms");
        int64_t bytes = mirror_retention(cli, topic->name, "retention.bytes");
        int64_t older =
            ms >= 0 && ms < status->now_ms ? offsets_before(cli, topic, status->now_ms - ms) : 0;
        if (older != 0 || bytes >= 0) {
            TABLE_ROW(&table, topic->name, table_cell_known(ms), table_cell_known(older),
                      table_cell_known(bytes));
        }
    }
    mirror_report_table(report, "After the stop, retention deletes what is beyond these limits",
                        "retention", &table);
}

/* Reads where the groups really are, since the coordinator may have changed after the checks. */
static void add_resets(struct mirror_report *report, const struct wire_alter_mirror_request *r)
{
    static const struct table_column columns[] = {{"GROUP", "group", TABLE_TEXT},
                                                  {"TOPIC", "topic", TABLE_TEXT},
                                                  {"PARTITION", "partition", TABLE_NUMBER},
                                                  {"OFFSET", "offset", TABLE_NUMBER}};
    struct cli *cli = report->cli;
    struct table table;
    table_init(&table, columns, ARRAY_LEN(columns));
    client_restart_clock(cli);
    for (int32_t i = 0; i < r->reset_groups_count; i++) {
        struct group group = {0};
        enum err e = group_describe_any(cli, r->reset_groups[i], &group);
        e = e == ERR_NONE ? group_add_offsets(cli, &group) : e;
        if (e != ERR_NONE) {
            cli_say(cli, "check the offsets of group %.*s, which cannot be read: %s",
                    SLICE_ARG(r->reset_groups[i]), err_name(e));
        }
        for (int32_t k = 0; k < group.offset_count; k++) {
            const struct group_offset *o = &group.offsets[k];
            TABLE_ROW(&table, r->reset_groups[i], o->topic, o->partition,
                      table_cell_known(o->committed));
        }
    }
    mirror_report_table(report, "Where the groups that were reset go on", "resets", &table);
}

/* ---- both commands ---- */

static struct slice unstopped(struct cli *cli, const MIRROR_STATUS *status)
{
    const MIRROR_STATUS *before = cli->state;
    struct slice why =
        status->promotion_awaits.len > 0 ? status->promotion_awaits : status->held_back_by;
    if (status->state == METADATA_MIRROR_STOPPED) {
        return SLICE_NULL;
    }
    if (status->state < METADATA_MIRROR_PROMOTING && status->version > before->version + 1) {
        cli_fail(cli, "the promotion was given up: the mirror is %s",
                 metadata_mirror_state_name(status->state));
    }
    return why.len > 0
               ? why
               : slice_str(status->has_progress ? "the next step" : "the mirror's coordinator");
}

static const MIRROR_STATUS *await_stop(struct cli *cli, const MIRROR_STATUS *before,
                                       bool is_failover)
{
    cli->state = (void *)before;
    const MIRROR_STATUS *status = mirror_wait(cli, unstopped);
    if (status == NULL) {
        cli_fail(cli, "%s. Run this again to wait for it%s%s",
                 is_failover ? "the failover goes on; each partition that has stopped takes writes"
                             : "the promotion goes on",
                 is_failover ? "" : ", or give it up: ",
                 is_failover ? ""
                             : hints_text(cli, HINT("mirror resume",
                                                    .names = {slice_str(cli->args.words[0])})));
    }
    if (status->is_failover && !is_failover) {
        cli_complain(cli, "the mirror has failed over instead");
    }
    const MIRROR_STATUS *fresh =
        status->is_failover && !status->has_progress ? mirror_fresh_status(cli, false) : NULL;
    return fresh != NULL ? fresh : status;
}

static void stop(struct cli *cli, struct wire_alter_mirror_request *request)
{
    bool is_failover = request->action == WIRE_MIRROR_FAILOVER;
    request->validate_only = cli_has(cli, "dry-run");
    request->accept_loss = cli_has(cli, "accept-loss");
    const MIRROR_STATUS *before = mirror_fresh_status(cli, !is_failover);
    if (before == NULL && !(is_failover && request->accept_loss)) {
        cli_fail(cli, "timed out waiting for the mirror's coordinator, and nothing was changed%s",
                 is_failover ? "; --accept-loss goes on without a check of the groups" : "");
    }
    before = before != NULL ? before : mirror_status(cli, request->name);
    choose_sides(cli, before, request);
    if (is_failover) {
        check_resets(cli, before, request);
    }
    mirror_check_old_tails(cli, before);
    struct wire_mirror_skip *skips = is_failover ? before->skips : before->promotion_skips;
    int32_t skip_count = check_skips(
        cli, skips, is_failover ? before->skips_count : before->promotion_skips_count, request);
    if (!is_failover && before->state < METADATA_MIRROR_PROMOTING) {
        check_promotion(cli, before);
    }
    bool is_refused = !mirror_try(cli, request);
    const MIRROR_STATUS *status =
        request->validate_only || is_refused ? before : await_stop(cli, before, is_failover);
    struct mirror_report report = mirror_report_new(cli);
    mirror_report_head(&report, status);
    MIRROR_FIELD(&report, request->validate_only ? "dry run" : NULL, "dryRun",
                 request->validate_only);
    MIRROR_FIELD(&report, "would wait", "promotionAwaits",
                 is_failover ? SLICE_NULL : status->promotion_awaits);
    mirror_report_access(&report, status);
    MIRROR_FIELD(&report, "differs here", "differences",
                 mirror_texts(before->differences, before->differences_count));
    add_ends(&report, status, request->margin);
    mirror_report_skips(&report, skips, skip_count);
    mirror_report_tails(&report, mirror_tails(status));
    add_retention(&report, before);
    if (is_failover) {
        mirror_report_uncovered(&report, before);
    }
    if (is_failover && !request->validate_only && !is_refused) {
        add_resets(&report, request);
    }
    if (is_failover && (request->validate_only || !is_refused)) { /* it reads the logs */
        mirror_report_transactions(&report, status);
    }
    mirror_report_print(&report);
    if (is_refused) {
        cli_fail(cli, "nothing was changed");
    }
}

static void promote(struct cli *cli)
{
    struct wire_alter_mirror_request *request = mirror_request(cli, WIRE_MIRROR_PROMOTE);
    request->allow_active_groups = cli_has(cli, "allow-active-groups");
    stop(cli, request);
}

const struct cli_verb cli_mirror_promote = {
    .name = "mirror promote",
    .words = "NAME",
    .uses = CLI_USES_FORMAT | CLI_DESTROYS,
    .about = "Makes a mirror's topics writable here, once they have all of the source",
    .more = "Stop the source's producers and consumers first, and start them here afterwards.\n"
            "A craft source is frozen: its topics become read-only. No other source can be.",
    .examples = "craft mirror promote dr --dry-run {B}",
    .options =
        (const struct args_option[]){
            ARGS_FLAG("allow-active-groups",
                      "do not wait for the source's groups, which may then repeat work"),
            ARGS_FLAG("accept-loss", "also if groups then skip records that only the source has"),
            STOP_OPTIONS,
            {0}},
    .ask = promote,
};

static void fail_over(struct cli *cli)
{
    struct wire_alter_mirror_request *request = mirror_request(cli, WIRE_MIRROR_FAILOVER);
    request->margin = cli_number(cli, "margin", MARGIN);
    stop(cli, request);
}

const struct cli_verb cli_mirror_failover = {
    .name = "mirror failover",
    .words = "NAME",
    .uses = CLI_USES_FORMAT | CLI_DESTROYS,
    .about = "Makes a mirror's topics writable here at once, without the source",
    .more =
        "All from before the checkpoint is here, and groups go on from there. Later records may\n"
        "be missing, and later transactions torn; listing those needs READ on the topics.\n"
        "Nothing fences the source: keep clients away from it.",
    .examples = "craft mirror failover dr --dry-run {B}",
    .options =
        (const struct args_option[]){
            ARGS_NUMBER("margin", "N", 0, 1000000000,
                        "offsets left unused beyond the known lag; default: 1000000"),
            ARGS_FLAG("accept-loss", "also if a topic is failed, incomplete or missing, or a group "
                                     "skips\nrecords or loses its position"),
            STOP_OPTIONS,
            {0}},
    .ask = fail_over,
};
