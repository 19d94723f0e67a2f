/* The directory store on a disk that fails, and deadlines and health on a scripted backend. */
#include "objects/backend.h"

#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/log.h"
#include "metadata/settings/settings.h"
#include "net/net.h"
#include "tests/sim/fs/sim_fs.h"
#include "tests/unit/unit.h"

enum { BODY_BYTES = 20000, TIMEOUT_MS = 100, NOBODY = 65534 };

struct fixture {
    struct net_loop *loop;
    struct log log;
    struct sim_fs *world;
    struct sim_disk *disk;
    const struct store_fs *fs;
    struct objects *store;
    bool is_done;
    enum err error;
    size_t len;
    struct objects_attempt *attempt; /* of the scripted backend */
};

static void open_store(struct fixture *f, const char *root, const struct objects_backend *backend)
{
    struct settings *settings = settings_new();
    struct buf why = {0};
    ck_assert(settings_set_pair(settings, "remote.log.storage.system.enable=true", &why) == 0);
    const char *timeout =
        backend == NULL ? "craft.remote.timeout.ms=600000" : "craft.remote.timeout.ms=100";
    ck_assert(settings_set_pair(settings, timeout, &why) == 0);
    ck_assert(settings_set(settings, slice_str("craft.remote.directory"), slice_str(root), "test",
                           &why) == 0);
    struct objects_options options = {
        .loop = f->loop, .log = &f->log, .settings = settings, .fs = f->fs, .backend = backend};
    ck_assert_int_eq(objects_open(&options, &f->store, &why), ERR_NONE);
    settings_free(settings);
}

static void begin(struct fixture *f, uint64_t seed)
{
    *f = (struct fixture){.loop = net_loop_new(&(struct net_loop_options){.work_inline = true}),
                          .log = {.level = LOG_ERROR, .write = log_to_stderr},
                          .world = sim_fs_new(&(struct sim_fs_options){0})};
    f->disk = sim_disk_new(f->world, seed);
    f->fs = sim_disk_store(f->disk);
    ck_assert(store_fs_mkdir(f->fs, "/store") == 0 && store_fs_sync_dir(f->fs, "/") == 0);
}

static void end(struct fixture *f)
{
    objects_close(f->store);
    net_loop_free(f->loop);
    sim_disk_free(f->disk);
    sim_fs_free(f->world);
}

static void on_done(void *arg, struct objects_result *result)
{
    struct fixture *f = arg;
    f->is_done = true;
    f->error = result->error;
    f->len = result->body.len;
    for (size_t i = 0; i < result->body.len; i++) {
        ASSERT(result->body.data[i] == 'x');
    }
}

static enum err await(struct fixture *f)
{
    for (f->is_done = false; !f->is_done;) {
        net_loop_step(f->loop, 10);
    }
    return f->error;
}

static struct objects_op *begin_put(struct fixture *f)
{
    struct buf body = {0};
    memset(buf_extend(&body, BODY_BYTES), 'x', BODY_BYTES);
    return objects_put(f->store, "a/b/key", &body, on_done, f);
}

static enum err put(struct fixture *f)
{
    begin_put(f);
    return await(f);
}

static enum err get(struct fixture *f)
{
    objects_get(f->store, "a/b/key", (struct objects_range){0}, on_done, f);
    return await(f);
}

static void expect_retries(struct fixture *f, struct objects_op *op, const char *why)
{
    f->is_done = false;
    for (uint64_t before = objects_health(f->store).errors;
         objects_health(f->store).errors < before + 2;) {
        net_loop_step(f->loop, 10);
        ck_assert(!f->is_done);
    }
    objects_cancel(op);
    ck_assert_ptr_nonnull(strstr(objects_health(f->store).last_error, why));
}

static void on_halted(void *arg)
{
    struct fixture *f = arg;
    f->is_done = true;
    f->error = ERR_IO;
}

static void restart(struct fixture *f, enum sim_disk_crash how)
{
    objects_close(f->store);
    sim_disk_crash(f->disk, how);
    open_store(f, "/store", NULL);
}

START_TEST(an_object_is_whole_or_absent_after_a_power_loss_at_any_step)
{
    bool was_acknowledged = false;
    for (uint32_t seed = 0; !was_acknowledged; seed++) {
        struct fixture f;
        begin(&f, seed);
        open_store(&f, "/store", NULL);
        sim_disk_halt_after(f.disk, 1 + seed / 8, on_halted, &f);
        was_acknowledged = put(&f) == ERR_NONE;
        restart(&f, was_acknowledged ? SIM_DISK_LOSE : SIM_DISK_POWER);
        ck_assert_msg(get(&f) == ERR_NONE ? f.len == BODY_BYTES
                                          : f.error == ERR_NOT_FOUND && !was_acknowledged,
                      "seed %u", seed);
        objects_delete(f.store, (const char *[]){"a/b/key"}, 1, on_done, &f);
        ck_assert_int_eq(await(&f), ERR_NONE);
        restart(&f, SIM_DISK_LOSE);
        ck_assert_int_eq(get(&f), ERR_NOT_FOUND);
        end(&f);
    }
}
END_TEST

