/* Fuzzing of what a node reads from other servers: HTTP services, its peers, the object store and
 * ZooKeeper. Errors are fine, crashes are not. The transports are fakes, so it opens no socket. */
#include <jansson.h>

#include "base/mem.h"
#include "broker/console/registry.h"
#include "daemon/http/quorum_report.h"
#include "metadata/metadata.h"
#include "migrate/rolling/claim.h"
#include "migrate/rolling/registration.h"
#include "migrate/tree/back.h"
#include "migrate/tree/check.h"
#include "migrate/tree/drift.h"
#include "migrate/tree/image.h"
#include "migrate/tree/support.h"
#include "net/client/negotiate.h"
#include "net/http/http_rest.h"
#include "objects/s3/renewal.h"
#include "remote/frame.h"
#include "remote/remote.h"
#include "tests/fuzz/targets.h"
#include "tests/lib/batches.h"

/* The bytes up to the next separator, which is skipped. */
static struct slice take_until(struct reader *r, char separator)
{
    const uint8_t *end = reader_left(r) == 0 ? NULL : memchr(r->p, separator, reader_left(r));
    struct slice part = reader_bytes(r, end == NULL ? reader_left(r) : (size_t)(end - r->p));
    (void)reader_take(r, end == NULL ? 0 : 1);
    return part;
}

/* ---- fakes ---- */

static struct reader responses; /* one on each line */

enum err net_http_get_as(const struct net_url *from, const char *user, const char *password,
                         struct buf *out, struct buf *why)
{
    (void)user, (void)password, (void)why;
    ASSERT(strpbrk(from->url, " \r\n#") == NULL);
    buf_put_slice(out, take_until(&responses, '\n'));
    return out->len == 0 ? ERR_NOT_FOUND : ERR_NONE;
}

/* Only the instance service's requests repeat what it has sent. The others would read files. */
void s3_transport_send(struct s3_transport *transport, struct s3_call *call)
{
    (void)transport;
    if (container_of(call, struct s3_renewal, call)->config->source == S3_FROM_INSTANCE) {
        call->prepare(call);
    }
    for (const char *const *header = call->headers; *header != NULL; header++) {
        ASSERT(strpbrk(*header, "\r\n") == NULL);
    }
    call->status = reader_u8(&responses) == '+' ? 200 : 400;
    buf_put_slice(&call->response, take_until(&responses, '\n'));
    call->interpret(call);
    call->done(call);
}

/* ---- HTTP services ---- */

static bool read_registry(struct slice input, struct arena *arena)
{
    (void)arena;
    static struct settings *settings;
    struct buf out = {0};
    if (settings == NULL) {
        settings = settings_new();
        enum err e = settings_set_pair(
            settings, "craft.console.schema.registry.url=http://registry.invalid", &out);
        ASSERT(e == ERR_NONE);
    }
    responses = reader_of(input);
    struct console_registry *registry = console_registry_new(settings);
    bool found = console_registry_get(registry, 1, "t-value", &out);
    json_t *json = json_loadb((const char *)out.data, out.len, 0, NULL);
    ASSERT(found == (json_array_size(json_object_get(json, "files")) > 0));
    json_decref(json);
    console_registry_free(registry);
    buf_fini(&out);
    return found;
}

static void check_renewal(struct s3_renewal *renewal)
{
    ASSERT(renewal->outcome.error != ERR_NONE || renewal->keys.secret != NULL);
}

/* The source, and its responses. */
static bool read_s3_keys(struct slice input, struct arena *arena)
{
    static const enum s3_source sources[] = {S3_FROM_WEB_IDENTITY, S3_FROM_INSTANCE,
                                             S3_FROM_CONTAINER};
    responses = reader_of(input);
    struct s3_config config = {.source = sources[reader_u8(&responses) % ARRAY_LEN(sources)],
                               .service_url = "http://keys.invalid"};
    struct s3_renewal renewal = {
        .config = &config, .transport = arena_alloc(arena, 1), .done = check_renewal};
    s3_renewal_start(&renewal);
    bool is_valid = renewal.outcome.error == ERR_NONE;
    objects_outcome_reset(&renewal.outcome);
    return is_valid;
}

