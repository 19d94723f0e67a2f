/* What only a real kernel does: resets, file systems that cannot read without waiting, a limit on
 * threads. The functions of libc that would show it are replaced in this program. */
#include <dlfcn.h>
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <linux/sockios.h>
#include <pthread.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <sys/syscall.h>

#include "base/page_cache.h"
#include "tests/unit/net/files_fixture.h"

enum file_system {
    FS_REAL,
    FS_LINUX_5_10,   /* RWF_NOWAIT returns 0 */
    FS_XFS_WRITTEN,  /* EAGAIN however often it was read: a writer has the file's lock */
    FS_OVERLAY_COLD, /* no RWF_NOWAIT, and mincore() finds nothing */
    FS_OVERLAY_CACHED,
    FS_WITH_GAP, /* all is cached but [GAP_FROM, GAP_TO) */
};

enum { GAP_FROM = 1000000, GAP_TO = GAP_FROM + (256 << 10) };

static struct {
    enum file_system file_system;
    int sendfile_error;
    bool refuses_threads;
    atomic_int waits_on_loop; /* calls that would have waited for the file */
    atomic_int waits_on_threads;
} kernel;

static void count_wait(void)
{
    *(gettid() == getpid() ? &kernel.waits_on_loop : &kernel.waits_on_threads) += 1;
}

/* NOLINTBEGIN(readability-inconsistent-declaration-parameter-name) */
ssize_t preadv2(int fd, const struct iovec *iov, int count, off_t pos, int flags)
{
    if (kernel.file_system == FS_REAL) {
        return syscall(SYS_preadv2, fd, iov, count, pos, 0L, flags);
    }
    if (kernel.file_system == FS_WITH_GAP) {
        errno = EAGAIN;
        return pos >= GAP_FROM && pos < GAP_TO ? -1 : preadv(fd, iov, count, pos);
    }
    errno = kernel.file_system == FS_XFS_WRITTEN ? EAGAIN : EOPNOTSUPP;
    return kernel.file_system == FS_LINUX_5_10 ? 0 : -1;
}

int mincore(void *at, size_t len, unsigned char *pages)
{
    if (kernel.file_system != FS_OVERLAY_COLD) {
        return (int)syscall(SYS_mincore, at, len, pages);
    }
    memset(pages, 0, (len - 1) / (size_t)getpagesize() + 1);
    return 0;
}

ssize_t pread(int fd, void *to, size_t len, off_t pos)
{
    count_wait();
    return syscall(SYS_pread64, fd, to, len, pos);
}

ssize_t sendfile(int socket_fd, int fd, off_t *pos, size_t len)
{
    if (kernel.file_system != FS_WITH_GAP || (*pos<GAP_TO && * pos + (off_t)len> GAP_FROM)) {
        count_wait();
    }
    errno = kernel.sendfile_error;
    return errno != 0 ? -1 : syscall(SYS_sendfile, socket_fd, fd, pos, len);
}

int pthread_create(pthread_t *thread, const pthread_attr_t *attr, void *(*run)(void *), void *arg)
{
    __typeof__(pthread_create) *real = dlsym(RTLD_NEXT, "pthread_create");
    return kernel.refuses_threads ? EAGAIN : real(thread, attr, run, arg);
}
/* NOLINTEND(readability-inconsistent-declaration-parameter-name) */

/* ---- files ---- */

static void fetch_from(enum file_system file_system, int files, size_t len)
{
    struct fix f;
    fix_init(&f, NULL, &(struct net_listener_options){.send_buffer_bytes = 65536});
    make_files(&f, files, len);
    kernel.file_system = file_system;
    int fd = fix_connect(&f);
    fetch_and_check(&f, fd, 2);
    os_close(fd);
    fix_fini(&f);
}

