/* craft metadata diff: what is different between two points of the log. */
#include <stdarg.h>
#include <stdio.h>

#include "cli/commands/metadata/metadata.h"
#include "metadata/record/quote.h"
#include "metadata/record/redact.h"
#include "metadata/mirror.h"

struct diff {
    const struct metadata_image *before;
    const struct metadata_image *after;
    bool json;
    bool secrets;
    struct buf *out;
    struct arena arena; /* of one difference */
    int64_t count;
};

/* ---- one difference ---- */

static void put_record(struct diff *d, const char *name, const struct metadata_record *record)
{
    buf_printf(d->out, ",\"%s\":", name);
    if (record == NULL) {
        buf_put_str(d->out, "null");
    } else {
        metadata_record_print_json(record, d->out);
    }
}

/* `about` says of what; `a` or `b` is NULL when it is new or gone. */
static void tell(struct diff *d, const char *about, const struct metadata_record *a,
                 const struct metadata_record *b)
{
    if (!d->json) {
        buf_printf(d->out, "%s %s", a == NULL ? "+" : b == NULL ? "-" : "~", about);
        metadata_record_print_changes(a, b, d->out);
        buf_put_str(d->out, "\n");
    } else {
        buf_printf(d->out, "%s\n{\"change\":\"%s\",\"what\":", d->count > 0 ? "," : "",
                   a == NULL   ? "added"
                   : b == NULL ? "removed"
                               : "changed");
        metadata_quote(d->out, slice_str(about));
        put_record(d, "before", a);
        put_record(d, "after", b);
        buf_put_str(d->out, "}");
    }
    d->count++;
    arena_reset(&d->arena);
}

static struct metadata_record *keep(struct diff *d, struct metadata_record record)
{
    struct metadata_record *kept = ARENA_NEW(&d->arena, struct metadata_record);
    *kept = record;
    return kept;
}

/* ---- what metadata_diff() visits ---- */

static struct metadata_record *feature_record(struct diff *d, const struct metadata_feature *f)
{
    return f == NULL ? NULL
                     : keep(d, (struct metadata_record){.type = METADATA_RECORD_FEATURE_LEVEL,
                                                        .feature_level = {f->name, f->level}});
}

static void see_feature(void *arg, const struct metadata_feature *before,
                        const struct metadata_feature *after)
{
    struct diff *d = arg;
    const struct metadata_feature *either = before != NULL ? before : after;
    tell(d, arena_printf(&d->arena, "feature %.*s", SLICE_ARG(either->name)),
         feature_record(d, before), feature_record(d, after));
}

static void see_controller(void *arg, const struct metadata_controller *before,
                           const struct metadata_controller *after)
{
    struct diff *d = arg;
    tell(d,
         arena_printf(&d->arena, "controller %" PRId32,
                      (before ? before : after)->record.controller_id),
         before == NULL ? NULL : keep(d, metadata_record_of_controller(before)),
         after == NULL ? NULL : keep(d, metadata_record_of_controller(after)));
}

static void see_broker(void *arg, const struct metadata_broker *before,
                       const struct metadata_broker *after)
{
    struct diff *d = arg;
    tell(d, arena_printf(&d->arena, "broker %" PRId32, (before ? before : after)->id),
         before == NULL ? NULL : keep(d, metadata_record_of_broker(before)),
         after == NULL ? NULL : keep(d, metadata_record_of_broker(after)));
}

static void see_topic(void *arg, const struct metadata_topic *before,
                      const struct metadata_topic *after)
{
    struct diff *d = arg;
    const struct metadata_topic *either = before != NULL ? before : after;
    if (before != NULL && after != NULL) {
        return; /* its partitions come next */
    }
    struct metadata_record r = {.type = METADATA_RECORD_TOPIC,
                                .topic = {.name = either->name, .topic_id = either->id}};
    tell(d, arena_printf(&d->arena, "topic %.*s", SLICE_ARG(either->name)),
         before == NULL ? NULL : &r, after == NULL ? NULL : &r);
}

