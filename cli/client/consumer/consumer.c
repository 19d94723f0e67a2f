/* From partitions to the standard output; see consumer.h. */
#include "cli/client/consumer/consumer.h"

#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "base/grow.h"
#include "cli/client/admin/groups.h"
#include "cli/client/consumer/outlet.h"
#include "cli/frame/progress.h"

enum {
    STEP_MS = 100,
    WRITE_MS = 50, /* the loop does not turn meanwhile */
    /* Compressed responses may expand without limit; what is beyond this is fetched again. */
    PENDING_BYTES_MAX = 64 << 20,
    LEAVE_MS = 5000,
    /* After a signal, the time for pending output, and for everything. */
    LAST_WRITE_MS = 1000,
    STOP_MS = LAST_WRITE_MS + LEAVE_MS + 1000,
    ANSWER_MS = 30000,
};

/* A topic that may get partitions. */
struct followed {
    struct slice topic;
    int32_t known;
    int32_t found; /* as the last answer has it */
};

struct consumer {
    struct consumer_options options;
    struct cli *cli;
    struct net_loop *loop;
    struct puller *puller;
    struct member *member; /* NULL: no group */
    struct share *share;   /* NULL: no share group */
    struct followed *followed;
    int32_t followed_count;
    int32_t turn;      /* of the brokers, each is asked in its turn */
    int64_t follow_ms; /* when it is due again */
    bool is_asking;
    struct outlet out;
    int64_t paused_ms; /* since when it waits for the output; 0: it does not */
    struct progress progress;
    int64_t count;
    int64_t bytes;
    int64_t last_ms;    /* when the last record was written */
    int64_t revoked_ms; /* when it began to join */
    int64_t joining_ms;
    bool is_revoking;  /* a rebalance waits for the end of a record */
    int64_t signal_ms; /* 0: no signal has come */
    struct net_timer stop_timer;
    bool is_ended;
    enum consumer_end end;
    const struct member_partition *given; /* to be begun with; NULL: nothing */
    int32_t given_count;
};

/* The first reason counts. */
static void end(struct consumer *c, enum consumer_end why)
{
    if (!c->is_ended) {
        c->is_ended = true;
        c->end = why;
    }
}

/* ---- output ---- */

/* A reader that left is found even when there is nothing to write. */
static bool is_output_closed(void)
{
    struct pollfd poll_fd = {.fd = STDOUT_FILENO};
    return poll(&poll_fd, 1, 0) > 0 && (poll_fd.revents & POLLERR) != 0;
}

/* False: the record cannot be printed. */
static bool print(struct consumer *c, const struct puller_record *record)
{
    c->count++;
    c->bytes += (int64_t)(record->record.key.len + record->record.value.len);
    c->last_ms = net_now_ms(c->loop);
    bool is_printed = c->options.print(c->options.arg, record, &c->out.text);
    outlet_mark(&c->out, record);
    if (!is_printed && !c->options.rejects_unprintable) {
        end(c, CONSUMER_BAD);
    }
    return is_printed;
}

static bool wants_more(const struct consumer *c)
{
    return !c->is_ended && c->count < c->options.records_max;
}

static bool take_record(void *arg, const struct puller_record *record)
{
    struct consumer *c = arg;
    (void)print(c, record);
    return wants_more(c) && outlet_pending(&c->out) < PENDING_BYTES_MAX;
}

/* ---- the share group ---- */

static enum share_ack take_shared_record(void *arg, const struct puller_record *record)
{
    struct consumer *c = arg;
    if (!wants_more(c)) {
        return SHARE_ACK_NONE;
    }
    if (print(c, record)) {
        return c->options.ack;
    }
    return c->options.rejects_unprintable ? SHARE_ACK_REJECT : SHARE_ACK_NONE;
}

/* ---- the group ---- */

static bool may_revoke(void *arg)
{
    struct consumer *c = arg;
    c->is_revoking = true;
    return !outlet_is_torn(&c->out);
}

/* The records that are not written belong to the next owner of their partition. */
static void revoked(void *arg)
{
    struct consumer *c = arg;
    c->count -= outlet_drop(&c->out);
    puller_clear(c->puller);
    c->is_revoking = false;
    c->given = NULL;
    c->revoked_ms = net_now_ms(c->loop);
}

static int64_t position(void *arg, struct slice topic, int32_t partition)
{
    const struct consumer *c = arg;
    int64_t unwritten = outlet_unwritten(&c->out, topic, partition);
    return unwritten >= 0 ? unwritten : puller_position(c->puller, topic, partition);
}

