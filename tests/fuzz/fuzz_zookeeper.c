/* Fuzzing of what is read from a ZooKeeper server: its responses, and its challenge of DIGEST-MD5.
 * The first byte of an input selects the target. Errors are fine, crashes are not.
 *
 * Build by `make V=fuzz build/fuzz/tests/fuzz/fuzz_zookeeper`, then run it with
 * `-max_total_time=60 CORPUS`. No corpus is kept. */
#include "migrate/zookeeper_wire.h"
#include "security/sasl/digest_md5.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void read_connect(struct reader *r, struct arena *arena)
{
    (void)arena;
    (void)zookeeper_read_connect(r, &(struct zookeeper_session){.id = 0});
    (void)zookeeper_read_watch(r);
}

/* Copying touches every byte that the parser has handed out. */
static void read_data(struct reader *r, struct arena *arena)
{
    (void)zookeeper_read_header(r);
    (void)arena_dup(arena, zookeeper_read_data(r).data);
}

static void read_multi(struct reader *r, struct arena *arena)
{
    while (!r->bad) {
        (void)arena_dup(arena, zookeeper_read_multi_data(r).data);
    }
}

static void read_multi_code(struct reader *r, struct arena *arena)
{
    (void)arena;
    (void)zookeeper_read_multi_code(r);
}

static void read_names(struct reader *r, struct arena *arena)
{
    struct zookeeper_names names = zookeeper_read_names(r, arena);
    for (size_t i = 0; i < names.count; i++) {
        ASSERT(strlen((const char *)names.items[i].data) == names.items[i].len);
        ASSERT(strchr((const char *)names.items[i].data, '/') == NULL);
        ASSERT(i == 0 || slice_cmp(names.items[i - 1], names.items[i]) <= 0);
    }
}

/* An ACL is sent back for a new znode, and must be the same then. */
static void read_acl(struct reader *r, struct arena *arena)
{
    struct zookeeper_acl acl = zookeeper_read_acl(r, arena);
    struct buf out = {0};
    zookeeper_put_acl(&out, acl);
    struct reader again = reader_of(buf_slice(&out));
    struct zookeeper_acl copy = zookeeper_read_acl(&again, arena);
    ASSERT(r->bad || (!again.bad && copy.count == acl.count));
    for (size_t i = 0; !r->bad && i < acl.count; i++) {
        ASSERT(copy.items[i].permissions == acl.items[i].permissions);
        ASSERT(slice_cmp(copy.items[i].id, acl.items[i].id) == 0);
    }
    buf_fini(&out);
}

static void read_challenge(struct reader *r, struct arena *arena)
{
    struct digest_md5 exchange = {
        .user = "kafka", .password = "secret", .uri = "zookeeper/zk-sasl-md5", .client_nonce = "n"};
    struct slice challenge = reader_bytes(r, reader_left(r));
    struct buf response = {0};
    (void)arena;
    enum err e = digest_md5_respond(&exchange, challenge, &response);
    ASSERT((e == ERR_NONE) == (response.len > 0));
    ASSERT(!digest_md5_is_proof(&exchange, challenge));
    buf_fini(&response);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static void (*const targets[])(struct reader *, struct arena *) = {
        read_connect, read_data, read_multi, read_names, read_acl, read_challenge, read_multi_code};
    struct reader r = reader_of(slice_of(data, size));
    struct arena arena = {0};
    targets[reader_u8(&r) % ARRAY_LEN(targets)](&r, &arena);
    arena_fini(&arena);
    return 0;
}
