/* Reading the batches of a segment for compaction. */
#include "base/mem.h"
#include "store/cleaning/cleaning_private.h"
#include "proto/kafka/legacy.h"

enum { UNFOLDED_BYTES_MAX = 128 << 20 };

void clean_reader_init(struct clean_reader *reader, size_t buffer_bytes)
{
    *reader = (struct clean_reader){.room = max_size(buffer_bytes, WIRE_BATCH_HEADER)};
    reader->bytes = mem_alloc(reader->room);
}

enum err clean_reader_open(struct clean_reader *reader, struct store_file *take_file, int64_t base)
{
    uint64_t size = 0;
    reader->base = base;
    reader->next_offset = 0;
    reader->position = 0;
    reader->at = 0;
    reader->len = 0;
    enum err e = store_file_pin(take_file, STORE_OPEN_WRITE);
    if (e != ERR_NONE) {
        store_file_drop(take_file);
        return e;
    }
    reader->file = take_file;
    TRY(store_file_size(take_file, &size));
    reader->size = (uint32_t)min_size(size, INT32_MAX);
    return ERR_NONE;
}

void clean_reader_close(struct clean_reader *reader)
{
    if (reader->file != NULL) {
        store_file_unpin(reader->file);
        store_file_drop(reader->file);
        reader->file = NULL;
    }
}

void clean_reader_fini(struct clean_reader *reader)
{
    clean_reader_close(reader);
    mem_free(reader->bytes);
    buf_fini(&reader->made);
    reader->bytes = NULL;
    reader->room = 0;
}

/* Makes `need` bytes from the position on be there, and as many more as have room. */
static enum err fill(struct clean_reader *reader, size_t need)
{
    if (reader->len - reader->at >= need) {
        return ERR_NONE;
    }
    if (need > reader->size - reader->position) {
        return ERR_CORRUPT;
    }
    if (need > reader->room) {
        mem_free(reader->bytes);
        reader->bytes = mem_alloc(need);
        reader->room = need;
    }
    reader->at = 0;
    reader->len = min_size(reader->room, reader->size - reader->position);
    return store_file_pread(reader->file, store_room(reader->bytes, reader->len), reader->position);
}

static enum err parse(struct clean_reader *reader, struct slice bytes, struct wire_batch *batch)
{
    if (wire_is_legacy(bytes)) {
        /* A replica that began inside of a wrapper has all of it. No batch may begin below its
         * segment. */
        buf_reset(&reader->made);
        TRY(wire_legacy_convert(bytes, reader->base, UNFOLDED_BYTES_MAX, &reader->made));
        return wire_batch_parse(buf_slice(&reader->made), batch);
    }
    TRY(wire_batch_parse(bytes, batch));
    return wire_batch_check_crc(batch);
}

enum err clean_reader_next(struct clean_reader *reader, struct wire_batch *batch, bool *got)
{
    *got = reader->position < reader->size;
    if (!*got) {
        return ERR_NONE;
    }
    TRY(fill(reader, min_size(WIRE_BATCH_HEADER, reader->size - reader->position)));
    size_t size = reader->len - reader->at < WIRE_BATCH_PREFIX
                      ? 0
                      : wire_batch_size(slice_of(reader->bytes + reader->at, WIRE_BATCH_PREFIX));
    if (size == 0) {
        return ERR_CORRUPT;
    }
    TRY(fill(reader, size));
    TRY(parse(reader, slice_of(reader->bytes + reader->at, size), batch));
    if (batch->base_offset < reader->next_offset) {
        return ERR_CORRUPT;
    }
    reader->next_offset = wire_batch_last_offset(batch) + 1;
    reader->at += size;
    reader->position += (uint32_t)size;
    return ERR_NONE;
}
