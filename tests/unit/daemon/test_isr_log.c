/* Which changes of ISRs are logged, and how many. */
#include "daemon/isr_log.h"
#include "tests/unit/unit.h"

enum { MANY = 5000 };

static const struct uuid topic_id = {7, 7000};
static const int32_t all[] = {1, 2, 3};
static struct buf lines;
static int line_count;

static void keep_line(void *arg, enum log_level level, const char *line)
{
    (void)arg;
    (void)level;
    buf_printf(&lines, "%s\n", line);
    line_count++;
}

struct shape {
    size_t replicas;
    size_t isr;
};

/* Broker 1 leads. */
static struct metadata_image *image_of(int partitions, struct shape shape)
{
    struct metadata_image *empty = metadata_image_new(slice_str("cluster"));
    struct metadata_delta *delta = metadata_delta_begin(empty);
    struct metadata_record record = {.type = METADATA_RECORD_TOPIC,
                                     .topic = {slice_str("t"), topic_id}};
    ck_assert_int_eq(metadata_delta_replay(delta, 0, &record), ERR_NONE);
    for (int i = 0; i < partitions; i++) {
        record = (struct metadata_record){.type = METADATA_RECORD_PARTITION,
                                          .partition = {.topic_id = topic_id,
                                                        .partition_id = i,
                                                        .replicas = {all, shape.replicas},
                                                        .isr = {all, shape.isr},
                                                        .leader = 1}};
        ck_assert_int_eq(metadata_delta_replay(delta, i + 1, &record), ERR_NONE);
    }
    struct metadata_image *image = metadata_delta_finish(delta);
    metadata_image_unref(empty);
    return image;
}

/* With min.insync.replicas=2. */
static const char *logged(int32_t broker_id, int partitions, struct shape from, struct shape to)
{
    struct log log = {LOG_INFO, keep_line, NULL};
    struct net_loop *loop = net_loop_new(NULL);
    struct settings *settings = settings_new();
    struct metadata_image *before = image_of(partitions, from);
    struct metadata_image *after = image_of(partitions, to);
    struct isr_log isr_log;
    buf_reset(&lines);
    line_count = 0;
    ck_assert_int_eq(settings_set_pair(settings, "min.insync.replicas=2", &lines), ERR_NONE);
    isr_log_init(&isr_log, loop, &log, "m");
    isr_log_changes(&isr_log, before, &(struct settings_view){settings, after, broker_id, 0});
    isr_log_fini(&isr_log);
    metadata_image_unref(before);
    metadata_image_unref(after);
    settings_free(settings);
    net_loop_free(loop);
    buf_put(&lines, "", 1);
    return (const char *)lines.data;
}

START_TEST(the_leader_and_the_controller_log_each_kind)
{
    static const struct {
        int32_t broker_id;
        struct shape from, to;
        const char *line;
    } rows[] = {
        {2, {3, 3}, {3, 2}, ""},
        {1, {2, 2}, {3, 2}, ""},
        {1, {3, 3}, {3, 2}, "INFO  m: ISR shrunk partition=t-0 leader=1 from=[1,2,3] to=[1,2]\n"},
        {-1, {3, 1}, {3, 2}, "INFO  m: ISR expanded partition=t-0 leader=1 from=[1] to=[1,2]\n"},
        {1, {2, 2}, {1, 1}, "INFO  m: ISR reassigned partition=t-0 leader=1 from=[1,2] to=[1]\n"},
        {-1,
         {3, 2},
         {3, 1},
         "WARN  m: ISR shrunk below min.insync.replicas partition=t-0 leader=1 from=[1,2] "
         "to=[1]\n"},
    };
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        ck_assert_str_eq(logged(rows[i].broker_id, 1, rows[i].from, rows[i].to), rows[i].line);
    }
}
END_TEST

START_TEST(thousands_of_changes_are_counted_in_one_line)
{
    const char *text = logged(-1, MANY, (struct shape){3, 3}, (struct shape){3, 2});
    ck_assert_int_eq(line_count, ISR_LOG_LINES_MAX + 1);
    ck_assert_ptr_nonnull(strstr(text, "ISR shrunk more_changes=4980\n"));
}
END_TEST

UNIT_MAIN("isr_log", the_leader_and_the_controller_log_each_kind,
          thousands_of_changes_are_counted_in_one_line)
