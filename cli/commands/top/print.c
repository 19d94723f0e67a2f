/* craft top: the tables of a look, with what happened since the one before. Pure. */
#include <math.h>
#include <stdlib.h>

#include "base/map.h"
#include "base/mem.h"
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

/* A broker, topic, group or client. */
struct line {
    const char *key;
    int64_t weight;
    const json_t *item;
    const json_t *old;             /* in the look before; may be NULL */
    int64_t ms;                    /* since that look */
    int64_t figures[TOP_IDLE + 1]; /* of a client, in place of those three */
};

/* What grows in a second; −1: that is not known yet. */
static int64_t rate(const struct line *line, const char *name)
{
    return figure(line->old, name) < 0 || figure(line->item, name) < 0 || line->ms <= 0
               ? -1
               : (number(line->item, name) - number(line->old, name)) * 1000 / line->ms;
}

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
    int64_t (*weigh)(const struct line *line);
    void (*add)(const struct line *line, struct table *table);
    enum table_format format;
};

static void put_lines(const struct sheet *sheet, struct line *lines, size_t count, int rows,
                      struct buf *out)
{
    if (count == 0) {
        return;
    }
    qsort(lines, count, sizeof *lines, by_weight);
    struct table table;
    table_init(&table, sheet->columns, table_width(sheet->columns));
    for (size_t i = 0; i < count && i < (size_t)rows; i++) {
        sheet->add(&lines[i], &table);
    }
    buf_put_str(out, out->len > 0 ? "\n" : "");
    table_print(&table, sheet->format, out);
    if (count > (size_t)rows) {
        buf_printf(out, "… and %zu more\n", count - (size_t)rows);
    }
    table_fini(&table);
}