START_TEST(a_loop_never_waits_for_a_file)
{
    fetch_from(_i, 3, 17000);
    fetch_from(_i, 2, 700000);
    ck_assert_int_eq(kernel.waits_on_loop, 0);
    ck_assert_int_gt(kernel.waits_on_threads, 0);
}
END_TEST

START_TEST(a_gap_inside_a_long_range_is_found)
{
    struct fix f;
    fix_init(&f, NULL, NULL);
    make_files(&f, 2, 3000000);
    kernel.file_system = FS_WITH_GAP;
    ck_assert(page_cache_has(f.file_fd, 0, GAP_FROM));
    ck_assert(!page_cache_has(f.file_fd, 0, FILE_BYTES));
    int fd = fix_connect(&f);
    fetch_and_check(&f, fd, 2);
    ck_assert_int_eq(kernel.waits_on_loop, 0);
    os_close(fd);
    fix_fini(&f);
}
END_TEST

START_TEST(cached_files_need_no_thread_without_the_flag)
{
    fetch_from(FS_OVERLAY_CACHED, 3, 17000);
    fetch_from(FS_OVERLAY_CACHED, 2, 700000);
    ck_assert_int_eq(kernel.waits_on_threads, 0);
}
END_TEST

/* As SystemCallFilter=@system-service does, for this test's own process. */
static void forbid_mincore(void)
{
    struct sock_filter filter[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_mincore, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_KILL_PROCESS),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW)};
    struct sock_fprog program = {ARRAY_LEN(filter), filter};
    ck_assert_int_eq(setenv("INVOCATION_ID", "0", 1), 0);
    ck_assert_int_eq(prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0), 0);
    ck_assert_int_eq(prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program), 0);
}

START_TEST(a_service_of_systemd_is_not_killed_for_asking)
{
    if (prctl(PR_GET_SECCOMP, 0, 0, 0, 0) < 0) {
        puts("SKIPPED the filter of systemd: there is no seccomp, as under qemu-user");
        return;
    }
    forbid_mincore();
    fetch_from(FS_OVERLAY_CACHED, 2, 100000);
    ck_assert_int_eq(kernel.waits_on_loop, 0);
}
END_TEST

START_TEST(the_method_is_named)
{
    struct fix f = {0};
    make_files(&f, 0, 0);
    kernel.file_system = FS_XFS_WRITTEN;
    ck_assert_ptr_nonnull(strstr(page_cache_method(f.file_fd), "RWF_NOWAIT"));
    kernel.file_system = FS_OVERLAY_CACHED;
    ck_assert_ptr_nonnull(strstr(page_cache_method(f.file_fd), "mincore"));
    kernel.file_system = FS_OVERLAY_COLD;
    ck_assert_ptr_nonnull(strstr(page_cache_method(f.file_fd), "every read takes a thread"));
    close(f.file_fd);
}
END_TEST

static const struct {
    int error;
    int warnings;
} sendfile_errors[] = {{ESTALE, 1}, {EINVAL, 1}, {EIO, 1}, {EPIPE, 0}, {ECONNRESET, 0}};

START_TEST(errors_of_the_file_are_not_blamed_on_the_peer)
{
    struct fix f;
    struct buf bytes = {0};
    fix_init(&f, NULL, NULL);
    make_files(&f, 1, 100000);
    kernel.sendfile_error = sendfile_errors[_i].error;
    int fd = fix_connect(&f);
    fix_put_fetch(&bytes, 1);
    fix_send(&f, fd, buf_slice(&bytes));
    ck_assert(!fix_recv_frame(&f, fd, &bytes));
    ck_assert_int_eq(f.warnings, sendfile_errors[_i].warnings);
    buf_fini(&bytes);
    os_close(fd);
    fix_fini(&f);
}
END_TEST

/* ---- resets ---- */

static void send_heartbeats(struct fix *f, int fd, int count)
{
    struct buf bytes = {0};
    for (int i = 0; i < count; i++) {
        fix_put_heartbeat(&bytes, i);
    }
    fix_send(f, fd, buf_slice(&bytes));
    buf_fini(&bytes);
}