static struct metadata_record *partition_record(struct diff *d, const struct metadata_image *image,
                                                const struct metadata_partition_diff *diff)
{
    struct uuid *dirs = ARENA_ARRAY(&d->arena, METADATA_REPLICAS_MAX, struct uuid);
    return keep(d, metadata_record_of_partition(image, metadata_topic_by_id(image, diff->topic->id),
                                                diff->index, dirs));
}

static void see_partition(void *arg, const struct metadata_partition_diff *diff)
{
    struct diff *d = arg;
    tell(d,
         arena_printf(&d->arena, "partition %.*s-%" PRId32, SLICE_ARG(diff->topic->name),
                      diff->index),
         diff->before == NULL ? NULL : partition_record(d, d->before, diff),
         diff->after == NULL ? NULL : partition_record(d, d->after, diff));
}

static void tell_config(struct diff *d, const struct metadata_config_resource *before,
                        const struct metadata_config_resource *after, struct slice name)
{
    struct metadata_config_key key = (before != NULL ? before : after)->key;
    struct metadata_record a = {
        .type = METADATA_RECORD_CONFIG,
        .config = {key.type, key.name, name, metadata_config_value(before, name)}};
    struct metadata_record b = a;
    b.config.value = metadata_config_value(after, name);
    if (slice_eq(a.config.value, b.config.value)) {
        return;
    }
    if (!d->secrets) {
        metadata_record_redact(&a);
        metadata_record_redact(&b);
    }
    tell(d,
         arena_printf(&d->arena, "config of %d \"%.*s\" %.*s", key.type, SLICE_ARG(key.name),
                      SLICE_ARG(name)),
         slice_is_null(a.config.value) ? NULL : &a, slice_is_null(b.config.value) ? NULL : &b);
}

static void see_config(void *arg, const struct metadata_config_resource *before,
                       const struct metadata_config_resource *after)
{
    for (size_t i = 0; before != NULL && i < before->count; i++) {
        tell_config(arg, before, after, before->entries[i].name);
    }
    for (size_t i = 0; after != NULL && i < after->count; i++) {
        if (slice_is_null(metadata_config_value(before, after->entries[i].name))) {
            tell_config(arg, before, after, after->entries[i].name);
        }
    }
}

static void see_producer_ids(void *arg, int64_t before, int64_t after)
{
    struct metadata_record a = {.type = METADATA_RECORD_PRODUCER_IDS,
                                .producer_ids = {-1, -1, before}};
    struct metadata_record b = a;
    b.producer_ids.next_producer_id = after;
    tell(arg, "producer ids", &a, &b);
}

static const struct metadata_record *scram_record(struct diff *d,
                                                  const struct metadata_scram *scram)
{
    if (scram == NULL) {
        return NULL;
    }
    struct metadata_record *r = ARENA_NEW(&d->arena, struct metadata_record);
    *r = metadata_record_of_scram(scram);
    if (!d->secrets) {
        metadata_record_redact(r);
    }
    return r;
}

static void see_scram(void *arg, const struct metadata_scram *before,
                      const struct metadata_scram *after)
{
    struct diff *d = arg;
    struct metadata_scram_key key = (before != NULL ? before : after)->key;
    tell(d, arena_printf(&d->arena, "user %.*s", SLICE_ARG(key.user)), scram_record(d, before),
         scram_record(d, after));
}

static const struct metadata_record *token_record(struct diff *d,
                                                  const struct metadata_token *token)
{
    if (token == NULL) {
        return NULL;
    }
    struct metadata_record *r = ARENA_NEW(&d->arena, struct metadata_record);
    *r = metadata_record_of_token(token);
    return r;
}

static void see_token(void *arg, const struct metadata_token *before,
                      const struct metadata_token *after)
{
    struct diff *d = arg;
    struct slice id = (before != NULL ? before : after)->record.token_id;
    tell(d, arena_printf(&d->arena, "delegation token %.*s", SLICE_ARG(id)),
         token_record(d, before), token_record(d, after));
}

/* ---- the command ---- */

