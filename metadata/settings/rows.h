/* The form of the tables of settings, private to the settings*.c files.
 *
 * ACTS(name, type, default, range, mode, fallback, doc)   this product acts upon it
 * ACTS_KEEPING(kept, …)                                   the same; values within `kept` stay in
 * effect LATER(name, type, default, range, mode, fallback, doc)  it will, but does not yet
 * KNOWN(name, type, default, range, mode, fallback)       Kafka knows it; accepted without effect
 * …_INTERNAL                                              the same, not shown unasked
 * DROPPED(name, type, default, fallback)                  a topic's that Kafka knew once
 *
 * Default: as Kafka writes it; NULL means null. Fallback: the setting whose value counts when this
 * one is not set; for a topic's or group's setting, that of the server. Between names in .hours,
 * .minutes and .ms the value is converted.
 *
 * Mode: READ_ONLY, PER_BROKER, CLUSTER_WIDE(class) or DYNAMIC(class). The class is one of
 * metadata/ways.h, and decides what a mirror, a restore or a rollback does with a stored value.
 *
 * Range, on top of what the type allows; NULL is everything:
 *     "1.."  "0..1"  "-1|1..9"   numbers: at least, between, several of them
 *     "a|b"   "~a|b"             words (each item of a list), in this case or in any
 *     "!"                        not empty
 *     "@voters"                  items id@host:port
 *     "@servers"                 items host:port
 *     "@throttled"               "*", or items partition:broker
 *     "@counts"                  items host:number
 *     "@ids"                     items that are node ids
 *     "@pattern"                 a regular expression
 *     "@ranges"                  items name=range: a topic's setting, and numbers or words as above
 *     "@reset"                   latest, earliest or by_duration:…
 *     "@topic"                   empty, or the name of a topic that is not internal */
#ifndef METADATA_SETTINGS_ROWS_H
#define METADATA_SETTINGS_ROWS_H

#include "metadata/settings/group.h"
#include "metadata/ways.h"

#define ROW_READ_ONLY .mode = SETTINGS_READ_ONLY
#define ROW_PER_BROKER .mode = SETTINGS_PER_BROKER, .way_class = METADATA_CLASS_PLACEMENT
#define ROW_CLUSTER_WIDE(of) .mode = SETTINGS_CLUSTER_WIDE, .way_class = METADATA_CLASS_##of
#define ROW_DYNAMIC(of) .mode = SETTINGS_DYNAMIC, .way_class = METADATA_CLASS_##of

#define SETTING_ROW(n, t, d, r, m, f, text, is_internal, acts) \
    { \
        .name = n, .type = SETTINGS_##t, .default_text = d, .range = r, ROW_##m, .fallback = f, \
        .doc = text, .internal = is_internal, .has_effect = acts \
    }
#define ACTS(n, t, d, r, m, f, doc) SETTING_ROW(n, t, d, r, m, f, doc, false, true)
#define ACTS_INTERNAL(n, t, d, r, m, f, doc) SETTING_ROW(n, t, d, r, m, f, doc, true, true)
#define ACTS_KEEPING(k, n, t, d, r, m, f, text) \
    { \
        .name = n, .type = SETTINGS_##t, .default_text = d, .range = r, .kept = k, ROW_##m, \
        .fallback = f, .doc = text, .has_effect = true \
    }
#define LATER(n, t, d, r, m, f, doc) SETTING_ROW(n, t, d, r, m, f, doc, false, false)
#define KNOWN(n, t, d, r, m, f) SETTING_ROW(n, t, d, r, m, f, "", false, false)
#define DROPPED(n, t, d, f) \
    { \
        .name = n, .type = SETTINGS_##t, .default_text = d, ROW_DYNAMIC(TUNING), .fallback = f, \
        .doc = "", .is_dropped = true \
    }
#define KNOWN_INTERNAL(n, t, d, r, m, f) SETTING_ROW(n, t, d, r, m, f, "", true, false)

extern const struct setting settings_server_rows[];
extern const size_t settings_server_rows_count;
extern const struct setting settings_topic_rows[];
extern const size_t settings_topic_rows_count;
extern const struct setting settings_group_rows[];
extern const size_t settings_group_rows_count;

/* Whether `value` (trimmed) is of the row's type and range. */
bool settings_value_allowed(const struct setting *row, struct slice value);

/* Whether a value that is in a file or in the metadata already counts. */
bool settings_value_counts(const struct setting *row, struct slice value);

/* Whether a value in the metadata takes effect for that server setting, if it is stored for one
 * broker or `for_all`. Apache Kafka ignores the same ones. */
static inline bool settings_applies_if_stored(const struct setting *row, bool for_all)
{
    return row->mode != SETTINGS_READ_ONLY && !(for_all && row->mode == SETTINGS_PER_BROKER);
}

/* Whether `value` is within `range`, of an item of a valid "@ranges" for that row. */
bool settings_value_within(const struct setting *row, struct slice range, struct slice value);

/* True for a password, and for an OAuth URL with a user or a query. `value` may be NULL. */
bool settings_is_secret(const struct setting *row, const char *value);

/* A refused value as a message may repeat it. A refused URL may hold a password. */
struct slice settings_shown(const struct setting *row, struct slice value);

/* Appends what the row allows: "a whole number of at least 1". */
void settings_describe_allowed(const struct setting *row, struct buf *out);

/* Without white space at both ends. */
struct slice settings_trim(struct slice text);

/* The next comma-separated item of *rest, trimmed; false at the end. Empty items are skipped. */
bool settings_next_item(struct slice *rest, struct slice *item);

/* Whether the comma-separated list has the item, in any case. */
bool settings_list_has_item(struct slice list, struct slice item);

static inline bool settings_list_has(struct slice list, const char *word)
{
    return settings_list_has_item(list, slice_str(word));
}

/* Like settings_find(). A server's setting may have `listener.name.<listener>.` in front, and a
 * SASL mechanism behind that; `config.providers.<alias>.…` has the row of config.providers. */
const struct setting *settings_find_prefixed(enum settings_scope scope, struct slice name);

/* Changes the text of a server's setting if it is set, unchecked. */
void settings_replace_text(struct settings *s, const char *name, const char *text);

/* The text that the operator gave for the server's setting, or NULL. */
const char *settings_given(const struct settings *s, const struct setting *row);

/* A floating-point number as Java reads it. */
bool settings_parse_double(struct slice text, double *out);

bool settings_parse_offset_reset(struct slice text, struct settings_offset_reset *out);

/* As settings_topic_effective(), but the value of a default is NULL. */
struct settings_effective settings_topic_set(const struct settings_view *view, struct slice topic,
                                             const char *name, struct arena *arena);

/* As settings_topic_effective(); the bounds are not applied. */
struct settings_effective settings_group_effective(const struct settings_view *view,
                                                   struct slice group, const char *name,
                                                   struct arena *arena);

/* `value` of the setting `from` in the unit of `to`: hours and minutes become milliseconds. */
int64_t settings_scale(int64_t value, const char *from, const char *to);

#endif
