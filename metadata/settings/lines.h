/* Settings as they were written: names and values in order, before anything is checked.
 *
 * Placeholders of config providers are replaced at this stage (daemon/settings/providers.h),
 * because `node.id=${env:ID}` is not yet a number. Everything lives in the list's arena. */
#ifndef METADATA_SETTINGS_LINES_H
#define METADATA_SETTINGS_LINES_H

#include "metadata/settings/settings.h"

struct settings_line {
    const char *name;
    const char *value;
    const char *written; /* the value before placeholders were replaced; NULL: it had none */
    const char *origin;  /* a file or "--override", for messages; NULL: unknown */
    int line;            /* in the file; 0: not from one */
    bool is_dynamic;     /* set by an admin client */
};

/* What settings_lines_parse() makes of a byte beyond ASCII in a name or value. */
enum settings_encoding {
    SETTINGS_UTF8,      /* craft's own files: it must be part of a character */
    SETTINGS_LATIN1,    /* Apache Kafka's files: Java takes it as a character of ISO 8859-1 */
    SETTINGS_ASCII,     /* files that both read: it is refused */
    SETTINGS_ANY_BYTES, /* it stays */
};

/* Starts as {.arena = …}. */
struct settings_lines {
    struct arena *arena;
    struct settings_line *items;
    size_t count;
    enum settings_encoding encoding;
};

/* Appends a line without an origin; name and value are copied. */
struct settings_line *settings_lines_add(struct settings_lines *lines, struct slice name,
                                         struct slice value);

/* Appends the pairs of a properties text, or one "name=value" of --override. Without a file name, a
 * message has no origin. Errors: ERR_CONFIG. */
enum err MUST_USE settings_lines_parse(struct settings_lines *lines, struct slice text,
                                       const char *file_name, struct buf *why);
enum err MUST_USE settings_lines_add_pair(struct settings_lines *lines, const char *pair,
                                          struct buf *why);

/* The value of the last line of that name, or NULL. */
const char *settings_lines_get(const struct settings_lines *lines, const char *name);

/* Appends "FILE:LINE: ", as far as it is known. */
void settings_line_put_origin(const struct settings_line *line, struct buf *out);

/* Sets what the line says; a message shows the placeholder, not its value. Errors: ERR_CONFIG. */
enum err MUST_USE settings_set_line(struct settings *s, const struct settings_line *line,
                                    struct buf *why);

/* All values that are set. */
struct settings_lines settings_lines_of(const struct settings *s, struct arena *arena);

/* Gives a known setting the value that it has in `from`, or none. */
void settings_copy_value(struct settings *s, const struct settings *from, const char *name);

/* Case does not count in listener names. Kafka reads them as capitals, and so does this where the
 * settings spell a name in several ways. One spelling throughout is kept, because nodes of release
 * cf807b4 look for it in registrations. With `started`, the settings that a running node started
 * with, the names that it has keep their spelling. */
void settings_spell_listeners(struct settings *s, const struct settings *started);

/* ---- placeholders ---- */

#define SETTINGS_PROVIDERS "config.providers"

/* ${alias:key} or ${alias:path:key}. */
struct settings_placeholder {
    struct slice whole;
    struct slice alias;
    struct slice path; /* empty if there is none */
    struct slice key;
};

/* Finds the next placeholder by Kafka's rules (KIP-297) and moves *rest behind it. */
bool settings_next_placeholder(struct slice *rest, struct settings_placeholder *out);

bool settings_has_placeholder(struct slice value);

/* Whether an admin client may put placeholders into this setting: ssl.… and sasl.… of free text.
 * Clients could read the value of any other one back, from metadata or from a topic's defaults. */
bool settings_takes_dynamic_placeholder(const struct setting *row);

#endif