/* ---- peers ---- */

static bool read_quorum_report(struct slice input, struct arena *arena)
{
    char *text = slice_dup_str(input);
    bool is_valid = daemon_quorum_report_parse(text, ARENA_NEW(arena, struct daemon_quorum_report));
    mem_free(text);
    return is_valid;
}

/* The versions that a peer offers of every API, and a request for it, as a client sent it. */
static bool negotiate(struct slice input, struct arena *arena)
{
    struct reader r = reader_of(input);
    struct version_range offered = {.min = reader_i16(&r)};
    offered.max = reader_i16(&r);
    struct slice request = slice_of(r.p, reader_left(&r));
    struct wire_header header;
    if (r.bad || wire_header_decode(&r, &header) != ERR_NONE) {
        return false;
    }
    struct net_call call = {.client = ARENA_NEW(arena, struct net_client),
                            .form = {.api = header.api_key, .version = header.api_version}};
    call.client->options.api_versions = call.client->options.negotiate = true;
    for (size_t i = 0; i < ARRAY_LEN(call.client->ranges); i++) {
        call.client->ranges[i] = offered;
    }
    buf_put_i32(&call.out.bytes, (int32_t)request.len);
    buf_put_slice(&call.out.bytes, request);
    bool fits = negotiate_call(&call);
    ASSERT(!fits || (call.form.version >= offered.min && call.form.version <= offered.max));
    buf_fini(&call.out.bytes);
    return fits;
}

static bool finds_no_version(struct slice input, struct arena *arena)
{
    return !negotiate(input, arena);
}

/* ---- the object store ---- */

enum { FRAME_TAIL_BYTES = 8 };

static const struct remote_object object = {{{1, 2}, {3, 4}, 5}, REMOTE_MANIFEST, {1, 2, 3}};

static bool read_key(struct slice input, struct arena *arena)
{
    char *key = slice_dup_str(input);
    struct remote_object of_partition;
    struct remote_archive_object of_archive;
    bool is_ours = true;
    if (remote_key_parse(key, &of_partition)) {
        ASSERT(strcmp(remote_key(&of_partition).text, key) == 0);
    } else if (remote_archive_key_parse(key, &of_archive)) {
        ASSERT(strcmp(remote_archive_key(&of_archive).text, key) == 0);
    } else {
        is_ours = remote_key_is_probe(key) ||
                  remote_note_key_parse(key, ARENA_NEW(arena, struct remote_note));
    }
    mem_free(key);
    return is_ours;
}

static void put_key(struct buf *out)
{
    buf_put_str(out, remote_key(&object).text);
}

static void put_archive_key(struct buf *out)
{
    struct remote_archive_object backup = {{1, 2}, REMOTE_BACKUP, 3, 4, 5};
    buf_put_str(out, remote_archive_key(&backup).text);
}

static void put_note_key(struct buf *out)
{
    struct remote_note note = {1, 2, 3, 4};
    buf_put_str(out, remote_note_key(remote_partition_notes_prefix(&object.partition), &note).text);
}

/* The input with the right size and CRC at its end, which mutations rarely have. */
static struct slice sealed(struct slice input, struct arena *arena)
{
    struct buf frame = {0};
    buf_put(&frame, input.data, input.len - min_size(input.len, FRAME_TAIL_BYTES));
    remote_frame_end(&frame, 0);
    struct slice bytes = arena_dup(arena, buf_slice(&frame));
    buf_fini(&frame);
    return bytes;
}

