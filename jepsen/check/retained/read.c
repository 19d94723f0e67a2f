/* Builds the model from a history. */
#include "jepsen/check/array.h"
#include "jepsen/check/part.h"
#include "jepsen/check/retained/model.h"

enum { AT_START = -1, ANYWHERE = -2 }; /* positions before the first poll */

static const char *const inconsistent[] = {"inconsistent-offsets",
                                           "one offset held several values"};
static const char *const duplicate[] = {"duplicate", "one value appears at several offsets"};
static const char *const went_back[] = {
    "nonmonotonic-poll", "a consumer went back, and the partition had not been taken from it"};

void model_report(struct model *model, const struct model_log *log,
                  const struct model_record *record, const char *const type_and_meaning[2],
                  uint32_t line)
{
    struct finding *finding = report_find(model->report, type_and_meaning[0], type_and_meaning[1]);
    uint32_t op = record->acked_line != MODEL_NONE ? record->acked_line : record->polled_line;
    if (op != MODEL_NONE) {
        report_record(model->report, type_and_meaning[0], log->name, op);
    }
    if (finding == NULL) {
        return;
    }
    op_put_scalar(&finding->key, &model->edn.names, log->name);
    buf_printf(&finding->text, "key %.*s: ", SLICE_ARG(buf_slice(&finding->key)));
    op_put_scalar(&finding->text, &model->edn.names, record->value);
    buf_printf(&finding->text, " at offset %" PRId64, record->offset);
    const uint32_t lines[] = {record->sent_line, record->polled_line, line};
    for (size_t i = 0; i < ARRAY_LEN(lines); i++) {
        if (lines[i] != MODEL_NONE) {
            finding_add_op(finding, lines[i]);
        }
    }
}

/* The index that `name` has in `numbers`; a new name gets `*count`, which then grows. */
static uint32_t index_of(struct numbers *numbers, int64_t name, uint32_t *count, bool *is_new)
{
    uint32_t at = numbers_get(numbers, name);
    *is_new = at == NUMBERS_NONE;
    if (*is_new) {
        at = (*count)++;
        numbers_put(numbers, name, at);
    }
    return at;
}

static struct model_log *log_of(struct model *model, int64_t name)
{
    bool is_new;
    uint32_t at = index_of(&model->logs_by_name, name, &model->log_count, &is_new);
    if (is_new) {
        model->logs = array_room(model->logs, at, sizeof *model->logs);
        model->logs[at] = (struct model_log){.name = name, .polled_line = MODEL_NONE};
    }
    return &model->logs[at];
}

static struct model_process *process_of(struct model *model, int64_t number)
{
    bool is_new;
    uint32_t at = index_of(&model->processes_by_number, number, &model->process_count, &is_new);
    if (is_new) {
        model->processes = array_room(model->processes, at, sizeof *model->processes);
        model->processes[at] = (struct model_process){.first_ns = MODEL_NEVER};
    }
    return &model->processes[at];
}

static struct model_record *record_of(struct model_log *log, int64_t value)
{
    bool is_new;
    uint32_t at = index_of(&log->by_value, value, &log->record_count, &is_new);
    if (is_new) {
        log->records = array_room(log->records, at, sizeof *log->records);
        log->records[at] = (struct model_record){.value = value,
                                                 .offset = MODEL_NEVER,
                                                 .sent_line = MODEL_NONE,
                                                 .acked_line = MODEL_NONE,
                                                 .polled_line = MODEL_NONE,
                                                 .last_reader = MODEL_NONE};
    }
    return &log->records[at];
}

/* Where records are removed, consumers begin at the start of each log that they are assigned. */
static bool removes(const struct model *model)
{
    return model->options->deletes || model->options->compacts ||
           model->options->deletion_count > 0 || model->options->retention_count > 0;
}

static struct model_position *position_of(struct model *model, struct model_process *process,
                                          int64_t log)
{
    bool is_new;
    uint32_t at = index_of(&process->positions, log, &model->position_count, &is_new);
    if (is_new) {
        model->positions = array_room(model->positions, at, sizeof *model->positions);
        model->positions[at] =
            (struct model_position){process->is_last_reader || removes(model) ? AT_START : ANYWHERE,
                                    MODEL_NEVER, MODEL_NONE};
    }
    return &model->positions[at];
}

/* Where a value is stored twice, each copy is a record that has to stay. */
static struct model_record *copy_of(struct model_log *log, const struct model_record *first,
                                    int64_t offset)
{
    struct model_record copy = *first;
    copy.offset = offset;
    copy.polled_line = copy.last_reader = MODEL_NONE;
    log->records = array_room(log->records, log->record_count, sizeof *log->records);
    log->records[log->record_count] = copy;
    return &log->records[log->record_count++];
}

