/* See trust.h. */
#include "store/segment/trust.h"

#include "store/fs/deferred.h"
#include "store/log/log_private.h"

/* Checking so few bytes costs about as much as asking whether they are cached, and much less than
 * a thread. */
enum { SMALL_BYTES = 32 << 10 };

void trust_note_verified(struct trust *trust, const struct store_span *span)
{
    if (span->verified_to == 0) {
        return;
    }
    if (span->position < trust->from || span->position > trust->to) {
        trust->from = trust->to = span->position;
    }
    trust->to = (uint32_t)max_size(trust->to, span->verified_to);
}

static bool is_in_memory(struct store_file *file, const struct store_span *span)
{
    const struct store_fs *fs = store_file_fs(file);
    struct store_deferred end = store_file_deferred(file, span->position, span->length);
    size_t len = span->length - end.bytes.len;
    store_block_unref(end.block);
    return len == 0 || (fs->ops->is_cached != NULL &&
                        fs->ops->is_cached(fs->state, store_file_fd(file), span->position, len));
}

static bool was_appended(const struct segment *seg, const struct store_span *span)
{
    return seg->size - span->position <= seg->trust.appended;
}

/* Where the trusted beginning of the span ends. */
static uint32_t trusted_end(const struct segment *seg, const struct store_span *span)
{
    const struct trust *trust = &seg->trust;
    if (was_appended(seg, span)) {
        return seg->size;
    }
    return span->position >= trust->from && span->position < trust->to ? trust->to : span->position;
}

static enum err verify_pinned(struct store_log *log, struct segment *seg, struct store_span *span)
{
    bool is_small = span->length <= SMALL_BYTES;
    /* A read that may not wait tells of a miss by itself. */
    bool has_missed = !(is_small && log->nowait) && !is_in_memory(seg->file, span);
    if (has_missed) {
        trust_note_miss(&seg->trust, span->position);
    }
    struct piece_scan piece = {.file = seg->file,
                               .file_end = seg->size,
                               .from = is_small ? span->position : trusted_end(seg, span),
                               .end = span->position + span->length,
                               .next_offset = span->base_offset,
                               .empties = &seg->empties,
                               .nowait = log->nowait};
    if (piece.from >= piece.end) {
        return ERR_NONE;
    }
    if (log->nowait && piece.end - piece.from > SMALL_BYTES) {
        log->lacks_only_check = !has_missed;
        return ERR_WOULD_BLOCK;
    }
    enum err e = piece_verify(&piece);
    if (e == ERR_WOULD_BLOCK) {
        trust_note_miss(&seg->trust, span->position);
    }
    TRY(e);
    span->length = piece.end - span->position;
    span->verified_to = piece.whole_end;
    return span->length > 0 ? ERR_NONE : ERR_CORRUPT;
}

enum err trust_verify(struct store_log *log, struct segment *seg, bool is_at_end,
                      struct store_span *span)
{
    if (is_at_end && was_appended(seg, span)) {
        return ERR_NONE;
    }
    TRY(store_file_pin_to_read(seg->file, log->nowait));
    enum err e = verify_pinned(log, seg, span);
    store_file_unpin(seg->file);
    return e;
}