START_TEST(a_paused_connection_is_closed_by_a_reset)
{
    enum { IN_FLIGHT_MAX = 8 };
    struct fix f;
    fix_init(&f, NULL, NULL);
    int fd = fix_connect(&f);
    send_heartbeats(&f, fd, IN_FLIGHT_MAX);
    FIX_UNTIL(&f, f.handled == IN_FLIGHT_MAX);
    send_heartbeats(&f, fd, 1);
    fix_settle(&f);
    ck_assert_int_eq(net_server_stats(f.server).connections, 1);
    struct linger reset = {.l_onoff = 1, .l_linger = 0};
    ck_assert_int_eq(setsockopt(fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset), 0);
    os_close(fd);
    FIX_UNTIL(&f, net_server_stats(f.server).connections == 0);
    ck_assert_int_eq(f.handled, IN_FLIGHT_MAX);
    fix_fini(&f);
}
END_TEST

/* ---- threads ---- */

START_TEST(cold_files_are_sent_when_no_thread_can_start)
{
    kernel.refuses_threads = true;
    fetch_from(FS_XFS_WRITTEN, 2, 17000);
    ck_assert_int_eq(kernel.waits_on_threads, 0);
}
END_TEST

START_TEST(network_threads_that_cannot_start_are_an_error)
{
    struct net_threads *threads = net_threads_new(NULL, 2);
    kernel.refuses_threads = true;
    ck_assert_int_eq(net_threads_start(threads), EAGAIN);
    net_threads_free(threads);
}
END_TEST

/* A sender with Nagle's algorithm holds its next request back until then. A new connection has a
 * few quick acknowledgements anyway. */
START_TEST(requests_that_wait_for_a_slow_sync_are_acknowledged_at_once)
{
    struct fix f;
    fix_init(&f, NULL, NULL);
    int fd = fix_connect(&f);
    struct buf out = {0};
    fix_put_produce(&out, 7, -1, 10);
    f.park_produce = true;
    for (int i = 0; i < 50; i++) {
        fix_send(&f, fd, buf_slice(&out));
        FIX_UNTIL(&f, f.parked_count == i + 1);
        int unacknowledged;
        ck_assert_int_eq(ioctl(fd, SIOCOUTQ, &unacknowledged), 0);
        ck_assert(i == 0 || unacknowledged == 0);
        fix_produce_reply(f.parked[i]);
        ck_assert_int_eq(fix_recv_id(&f, fd), 7);
    }
    buf_fini(&out);
    os_close(fd);
    fix_fini(&f);
}
END_TEST

int main(void)
{
    unsetenv("INVOCATION_ID"); /* the tests may run in a service */
    Suite *suite = suite_create("kernel");
    TCase *tc = tcase_create("kernel");
    tcase_set_timeout(tc, 60);
    tcase_add_loop_test(tc, a_loop_never_waits_for_a_file, FS_LINUX_5_10, FS_OVERLAY_COLD + 1);
    tcase_add_test(tc, a_gap_inside_a_long_range_is_found);
    tcase_add_test(tc, cached_files_need_no_thread_without_the_flag);
    tcase_add_test(tc, a_service_of_systemd_is_not_killed_for_asking);
    tcase_add_test(tc, the_method_is_named);
    tcase_add_loop_test(tc, errors_of_the_file_are_not_blamed_on_the_peer, 0,
                        ARRAY_LEN(sendfile_errors));
    tcase_add_test(tc, a_paused_connection_is_closed_by_a_reset);
    tcase_add_test(tc, cold_files_are_sent_when_no_thread_can_start);
    tcase_add_test(tc, network_threads_that_cannot_start_are_an_error);
    tcase_add_test(tc, requests_that_wait_for_a_slow_sync_are_acknowledged_at_once);
    suite_add_tcase(suite, tc);
    return fix_run(suite);
}
