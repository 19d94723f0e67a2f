/* The background scrub, and the file that lets it continue after a restart.
 *
 * The file is a hint: it is not synced, and without it the scrub starts over. It holds a CRC-32C of
 * the rest, the times at which a pass last began and ended, the position, and for each damaged
 * replica the position and the end offset of its damage. */
#include "base/crc32c.h"
#include "base/mem.h"
#include "broker/repair/scrub.h"

#define SCRUB_FILE ".scrub"

enum {
    FIRST_PASS_MS = 60000, /* after the start, when the broker has other work */
    SAVE_MS = 5000,
    WAIT_MAX_MS = 3600000, /* the wall clock may be set meanwhile */
    FILE_BYTES_MAX = 16 << 20,
    CRC_BYTES = 4
};

struct known_damage {
    struct scrub_position from;
    int64_t to; /* -1: its replica was told */
};

struct scrub_schedule {
    struct broker_repairs *repairs;
    struct scrub scrub;
    struct net_timer timer;
    int64_t started_ms;
    int64_t began_wall_ms; /* 0: never */
    struct buf known;      /* struct known_damage, of the last process */
    struct buf path;
    struct buf content; /* not empty: a thread is writing it */
    enum err written;
    bool saves_again;
    bool save_fails;
    int64_t saved_ms;
};

/* ---- the file ---- */

static void put_position(struct buf *out, struct scrub_position position)
{
    buf_put_u64(out, position.topic_id.hi);
    buf_put_u64(out, position.topic_id.lo);
    buf_put_i32(out, position.index);
    buf_put_i64(out, position.offset);
}

static struct scrub_position read_position(struct reader *in)
{
    struct scrub_position position;
    position.topic_id.hi = reader_u64(in);
    position.topic_id.lo = reader_u64(in);
    position.index = reader_i32(in);
    position.offset = reader_i64(in);
    return position;
}

static void put_damage(struct buf *out, const struct replica *r)
{
    const struct replica_damage *d = r->damage;
    int64_t from = d->suspicion.pending ? d->suspicion.from : INT64_MAX;
    int64_t to = d->suspicion.pending ? d->suspicion.to : -1;
    for (struct store_damaged_segment seg = store_log_damage(r->log, 0); seg.count > 0;
         seg = store_log_damage(r->log, seg.end)) {
        from = min_i64(from, seg.base);
        to = max_i64(to, seg.base + 1);
    }
    put_position(out, (struct scrub_position){r->topic_id, r->index, from});
    buf_put_i64(out, to);
}

static void write_file(void *arg)
{
    struct scrub_schedule *s = arg;
    s->written = store_fs_write_file(s->repairs->broker->fs, (const char *)s->path.data,
                                     buf_slice(&s->content), false);
}

static void file_written(void *arg)
{
    struct scrub_schedule *s = arg;
    if (s->written != ERR_NONE && !s->save_fails) {
        log_warn(s->repairs->broker->log, "scrub", "position not saved",
                 "file=%s error=%s reason=\"%s\"", (const char *)s->path.data, err_name(s->written),
                 store_cause(s->written));
    }
    s->save_fails = s->written != ERR_NONE;
    buf_reset(&s->content);
    if (s->saves_again && !s->repairs->stops) {
        scrub_schedule_save(s);
    }
}

void scrub_schedule_save(struct scrub_schedule *s)
{
    struct buf *out = &s->content;
    s->saves_again = out->len > 0;
    if (s->saves_again) {
        return;
    }
    buf_put_u32(out, 0);
    buf_put_i64(out, s->began_wall_ms);
    buf_put_i64(out, s->repairs->stats.scrub_completed_ms);
    put_position(out, s->scrub.position);
    LIST_EACH(node, broker_damage_list(s->repairs->broker))
    {
        const struct replica *r = LIST_ENTRY(node, struct replica_damage, node)->replica;
        if (r->log != NULL) {
            put_damage(out, r);
        }
    }
    store_u32(out->data, crc32c(0, out->data + CRC_BYTES, out->len - CRC_BYTES));
    s->saved_ms = net_now_ms(s->repairs->broker->loop);
    repair_work(s->repairs, write_file, file_written, s);
}

static void parse(struct scrub_schedule *s, struct slice bytes)
{
    struct reader in = reader_of(bytes);
    if (bytes.len <= CRC_BYTES ||
        reader_u32(&in) != crc32c(0, bytes.data + CRC_BYTES, bytes.len - CRC_BYTES)) {
        return;
    }
    s->began_wall_ms = max_i64(reader_i64(&in), 0);
    s->repairs->stats.scrub_completed_ms = reader_i64(&in);
    s->scrub.position = read_position(&in);
    while (!in.bad && reader_left(&in) > 0) {
        struct known_damage known = {.from = read_position(&in)};
        known.to = reader_i64(&in);
        buf_put(&s->known, &known, sizeof known);
    }
}