static bool read_manifest(struct slice input, struct arena *arena)
{
    struct remote_manifest manifest;
    if (remote_manifest_decode(sealed(input, arena), object.id, arena, &manifest) != ERR_NONE) {
        return false;
    }
    struct remote_page all = remote_manifest_summary(&manifest);
    (void)remote_manifest_page(&manifest, all.base_offset);
    (void)remote_manifest_segment(&manifest, all.end_offset - 1);
    struct buf again = {0};
    remote_manifest_encode(&manifest, &again);
    ASSERT(slice_eq(buf_slice(&again), sealed(input, arena)));
    buf_fini(&again);
    return true;
}

static void put_manifest(struct buf *out)
{
    struct remote_page pages[] = {{object.id, 0, 5, 1, 900, 2}, {object.id, 5, 10, 1, 900, 2}};
    struct remote_segment segment = {object.id, 10, 20, 1, 1, 900, 100};
    remote_manifest_encode(&(struct remote_manifest){object.id, pages, 2, &segment, 1}, out);
}

/* The size of the batches, and the footer. */
static bool read_footer(struct slice input, struct arena *arena)
{
    struct reader r = reader_of(input);
    uint64_t batch_bytes = reader_u32(&r);
    struct slice tail = sealed(slice_of(r.p, reader_left(&r)), arena);
    struct remote_segment segment = {0};
    struct remote_footer footer;
    if (remote_footer_discover(tail, batch_bytes + tail.len, arena, &segment, &footer) !=
        ERR_NONE) {
        return false;
    }
    for (size_t i = 0; i < footer.block_count; i++) {
        ASSERT((uint64_t)footer.blocks[i].position + footer.blocks[i].size <= batch_bytes);
    }
    ASSERT(remote_footer_find(&footer, segment.end_offset) == footer.block_count);
    (void)remote_state_epoch_at(&footer.state, segment.base_offset);
    return true;
}

static void put_footer(struct buf *out)
{
    struct store_aborted_txn aborted = {.producer_id = 1, .last_offset = 3};
    struct store_producer_entry producer = remote_open_producer(&aborted);
    struct remote_state state = {&(struct remote_epoch){0, 0}, 1, &aborted, 1, &producer, 1};
    struct remote_segment segment = {.end_offset = 2};
    struct buf bytes = {0};
    (void)batch_put(&bytes, &(struct batch_spec){.records = 2});
    enum err e = remote_segment_seal(&bytes, &state, &segment);
    ASSERT(e == ERR_NONE);
    buf_put_u32(out, segment.bytes);
    buf_put(out, bytes.data + segment.bytes, segment.footer_bytes);
    buf_fini(&bytes);
}

static bool read_note(struct slice input, struct arena *arena)
{
    return remote_note_decode(sealed(input, arena), arena, ARENA_NEW(arena, struct remote_ids)) ==
           ERR_NONE;
}

static void put_note(struct buf *out)
{
    remote_note_encode((struct remote_ids){(uint64_t[]){1, 2}, 2}, out);
}

static bool read_offsets(struct slice input, struct arena *arena)
{
    struct buf list = {0};
    bool is_valid = remote_offsets_decode(sealed(input, arena), &list) == ERR_NONE;
    struct reader r = reader_of(buf_slice(&list));
    for (struct remote_group_offset entry; is_valid && remote_offsets_next(&r, &entry);) {
        (void)arena_dup(arena, entry.metadata);
    }
    buf_fini(&list);
    return is_valid;
}

static void put_offsets(struct buf *out)
{
    struct buf list = {0};
    remote_offsets_add(&list, &(struct remote_group_offset){
                                  slice_str("g"), {1, 2}, 3, 4, slice_str("m"), .is_share = false});
    remote_offsets_encode(buf_slice(&list), out);
    buf_fini(&list);
}

static const struct metadata_record version = {
    .type = METADATA_RECORD_FEATURE_LEVEL,
    .feature_level = {.name = FUZZ_BYTES("metadata.version"), .level = METADATA_LEVEL_NEWEST}};

