/* See calls.h. */
#include "broker/mirror/calls.h"

#include <stdarg.h>
#include <stdio.h>

void *mirror_calls_add(struct mirror_calls *calls, struct mirror_call call, struct arena *arena)
{
    static const struct mirror_call ranges[] = {
        {.api = WIRE_API_FETCH, .version_min = 10, .version_max = 10},
        {.api = WIRE_API_LIST_OFFSETS, .version_min = 4, .version_max = 5},
        {.api = WIRE_API_METADATA, .version_min = 7, .version_max = 12},
        {.api = WIRE_API_OFFSET_FETCH, .version_min = 5, .version_max = 7},
        {.api = WIRE_API_FIND_COORDINATOR, .version_min = 2, .version_max = 3},
        {.api = WIRE_API_DESCRIBE_GROUPS, .version_min = 2, .version_max = 5},
        {.api = WIRE_API_LIST_GROUPS, .version_min = 2, .version_max = 5},
        {.api = WIRE_API_OFFSET_FOR_LEADER_EPOCH, .version_min = 2, .version_max = 4},
        {.api = WIRE_API_DESCRIBE_ACLS, .version_min = 1, .version_max = 3},
        {.api = WIRE_API_DESCRIBE_CONFIGS, .version_min = 2, .version_max = 4},
        {.api = WIRE_API_LIST_CONFIG_RESOURCES, .version_min = 1, .version_max = 1},
    };
    ASSERT(call.version_max == 0);
    for (size_t i = 0; i < ARRAY_LEN(ranges); i++) {
        if (ranges[i].api == call.api) {
            call.version_min = ranges[i].version_min;
            call.version_max = ranges[i].version_max;
        }
    }
    void *request = wire_new(wire_request(call.api), arena);
    call.request = request;
    call.next = calls->unsent;
    calls->unsent = ARENA_NEW(arena, struct mirror_call);
    *calls->unsent = call;
    calls->open++;
    return request;
}

void mirror_note(struct mirror_problem *problem, const char *format, ...)
{
    if (!mirror_has_problem(problem)) {
        va_list args;
        va_start(args, format);
        (void)vsnprintf(problem->text, sizeof problem->text, format, args);
        va_end(args);
    }
}

struct slice mirror_problem_dup(const struct mirror_problem *problem, struct arena *arena)
{
    return mirror_has_problem(problem) ? arena_dup(arena, slice_str(problem->text)) : SLICE_NULL;
}