START_TEST(a_full_or_failing_disk_is_an_error_and_keeps_no_temporary_file)
{
    struct fixture f;
    begin(&f, 1);
    open_store(&f, "/store", NULL);
    sim_disk_set_free(f.disk, BODY_BYTES / 2);
    expect_retries(&f, begin_put(&f), "cannot write /store/.tmp/");
    ck_assert_msg(store_fs_rmdir(f.fs, "/store/.tmp") == ERR_NONE, "it is not empty");
    sim_disk_heal(f.disk);
    ck_assert_int_eq(put(&f), ERR_NONE);
    struct sim_rule rule = {.ops = SIM_OP_LIST | SIM_OP_READ | SIM_OP_UNLINK,
                            .times = SIM_FOR_EVER,
                            .error = ERR_IO,
                            .path = "a/b"};
    ck_assert(sim_disk_fail(f.disk, &rule));
    expect_retries(&f, objects_get(f.store, "a/b/key", (struct objects_range){0}, on_done, &f),
                   "cannot read");
    for (int shallow = 0; shallow <= 1; shallow++) {
        struct objects_listing all = {"", shallow, NULL};
        expect_retries(&f, objects_list(f.store, &all, on_done, &f), "cannot list");
    }
    expect_retries(&f, objects_delete(f.store, (const char *[]){"a/b/key"}, 1, on_done, &f),
                   "cannot delete");
    end(&f);
}
END_TEST

START_TEST(a_directory_without_rights_needs_an_operator)
{
    struct fixture f;
    begin(&f, 1);
    char root[] = "/tmp/craft-objects-XXXXXX";
    ck_assert(mkdtemp(root) != NULL && chmod(root, 0) == 0);
    f.fs = store_fs_posix();
    open_store(&f, root, NULL);
    uid_t user = geteuid();
    ck_assert(user != 0 || seteuid(NOBODY) == 0);
    enum err errors[] = {put(&f), get(&f)};
    ck_assert(seteuid(user) == 0 && rmdir(root) == 0);
    ck_assert(errors[0] == ERR_CONFIG && errors[1] == ERR_CONFIG);
    end(&f);
}
END_TEST

static void hold(void *state, struct objects_attempt *attempt)
{
    struct fixture *f = state;
    f->attempt = attempt;
    attempt->has_moved = true;
}

static bool forget(void *state, struct objects_attempt *attempt)
{
    struct fixture *f = state;
    ck_assert_ptr_eq(f->attempt, attempt);
    f->attempt = NULL;
    return true;
}

/* Until an attempt has run for longer than the timeout. */
static void transfer_slowly(struct fixture *f)
{
    for (int64_t until_ms = net_now_ms(f->loop) + 3 * (int64_t)TIMEOUT_MS;
         f->attempt == NULL || net_now_ms(f->loop) < until_ms;) {
        net_loop_step(f->loop, 10);
        ck_assert(!f->is_done);
        if (f->attempt != NULL) {
            f->attempt->has_moved = true;
        }
    }
}

START_TEST(a_slow_transfer_is_retried)
{
    struct fixture f;
    begin(&f, 1);
    open_store(&f, "", &(struct objects_backend){&f, "scripted", hold, forget, NULL});
    begin_put(&f);
    transfer_slowly(&f);
    objects_fail(&f.attempt->outcome, ERR_IO, "500");
    objects_attempt_done(f.attempt);
    ck_assert(!f.is_done);
    end(&f);
}
END_TEST

START_TEST(progress_extends_the_deadline_and_damage_outlasts_a_success)
{
    struct fixture f;
    begin(&f, 1);
    open_store(&f, "", &(struct objects_backend){&f, "scripted", hold, forget, NULL});
    begin_put(&f);
    transfer_slowly(&f);
    objects_report_damage(f.store, "bad CRC");
    objects_attempt_done(f.attempt);
    ck_assert(f.is_done && f.error == ERR_NONE);
    ck_assert_int_ge(objects_health(f.store).failing_since_ms, 0);
    ck_assert_str_eq(objects_health(f.store).last_error, "bad CRC");
    ck_assert_int_eq(put(&f), ERR_IO);
    ck_assert_ptr_null(f.attempt);
    end(&f);
}
END_TEST

UNIT_MAIN("objects", an_object_is_whole_or_absent_after_a_power_loss_at_any_step,
          a_full_or_failing_disk_is_an_error_and_keeps_no_temporary_file,
          a_directory_without_rights_needs_an_operator, a_slow_transfer_is_retried,
          progress_extends_the_deadline_and_damage_outlasts_a_success)
