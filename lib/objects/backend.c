/* What all backends share; see backend.h. */
#include "objects/backend.h"

#include <stdarg.h>
#include <stdio.h>

void objects_fail(struct objects_outcome *outcome, enum err error, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    vsnprintf(outcome->why, sizeof outcome->why, fmt, args);
    va_end(args);
    /* Parts of it are a server's text, and it goes into a quoted field of the log. */
    for (char *c = outcome->why; *c != '\0'; c++) {
        if (*c == '"' || (unsigned char)*c < ' ') {
            *c = *c == '"' ? '\'' : ' ';
        }
    }
    outcome->error = error;
    outcome->retriable = error == ERR_IO;
}

bool objects_add_entry(struct objects_outcome *outcome, struct slice key, uint64_t size)
{
    if (outcome->count == OBJECTS_KEYS_MAX) {
        return false;
    }
    if (outcome->entries == NULL) {
        outcome->entries = ARENA_ARRAY(&outcome->arena, OBJECTS_KEYS_MAX, struct objects_entry);
    }
    outcome->entries[outcome->count++] =
        (struct objects_entry){.key = arena_str(&outcome->arena, key), .size = size};
    return true;
}

void objects_outcome_reset(struct objects_outcome *outcome)
{
    buf_fini(&outcome->body);
    arena_fini(&outcome->arena);
    *outcome = (struct objects_outcome){0};
}