static bool read_backup(struct slice input, struct arena *arena)
{
    size_t head = min_size(input.len, REMOTE_BACKUP_HEADER_BYTES);
    struct buf bytes = {0};
    buf_put_slice(&bytes, sealed(slice_of(input.data, head), arena));
    buf_put_slice(&bytes, sealed(slice_of(input.data + head, input.len - head), arena));
    struct remote_backup_header header;
    struct metadata_image *image = NULL;
    enum err e = remote_backup_decode(buf_slice(&bytes), &(struct passphrase){0}, &header, &image);
    if (e == ERR_NONE) {
        metadata_image_unref(image);
    }
    buf_fini(&bytes);
    return e == ERR_NONE;
}

static void put_backup(struct buf *out)
{
    struct buf records = {0};
    remote_backup_add(&records, &version);
    remote_backup_encode(&(struct remote_backup_header){.cluster_id = "c"}, buf_slice(&records),
                         &(struct passphrase){0}, out);
    buf_fini(&records);
}

/* ---- ZooKeeper ---- */

/* Each line has a path and, after a space, its data. */
static void put_znodes(struct migrate_tree *tree, struct slice lines)
{
    for (struct reader r = reader_of(lines); reader_left(&r) > 0;) {
        struct reader line = reader_of(take_until(&r, '\n'));
        struct slice path = slice_str(arena_str(&tree->arena, take_until(&line, ' ')));
        struct migrate_znode *znode = migrate_tree_put(tree, path);
        if (znode != NULL) {
            znode->is_seen = true;
            znode->czxid = 1;
            znode->data =
                reader_left(&line) == 0 ? SLICE_NULL : slice_of(line.p, reader_left(&line));
        }
    }
}

static bool read_znodes(struct slice input, struct arena *arena)
{
    struct migrate_tree tree = {0};
    struct migrate_findings findings = {0};
    struct migrate_changes changes = {0};
    put_znodes(&tree, slice_str("/cluster/id {\"version\":\"1\",\"id\":\"c\"}"));
    struct migrate_image_options options = {.features = &version, .feature_count = 1};
    struct metadata_image *empty = migrate_image(&tree, &options, &findings);
    put_znodes(&tree, input);
    struct metadata_image *image = migrate_image(&tree, &options, &findings);
    const struct migrate_znode *brokers = migrate_tree_at(&tree, "/brokers/ids");
    for (const struct migrate_znode *z = migrate_first(brokers); z != NULL; z = z->next) {
        (void)migrate_registration_process(z->data);
        (void)migrate_registration_read(z, arena, ARENA_NEW(arena, struct metadata_register_broker),
                                        &findings);
    }
    bool is_valid = findings.stops == 0;
    (void)migrate_claim_read(&tree, arena);
    migrate_check(&tree, migrate_guard(&tree, arena), &findings);
    migrate_check_tiers(&tree, NULL, &findings);
    migrate_check_support(&tree, NULL, &findings);
    if (image != NULL) {
        migrate_back(&tree, empty, image, &changes, &findings);
        migrate_find_drift(&(struct migrate_drift){&tree, 0, image, &changes, .arena = arena},
                           &findings);
    }
    metadata_image_unref(image);
    metadata_image_unref(empty);
    migrate_changes_fini(&changes);
    migrate_findings_fini(&findings);
    migrate_tree_fini(&tree);
    return is_valid;
}

/* clang-format off */
#define LINE(...) #__VA_ARGS__ "\n"
#define CREATE_TOPICS "\0\x13\0\7\0\0\0\1\0\1c\0" "\1\0\0\0\1\0\0"

