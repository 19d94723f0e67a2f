/* Reading batch headers one after the other, a page at a time where batches are small. */
#include "store/log/log_private.h"

/* Takes over a pin of the file. */
static void start(struct walk *walk, struct store_file *file, uint32_t position, uint32_t end,
                  bool nowait)
{
    walk->damaged = NULL;
    walk->trust = NULL;
    walk->nowait = nowait;
    walk->file = file;
    walk->position = position;
    walk->end = end;
    walk->chunk_at = 0;
    walk->chunk_len = 0;
    walk->want = WALK_CHUNK;
}

static enum err begin(struct walk *walk, struct store_file *file, uint32_t position, uint32_t end,
                      bool nowait)
{
    TRY(store_file_pin_to_read(file, nowait));
    start(walk, file, position, end, nowait);
    return ERR_NONE;
}

enum err walk_begin(struct walk *walk, struct store_file *file, uint32_t position, uint32_t end)
{
    return begin(walk, file, position, end, false);
}

void walk_pinned(struct walk *walk, struct store_file *file, uint32_t position, uint32_t end)
{
    store_file_pin_again(file);
    start(walk, file, position, end, false);
}

enum err walk_segment(struct walk *walk, struct store_log *log, struct segment *seg,
                      uint32_t position)
{
    log->missed = seg->base;
    TRY(begin(walk, seg->file, position, seg->size, log->nowait));
    walk->damaged = seg->damage_count > 0 ? seg : NULL;
    walk->trust = log->nowait || log->is_view ? &seg->trust : NULL;
    return ERR_NONE;
}

void walk_end(struct walk *walk)
{
    store_file_unpin(walk->file);
}

/* Makes the header at the position be in the chunk. */
static enum err fill(struct walk *walk)
{
    uint32_t need = (uint32_t)min_size(WIRE_BATCH_HEADER, walk->end - walk->position);
    if (walk->position >= walk->chunk_at &&
        walk->position + need <= walk->chunk_at + walk->chunk_len) {
        return ERR_NONE;
    }
    walk->chunk_at = walk->position;
    walk->chunk_len = (uint32_t)min_size(walk->want, walk->end - walk->position);
    struct store_room into = store_room(walk->chunk, walk->chunk_len);
    enum err e =
        store_file_read(walk->file, into, walk->chunk_at, walk->nowait || walk->trust != NULL);
    if (e != ERR_WOULD_BLOCK || walk->trust == NULL) {
        return e;
    }
    trust_note_miss(walk->trust, walk->chunk_at);
    return walk->nowait ? e : store_file_pread(walk->file, into, walk->chunk_at);
}

/* With `in_piece` the last batch may be incomplete, and is not returned. */
static enum err next(struct walk *walk, struct store_batch *batch, bool *got, bool in_piece)
{
    if (walk->damaged != NULL) {
        walk->end = segment_skip_damage(walk->damaged, &walk->position);
    }
    *got = walk->position < walk->end;
    if (!*got) {
        return ERR_NONE;
    }
    TRY(fill(walk));
    uint32_t in_chunk = walk->position - walk->chunk_at;
    struct slice head = slice_of(walk->chunk + in_chunk, walk->chunk_len - in_chunk);
    if (in_piece &&
        (head.len < WIRE_BATCH_PREFIX || wire_batch_size(head) > walk->end - walk->position)) {
        *got = false;
        return ERR_NONE;
    }
    TRY(store_batch_parse(head, batch));
    if (batch->size > walk->end - walk->position) {
        return ERR_CORRUPT;
    }
    batch->position = walk->position;
    batch->file = walk->file;
    walk->position += batch->size;
    walk->want = batch->size < WALK_CHUNK / 2 ? WALK_CHUNK : WIRE_BATCH_HEADER;
    return ERR_NONE;
}

enum err walk_next(struct walk *walk, struct store_batch *batch, bool *got)
{
    return next(walk, batch, got, false);
}

enum err store_read_scan(const struct store_read *read, bool nowait, store_batch_fn *each,
                         void *arg)
{
    struct walk walk;
    struct store_batch batch;
    bool goes_on = true;
    enum err e = ERR_NONE;
    if (read->file == NULL) {
        return ERR_NONE;
    }
    uint32_t position = (uint32_t)read->position;
    walk_pinned(&walk, read->file, position, position + read->length);
    walk.nowait = nowait;
    while (goes_on) {
        e = next(&walk, &batch, &goes_on, true);
        goes_on = e == ERR_NONE && goes_on && each(arg, &batch);
    }
    walk_end(&walk);
    return e;
}
