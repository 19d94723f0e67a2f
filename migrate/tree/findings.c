/* The list of findings. */
#include "migrate/tree/findings.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/buf.h"
#include "base/mem.h"

void migrate_findings_fini(struct migrate_findings *findings)
{
    mem_free(findings->items);
    arena_fini(&findings->arena);
    *findings = (struct migrate_findings){.items = NULL};
}

void migrate_find(struct migrate_findings *findings, enum migrate_severity severity,
                  struct slice about, const char *fmt, ...)
{
    va_list args;
    char small[1];
    va_start(args, fmt);
    int len = vsnprintf(small, sizeof small, fmt, args);
    va_end(args);
    char *text = arena_alloc(&findings->arena, (size_t)len + 1);
    va_start(args, fmt);
    vsnprintf(text, (size_t)len + 1, fmt, args);
    va_end(args);
    findings->items =
        mem_realloc(findings->items, (findings->count + 1) * sizeof findings->items[0]);
    findings->items[findings->count++] =
        (struct migrate_finding){.severity = severity,
                                 .about = arena_dup(&findings->arena, about),
                                 .text = slice_of(text, (size_t)len)};
    findings->stops += severity == MIGRATE_STOP;
}

bool migrate_is_found(const struct migrate_findings *findings, struct slice about)
{
    for (size_t i = 0; i < findings->count; i++) {
        if (slice_eq(findings->items[i].about, about)) {
            return true;
        }
    }
    return false;
}

void migrate_findings_add_stops(struct migrate_findings *findings,
                                const struct migrate_findings *from)
{
    for (size_t i = 0; i < from->count; i++) {
        const struct migrate_finding *f = &from->items[i];
        if (f->severity == MIGRATE_STOP) {
            migrate_find(findings, MIGRATE_STOP, f->about, "%.*s", SLICE_ARG(f->text));
        }
    }
}
