/* Fetch responses with ranges of a file whose bytes are known. */
#ifndef TEST_NET_FILES_FIXTURE_H
#define TEST_NET_FILES_FIXTURE_H

#include <sys/mman.h>

#include "tests/unit/net/fixture.h"

enum { FILE_BYTES = 8 << 20 };

static inline uint8_t byte_at(int64_t pos)
{
    return (uint8_t)((pos * 2654435761u) >> 13);
}

/* A file whose bytes are known, and `count` ranges of it. */
static inline void make_files(struct fix *f, int count, size_t len)
{
    f->file_fd = memfd_create("segment", MFD_CLOEXEC);
    ck_assert_int_ge(f->file_fd, 0);
    uint8_t *bytes = mem_alloc(FILE_BYTES);
    for (int64_t i = 0; i < FILE_BYTES; i++) {
        bytes[i] = byte_at(i);
    }
    ck_assert_int_eq(pwrite(f->file_fd, bytes, FILE_BYTES, 0), FILE_BYTES);
    mem_free(bytes);
    f->file_count = count;
    for (int i = 0; i < count; i++) {
        f->files[i] = (struct net_file){
            .fd = f->file_fd,
            .pos = 1000 * i + 17,
            .len = len,
            .release = fix_release,
            .arg = f,
        };
    }
}

static inline void check_fetch(struct fix *f, const struct buf *frame, int32_t id)
{
    struct reader r = reader_of(buf_slice(frame));
    int32_t got = -1;
    ck_assert_int_eq(wire_response_header_decode(&r, WIRE_API_FETCH, 11, &got), ERR_NONE);
    ck_assert_int_eq(got, id);
    struct arena arena = {0};
    struct wire_fetch_response rs;
    ck_assert_int_eq(
        wire_decode(&wire_msg_fetch_response, 11, reader_bytes(&r, reader_left(&r)), &arena, &rs),
        ERR_NONE);
    ck_assert_int_eq(rs.responses[0].partitions_count, f->file_count);
    for (int i = 0; i < f->file_count; i++) {
        struct slice records = rs.responses[0].partitions[i].records;
        ck_assert_uint_eq(records.len, f->files[i].len);
        size_t at = 0;
        while (at < records.len && records.data[at] == byte_at(f->files[i].pos + (int64_t)at)) {
            at++;
        }
        ck_assert_uint_eq(at, records.len);
    }
    arena_fini(&arena);
}

static inline void fetch_and_check(struct fix *f, int fd, int rounds)
{
    struct buf out = {0};
    struct buf frame = {0};
    for (int i = 0; i < rounds; i++) {
        fix_put_fetch(&out, i);
    }
    fix_send(f, fd, buf_slice(&out));
    for (int i = 0; i < rounds; i++) {
        ck_assert(fix_recv_frame(f, fd, &frame));
        check_fetch(f, &frame, i);
    }
    FIX_UNTIL(f, f->released >= rounds * f->file_count);
    fix_settle(f);
    ck_assert_int_eq(f->released, rounds * f->file_count);
    buf_fini(&out);
    buf_fini(&frame);
}

#endif
