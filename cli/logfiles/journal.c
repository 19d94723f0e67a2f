/* The entries that a replay of a journal would write. */
#include "cli/logfiles/dump.h"
#include "store/journal/journal_reader.h"

static enum err dump_entry(void *arg, const struct journal_entry *entry, struct slice bytes)
{
    struct wire_batches batches = {.rest = bytes};
    struct wire_batch batch;
    int64_t first = -1;
    int64_t last = -1;
    bool got = false;
    while (wire_batch_next(&batches, &batch, &got) == ERR_NONE && got) {
        first = first < 0 ? batch.base_offset : first;
        last = wire_batch_last_offset(&batch);
    }
    dump_item(
        arg, "entry",
        json_pack("{s:o, s:o, s:o, s:o, s:o, s:o, s:o}", "partition", table_json_text(entry->name),
                  "topicId", entry->has_identity ? table_cell_uuid(entry->topic_id) : json_null(),
                  "segment", json_integer(entry->segment_base), "position",
                  json_integer(entry->position), "size", json_integer(entry->length), "baseOffset",
                  table_cell_known(first), "lastOffset", table_cell_known(last)));
    return ERR_NONE;
}

void dump_journal(struct dump *dump)
{
    struct journal_reader reader = {.fs = dump->fs, .path = dump->path};
    struct store_error why = {""};
    if (journal_reader_open(&reader, &why) != ERR_NONE ||
        journal_reader_each(&reader, dump_entry, dump, &why) != ERR_NONE) {
        dump_error(dump, 0, "%s", why.text);
    } else if (reader.damage[0] != '\0') {
        dump_error(dump, (int64_t)reader.damage_at, "the journal %s", reader.damage);
    }
    journal_reader_close(&reader);
}
