/* craft top: the tables of a look, with what happened since the one before. Pure. */
#include <stdlib.h>

#include "cli/commands/top/top.h"

static int64_t number(const json_t *item, const char *name)
{
    return json_integer_value(json_object_get(item, name));
}

/* Returns -1 for a figure that is missing. */
static int64_t figure(const json_t *item, const char *name)
{
    return json_object_get(item, name) == NULL ? -1 : number(item, name);
}

/* What grows in a second; −1: that is not known yet. */
static int64_t rate(const json_t *before, const json_t *now, const char *list, const char *key,
                    const char *name)
{
    const json_t *old = json_object_get(json_object_get(before, list), key);
    const json_t *item = json_object_get(json_object_get(now, list), key);
    int64_t ms = number(now, "at_ms") - number(before, "at_ms");
    return figure(old, name) < 0 || figure(item, name) < 0 || ms <= 0
               ? -1
               : (number(item, name) - number(old, name)) * 1000 / ms;
}

static json_t *bytes_cell(int64_t bytes)
{
    static const char *const units[] = {"B", "KiB", "MiB", "GiB", "TiB", "PiB"};
    double value = (double)bytes;
    size_t unit = 0;
    while (value >= 1024 && unit + 1 < ARRAY_LEN(units)) {
        value /= 1024;
        unit++;
    }
    char text[40];
    snprintf(text, sizeof text, unit == 0 ? "%.0f %s" : "%.1f %s", value, units[unit]);
    return bytes < 0 ? json_null() : table_cell_string(text);
}

/* ---- rows, the busiest first ---- */

struct line {
    const char *key;
    int64_t weight;
};

static int by_weight(const void *a, const void *b)
{
    const struct line *x = a;
    const struct line *y = b;
    if (x->weight != y->weight) {
        return x->weight > y->weight ? -1 : 1;
    }
    return strcmp(x->key, y->key);
}

struct sheet {
    const char *list;
    const struct table_column *columns;
    int64_t (*weigh)(const json_t *before, const json_t *now, const char *key);
    void (*add)(const json_t *before, const json_t *now, const char *key, struct table *table);
};

static void put_sheet(const struct sheet *sheet, const json_t *before, const json_t *now, int rows,
                      struct buf *out)
{
    json_t *items = json_object_get(now, sheet->list);
    size_t count = json_object_size(items);
    if (count == 0) {
        return;
    }
    struct arena arena = {0};
    struct line *lines = ARENA_ARRAY(&arena, count, struct line);
    size_t at = 0;
    const char *key;
    json_t *item;
    json_object_foreach(items, key, item)
    {
        lines[at++] = (struct line){key, sheet->weigh(before, now, key)};
    }
    qsort(lines, count, sizeof *lines, by_weight);
    struct table table;
    table_init(&table, sheet->columns, table_width(sheet->columns));
    for (size_t i = 0; i < count && i < (size_t)rows; i++) {
        sheet->add(before, now, lines[i].key, &table);
    }
    buf_put_str(out, "\n");
    table_print(&table, TABLE_FOR_PEOPLE, out);
    if (count > (size_t)rows) {
        buf_printf(out, "… and %zu more\n", count - (size_t)rows);
    }
    table_fini(&table);
    arena_fini(&arena);
}

/* ---- brokers ---- */

static const struct table_column broker_columns[] = {{"BROKER", "broker", TABLE_TEXT},
                                                     {"STATE", "state", TABLE_TEXT},
                                                     {"LEADERS", "leaders", TABLE_NUMBER},
                                                     {"REPLICAS", "replicas", TABLE_NUMBER},
                                                     {"SIZE", "size", TABLE_TEXT},
                                                     {"FREE", "free", TABLE_TEXT},
                                                     {0}};

static int64_t weigh_broker(const json_t *before, const json_t *now, const char *key)
{
    (void)before;
    (void)now;
    return -strtoll(key, NULL, 10); /* by their numbers */
}

static void add_broker(const json_t *before, const json_t *now, const char *key,
                       struct table *table)
{
    (void)before;
    const json_t *item = json_object_get(json_object_get(now, "brokers"), key);
    TABLE_ROW(table, key, number(item, "fenced") != 0 ? "fenced" : "serves",
              number(item, "leaders"), number(item, "replicas"), bytes_cell(figure(item, "bytes")),
              bytes_cell(figure(item, "free")));
}

/* ---- topics ---- */

static const struct table_column topic_columns[] = {{"TOPIC", "topic", TABLE_TEXT},
                                                    {"PARTITIONS", "partitions", TABLE_NUMBER},
                                                    {"RECORDS/S", "rate", TABLE_NUMBER},
                                                    {"SIZE", "size", TABLE_TEXT},
                                                    {0}};

static int64_t weigh_topic(const json_t *before, const json_t *now, const char *key)
{
    return rate(before, now, "topics", key, "end");
}

static void add_topic(const json_t *before, const json_t *now, const char *key, struct table *table)
{
    const json_t *item = json_object_get(json_object_get(now, "topics"), key);
    TABLE_ROW(table, key, number(item, "partitions"),
              table_cell_known(rate(before, now, "topics", key, "end")),
              bytes_cell(figure(item, "bytes")));
}

/* ---- groups ---- */

static const struct table_column group_columns[] = {{"GROUP", "group", TABLE_TEXT},
                                                    {"MEMBERS", "members", TABLE_NUMBER},
                                                    {"LAG", "lag", TABLE_NUMBER},
                                                    {"COMMITS/S", "rate", TABLE_NUMBER},
                                                    {"NO COMMIT", "uncommitted", TABLE_NUMBER},
                                                    {0}};

static int64_t weigh_group(const json_t *before, const json_t *now, const char *key)
{
    (void)before;
    return number(json_object_get(json_object_get(now, "groups"), key), "lag");
}

static void add_group(const json_t *before, const json_t *now, const char *key, struct table *table)
{
    const json_t *item = json_object_get(json_object_get(now, "groups"), key);
    int64_t lag = number(item, "lag");
    bool is_unknown = number(item, "unknown") > 0 || (lag == 0 && number(item, "uncommitted") > 0);
    TABLE_ROW(table, key, number(item, "members"), table_cell_known(is_unknown ? -1 : lag),
              table_cell_known(rate(before, now, "groups", key, "committed")),
              number(item, "uncommitted"));
}

void top_print(const json_t *before, const json_t *now, int rows, struct buf *out)
{
    static const struct sheet sheets[] = {
        {"brokers", broker_columns, weigh_broker, add_broker},
        {"topics", topic_columns, weigh_topic, add_topic},
        {"groups", group_columns, weigh_group, add_group},
    };
    int64_t controller = number(now, "controller");
    if (controller < 0) {
        buf_put_str(out, "no active controller");
    } else {
        buf_printf(out, "controller %" PRId64, controller);
    }
    buf_printf(out,
               ", %zu topics, %" PRId64 " partitions without a leader, %" PRId64
               " replicas out of sync\n",
               json_object_size(json_object_get(now, "topics")), number(now, "unled"),
               number(now, "missing"));
    for (size_t i = 0; i < ARRAY_LEN(sheets); i++) {
        put_sheet(&sheets[i], before, now, rows, out);
    }
    if (number(now, "unlisted") != 0) {
        buf_put_str(out, "groups may be missing: not all brokers have listed theirs\n");
    } else if (number(now, "unread") > 0) {
        buf_printf(out, "%" PRId64 " groups are missing: their lag could not be read\n",
                   number(now, "unread"));
    }
}