static void assigned(void *arg, const struct member_partition *partitions, int32_t count)
{
    struct consumer *c = arg;
    c->given = partitions;
    c->given_count = count;
    c->joining_ms += net_now_ms(c->loop) - c->revoked_ms;
    c->revoked_ms = net_now_ms(c->loop);
}

static enum err begin_with(struct consumer *c, const struct part *part, int64_t committed)
{
    enum puller_reset reset = c->options.puller->reset;
    if (committed < 0 && (part->error != ERR_NONE || reset == PULLER_NONE)) {
        cli_complain(c->cli, "%.*s-%" PRId32 "%s%s", SLICE_ARG(part->topic), part->partition,
                     part->error != ERR_NONE ? ": " : " has no committed offset",
                     part->error != ERR_NONE ? err_text(part->error) : "");
        return part->error != ERR_NONE ? part->error : ERR_OFFSET_OUT_OF_RANGE;
    }
    puller_add(c->puller,
               &(struct puller_range){part->topic, part->partition,
                                      committed >= 0 ? committed : part->offset, INT64_MAX});
    return ERR_NONE;
}

static bool has_offset_in(const struct group *group, struct slice topic)
{
    for (int32_t i = 0; i < group->offset_count; i++) {
        if (group->offsets[i].committed >= 0 && slice_eq(group->offsets[i].topic, topic)) {
            return true;
        }
    }
    return false;
}

/* Begins with those of the given partitions that begin at `timestamp` if nothing is committed.
 * Asking for it also tells who leads them. */
static enum err begin_at(struct consumer *c, const struct group *group, int64_t timestamp)
{
    struct arena arena = {0};
    struct parts parts = {0};
    int64_t *committed = ARENA_ARRAY(&arena, (size_t)c->given_count + 1, int64_t);
    for (int32_t i = 0; i < c->given_count; i++) {
        const struct member_partition *given = &c->given[i];
        bool from_begin =
            c->options.puller->reset == PULLER_EARLIEST || has_offset_in(group, given->topic);
        if (from_begin == (timestamp == CLUSTER_EARLIEST)) {
            committed[parts.count] = given->committed;
            parts_add(&parts, &arena, given->topic, given->partition);
        }
    }
    enum err e = parts.count > 0 ? cluster_offsets(c->cli, &parts, timestamp) : ERR_NONE;
    for (int32_t i = 0; i < parts.count && e == ERR_NONE; i++) {
        e = begin_with(c, &parts.items[i], committed[i]);
    }
    if (e != ERR_NONE && client_why(c->cli)[0] != '\0') {
        cli_complain(c->cli, "%s", client_why(c->cli));
    }
    arena_fini(&arena);
    return e;
}

static enum err begin_given(struct consumer *c)
{
    /* The group's other offsets in a topic may be in partitions of other members. */
    struct group group = {.name = c->options.member->group, .type = "classic"};
    bool lacks_offset = false;
    for (int32_t i = 0; i < c->given_count; i++) {
        lacks_offset = lacks_offset || c->given[i].committed < 0;
    }
    client_restart_clock(c->cli);
    bool needs_others = lacks_offset && c->options.puller->reset == PULLER_NEAREST;
    enum err e = needs_others ? group_add_offsets(c->cli, &group) : ERR_NONE;
    if (e != ERR_NONE) {
        ask_complain(c->cli, arena_str(&c->cli->arena, group.name), e);
    }
    e = e == ERR_NONE ? begin_at(c, &group, CLUSTER_EARLIEST) : e;
    e = e == ERR_NONE ? begin_at(c, &group, CLUSTER_LATEST) : e;
    c->given = NULL;
    return e;
}

static enum err step_group(struct consumer *c)
{
    TRY(member_step(c->member));
    return c->given != NULL ? begin_given(c) : ERR_NONE;
}

/* ---- new partitions ---- */

/* Unlike cluster_refresh(), nothing is kept of the answer: this goes on for days. */
static void counted(void *arg, enum err e, const void *answer, struct net_response *raw)
{
    (void)raw;
    struct consumer *c = arg;
    const struct wire_metadata_response *response = answer;
    c->is_asking = false;
    for (int32_t i = 0; e == ERR_NONE && i < response->topics_count; i++) {
        for (int32_t k = 0; k < c->followed_count; k++) {
            if (response->topics[i].error_code == 0 &&
                slice_eq(response->topics[i].name, c->followed[k].topic)) {
                c->followed[k].found = response->topics[i].partitions_count;
            }
        }
    }
}

