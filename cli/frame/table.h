/* Rows and columns, printed for people, as JSON or as TSV.
 *
 *     static const struct table_column columns[] = {{"ID", "id", TABLE_NUMBER}, …};
 *     struct table t;
 *     table_init(&t, columns, ARRAY_LEN(columns));
 *     TABLE_ROW(&t, 7, "host", …);
 *     table_print(&t, format, &out);
 *     table_fini(&t);
 *
 * JSON is an array of objects; TSV has a first line with the names of JSON, and tabs, newlines and
 * backslashes inside of a cell as \t, \n and \\. Pure. */
#ifndef CLI_FRAME_TABLE_H
#define CLI_FRAME_TABLE_H

#include <jansson.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/uuid.h"

enum table_format { TABLE_FOR_PEOPLE, TABLE_JSON, TABLE_TSV };

/* "table", "json", "tsv". */
bool table_format_parse(const char *text, enum table_format *out);

enum table_kind {
    TABLE_TEXT,
    TABLE_NUMBER, /* to the right */
    TABLE_BOOL,
    TABLE_LIST, /* of numbers */
};

struct table_column {
    const char *title; /* for people */
    const char *name;  /* for programs */
    enum table_kind kind;
};

struct table {
    const struct table_column *columns;
    size_t column_count;
    struct arena arena;
    json_t **cells; /* row by row; each owned */
    size_t count;
    size_t capacity;
};

void table_init(struct table *t, const struct table_column *columns, size_t count);
void table_fini(struct table *t);

/* The columns in front of the row {0}. */
size_t table_width(const struct table_column *columns);

/* The next row, a value for each column, of its kind or null (asserted): slices and strings (null
 * ones are null), numbers, booleans, uuids, and cells that one of these functions made. */
#define TABLE_ROW(t, ...) \
    table_row(t, (json_t *[]){TABLE_CELLS(__VA_ARGS__)}, \
              sizeof((json_t *[]){TABLE_CELLS(__VA_ARGS__)}) / sizeof(json_t *))

void table_row(struct table *t, json_t *const *cells, size_t count);

json_t *table_cell_known(int64_t number); /* null if it is negative */
json_t *table_cell_list(const int32_t *items, int32_t count);
json_t *table_cell_filled(struct slice text); /* null if it is empty */

/* Takes all rows away. */
void table_clear(struct table *t);

/* Takes a column away. */
void table_drop(struct table *t, size_t column);

/* Orders the rows by their first column, then the second and so on. */
void table_sort(struct table *t);

/* Appends to `out`. All rows must be complete (asserted). */
void table_print(const struct table *t, enum table_format format, struct buf *out);

/* As Kafka's tools print tables: all to the left, `null` for what is null, and columns at least as
 * wide as their title with the blanks at its end. With tabs a tab stands behind each cell, else a
 * blank; but not behind the last column if its title has no blanks, which is not filled up. */
void table_print_plain(const struct table *t, bool with_tabs, const char *null, struct buf *out);

/* The rows as JSON; json_decref() it. */
json_t *table_json(const struct table *t);

/* The first row alone. */
json_t *table_json_row(const struct table *t);

/* Appends the text as in a cell: what would break a line or a terminal as an escape. */
void table_put_escaped(struct buf *out, struct slice text);

/* A JSON string of bytes that may be no UTF-8: what is not becomes U+FFFD. Null stays null. */
json_t *table_json_text(struct slice text);

/* The text of a JSON string, borrowed. */
struct slice table_text_of(const json_t *string);

/* Appends the JSON and a newline, and takes `json` over. */
void table_print_json(json_t *json, struct buf *out);

/* The same on one line. */
void table_put_json(json_t *json, struct buf *out);

/* ---- what TABLE_ROW is made of ---- */

json_t *table_cell_string(const char *text);
json_t *table_cell_bool(bool value);
json_t *table_cell_number(int64_t value);
json_t *table_cell_uuid(struct uuid id);
json_t *table_cell_same(json_t *cell);

#define TABLE_CELL(x) \
    _Generic((x), \
        struct slice: table_json_text, \
        char *: table_cell_string, \
        const char *: table_cell_string, \
        bool: table_cell_bool, \
        struct uuid: table_cell_uuid, \
        json_t *: table_cell_same, \
        default: table_cell_number)(x)

/* clang-format off */
#define TABLE_CELLS_1(x) TABLE_CELL(x)
#define TABLE_CELLS_2(x, ...) TABLE_CELL(x), TABLE_CELLS_1(__VA_ARGS__)
#define TABLE_CELLS_3(x, ...) TABLE_CELL(x), TABLE_CELLS_2(__VA_ARGS__)
#define TABLE_CELLS_4(x, ...) TABLE_CELL(x), TABLE_CELLS_3(__VA_ARGS__)
#define TABLE_CELLS_5(x, ...) TABLE_CELL(x), TABLE_CELLS_4(__VA_ARGS__)
#define TABLE_CELLS_6(x, ...) TABLE_CELL(x), TABLE_CELLS_5(__VA_ARGS__)
#define TABLE_CELLS_7(x, ...) TABLE_CELL(x), TABLE_CELLS_6(__VA_ARGS__)
#define TABLE_CELLS_8(x, ...) TABLE_CELL(x), TABLE_CELLS_7(__VA_ARGS__)
#define TABLE_CELLS_9(x, ...) TABLE_CELL(x), TABLE_CELLS_8(__VA_ARGS__)
#define TABLE_CELLS_10(x, ...) TABLE_CELL(x), TABLE_CELLS_9(__VA_ARGS__)
#define TABLE_CELLS_11(x, ...) TABLE_CELL(x), TABLE_CELLS_10(__VA_ARGS__)
#define TABLE_CELLS_12(x, ...) TABLE_CELL(x), TABLE_CELLS_11(__VA_ARGS__)
#define TABLE_PICK(_1, _2, _3, _4, _5, _6, _7, _8, _9, _10, _11, _12, cells, ...) cells
#define TABLE_CELLS(...) \
    TABLE_PICK(__VA_ARGS__, TABLE_CELLS_12, TABLE_CELLS_11, TABLE_CELLS_10, TABLE_CELLS_9, \
               TABLE_CELLS_8, TABLE_CELLS_7, TABLE_CELLS_6, TABLE_CELLS_5, TABLE_CELLS_4, \
               TABLE_CELLS_3, TABLE_CELLS_2, TABLE_CELLS_1, )(__VA_ARGS__)
/* clang-format on */

#endif
