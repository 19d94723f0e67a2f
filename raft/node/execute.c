/* Steps the core and obeys what comes of it: the one place that obeys the order of effects (struct
 * raft_update). What must be durable comes before what can be seen. */
#include "raft/node/private.h"
#include "raft/node/static_voters.h"

#include "base/mem.h"

void node_effect_free(struct node_effect *effect)
{
    list_remove(&effect->node);
    raft_update_fini(&effect->update);
    buf_fini(&effect->bytes);
    mem_free(effect);
}

/* The bytes of what is to be appended; control batches are made in `control`. */
static struct slice bytes_of(struct node *node, const struct node_effect *effect,
                             struct buf *control)
{
    const struct raft_append *append = &effect->update.append;
    switch (append->kind) {
    case RAFT_APPEND_NOTHING:
        return SLICE_NULL;
    case RAFT_APPEND_LEADER_CHANGE:
    case RAFT_APPEND_UPGRADE:
        node_control_build(node, append, control);
        break;
    case RAFT_APPEND_VOTERS:
    case RAFT_APPEND_CLIENT:
        return effect->given;
    case RAFT_APPEND_RECEIVED:
        /* The core may have taken less than came. */
        return node_whole_batches(effect->given, append->end_offset);
    }
    return buf_slice(control);
}

static bool append(struct node *node, const struct node_effect *effect)
{
    const struct raft_append *append = &effect->update.append;
    if (append->kind == RAFT_APPEND_NOTHING) {
        return true;
    }
    struct buf control = {0};
    struct slice bytes = bytes_of(node, effect, &control);
    bool done = node_log_append(node, bytes);
    if (done && append->kind == RAFT_APPEND_VOTERS) {
        node->change_record = (struct raft_position){append->base_offset, append->epoch};
    }
    if (done && append->kind != RAFT_APPEND_CLIENT) {
        node_voters_appended(node, bytes);
    }
    buf_fini(&control);
    if (done) {
        ASSERT(store_log_end_offset(node->log.store) == append->end_offset);
        if (node->options.is_controller) {
            node_disk_sync(node);
        }
    }
    return done;
}

/* The piece of a snapshot that came. */
static bool gather(struct node *node, const struct node_effect *effect)
{
    const struct raft_download *download = &effect->update.download;
    bool done = node_download_obey(node, download, effect->given);
    if (done && download->last) {
        node_disk_check(node);
    }
    return done;
}

/* What must be on the disk, or in the log, before anything of the effect can be seen; one thing
 * after the other. False: it is not yet. Whatever ends a wait goes on here. */
static bool is_written(struct node *node, struct node_effect *effect)
{
    const struct raft_update *update = &effect->update;
    if (net_timer_is_set(&node->again) || node->saving || node->snapshots.naming ||
        node->log.cutting) {
        return false;
    }
    if (update->save) {
        node_disk_save(node, &update->hard_state);
        return false;
    }
    bool truncates = (update->install || update->truncate) && !effect->cut;
    int64_t to = update->install ? update->installed.offset : update->truncate_to;
    if (truncates && !node_history_check_truncation(node, to)) {
        return false;
    }
    if (update->install && !effect->named) {
        node_disk_name(node);
        return false;
    }
    if (truncates) {
        node_disk_cut(node, to, update->install);
        return false;
    }
    effect->appended = effect->appended || append(node, effect);
    if (!effect->appended) {
        return false;
    }
    effect->gathered = effect->gathered || gather(node, effect);
    return effect->gathered;
}

/* The rest of it. */
static void obey(struct node *node, const struct node_effect *effect)
{
    const struct raft_update *update = &effect->update;
    for (int i = 0; i < update->message_count && !node->broken; i++) {
        node_send(node, &update->messages[i]);
    }
    for (int i = 0; i < update->answer_count && !node->broken; i++) {
        node_answer(node, &update->answers[i]);
    }
    if (update->trim && !node->broken) {
        node_log_trim(node, update->trim_to);
        node_snapshots_forget(node, update->trim_to);
    }
    for (int i = 0; i < update->read_count && !node->broken; i++) {
        node_read_answer(node, &update->reads[i]);
    }
    node->view = effect->view;
    node->shutdown_through |= update->shutdown_done;
    if (update->high_watermark_moved || update->changed || update->shutdown_done) {
        node_notify(node);
    }
}