static void ask_counts(struct consumer *c, const struct slice *names)
{
    const struct wire_metadata_response *metadata = c->cli->metadata;
    struct arena arena = {0};
    int32_t at = c->turn++ % (int32_t)max_i64(metadata->brokers_count, 1);
    struct net_call_args args = {.api = WIRE_API_METADATA,
                                 .version = CLUSTER_METADATA_VERSION,
                                 .request = cluster_question(names, c->followed_count, &arena),
                                 .timeout_ms = ANSWER_MS,
                                 .done = counted,
                                 .arg = c};
    c->follow_ms = client_now_ms(c->cli) + c->options.metadata_ms;
    if (metadata->brokers_count > 0) {
        c->is_asking = true;
        net_call(client_node_net(c->cli, metadata->brokers[at].node_id), &args);
    }
    arena_fini(&arena);
}

/* The partitions that topics got are read from their begin on. */
static void follow(struct consumer *c)
{
    struct arena arena = {0};
    struct slice *names = ARENA_ARRAY(&arena, (size_t)c->followed_count + 1, struct slice);
    bool has_grown = false;
    for (int32_t i = 0; i < c->followed_count; i++) {
        names[i] = c->followed[i].topic;
        has_grown = has_grown || c->followed[i].found > c->followed[i].known;
    }
    if (has_grown) {
        client_restart_clock(c->cli);
        has_grown = cluster_refresh(c->cli, names, c->followed_count) == ERR_NONE;
    }
    for (int32_t i = 0; has_grown && i < c->followed_count; i++) {
        struct followed *f = &c->followed[i];
        while (f->known < f->found) {
            puller_add(c->puller, &(struct puller_range){f->topic, f->known++, 0, INT64_MAX});
        }
    }
    if (!c->is_asking && c->followed_count > 0 && client_now_ms(c->cli) >= c->follow_ms) {
        ask_counts(c, names);
    }
    arena_fini(&arena);
}

/* ---- life ---- */

/* Ends a command that is still waiting for an unreachable cluster. */
static void stop_now(void *arg)
{
    struct consumer *c = arg;
    cli_end(c->cli, consumer_exit(c->end));
}

/* A signal overrides any other reason to end. The second one does not wait for anything. */
static void stop(struct consumer *c, enum consumer_end why, int signo)
{
    if (c->signal_ms != 0) {
        struct sigaction usual = {.sa_handler = SIG_DFL};
        sigaction(signo, &usual, NULL);
        raise(signo);
    }
    c->is_ended = true;
    c->end = why;
    c->signal_ms = net_now_ms(c->loop);
    net_timer_init(&c->stop_timer, c->loop, stop_now, c);
    net_timer_set(&c->stop_timer, STOP_MS);
}

static void interrupted(void *arg)
{
    stop(arg, CONSUMER_INTERRUPTED, SIGINT);
}

static void terminated(void *arg)
{
    stop(arg, CONSUMER_TERMINATED, SIGTERM);
}

struct consumer *consumer_new(const struct consumer_options *options)
{
    struct cli *cli = options->puller->cli;
    struct consumer *c = ARENA_NEW(&cli->arena, struct consumer);
    struct puller_options puller = *options->puller;
    puller.each = take_record;
    puller.arg = c;
    c->options = *options;
    c->cli = cli;
    c->loop = client_loop(cli);
    c->puller = puller_new(&puller);
    if (options->member != NULL) {
        struct member_options member = *options->member;
        member.assigned = assigned;
        member.may_revoke = may_revoke;
        member.revoked = revoked;
        member.position = position;
        member.arg = c;
        c->member = member_new(&member);
    }
    if (options->share != NULL) {
        struct share_options share = *options->share;
        share.records_max = options->records_max;
        share.each = take_shared_record;
        share.arg = c;
        c->share = share_new(&share);
    }
    net_signal(c->loop, SIGINT, interrupted, c);
    net_signal(c->loop, SIGTERM, terminated, c);
    return c;
}

void consumer_add(struct consumer *c, const struct puller_range *range)
{
    puller_add(c->puller, range);
}

void consumer_follow(struct consumer *c, struct slice topic, int32_t partition_count)
{
    c->followed = GROW(&c->cli->arena, c->followed, c->followed_count);
    c->followed[c->followed_count++] = (struct followed){topic, partition_count, partition_count};
    c->follow_ms = client_now_ms(c->cli) + c->options.metadata_ms;
}

void consumer_put(struct consumer *c, struct slice text)
{
    buf_put_slice(&c->out.text, text);
    outlet_mark(&c->out, NULL);
}

int64_t consumer_count(const struct consumer *c)
{
    return c->count;
}

int64_t consumer_joining_ms(const struct consumer *c)
{
    return c->joining_ms;
}

/* ---- reading ---- */

