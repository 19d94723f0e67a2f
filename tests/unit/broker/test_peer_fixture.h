/* For tests that play another node on a raw socket. */
#ifndef TESTS_UNIT_BROKER_TEST_PEER_FIXTURE_H
#define TESTS_UNIT_BROKER_TEST_PEER_FIXTURE_H

#include "tests/unit/net/fixture.h"

/* Accepts the broker's connection and offers it every version. Returns the socket. */
static inline int peer_accept(struct fix *f, int listen_fd)
{
    struct address from;
    struct buf frame = {0};
    struct wire_header header;
    int fd = -1;
    FIX_UNTIL(f, fd >= 0 || (fd = os_accept(listen_fd, &from)) >= 0);
    ck_assert(fix_recv_frame(f, fd, &frame));
    struct reader r = reader_of(buf_slice(&frame));
    ck_assert_int_eq(wire_header_decode(&r, &header), ERR_NONE);
    ck_assert_int_eq(header.api_key, WIRE_API_API_VERSIONS);

    struct wire_api_versions_response_api_keys apis[WIRE_API_SLOTS];
    for (int i = 0; i < WIRE_API_SLOTS; i++) {
        const struct wire_api_info *api = wire_api_at(i);
        apis[i] = (struct wire_api_versions_response_api_keys){api->key, api->version_min,
                                                               api->version_max};
    }
    struct wire_api_versions_response response = {.api_keys = apis,
                                                  .api_keys_count = WIRE_API_SLOTS};
    buf_reset(&frame);
    buf_put_i32(&frame, 0);
    buf_put_i32(&frame, header.correlation_id);
    ck_assert_int_eq(
        wire_encode(wire_response(header.api_key), header.api_version, &response, &frame),
        ERR_NONE);
    buf_patch_i32(&frame, 0, (int32_t)(frame.len - sizeof(int32_t)));
    fix_send(f, fd, buf_slice(&frame));
    buf_fini(&frame);
    return fd;
}

#endif