static void put_head(const struct diff *d)
{
    if (d->json) {
        buf_put_str(d->out, "{\"from\":{");
        metadata_put_position_json(d->before, d->out);
        buf_put_str(d->out, "},\"to\":{");
        metadata_put_position_json(d->after, d->out);
        buf_put_str(d->out, "},\"changes\":[");
    } else {
        buf_put_str(d->out, "--- ");
        metadata_put_position(d->before, d->out);
        buf_put_str(d->out, "\n+++ ");
        metadata_put_position(d->after, d->out);
        buf_put_str(d->out, "\n");
    }
}

static struct metadata_record *acl_record(struct diff *d, const struct metadata_stored_acl *a)
{
    struct metadata_record r = {.type = METADATA_RECORD_ACCESS_CONTROL_ENTRY};
    if (a == NULL) {
        return NULL;
    }
    r.access_control_entry = (struct metadata_access_control_entry){a->id, a->acl};
    return keep(d, r);
}

static void see_acl(void *arg, const struct metadata_stored_acl *before,
                    const struct metadata_stored_acl *after)
{
    struct diff *d = arg;
    const struct metadata_acl *acl = &(before != NULL ? before : after)->acl;
    tell(d, arena_printf(&d->arena, "ACL of %.*s", SLICE_ARG(acl->principal)),
         acl_record(d, before), acl_record(d, after));
}

static void put_part(struct buf *out, const char *type, const struct metadata_quota_part *part)
{
    if (part->is_set) {
        buf_printf(out, " of %s %.*s", type, slice_is_null(part->name) ? 7 : (int)part->name.len,
                   slice_is_null(part->name) ? "default" : (const char *)part->name.data);
    }
}

static void see_quotas(void *arg, const struct metadata_quotas *before,
                       const struct metadata_quotas *after)
{
    struct diff *d = arg;
    const struct metadata_quota_entity *entity = &(before != NULL ? before : after)->entity;
    struct buf about = {0};
    buf_put_str(&about, "quota");
    put_part(&about, "user", &entity->user);
    put_part(&about, "client", &entity->client_id);
    put_part(&about, "address", &entity->ip);
    for (int key = 0; key < METADATA_QUOTA_KEYS; key++) {
        struct metadata_record a = {.type = METADATA_RECORD_CLIENT_QUOTA};
        a.client_quota.entity = *entity;
        a.client_quota.key = slice_str(metadata_quota_key_name((enum metadata_quota_key)key));
        struct metadata_record b = a;
        a.client_quota.value = before == NULL ? 0 : before->values[key];
        b.client_quota.value = after == NULL ? 0 : after->values[key];
        bool was = a.client_quota.value > 0;
        bool is = b.client_quota.value > 0;
        if ((was || is) &&
            memcmp(&a.client_quota.value, &b.client_quota.value, sizeof(double)) != 0) {
            tell(d, arena_str(&d->arena, buf_slice(&about)), was ? &a : NULL, is ? &b : NULL);
        }
    }
    buf_fini(&about);
}

static struct metadata_record *archive_record(struct diff *d, const struct metadata_archive *a)
{
    return a == NULL
               ? NULL
               : keep(d, (struct metadata_record){.type = METADATA_RECORD_ARCHIVE, .archive = *a});
}

static void see_archive(void *arg, const struct metadata_archive *before,
                        const struct metadata_archive *after)
{
    tell(arg, "archive", archive_record(arg, before), archive_record(arg, after));
}

static struct metadata_record *deleted_record(struct diff *d,
                                              const struct metadata_deleted_topic *topic)
{
    return topic == NULL ? NULL
                         : keep(d, (struct metadata_record){.type = METADATA_RECORD_DELETED_TOPIC,
                                                            .deleted_topic = topic->record});
}

static void see_deleted_topic(void *arg, const struct metadata_deleted_topic *before,
                              const struct metadata_deleted_topic *after)
{
    struct diff *d = arg;
    struct slice name = (before != NULL ? before : after)->record.name;
    tell(d, arena_printf(&d->arena, "deleted topic %.*s", SLICE_ARG(name)),
         deleted_record(d, before), deleted_record(d, after));
}

