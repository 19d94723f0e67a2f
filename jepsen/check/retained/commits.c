/* The offsets that a group may have had when one of its members was assigned a partition. */
#include "jepsen/check/array.h"
#include "jepsen/check/retained/model.h"

/* A request that had no response makes its operation take at least this long. */
static const int64_t slow_ns = 1000000000;
/* After a fault, until a broker has reconnected and caught up with the metadata. */
static const int64_t catch_up_ns = 15000000000;

/* These can keep a running broker from the metadata. */
static const char *const isolating[] = {"partition", "loss", "delay",   "pause",
                                        "starve",    "disk", "unclean", "partial"};

static bool is_isolating(struct slice f, const char *prefix)
{
    size_t len = strlen(prefix);
    if (f.len < len || memcmp(f.data, prefix, len) != 0) {
        return false;
    }
    for (size_t i = 0; i < ARRAY_LEN(isolating); i++) {
        if (slice_eq_str(slice_of(f.data + len, f.len - len), isolating[i])) {
            return true;
        }
    }
    return false;
}

void model_take_fault(struct model *model, const struct op *op)
{
    struct slice f = names_text(&model->edn.names, op->f);
    if (slice_eq_str(f, "start-late") || slice_eq_str(f, "stop-late")) {
        model->late_until_ns = slice_eq_str(f, "start-late") ? MODEL_NEVER : op->time;
    } else if (is_isolating(f, "start-")) {
        if (model->stale_count == 0 || model->stale[model->stale_count - 1].to_ns < op->time) {
            model->stale = array_room(model->stale, model->stale_count, sizeof *model->stale);
            model->stale[model->stale_count++].from_ns = op->time;
        }
        model->stale[model->stale_count - 1].to_ns = MODEL_NEVER;
        model->isolating_faults++;
    } else if (is_isolating(f, "stop-") && model->isolating_faults > 0 &&
               --model->isolating_faults == 0) {
        model->stale[model->stale_count - 1].to_ns = op->time + catch_up_ns;
    }
}

static bool has_field(const struct edn *edn, enum name name)
{
    for (uint32_t at = 1; at < edn->token_count; at = edn_after(edn, at + 1)) {
        if (edn->tokens[at].kind == EDN_KEYWORD && edn->tokens[at].name == name) {
            return true;
        }
    }
    return false;
}

/* A poll whose commit failed is :ok with an :error. The offsets of an aborted transaction count
 * only if their request may have arrived in the next one (X-UNKNOWN), which transaction
 * protocol 2 excludes. */
void model_take_commit(const struct model *model, struct model_log *log, const struct op *op,
                       struct model_commit commit)
{
    bool is_slow = commit.ended_ns - commit.invoked_ns >= slow_ns;
    if (op->type == OP_FAIL && (!is_slow || has_field(&model->edn, NAME_PROTOCOL_2))) {
        return;
    }
    bool succeeded = op->type == OP_OK && !has_field(&model->edn, NAME_ERROR);
    commit.is_acked = succeeded && !commit.has_moved;
    /* After a reset the retry is quick. The late copy of a transaction's commit has no effect. */
    bool is_exposed = model->options->no_transactions && commit.invoked_ns < model->late_until_ns;
    commit.may_be_late = is_slow || !succeeded || is_exposed;
    log->commits = array_room(log->commits, log->commit_count, sizeof *log->commits);
    log->commits[log->commit_count++] = commit;
}

/* Since when the brokers that the consumer asked may have been out of date; MODEL_NEVER: not. */
static int64_t stale_since(const struct model *model, const struct model_resume *resume)
{
    if (model->options->unknown_faults) {
        return 0;
    }
    for (uint32_t i = 0; i < model->stale_count; i++) {
        const struct model_period *period = &model->stale[i];
        if (period->from_ns <= resume->time_ns && period->to_ns >= resume->assigned_ns) {
            return period->from_ns;
        }
    }
    return MODEL_NEVER;
}

/* Since when the broker that the consumer asked about the key may have had a successor without
 * knowing it; MODEL_NEVER: it had none. */
static int64_t deposed_since(const struct model *model, int64_t key,
                             const struct model_resume *resume)
{
    const struct check_options *options = model->options;
    int64_t since_ns = stale_since(model, resume);
    for (uint32_t i = 0; since_ns != MODEL_NEVER && i < options->one_leader_count; i++) {
        const struct one_leader *period = &options->one_leaders[i];
        if (period->key == key && period->from_ms * NS_PER_MS <= resume->assigned_ns) {
            int64_t to_ns = period->to_ms * NS_PER_MS;
            since_ns = to_ns >= resume->time_ns ? MODEL_NEVER : max_i64(since_ns, to_ns);
        }
    }
    return since_ns;
}

/* Was a later commit acknowledged before that time? X-LATE-COMMIT: it has to be of a later
 * generation if the earlier one may be late, and that of another member is. */
static bool is_replaced(const struct model_log *log, const struct model_commit *commit,
                        int64_t before_ns)
{
    for (uint32_t i = 0; i < log->commit_count; i++) {
        const struct model_commit *later = &log->commits[i];
        if (later->is_acked && later->invoked_ns >= commit->ended_ns &&
            later->ended_ns < before_ns && later != commit &&
            !(commit->may_be_late && (later->process == commit->process || commit->has_moved))) {
            return true;
        }
    }
    return false;
}

bool model_may_resume(const struct model *model, const struct model_log *log,
                      const struct model_resume *resume, int64_t above)
{
    /* X-OLD-COORDINATOR */
    int64_t known_ns = min_i64(resume->assigned_ns, deposed_since(model, ONE_LEADER_GROUP, resume));
    /* A consumer starts at the beginning if nothing is committed, or if a former leader reports the
     * offset as out of range (X-STALE-METADATA). */
    const struct model_commit none = {.ended_ns = INT64_MIN};
    if (above < 0 && (deposed_since(model, log->name, resume) != MODEL_NEVER ||
                      !is_replaced(log, &none, known_ns))) {
        return true;
    }
    for (uint32_t i = 0; i < log->commit_count; i++) {
        const struct model_commit *commit = &log->commits[i];
        if (commit->offset > above && commit->offset <= resume->to &&
            commit->invoked_ns <= resume->time_ns && !is_replaced(log, commit, known_ns)) {
            return true;
        }
    }
    return false;
}