void scrub_schedule_recall(struct scrub_schedule *s, struct replica *r)
{
    struct known_damage *known = (void *)s->known.data;
    for (size_t i = 0; i < s->known.len / sizeof *known; i++) {
        if (known[i].to >= 0 && known[i].from.index == r->index &&
            uuid_eq(known[i].from.topic_id, r->topic_id)) {
            (void)replica_suspect_damage(r, known[i].from.offset, known[i].to, ERR_CORRUPT);
            known[i].to = -1;
        }
    }
}

/* ---- passes ---- */

static void progress(struct scrub *scrub, const struct repair_checked *result)
{
    struct scrub_schedule *s = container_of(scrub, struct scrub_schedule, scrub);
    const struct broker *broker = s->repairs->broker;
    if (result == NULL) {
        log_info(broker->log, "scrub", "completed", "replicas=%d offline=%d bytes=%" PRIu64,
                 scrub->replicas, scrub->offline_replicas, scrub->bytes);
        scrub->position = (struct scrub_position){0};
        s->repairs->stats.scrub_completed_ms = net_wall_ms(broker->loop);
        scrub_schedule_configure(s);
    }
    if (result == NULL || net_now_ms(broker->loop) - s->saved_ms >= SAVE_MS) {
        scrub_schedule_save(s);
    }
}

/* A pass that began in the future is overdue: one of the two readings of the clock is wrong. */
static int64_t time_to_next_pass(const struct scrub_schedule *s, int64_t interval_ms)
{
    struct net_loop *loop = s->repairs->broker->loop;
    int64_t age_ms = net_wall_ms(loop) - s->began_wall_ms;
    int64_t first_ms = min_i64(interval_ms, FIRST_PASS_MS) - (net_now_ms(loop) - s->started_ms);
    return max_i64(first_ms, age_ms < 0 || s->began_wall_ms == 0 ? 0 : interval_ms - age_ms);
}

void scrub_schedule_configure(struct scrub_schedule *s)
{
    const struct broker *broker = s->repairs->broker;
    int64_t interval_ms = settings_long(broker->settings, "craft.log.scrub.interval.ms");
    net_timer_stop(&s->timer);
    if (interval_ms == 0) {
        scrub_stop(&s->scrub);
    }
    if (interval_ms == 0 || s->scrub.running) {
        return;
    }
    bool resumes = !uuid_is_zero(s->scrub.position.topic_id);
    int64_t wait_ms = resumes ? 0 : time_to_next_pass(s, interval_ms);
    if (wait_ms > 0) {
        net_timer_set(&s->timer, min_i64(wait_ms, WAIT_MAX_MS));
        return;
    }
    s->began_wall_ms = resumes ? s->began_wall_ms : net_wall_ms(broker->loop);
    s->saved_ms = net_now_ms(broker->loop) - SAVE_MS;
    scrub_start(&s->scrub, s->repairs, UUID_ZERO);
}

static void on_timer(void *arg)
{
    scrub_schedule_configure(arg);
}

struct scrub_schedule *scrub_schedule_new(struct broker_repairs *repairs)
{
    const struct broker *broker = repairs->broker;
    struct scrub_schedule *s = MEM_NEW(struct scrub_schedule);
    struct buf bytes = {0};
    s->repairs = repairs;
    s->scrub.progress = progress;
    s->started_ms = net_now_ms(broker->loop);
    net_timer_init(&s->timer, broker->loop, on_timer, s);
    buf_put_slice(&s->path, slice_str(broker->metadata_dir));
    buf_put(&s->path, "/" SCRUB_FILE, sizeof "/" SCRUB_FILE);
    if (store_fs_read_file(broker->fs, (const char *)s->path.data, FILE_BYTES_MAX, &bytes) ==
        ERR_NONE) {
        parse(s, buf_slice(&bytes));
    }
    buf_fini(&bytes);
    return s;
}

void scrub_schedule_stop(struct scrub_schedule *s)
{
    net_timer_stop(&s->timer);
    scrub_stop(&s->scrub);
}

void scrub_schedule_free(struct scrub_schedule *s)
{
    buf_fini(&s->known);
    buf_fini(&s->path);
    buf_fini(&s->content);
    mem_free(s);
}