static void see_pointer(void *arg, const struct metadata_pointer *before,
                        const struct metadata_pointer *after)
{
    struct diff *d = arg;
    struct metadata_pointer_key key = (after != NULL ? after : before)->key;
    const struct metadata_image *image = after != NULL ? d->after : d->before;
    const struct metadata_topic *topic = metadata_topic_by_id(image, key.topic_id);
    struct slice name =
        topic != NULL ? topic->name : metadata_deleted_topic(image, key.topic_id)->record.name;
    tell(d, arena_printf(&d->arena, "remote part of %.*s-%" PRId32, SLICE_ARG(name), key.index),
         before == NULL ? NULL : keep(d, metadata_record_of_pointer(before)),
         after == NULL ? NULL : keep(d, metadata_record_of_pointer(after)));
}

static struct metadata_record *mirror_record(struct diff *d,
                                             const struct metadata_mirror_entry *entry)
{
    struct metadata_record *record = entry == NULL ? NULL : keep(d, entry->record);
    if (record != NULL) {
        metadata_record_redact(record);
    }
    return record;
}

static void see_mirror(void *arg, const struct metadata_mirror_entry *before,
                       const struct metadata_mirror_entry *after)
{
    struct diff *d = arg;
    struct metadata_mirror_key key = (after != NULL ? after : before)->key;
    const struct metadata_image *image = after != NULL ? d->after : d->before;
    const struct metadata_mirror *mirror = metadata_mirror(image, key.id);
    struct slice name = mirror != NULL ? mirror->name : metadata_topic_by_id(image, key.id)->name;
    const char *what = arena_printf(&d->arena, "%s %.*s",
                                    mirror != NULL ? "mirror" : "mirroring of", SLICE_ARG(name));
    if (key.type == METADATA_RECORD_MIRRORED_PARTITION) {
        what = arena_printf(&d->arena, "%s-%" PRId32, what, key.index);
    }
    tell(d, what, mirror_record(d, before), mirror_record(d, after));
}

static void print(struct cli *cli, const struct metadata_image *before,
                  const struct metadata_image *after)
{
    struct buf out = {0};
    struct diff d = {.before = metadata_image_stable(before),
                     .after = metadata_image_stable(after),
                     .json = cli->format == TABLE_JSON,
                     .secrets = cli_has(cli, "show-sensitive"),
                     .out = &out};
    struct metadata_visitor visitor = {.arg = &d,
                                       .feature = see_feature,
                                       .controller = see_controller,
                                       .broker = see_broker,
                                       .topic = see_topic,
                                       .partition = see_partition,
                                       .config = see_config,
                                       .producer_ids = see_producer_ids,
                                       .scram = see_scram,
                                       .token = see_token,
                                       .acl = see_acl,
                                       .quotas = see_quotas,
                                       .archive = see_archive,
                                       .deleted_topic = see_deleted_topic,
                                       .pointer = see_pointer,
                                       .mirror = see_mirror};
    put_head(&d);
    metadata_diff(d.before, d.after, &visitor);
    if (d.json) {
        buf_put_str(&out, "]}\n");
    }
    arena_fini(&d.arena);
    cli_print(cli, &out);
}

static void run_diff(struct cli *cli)
{
    struct history_point from = metadata_parse_point(cli, cli->args.words[0]);
    struct history_point to = metadata_parse_point(cli, cli->args.words[1]);
    struct history *h = metadata_open(cli);
    struct metadata_image *before = history_image(h, from);
    struct metadata_image *after = history_image(h, to);
    print(cli, before, after);
    metadata_image_unref(after);
    metadata_image_unref(before);
}

static const struct args_option options[] = {METADATA_SOURCE_OPTIONS, METADATA_SECRETS_OPTION, {0}};

const struct cli_verb cli_metadata_diff = {
    .name = "metadata diff",
    .words = "A B",
    .uses = CLI_USES_FORMAT | CLI_USES_CLUSTER | CLI_USES_CONTROLLERS,
    .about = "Shows what changed between two points of the metadata log",
    .more = "A and B are offsets or times, as for `craft metadata show --at`.",
    .examples = "craft metadata diff 100 2000 --log-dir data/controller-1\n"
                "craft metadata diff 2026-11-21T14:00Z 2026-11-21T15:00Z --log-dir data/broker-1 "
                "--format json",
    .options = options,
    .run = run_diff,
};