/* Obeys the effects that need not wait for the disk; false: some have to. */
static bool execute(struct node *node)
{
    while (!node->broken && !list_empty(&node->effects)) {
        struct node_effect *effect = node_effect_first(node);
        ASSERT(!node->obeying);
        node->obeying = true;
        bool written = is_written(node, effect);
        if (written) {
            obey(node, effect);
        }
        node->obeying = false;
        if (!written) {
            return false;
        }
        node_effect_free(effect);
    }
    return list_empty(&node->effects);
}

/* ---- steps ---- */

static struct node_view view_of(const struct raft *raft)
{
    return (struct node_view){raft_role(raft), raft_leader(raft), raft_epoch(raft),
                              raft_high_watermark(raft)};
}

/* The effect has to wait, and the bytes are the caller's. */
static void keep_given(struct node_effect *effect)
{
    bool uses_bytes = effect->update.append.kind != RAFT_APPEND_NOTHING ||
                      effect->update.download.kind == RAFT_DOWNLOAD_WRITE;
    if (uses_bytes && effect->bytes.len == 0) {
        buf_put_slice(&effect->bytes, effect->given);
    }
    effect->given = buf_slice(&effect->bytes);
}

static void step_once(struct node *node, struct raft_event *event, struct slice given)
{
    event->now_ms = net_now_ms(node->options.loop);
    enum err e = raft_step(node->raft, event, &node->update);
    if (e != ERR_NONE) {
        node_break(node, e, node->update.why);
        return;
    }
    struct node_effect *effect = MEM_NEW(struct node_effect);
    node->verdict = node->update.error;
    node->verdict_why = node->update.why;
    effect->update = node->update;
    raft_update_init(&node->update);
    effect->view = view_of(node->raft);
    effect->given = given;
    if (effect->update.append.kind == RAFT_APPEND_VOTERS) {
        /* Now, as whoever wants the change may not wait until the log takes it. */
        node_control_build(node, &effect->update.append, &effect->bytes);
        effect->given = buf_slice(&effect->bytes);
    }
    list_add_tail(&node->effects, &effect->node);
    if (!execute(node)) {
        keep_given(LIST_ENTRY(node->effects.prev, struct node_effect, node));
    }
}

/* Something that happened inside and that the core has to hear. */
static bool next_inner_event(struct node *node, struct raft_event *event)
{
    if (node->failed_count > 0) {
        *event = node->failed[--node->failed_count];
        return true;
    }
    if (node->log.cutting) {
        return false;
    }
    /* An observer promises nothing to anybody, so it does not sync (KAFKA-17332). */
    int64_t end = store_log_end_offset(node->log.store);
    if (!node->options.is_controller && node->log.synced < end) {
        node->log.synced = end;
        *event = (struct raft_event){.type = RAFT_EVENT_FLUSHED, .u.flushed = {.offset = end}};
        return true;
    }
    return false;
}

void node_pump(struct node *node)
{
    execute(node);
    struct raft_event event;
    while (!node->broken && next_inner_event(node, &event)) {
        step_once(node, &event, SLICE_NULL);
    }
    if (node->broken) {
        return;
    }
    if (node->shutdown_done != NULL) {
        node_notify(node);
    }
    node_static_voters_maybe_warn(node);
    int64_t deadline_ms = raft_deadline(node->raft);
    if (deadline_ms == INT64_MAX) {
        net_timer_stop(&node->timer);
    } else {
        net_timer_set(&node->timer, max_i64(0, deadline_ms - net_now_ms(node->options.loop)));
    }
}

void node_step(struct node *node, struct raft_event *event, struct slice given)
{
    ASSERT(!node->obeying);
    if (node->broken || node->closed || !node->started) {
        return;
    }
    step_once(node, event, given);
    node_pump(node);
}