const struct fuzz_target fuzz_targets[] = {
    {"registry", read_registry, FUZZ_BYTES(
        LINE({"schema":"s","schemaType":"JSON","subject":":.c:t",
              "references":[{"name":"n","subject":"r","version":1}]})
        LINE({"schema":"r"})), NULL},
    {"sts", read_s3_keys, FUZZ_BYTES(
        "\0+<AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials>"
        "<AccessKeyId>i</AccessKeyId><SecretAccessKey>s</SecretAccessKey></Credentials>"
        "</AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>"), NULL},
    {"instance", read_s3_keys, FUZZ_BYTES("\1+token\n+role\n+"
        LINE({"AccessKeyId":"i","SecretAccessKey":"s","Token":"t",
              "Expiration":"2026-01-01T00:00:00.5+01:00"})), NULL},
    {"quorum-report", read_quorum_report,
     FUZZ_BYTES("node=1 epoch=2 leader=-1 synced=3 kraft.version=1\n"), NULL},
    {"versions", negotiate, FUZZ_BYTES("\0\0\0\5" CREATE_TOPICS), NULL},
    {"empty-range", finds_no_version, FUZZ_BYTES("\0\6\0\5" CREATE_TOPICS), NULL},
    {"envelope", negotiate,
     FUZZ_BYTES("\0\0\0\5" "\0\x3a\0\0\0\0\0\1\0\1c\0" "\x14" CREATE_TOPICS "\0\1\0"), NULL},
    {"key", read_key, FUZZ_BYTES(""), put_key},
    {"archive-key", read_key, FUZZ_BYTES(""), put_archive_key},
    {"note-key", read_key, FUZZ_BYTES(""), put_note_key},
    {"manifest", read_manifest, FUZZ_BYTES(""), put_manifest},
    {"footer", read_footer, FUZZ_BYTES(""), put_footer},
    {"note", read_note, FUZZ_BYTES(""), put_note},
    {"offsets", read_offsets, FUZZ_BYTES(""), put_offsets},
    {"backup", read_backup, FUZZ_BYTES(""), put_backup},
    {"topic-znodes", read_znodes, FUZZ_BYTES(
        LINE(/brokers/topics/t {"version":3,"partitions":{"0":[1,2]},"adding_replicas":{},
                                "removing_replicas":{},"topic_id":"vwTirdwNRGetlBWOVBV6TQ"})
        LINE(/brokers/topics/t/partitions/0/state
             {"version":1,"leader":1,"leader_epoch":2,"controller_epoch":1,"isr":[1]})
        LINE(/config/topics/t {"version":1,"config":{"retention.ms":"5"}})
        LINE(/config/changes/c {"version":2,"entity_path":"topics/t"})), NULL},
    {"user-znodes", read_znodes, FUZZ_BYTES(
        LINE(/config/users/a%40b {"version":1,"config":{"producer_byte_rate":"5",
             "SCRAM-SHA-256":"salt=YQ==,stored_key=YQ==,server_key=YQ==,iterations=4096"}})
        LINE(/kafka-acl/Topic/t {"version":1,"acls":[
             {"principal":"User:a","permissionType":"Allow","host":"*","operation":"Read"}]})
        LINE(/delegation_token/tokens/i {"version":1,"owner":"User%3Aa","renewers":["User%3Ab"],
             "issueTimestamp":1,"maxTimestamp":3,"expiryTimestamp":2,"tokenId":"i"})), NULL},
    {"broker-znodes", read_znodes, FUZZ_BYTES(
        LINE(/brokers/ids/1 {"version":4,"rack":"r","endpoints":["A://h:1"],
                             "listener_security_protocol_map":{"A":"SSL"}})
        LINE(/config/brokers/1 {"version":1,"config":{"log.cleaner.threads":"2"}})
        LINE(/controller {"version":2,"brokerid":1,"kraftControllerEpoch":-1})
        LINE(/craft_rolling {"version":1,"attempt":"a","epoch":1,"controllers":[1]})
        LINE(/controller_epoch 1)
        LINE(/latest_producer_id_block
             {"version":1,"broker":1,"block_start":"0","block_end":"999"})), NULL},
};
/* clang-format on */
const size_t fuzz_target_count = ARRAY_LEN(fuzz_targets);