/* Looks for a reason to end, when all output is written. */
static void check_end(struct consumer *c)
{
    int64_t silence_ms = c->options.silence_ms;
    int64_t last_ms = max_i64(c->last_ms, c->share != NULL ? share_delayed_ms(c->share)
                                                           : puller_delayed_ms(c->puller));
    if (!wants_more(c) || (c->member == NULL && c->share == NULL && puller_is_done(c->puller))) {
        end(c, CONSUMER_DONE);
    } else if (silence_ms >= 0 && net_now_ms(c->loop) - last_ms >= silence_ms) {
        end(c, puller_complain_of_unread(c->puller) ? CONSUMER_FAILED : CONSUMER_SILENT);
    } else if (is_output_closed()) {
        end(c, CONSUMER_UNREAD);
    }
}

/* Takes a turn without pending output: asks for records, and waits for them. */
static void fetch(struct consumer *c)
{
    int64_t silence_ms = c->options.silence_ms;
    follow(c);
    enum err e = c->member != NULL ? step_group(c) : ERR_NONE;
    if (e == ERR_NONE && wants_more(c) && outlet_pending(&c->out) == 0) {
        e = c->share != NULL ? share_step(c->share) : puller_step(c->puller);
    }
    if (e != ERR_NONE) {
        end(c, CONSUMER_FAILED);
    }
    if (outlet_pending(&c->out) > 0) {
        return; /* blocking calls turn the loop too */
    }
    check_end(c);
    if (!c->is_ended) {
        net_loop_step(c->loop, silence_ms >= 0 ? min_i64(silence_ms, STEP_MS) : STEP_MS);
    }
}

/* Takes a turn with pending output: writes, and keeps the membership. No timeout runs meanwhile. */
static void write_out(struct consumer *c)
{
    c->paused_ms = c->paused_ms != 0 ? c->paused_ms : net_now_ms(c->loop);
    outlet_write(&c->out, WRITE_MS, c->is_revoking);
    if (outlet_pending(&c->out) > 0 && !c->out.has_failed) {
        bool may_step = !c->is_ended || c->end == CONSUMER_BAD;
        if (may_step && ((c->member != NULL && step_group(c) != ERR_NONE) ||
                         (c->share != NULL && share_hold(c->share) != ERR_NONE))) {
            end(c, CONSUMER_FAILED);
        }
    }
    c->is_revoking = c->is_revoking && !c->is_ended;
    net_loop_step(c->loop, c->is_revoking && !outlet_is_torn(&c->out) ? WRITE_MS : 0);
    c->last_ms = net_now_ms(c->loop);
    if (outlet_pending(&c->out) == 0) {
        if (wants_more(c)) {
            puller_resume(c->puller, c->last_ms - c->paused_ms);
        }
        c->paused_ms = 0;
    }
}

static bool is_running(const struct consumer *c)
{
    bool is_late = c->signal_ms != 0 && net_now_ms(c->loop) - c->signal_ms > LAST_WRITE_MS;
    return !c->out.has_failed && !is_late && (!c->is_ended || outlet_pending(&c->out) > 0);
}

enum consumer_end consumer_run(struct consumer *c)
{
    c->last_ms = c->revoked_ms = net_now_ms(c->loop);
    c->progress = (struct progress){.is_shown = c->options.shows_progress, .start_ms = c->last_ms};
    (void)fflush(stdout); /* what the command has printed comes first */
    while (is_running(c)) {
        (outlet_pending(&c->out) > 0 ? write_out : fetch)(c);
        progress_maybe_show(&c->progress, net_now_ms(c->loop), c->count, c->bytes);
    }
    if (c->out.has_failed) {
        end(c, CONSUMER_UNREAD);
        c->cli->has_failed = true;
    }
    /* Leaving takes three responses: the pending one, the last commit and the leave. */
    int64_t leave_ms = LEAVE_MS + (c->signal_ms == 0 ? 3 * client_slowest_ms(c->cli) : 0);
    if (c->member != NULL) {
        member_leave(c->member, leave_ms);
    }
    if (c->share != NULL && !share_close(c->share, outlet_pending(&c->out) == 0, leave_ms) &&
        consumer_exit(c->end) == CLI_OK) {
        c->end = CONSUMER_FAILED;
    }
    c->count -= outlet_drop(&c->out);
    progress_end(&c->progress, net_now_ms(c->loop), c->count, c->bytes);
    return c->end;
}

enum cli_exit consumer_exit(enum consumer_end why)
{
    switch (why) {
    case CONSUMER_DONE:
    case CONSUMER_SILENT:
        return CLI_OK;
    case CONSUMER_INTERRUPTED:
        return CLI_INTERRUPTED;
    case CONSUMER_TERMINATED:
        return CLI_TERMINATED;
    case CONSUMER_UNREAD:
    case CONSUMER_BAD:
    case CONSUMER_FAILED:
        break;
    }
    return CLI_FAILED;
}
