/* Plans of new offsets; see reset.h. */
#include "cli/client/admin/reset.h"

/* ---- which partitions ---- */

static struct reset_row *add_row(struct reset_rows *rows, struct slice topic, int32_t partition)
{
    struct reset_row *row = &rows->items[rows->count++];
    *row = (struct reset_row){
        .topic = topic, .partition = partition, .group = SLICE_NULL, .current = -1, .target = -1};
    return row;
}

static void take_committed(struct reset_rows *rows, const struct group *group)
{
    for (int32_t i = 0; i < rows->count; i++) {
        for (int32_t k = 0; k < group->offset_count; k++) {
            if (parts_compare(&rows->items[i], &group->offsets[k]) == 0) {
                rows->items[i].current = group->offsets[k].committed;
            }
        }
    }
}

enum err reset_add_offsets(struct cli *cli, struct group *group, enum err described)
{
    if (described != ERR_GROUP_ID_NOT_FOUND) {
        TRY(described);
    } else if (group_is_share(group)) {
        return ERR_NONE;
    }
    return group_add_offsets(cli, group);
}

enum err reset_find_rows(struct cli *cli, const struct reset *reset, const struct group *group,
                         struct reset_rows *out, struct slice *missing)
{
    struct parts parts = {0};
    for (int32_t i = 0; i < reset->partitions.count; i++) {
        parts_add(&parts, &cli->arena, reset->partitions.items[i].topic,
                  reset->partitions.items[i].partition);
    }
    TRY(cluster_expand(cli, &reset->topics, &parts, missing));
    size_t room = (size_t)parts.count + (size_t)reset->file.count + (size_t)group->offset_count;
    *out = (struct reset_rows){.items = ARENA_ARRAY(&cli->arena, room + 1, struct reset_row)};
    for (int32_t i = 0; i < parts.count; i++) {
        add_row(out, parts.items[i].topic, parts.items[i].partition);
    }
    for (int32_t i = 0; i < reset->file.count; i++) {
        const struct reset_row *row = &reset->file.items[i];
        if (slice_is_null(row->group) || slice_eq(row->group, group->name)) {
            *add_row(out, row->topic, row->partition) = *row;
        }
    }
    bool all = cli_has(cli, "all-topics") && reset->kind != RESET_FROM_FILE;
    for (int32_t i = 0; all && i < group->offset_count; i++) {
        add_row(out, group->offsets[i].topic, group->offsets[i].partition);
    }
    take_committed(out, group);
    return ERR_NONE;
}

/* ---- plans ---- */

/* Where in the log of each row `timestamp` is. */
static enum err ask(struct cli *cli, struct parts *parts, int64_t timestamp)
{
    TRY(cluster_offsets(cli, parts, timestamp));
    for (int32_t i = 0; i < parts->count; i++) {
        if (parts->items[i].error != ERR_NONE) {
            buf_put_str(&cli->why, part_name(&parts->items[i], &cli->arena));
            return parts->items[i].error;
        }
    }
    return ERR_NONE;
}

static void cut(struct reset_row *row, int64_t start, int64_t end)
{
    if (row->target > end) {
        row->target = end;
        row->note = RESET_CUT_TO_END;
    } else if (row->target < start) {
        row->target = start;
        row->note = RESET_CUT_TO_START;
    }
}

/* What is asked for before the log is looked at. */
static enum err set_targets(const struct reset *reset, struct reset_rows *rows, struct buf *why)
{
    for (int32_t i = 0; i < rows->count; i++) {
        struct reset_row *row = &rows->items[i];
        if (reset->kind == RESET_TO_OFFSET) {
            row->target = reset->number;
        } else if (reset->kind == RESET_SHIFT_BY && row->current < 0) {
            buf_printf(why,
                       "Cannot shift offset for partition %.*s-%" PRId32
                       " since there is no current committed offset",
                       SLICE_ARG(row->topic), row->partition);
            return ERR_INVALID_REQUEST;
        } else if (reset->kind == RESET_SHIFT_BY &&
                   __builtin_add_overflow(row->current, reset->number, &row->target)) {
            row->target = reset->number < 0 ? INT64_MIN : INT64_MAX;
        }
    }
    return ERR_NONE;
}

static void set_target(const struct reset *reset, struct reset_row *row, int64_t start, int64_t end,
                       int64_t then)
{
    switch (reset->kind) {
    case RESET_NONE:
        break;
    case RESET_TO_EARLIEST:
        row->target = start;
        break;
    case RESET_TO_LATEST:
        row->target = end;
        break;
    case RESET_TO_CURRENT:
        row->target = row->current < 0 ? end : row->current;
        break;
    case RESET_TO_TIME:
        row->target = then < 0 ? end : then;
        row->note = then < 0 ? RESET_NO_SUCH_TIME : RESET_AS_ASKED;
        break;
    case RESET_TO_OFFSET:
    case RESET_SHIFT_BY:
    case RESET_FROM_FILE:
        cut(row, start, end);
        break;
    }
}

enum err reset_plan(struct cli *cli, const struct reset *reset, struct reset_rows *rows)
{
    struct parts starts = {0};
    struct parts ends = {0};
    struct parts then = {0};
    for (int32_t i = 0; i < rows->count; i++) {
        const struct reset_row *row = &rows->items[i];
        parts_add(&starts, &cli->arena, row->topic, row->partition);
        parts_add(&ends, &cli->arena, row->topic, row->partition);
        parts_add(&then, &cli->arena, row->topic, row->partition);
    }
    const struct part *twice = parts_twice(&starts);
    if (twice != NULL) {
        buf_printf(&cli->why, "%s is named twice", part_name(twice, &cli->arena));
        return ERR_INVALID_REQUEST;
    }
    TRY(set_targets(reset, rows, &cli->why));
    TRY(ask(cli, &starts, CLUSTER_EARLIEST));
    TRY(ask(cli, &ends, CLUSTER_LATEST));
    TRY(reset->kind == RESET_TO_TIME ? ask(cli, &then, reset->number) : ERR_NONE);
    for (int32_t i = 0; i < rows->count; i++) {
        set_target(reset, &rows->items[i], starts.items[i].offset, ends.items[i].offset,
                   then.items[i].offset);
    }
    return ERR_NONE;
}

enum err reset_commit(struct cli *cli, const struct group *group, const struct reset_rows *rows,
                      struct parts *out)
{
    for (int32_t i = 0; i < rows->count; i++) {
        parts_add(out, &cli->arena, rows->items[i].topic, rows->items[i].partition)->offset =
            rows->items[i].target;
    }
    const char *name = arena_str(&cli->arena, group->name);
    return group_is_share(group) ? group_set_start_offsets(cli, name, out)
                                 : group_commit(cli, name, out);
}
