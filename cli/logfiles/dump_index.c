/* Index files and producer snapshots; see dump.h. */
#include <stdio.h>

#include "base/text.h"
#include "cli/logfiles/dump.h"
#include "cli/logfiles/entries.h"

/* The offset in the file's name. */
static int64_t base_offset_of(const struct dump *dump)
{
    const char *slash = strrchr(dump->path, '/');
    struct slice name = slice_str(slash == NULL ? dump->path : slash + 1);
    struct slice digits;
    int64_t base;
    return text_item(&name, '.', &digits) && text_signed(digits, &base) ? base : 0;
}

/* Zeroes at the end are room for more entries. */
static size_t used_bytes(const struct buf *bytes, size_t entry)
{
    size_t used = bytes->len;
    while (used > 0 && bytes->data[used - 1] == 0) {
        used--;
    }
    return (used + entry - 1) / entry * entry;
}

static void check_pieces(struct dump *dump, const struct buf *bytes, size_t entry)
{
    if (bytes->len % entry != 0) {
        dump_error(dump, (int64_t)(bytes->len - bytes->len % entry),
                   "a piece of an entry: the file should have a multiple of %zu bytes", entry);
    }
}

void dump_offset_index(struct dump *dump)
{
    struct buf bytes = {0};
    int64_t base = base_offset_of(dump);
    int64_t last = -1;
    if (dump_read(dump, &bytes)) {
        check_pieces(dump, &bytes, ENTRY_OFFSET_BYTES);
        size_t used = min_size(used_bytes(&bytes, ENTRY_OFFSET_BYTES), bytes.len);
        for (size_t at = 0; at + ENTRY_OFFSET_BYTES <= used; at += ENTRY_OFFSET_BYTES) {
            int64_t offset = base + load_u32(bytes.data + at);
            dump_item(dump, "index",
                      json_pack("{s:o, s:o}", "offset", json_integer(offset), "position",
                                json_integer(load_u32(bytes.data + at + 4))));
            if (offset <= last) {
                dump_error(dump, (int64_t)at, "the offsets of the entries do not rise");
            }
            last = offset;
        }
    }
    buf_fini(&bytes);
}

void dump_time_index(struct dump *dump)
{
    struct buf bytes = {0};
    int64_t base = base_offset_of(dump);
    int64_t last = INT64_MIN;
    if (dump_read(dump, &bytes)) {
        check_pieces(dump, &bytes, ENTRY_TIME_BYTES);
        size_t used = min_size(used_bytes(&bytes, ENTRY_TIME_BYTES), bytes.len);
        for (size_t at = 0; at + ENTRY_TIME_BYTES <= used; at += ENTRY_TIME_BYTES) {
            int64_t timestamp = (int64_t)load_u64(bytes.data + at);
            dump_item(dump, "timeindex",
                      json_pack("{s:o, s:o}", "timestamp", json_integer(timestamp), "offset",
                                json_integer(base + load_u32(bytes.data + at + 8))));
            if (timestamp < last) {
                dump_error(dump, (int64_t)at, "the timestamps of the entries do not rise");
            }
            last = timestamp;
        }
    }
    buf_fini(&bytes);
}

void dump_txn_index(struct dump *dump)
{
    struct buf bytes = {0};
    if (dump_read(dump, &bytes)) {
        check_pieces(dump, &bytes, ENTRY_TXN_BYTES);
        for (size_t at = 0; at + ENTRY_TXN_BYTES <= bytes.len; at += ENTRY_TXN_BYTES) {
            struct reader r = reader_of(slice_of(bytes.data + at, ENTRY_TXN_BYTES));
            struct entry_txn txn;
            entry_read_txn(&r, &txn);
            dump_item(dump, "aborted",
                      json_pack("{s:i, s:o, s:o, s:o, s:o}", "version", txn.version, "producerId",
                                json_integer(txn.producer_id), "firstOffset",
                                json_integer(txn.first_offset), "lastOffset",
                                json_integer(txn.last_offset), "lastStableOffset",
                                json_integer(txn.last_stable_offset)));
        }
    }
    buf_fini(&bytes);
}

static void dump_producer(struct dump *dump, struct reader *r)
{
    struct entry_producer p;
    entry_read_producer(r, &p);
    dump_item(dump, "producer",
              json_pack("{s:o, s:i, s:i, s:o, s:i, s:o, s:i, s:o}", "producerId",
                        json_integer(p.id), "producerEpoch", p.epoch, "lastSequence",
                        p.last_sequence, "lastOffset", json_integer(p.last_offset), "offsetDelta",
                        p.offset_delta, "timestamp", json_integer(p.timestamp), "coordinatorEpoch",
                        p.coordinator_epoch, "currentTxnFirstOffset",
                        json_integer(p.current_txn_first_offset)));
}

void dump_producers(struct dump *dump)
{
    struct buf bytes = {0};
    if (dump_read(dump, &bytes)) {
        struct reader r;
        struct entry_producers head;
        entry_read_producers(buf_slice(&bytes), &r, &head);
        if (head.is_cut || !head.has_right_version) {
            dump_error(dump, 0, "this is not a producer snapshot of version 1");
        } else if (head.crc != head.crc_is) {
            dump_error(dump, 0, "the CRC is wrong: the bytes are damaged");
        } else if (!head.has_all) {
            dump_error(dump, 0, "it should have %" PRId32 " producers, but has %zu bytes of them",
                       head.count, reader_left(&r));
        } else {
            for (int32_t i = 0; i < head.count; i++) {
                dump_producer(dump, &r);
            }
        }
    }
    buf_fini(&bytes);
}