static void put_sheet(const struct sheet *sheet, const json_t *before, const json_t *now, int rows,
                      struct buf *out)
{
    json_t *items = json_object_get(now, sheet->list);
    struct arena arena = {0};
    struct line *lines = ARENA_ARRAY(&arena, json_object_size(items), struct line);
    struct line *line = lines;
    const char *key;
    json_t *item;
    json_object_foreach(items, key, item)
    {
        *line = (struct line){.key = key,
                              .item = item,
                              .old = json_object_get(json_object_get(before, sheet->list), key),
                              .ms = number(now, "at_ms") - number(before, "at_ms")};
        line->weight = sheet->weigh(line);
        line++;
    }
    put_lines(sheet, lines, json_object_size(items), rows, out);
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

static int64_t weigh_broker(const struct line *line)
{
    return -strtoll(line->key, NULL, 10); /* by their numbers */
}

static void add_broker(const struct line *line, struct table *table)
{
    const json_t *item = line->item;
    TABLE_ROW(table, line->key, number(item, "fenced") != 0 ? "fenced" : "serves",
              number(item, "leaders"), number(item, "replicas"), bytes_cell(figure(item, "bytes")),
              bytes_cell(figure(item, "free")));
}

/* ---- topics ---- */

static const struct table_column topic_columns[] = {{"TOPIC", "topic", TABLE_TEXT},
                                                    {"PARTITIONS", "partitions", TABLE_NUMBER},
                                                    {"RECORDS/S", "rate", TABLE_NUMBER},
                                                    {"SIZE", "size", TABLE_TEXT},
                                                    {0}};

static int64_t weigh_topic(const struct line *line)
{
    return rate(line, "end");
}

static void add_topic(const struct line *line, struct table *table)
{
    TABLE_ROW(table, line->key, number(line->item, "partitions"),
              table_cell_known(rate(line, "end")), bytes_cell(figure(line->item, "bytes")));
}

/* ---- groups ---- */

static const struct table_column group_columns[] = {{"GROUP", "group", TABLE_TEXT},
                                                    {"MEMBERS", "members", TABLE_NUMBER},
                                                    {"LAG", "lag", TABLE_NUMBER},
                                                    {"COMMITS/S", "rate", TABLE_NUMBER},
                                                    {"NO COMMIT", "uncommitted", TABLE_NUMBER},
                                                    {0}};

static int64_t weigh_group(const struct line *line)
{
    return number(line->item, "lag");
}

static void add_group(const struct line *line, struct table *table)
{
    int64_t lag = number(line->item, "unknown") > 0 ? -1 : number(line->item, "lag");
    TABLE_ROW(table, line->key, number(line->item, "members"), table_cell_known(lag),
              table_cell_known(rate(line, "committed")), number(line->item, "uncommitted"));
}

/* ---- clients ---- */

enum { NAMES = 5, MILLI = 1000 };

/* As in top(1), the figures come first: a terminal cuts off the end of a long line. */
static const struct table_column client_columns[] = {
    {"CONNS", "connections", TABLE_NUMBER},
    {"NEW/S", "connectionsPerSecond", TABLE_NUMBER},
    {"REQ/S", "requestsPerSecond", TABLE_NUMBER},
    {"IN B/S", "bytesInPerSecond", TABLE_NUMBER},
    {"OUT B/S", "bytesOutPerSecond", TABLE_NUMBER},
    {"HANDLER US/S", "handlerUsPerSecond", TABLE_NUMBER},
    {"THROTTLED MS/S", "throttledMsPerSecond", TABLE_NUMBER},
    {"CLIENT", "clientId", TABLE_TEXT},
    {"PRINCIPAL", "principal", TABLE_TEXT},
    {"HOST", "host", TABLE_TEXT},
    {"LIBRARY", "library", TABLE_TEXT},
    {"VERSION", "version", TABLE_TEXT},
    {"PRODUCE", "produceVersion", TABLE_NUMBER},
    {"FETCH", "fetchVersion", TABLE_NUMBER},
    {"IDLE S", "idleSeconds", TABLE_NUMBER},
    {0}};

static int64_t at(const json_t *row, size_t index)
{
    return json_integer_value(json_array_get(row, index));
}

/* Adds one broker's row. The totals become rates, in thousandths. */
static void add_row(struct line *client, const json_t *old, const json_t *row, int64_t ms)
{
    client->figures[TOP_OPEN] += at(row, TOP_OPEN) * MILLI;
    for (size_t f = TOP_OPENED; f <= TOP_THROTTLED && ms > 0; f++) {
        client->figures[f] += max_i64(at(row, f) - at(old, f), 0) * 1000 * MILLI / ms;
    }
    for (size_t f = TOP_PRODUCE; f <= TOP_IDLE; f++) { /* the lowest that is not -1 */
        if ((uint64_t)at(row, f) < (uint64_t)client->figures[f]) {
            client->figures[f] = at(row, f);
        }
    }
}

/* Adds one broker's rows to `clients`, which has a struct line for each client's names. */
static void sum_clients(struct map *clients, const json_t *before, const json_t *now)
{
    int64_t ms = before == NULL ? 0 : number(now, "at_ms") - number(before, "at_ms");
    const char *key;
    json_t *row;
    json_object_foreach(json_object_get(now, "rows"), key, row)
    {
        struct line *client = map_get(clients, slice_str(key));
        if (client == NULL) {
            client = MEM_NEW(struct line);
            *client = (struct line){key, .figures = {[TOP_PRODUCE] = -1, -1, -1}};
            map_put(clients, slice_str(key), client);
        }
        add_row(client, json_object_get(json_object_get(before, "rows"), key), row, ms);
    }
}

/* A version outweighs a thousand clients that have the next one. */
static double amount(const struct line *client, size_t f)
{
    int64_t value = client->figures[f];
    return f < TOP_PRODUCE ? (double)value : value < 0 ? 0 : ldexp(1, -10 * (int)value);
}

/* A client's weight is its largest share of the first `figures`, so the clients that cause most of
 * any kind of load come first. */
static void weigh_clients(struct line *lines, size_t count, size_t figures)
{
    for (size_t f = 0; f < figures; f++) {
        double total = 0;
        for (size_t i = 0; i < count; i++) {
            total += amount(&lines[i], f);
        }
        for (size_t i = 0; i < count && total > 0; i++) {
            lines[i].weight =
                max_i64(lines[i].weight, (int64_t)(1e9 * amount(&lines[i], f) / total));
        }
    }
}

/* Rates are rounded up, so 0 means that nothing has happened. */
static void add_client(const struct line *line, struct table *table)
{
    json_t *names = json_loads(line->key, 0, NULL);
    json_t *cells[ARRAY_LEN(client_columns)];
    for (size_t i = 0; i < table->column_count; i++) {
        cells[i] = i < TOP_PRODUCE           ? json_integer((line->figures[i] + MILLI - 1) / MILLI)
                   : i < TOP_PRODUCE + NAMES ? json_incref(json_array_get(names, i - TOP_PRODUCE))
                                             : table_cell_known(line->figures[i - NAMES]);
    }
    table_row(table, cells, table->column_count);
    json_decref(names);
}

const char *top_print_clients(const json_t *before, const json_t *now, int rows,
                              enum table_format format, struct buf *out)
{
    struct map clients = {0};
    const char *broker;
    json_t *item;
    json_object_foreach(json_object_get(now, "clients"), broker, item)
    {
        sum_clients(&clients, json_object_get(json_object_get(before, "clients"), broker), item);
    }
    struct line *lines = mem_alloc((clients.count + 1) * sizeof *lines);
    for (size_t i = 0, next = 0; i < clients.count; i++) {
        lines[i] = *(struct line *)map_next(&clients, &next);
    }
    weigh_clients(lines, clients.count, rows == TOP_ALL ? TOP_IDLE : TOP_PRODUCE);
    put_lines(&(struct sheet){.columns = client_columns, .add = add_client, .format = format},
              lines, clients.count, rows, out);
    mem_free(lines);
    map_free_values(&clients);
    return json_string_value(json_object_get(figure(now, "unseen") < 0 ? before : now, "unseen"));
}

void top_print(const json_t *before, const json_t *now, int rows, struct buf *out)
{
    static const struct sheet sheets[] = {
        {"brokers", broker_columns, weigh_broker, add_broker, TABLE_FOR_PEOPLE},
        {"topics", topic_columns, weigh_topic, add_topic, TABLE_FOR_PEOPLE},
        {"groups", group_columns, weigh_group, add_group, TABLE_FOR_PEOPLE},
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
    const char *unseen = top_print_clients(before, now, rows, TABLE_FOR_PEOPLE, out);
    if (unseen != NULL) {
        buf_printf(out, "%s\n", unseen);
    }
}
