/* Makes the report of a verification: the damage, and the best list that is left. */
#include "base/grow.h"
#include "remote/upkeep/private.h"

struct conclusion {
    struct remote_report *report;
    const struct verify_findings *findings;
    struct arena *arena;
    int64_t now_ms;
    struct remote_segment *spares; /* of the pointer's lineage */
    size_t spare_count;
    struct remote_segment *segments;
    struct remote_range *lost;
    struct remote_state *open_aborts;
};

/* Two logs that have the same epoch at an offset are the same up to there. Others were uploaded by
 * a leader that an unclean election has overruled. */
static bool is_of_lineage(const struct remote_report *report, const struct verify_spare *spare)
{
    int64_t end = spare->segment.end_offset;
    int32_t epoch = end == report->pointer.end_offset ? report->pointer.end_epoch : -1;
    if (epoch < 0) {
        epoch = remote_state_epoch_at(&report->last, end - 1);
    }
    return epoch < 0 || epoch == spare->last_epoch;
}

static bool fits_hint(const struct remote_manifest *hint, const struct remote_segment *spare)
{
    if (hint->segment_count == 0 || spare->end_offset <= hint->segments[0].base_offset ||
        spare->base_offset >= hint->segments[hint->segment_count - 1].end_offset) {
        return true;
    }
    const struct remote_segment *listed = remote_manifest_segment(hint, spare->base_offset);
    return listed != NULL && metadata_object_id_eq(listed->id, spare->id);
}

static void add_segment(struct conclusion *c, struct remote_segment segment)
{
    c->segments = GROW(c->arena, c->segments, c->report->count);
    c->segments[c->report->count++] = segment;
}

static struct remote_state aborts_at_end(const struct conclusion *c)
{
    const struct remote_state *open = NULL;
    if (c->segments != NULL) {
        open = map_get(&c->findings->open_aborts, MAP_KEY(c->segments[c->report->count - 1].id));
    }
    return open == NULL ? (struct remote_state){0} : *open;
}

static void add_lost(struct conclusion *c, struct remote_segment segment)
{
    size_t *count = &c->report->lost_count;
    if (*count == 0 || c->lost[*count - 1].to != segment.base_offset) {
        c->open_aborts = GROW(c->arena, c->open_aborts, *count);
        c->open_aborts[*count] = aborts_at_end(c);
        c->lost = GROW(c->arena, c->lost, *count);
        c->lost[(*count)++].from = max_i64(segment.base_offset, c->report->pointer.start_offset);
    }
    c->lost[*count - 1].to = segment.end_offset;
    add_segment(c, segment);
}

static void add_cover(struct conclusion *c, struct remote_range rest, struct remote_cover cover)
{
    for (size_t i = 0; i <= cover.count; i++) {
        int64_t next = i < cover.count ? cover.segments[i].base_offset : rest.to;
        if (rest.from < next) {
            add_lost(c, remote_placeholder((struct remote_range){rest.from, next}, c->now_ms));
        }
        if (i < cover.count) {
            add_segment(c, cover.segments[i]);
            rest.from = cover.segments[i].end_offset;
        }
    }
    c->report->is_new_list = true;
}

static bool is_boundary(const struct verify_findings *findings, int64_t offset)
{
    for (size_t i = 0; i < findings->entry_count; i++) {
        if (findings->entries[i]->segment.end_offset == offset) {
            return true;
        }
    }
    return false;
}

/* An object may be put back after a leader has uploaded its end again. It then replaces that too,
 * unless it may be the very one that was corrupt. */
static void widen(const struct conclusion *c, struct remote_hole *hole)
{
    for (size_t i = 0; !c->report->pointer.damage.corrupt && i < c->spare_count; i++) {
        const struct remote_segment *spare = &c->spares[i];
        bool begins = spare->base_offset == hole->range.from ||
                      (hole->is_log_start && spare->base_offset < hole->range.from);
        if (begins && spare->end_offset > hole->range.to &&
            is_boundary(c->findings, spare->end_offset)) {
            hole->range.to = spare->end_offset;
            return;
        }
    }
}

static void fill_hole(struct conclusion *c, const struct verify_entry *entry)
{
    const struct metadata_remote *pointer = &c->report->pointer;
    const struct remote_segment *listed = &entry->segment;
    struct remote_hole hole = {
        .range = {max_i64(listed->base_offset, pointer->start_offset), listed->end_offset},
        .bytes = entry->bytes,
        .is_log_start = listed->base_offset <= pointer->start_offset,
        .is_compacted = listed->base_offset < pointer->cleaned_offset};
    bool is_placeholder = entry->state != ENTRY_NO_LIST && remote_is_placeholder(listed);
    if (is_placeholder) {
        widen(c, &hole);
    }
    struct remote_cover cover = remote_cover(&hole, c->spares, c->spare_count, c->arena);
    if (entry->state == ENTRY_NO_LIST) {
        c->report->unproven |= !cover.is_exact && (hole.is_compacted || !cover.has_gaps);
        add_cover(c, hole.range, cover);
    } else if (cover.is_exact || (is_placeholder && cover.count > 0)) {
        c->report->unproven |= is_placeholder && hole.is_compacted;
        add_cover(c, hole.range, cover);
    } else {
        add_lost(c, *listed);
    }
}

static void add_entry(struct conclusion *c, const struct verify_entry *entry)
{
    struct remote_report *report = c->report;
    const struct remote_segment *segment = &entry->segment;
    int64_t reached = c->segments == NULL ? report->pointer.start_offset
                                          : c->segments[report->count - 1].end_offset;
    bool is_needless = segment->end_offset <= reached;
    if (entry->state == ENTRY_PRESENT) {
        if (!is_needless) {
            add_segment(c, *segment);
        }
        return;
    }
    if (!metadata_is_damaged(report->damage)) {
        report->damage.from = segment->base_offset;
    }
    report->damage.to = segment->end_offset;
    /* What was corrupt may not have been read this time. */
    report->damage.corrupt |= entry->state == ENTRY_CORRUPT || report->pointer.damage.corrupt;
    if (is_needless) {
        report->is_new_list = true;
    } else {
        fill_hole(c, entry);
    }
}

void verify_conclude(const struct verify_findings *findings, struct arena *arena,
                     struct remote_report *report)
{
    struct conclusion c = {
        .report = report, .findings = findings, .arena = arena, .now_ms = findings->now_ms};
    report->count = 0;
    report->lost_count = 0;
    if (!metadata_remote_has_records(&report->pointer)) {
        return;
    }
    for (size_t i = 0; i < findings->spare_count; i++) {
        const struct verify_spare *spare = &findings->spares[i];
        if (spare->segment.end_offset > 0 && is_of_lineage(report, spare) &&
            fits_hint(&findings->hint, &spare->segment)) {
            c.spares = GROW(arena, c.spares, c.spare_count);
            c.spares[c.spare_count++] = spare->segment;
        }
    }
    for (size_t i = 0; i < findings->entry_count; i++) {
        add_entry(&c, findings->entries[i]);
    }
    report->segments = c.segments;
    report->lost = c.lost;
    report->open_aborts = c.open_aborts;
}