/* The value is in the log at this offset. Returns its record there; others may have moved. */
static struct model_record *commit(struct model *model, struct model_log *log,
                                   struct model_record *record, int64_t offset, uint32_t line)
{
    bool is_placed = record->committed && record->offset != MODEL_NEVER;
    record->committed = true;
    if (offset == PART_NO_OFFSET || (is_placed && record->offset == offset)) {
        return record;
    }
    uint32_t other = numbers_get(&log->by_offset, offset);
    if (other != NUMBERS_NONE && log->records[other].value == record->value) {
        return &log->records[other];
    }
    if (is_placed) {
        model_report(model, log, record, duplicate, line);
        record = copy_of(log, record, offset);
    }
    record->offset = offset;
    if (other != NUMBERS_NONE) {
        model_report(model, log, &log->records[other], inconsistent, line);
    }
    numbers_put(&log->by_offset, offset, (uint32_t)(record - log->records));
    return record;
}

/* Whether the operation may tell of a part of a log that a blackout has removed (X-ALL-LOSSY): it
 * ended after the last sync, and both its process and `since_ns` are from before the cut. */
static bool spans_blackout(struct model *model, const struct op *op, int64_t since_ns)
{
    int64_t since_ms = max_i64(since_ns, process_of(model, op->process)->first_ns) / NS_PER_MS;
    for (uint32_t i = 0; i < model->options->blackout_count; i++) {
        const struct blackout *blackout = &model->options->blackouts[i];
        if (since_ms < blackout->cut_ms && op->time / NS_PER_MS >= blackout->synced_ms) {
            return true;
        }
    }
    return false;
}

/* The operation does not prove that the record exists. A consumer that starts later does. */
static bool is_unsynced(struct model *model, const struct op *op, const struct model_record *record)
{
    return !record->committed && record->sent_line != MODEL_NONE &&
           spans_blackout(model, op, record->sent_ns);
}

static void take_send(struct model *model, const struct op *op, const struct part *part)
{
    struct model_log *log = log_of(model, part->key);
    struct model_record *record = record_of(log, part->value);
    bool has_offset = part->offset != PART_NO_OFFSET;
    record->sent_line = (uint32_t)op->index;
    record->sent_ns = process_of(model, op->process)->invoked_ns;
    record->failed = op->type == OP_FAIL;
    bool is_acked = op->type == OP_OK || (has_offset && model->options->no_transactions);
    if (is_unsynced(model, op, record)) {
        record->unsynced = record->unsynced || is_acked;
        /* Its transaction may end either way (X-LOST-COORDINATOR). */
        record->failed = record->failed && model->options->no_transactions;
    } else if (is_acked) {
        model->acks++;
        commit(model, log, record, part->offset, MODEL_NONE)->acked_line = (uint32_t)op->index;
    } else if (has_offset && !record->committed) {
        record->offset = part->offset;
    }
}

/* Whether the operation's :rebalance-log names the key; its numbers are all keys. */
static bool has_moved(const struct model *model, const struct op *op, int64_t key)
{
    uint32_t end = op->rebalance == 0 ? 0 : edn_after(&model->edn, op->rebalance);
    for (uint32_t at = op->rebalance; at < end; at++) {
        if (model->edn.tokens[at].kind == EDN_INT && model->edn.tokens[at].number == key) {
            return true;
        }
    }
    return false;
}

static void take_polled(struct model *model, const struct op *op, const struct part *part)
{
    struct model_process *process = process_of(model, op->process);
    struct model_log *log = log_of(model, part->key);
    uint32_t line = (uint32_t)op->index;
    struct model_record *record = record_of(log, part->value);
    if (is_unsynced(model, op, record)) {
        record->unsynced = true;
    } else {
        record = commit(model, log, record, part->offset, line);
    }
    record->polled_line = record->polled_line == MODEL_NONE ? line : record->polled_line;
    if (process->is_last_reader) {
        record->last_reader = (uint32_t)(process - model->processes);
    }
    /* A consumer that lives through a blackout may be beyond the end of a log. */
    if (part->offset == PART_NO_OFFSET || spans_blackout(model, op, 0)) {
        return;
    }
    bool is_first = log->polled_line != line;
    struct model_position *position = position_of(model, process, part->key);
    if (is_first && position->line == MODEL_NONE && part->offset <= position->offset) {
        position->offset = AT_START; /* its start offset was out of range (X-STALE-METADATA) */
    }
    int64_t previous = is_first ? position->offset : log->polled_offset;
    log->polled_line = line;
    log->polled_offset = part->offset;
    bool moved = has_moved(model, op, part->key);
    if (moved || (is_first && position->assigned_ns != MODEL_NEVER)) {
        log->resumes = array_room(log->resumes, log->resume_count, sizeof *log->resumes);
        log->resumes[log->resume_count++] = (struct model_resume){
            position->offset, part->offset, min_i64(position->assigned_ns, process->invoked_ns),
            op->time, line};
    } else if (part->offset <= previous) {
        model_report(model, log, record, went_back, line);
    } else if (previous != ANYWHERE && part->offset > previous + 1) {
        log->gaps = array_room(log->gaps, log->gap_count, sizeof *log->gaps);
        log->gaps[log->gap_count++] = (struct model_gap){previous, part->offset, op->time, line};
    }
    /* After an operation that did not succeed, a consumer seeks to the first record of it. */
    bool seeks = !moved && op->type != OP_OK;
    if (is_first || !seeks) {
        position->offset = seeks ? part->offset - 1 : part->offset;
        position->assigned_ns = moved ? position->assigned_ns : MODEL_NEVER;
        position->line = line;
    }
}

/* A key that comes or goes is continued at the committed offset (X-REBALANCE). If the operation has
 * records of it, the history does not say whether that has happened already. */
static void take_rebalance(struct model *model, const struct op *op)
{
    struct model_process *process = process_of(model, op->process);
    uint32_t end = op->rebalance == 0 ? 0 : edn_after(&model->edn, op->rebalance);
    for (uint32_t at = op->rebalance; at < end; at++) {
        if (model->edn.tokens[at].kind == EDN_INT) {
            struct model_position *position =
                position_of(model, process, model->edn.tokens[at].number);
            position->offset = position->line == op->index ? position->offset : ANYWHERE;
            position->assigned_ns = process->invoked_ns;
        }
    }
}

/* A member commits the offset behind the last record that an operation has polled of each key. */
static void take_commits(struct model *model, const struct op *op)
{
    const struct model_process *process = process_of(model, op->process);
    for (uint32_t i = 0; process->is_member && i < model->log_count; i++) {
        struct model_log *log = &model->logs[i];
        if (log->polled_line == op->index) {
            model_take_commit(model, log, op,
                              (struct model_commit){.offset = log->polled_offset + 1,
                                                    .process = op->process,
                                                    .invoked_ns = process->invoked_ns,
                                                    .ended_ns = op->time,
                                                    .has_moved = has_moved(model, op, log->name)});
        }
    }
}

static void take_starts(struct model *model, struct model_process *process, const struct op *op)
{
    const struct edn *edn = &model->edn;
    uint32_t end = op->starts == 0 ? 0 : edn_after(edn, op->starts);
    for (uint32_t at = op->starts + 1; at < end; at += 2) {
        int64_t key = op_scalar(edn, at);
        const struct edn_token *offset = &edn->tokens[at + 1];
        if (offset->kind != EDN_INT || offset->number < 0) {
            edn_refuse(edn, at + 1, "a start offset is an integer, 0 or more");
        }
        position_of(model, process, key)->offset = offset->number - 1;
    }
}

/* Keys that a consumer is assigned again keep their positions. */
static void take_assignment(struct model *model, const struct op *op)
{
    struct model_process *process = process_of(model, op->process);
    struct numbers kept = {0};
    uint32_t end = op->value == 0 || op->rewinds ? 0 : edn_after(&model->edn, op->value);
    for (uint32_t at = op->value + 1; at < end; at++) {
        int64_t key = op_scalar(&model->edn, at);
        if (numbers_get(&process->positions, key) != NUMBERS_NONE) {
            numbers_put(&kept, key, numbers_get(&process->positions, key));
        }
    }
    numbers_fini(&process->positions);
    process->positions = kept;
    take_starts(model, process, op);
    if (op->rewinds) {
        process->is_last_reader = true;
        process->rewound_ns = process->invoked_ns;
        model->last_read_ns = op->time;
    }
}

static void take_parts(struct model *model, const struct op *op)
{
    struct part part = part_first(&model->edn, op->value);
    bool polled = false;
    while (part_next(&model->edn, &part)) {
        (part.is_send ? take_send : take_polled)(model, op, &part);
        polled = polled || !part.is_send;
    }
    take_rebalance(model, op);
    struct model_process *process = process_of(model, op->process);
    process->is_member = process->is_member || op->rebalance != 0;
    take_commits(model, op);
    if (process->is_last_reader && polled) {
        process->polled_ns = op->time;
        model->last_read_ns = op->time;
    }
    model->polls += polled && op->type == OP_OK && !process->is_last_reader;
}

void model_read(struct model *model)
{
    struct op op = OP_BEFORE_FIRST;
    model->last_read_ns = -1;
    while (op_next(&model->edn, &op)) {
        if (op.type == OP_INVOKE) {
            struct model_process *process = process_of(model, op.process);
            process->invoked_ns = op.time;
            process->first_ns = min_i64(process->first_ns, op.time);
        }
        if (op.f == NAME_SEND || op.f == NAME_POLL || op.f == NAME_TXN) {
            take_parts(model, &op);
        } else if (op.f == NAME_ASSIGN && op.type == OP_OK) {
            take_assignment(model, &op);
        } else if (op.process == OP_NEMESIS) {
            model_take_fault(model, &op);
        }
    }
}

void model_fini(struct model *model)
{
    for (uint32_t i = 0; i < model->log_count; i++) {
        struct model_log *log = &model->logs[i];
        mem_free(log->records);
        mem_free(log->gaps);
        mem_free(log->commits);
        mem_free(log->resumes);
        numbers_fini(&log->by_value);
        numbers_fini(&log->by_offset);
    }
    for (uint32_t i = 0; i < model->process_count; i++) {
        numbers_fini(&model->processes[i].positions);
    }
    mem_free(model->logs);
    mem_free(model->processes);
    mem_free(model->positions);
    mem_free(model->stale);
    numbers_fini(&model->logs_by_name);
    numbers_fini(&model->processes_by_number);
}
