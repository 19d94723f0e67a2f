/* Scenarios in which an operator does something to broker-1: each act with each kind of outage.
 * Timeouts are short and loads are light, so that a case is cheap. */
#include "tests/sim/cluster/draw_dice.h"

enum {
    BROKERS = 3,
    SESSION_MS = 1500,
    WAIT_MS = 6000, /* of an election, for replicas that are down */
    WRITING_MS = 1200,
    STOP_MS = 500,
    FENCED_MS = SESSION_MS + 500,
    HEAD_START_MS = 1000,
    RETENTION_MS = 8000,
    REFILL_MS = 250,
    EXPIRED_WITHIN_MS = 12000, /* the skew, an election's wait, and an operator's response */
};

enum need {
    NOTHING,
    LIVE_IMAGE,
    STOPPED_IMAGE,
    TRANSACTIONS,
    /* These acts precede the outage and outlast it. */
    EXPIRY,
    BULK_EXPIRY,
};

static const struct act {
    enum need need;
    const char *order;
} acts[] = {
    {LIVE_IMAGE, "files broker-1 restore"},
    {LIVE_IMAGE, "files broker-1 restore visible"},
    {LIVE_IMAGE, "files broker-1 restore over"},
    {STOPPED_IMAGE, "files broker-1 restore"},
    {STOPPED_IMAGE, "files broker-1 restore visible"},
    {STOPPED_IMAGE, "files broker-1 restore over"},
    {NOTHING, "files broker-1 remove-segments oldest"},
    {NOTHING, "files broker-1 remove-segments oldest seals"},
    {NOTHING, "files broker-1 remove-segments middle"},
    {NOTHING, "files broker-1 remove-segments middle seals"},
    {NOTHING, "files broker-1 remove-segments active"},
    {NOTHING, "files broker-1 remove-segments active seals"},
    {NOTHING, "files broker-1 remove */*.log __cluster_metadata-0/*"},
    {NOTHING, "files broker-1 remove */sealed-*"},
    {TRANSACTIONS, "files broker-1 remove */*index"},
    {TRANSACTIONS, "files broker-1 remove */*.snapshot"},
    {NOTHING, "files broker-1 remove */leader-epoch-checkpoint"},
    {NOTHING, "files broker-1 remove */partition.metadata"},
    {NOTHING, "files broker-1 remove *-[0-9] __cluster_metadata-0"},
    {NOTHING, "files broker-1 remove recovery-point-offset-checkpoint"},
    {NOTHING, "files broker-1 remove replication-offset-checkpoint"},
    {NOTHING, "files broker-1 remove log-start-offset-checkpoint"},
    {NOTHING, "files broker-1 remove cleaner-offset-checkpoint"},
    {NOTHING, "files broker-1 remove .journal"},
    {NOTHING, "files broker-1 remove .kafka_cleanshutdown"},
    {NOTHING, "files broker-1 remove .synced-logs"},
    {NOTHING, "files broker-1 remove .metadata-mark"},
    {NOTHING, "files broker-1 remove .reserve"},
    {NOTHING, "files broker-1 remove .*"}, /* also .lock and .scrub */
    {NOTHING, "files broker-1 remove __cluster_metadata-0"},
    {NOTHING, "files broker-1 remove meta.properties"},
    {NOTHING, "files broker-1 remove * meta.properties"},
    {NOTHING, "files broker-1 format"},
    {BULK_EXPIRY, "exhaust broker-1"},
    {BULK_EXPIRY, "exhaust brokers"},
    {EXPIRY, "clock broker-1 jump -3000"},
    {EXPIRY, "clock broker-1 jump 3600000"},
};

static const char *const endings[] = {"stop", "kill", "power"};

/* A digit is a broker. A space is a pause, in which a broker is fenced or gets a head start. An
 * underscore outlasts the election's wait. */
static const char *const stops_of_one[] = {"1", "1 ", ""};
static const char *const stops_of_all[] = {"2 3 1", "1 2 3", "123"};
static const char *const starts_of_all[] = {"1 2 3", "1 3 2", "2 1 3", "3 1 2", "2 3 1",
                                            "3 2 1", "123",   "1_23",  "12_3"};

enum { OUTAGES = ARRAY_LEN(stops_of_one) + ARRAY_LEN(stops_of_all) * ARRAY_LEN(starts_of_all) };

static void configure(struct draw *d)
{
    static const char *const settings[] = {
        "broker.heartbeat.interval.ms=400",     "leader.imbalance.check.interval.seconds=1",
        "craft.disk.reserve.bytes=32768",       "craft.log.clock.skew.max.ms=1000",
        "log.initial.task.delay.ms=500",        "log.retention.check.interval.ms=500",
        "log.segment.delete.delay.ms=500",      "log.cleaner.backoff.ms=1000",
        "log.cleaner.min.cleanable.ratio=0.01", "log.cleaner.io.buffer.size=16384",
        "offsets.topic.num.partitions=1",       "transaction.state.log.num.partitions=1",
    };
    struct sim_scenario *s = d->s;
    s->controllers = 1;
    s->clients = 1;
    for (size_t i = 0; i < ARRAY_LEN(settings); i++) {
        sim_scenario_set(s, "all", "%s", settings[i]);
    }
    sim_scenario_set(s, "all", "broker.session.timeout.ms=%d", SESSION_MS);
    sim_scenario_set(s, "all", "craft.unclean.recovery.wait.ms=%d", WAIT_MS);
    if (chance(d, 25)) {
        sim_scenario_set(s, "all", "craft.features.max=eligible.leader.replicas.version=0");
    }
    if (chance(d, 50)) { /* otherwise a crash finds checkpoints that know no record */
        sim_scenario_set(s, "all", "replica.high.watermark.checkpoint.interval.ms=700");
        sim_scenario_set(s, "all", "log.flush.offset.checkpoint.interval.ms=700");
        sim_scenario_set(s, "all", "log.flush.start.offset.checkpoint.interval.ms=700");
    }
}

/* Each broker is the preferred leader of one partition. */
static void add_topic(struct draw *d, const char *name, const char *setting)
{
    AT(d, 0, "load client-1 topic topic=%s partitions=%d segment.ms=400 min.insync.replicas=%d %s",
       name, BROKERS, chance(d, 25) ? 1 : 2, setting);
}

static void write_for(struct draw *d, int64_t ms)
{
    static const char *const topics[] = {"plain", "synced", "compacted", "expiring"};
    for (size_t i = 0; i < ARRAY_LEN(topics); i++) {
        AT(d, 0, "load client-1 produce topic=%s every=50ms..150ms batch=3 until=%" PRId64,
           topics[i], d->now_ms + ms);
    }
}

static void fill_logs(struct draw *d, enum need need)
{
    struct name retention;
    snprintf(retention.text, sizeof retention.text, "retention.ms=%d", RETENTION_MS);
    add_topic(d, "plain", "");
    add_topic(d, "synced", "flush.messages=1");
    add_topic(d, "compacted", "cleanup.policy=compact");
    add_topic(d, "expiring", retention.text);
    AT(d, 0, "load client-1 operator");
    if (need == TRANSACTIONS) {
        AT(d, 0, "load client-1 txn topic=plain every=100ms..400ms open=1ms..300ms");
    }
    if (need == BULK_EXPIRY) { /* enough for a disk to stop being full */
        AT(d, 0, "load client-1 produce topic=expiring every=15ms large=60000 until=%" PRId64,
           d->now_ms + WRITING_MS);
    }
    write_for(d, 2 * WRITING_MS + (need == STOPPED_IMAGE ? 2 * STOP_MS : 0) +
                     (need < EXPIRY ? between(d, 0, WRITING_MS) : 0));
    d->now_ms += WRITING_MS;
    if (need == STOPPED_IMAGE) {
        AT(d, 0, "down broker-1 stop");
        AT(d, STOP_MS, "files broker-1 save");
        AT(d, STOP_MS, "start broker-1");
        d->now_ms += 2 * (int64_t)STOP_MS;
    } else if (need == LIVE_IMAGE) {
        AT(d, 0, "files broker-1 save");
    }
    d->now_ms += WRITING_MS;
}

/* Where brokers start late, so that the remote part can pass what only they have. */
static void add_tiered_topic(struct draw *d)
{
    sim_scenario_set(d->s, "all", "remote.log.storage.system.enable=true");
    sim_scenario_set(d->s, "all", "craft.remote.max.lag.ms=2000");
    sim_scenario_set(d->s, "all", "craft.remote.timeout.ms=2000");
    sim_scenario_set(d->s, "all", "craft.remote.sweep.interval.ms=1000");
    AT(d, 0, "load client-1 topic topic=tiered partitions=%d min.insync.replicas=1", BROKERS);
    AT(d, 0, "load client-1 tier topic=tiered");
    AT(d, 0, "load client-1 produce topic=tiered every=50ms..150ms batch=3 until=%" PRId64,
       d->now_ms + 3 * (int64_t)WRITING_MS);
}

static void stop_brokers(struct draw *d, const char *sequence, const char *ending)
{
    for (const char *c = sequence; *c != '\0'; c++) {
        if (*c == ' ') {
            d->now_ms += strcmp(ending, "stop") == 0 ? STOP_MS : FENCED_MS;
        } else {
            AT(d, 0, "down broker-%c %s", *c, ending);
        }
    }
    d->now_ms += STOP_MS;
}

static void start_brokers(struct draw *d, const char *sequence)
{
    for (const char *c = sequence; *c != '\0'; c++) {
        if (*c == ' ') {
            d->now_ms += HEAD_START_MS;
        } else if (*c == '_') {
            d->now_ms += WAIT_MS + FENCED_MS;
            /* Where the ISR suffices, the logs diverge. */
            AT(d, 0, "load client-1 produce topic=synced last=1 until=0");
            AT(d, 0, "load client-1 produce topic=compacted last=1 until=0");
            AT(d, 0, "load client-1 produce topic=tiered last=1 until=0");
            d->now_ms += 2 * (int64_t)HEAD_START_MS;
        } else {
            AT(d, 0, "start broker-%c", *c);
        }
    }
}

/* Until records expire, whatever space a broker frees is taken again. Metadata records use up the
 * last page of the metadata log. */
static void begin_lasting_act(struct draw *d, const struct act *act)
{
    AT(d, 0, "%s", act->order);
    if (act->need == BULK_EXPIRY) {
        for (int64_t ms = REFILL_MS; d->now_ms + ms <= RETENTION_MS; ms += REFILL_MS) {
            AT(d, ms, "%s", act->order);
        }
        AT(d, 0,
           "load client-1 config topic=plain name=flush.ms values=%s every=10ms until=%" PRId64,
           "1000000|2000000|3000000", d->now_ms + WRITING_MS);
    }
    d->now_ms += between(d, WRITING_MS, WRITING_MS + FENCED_MS);
}

uint64_t sim_operator_act_count(void)
{
    return ARRAY_LEN(acts) * ARRAY_LEN(endings) * OUTAGES;
}

void sim_draw_operator_act(struct sim_scenario *s, uint64_t seed)
{
    struct draw d = {.s = s, .now_ms = 500, .end_ms = INT32_MAX};
    const struct act *act = &acts[(seed - 1) % ARRAY_LEN(acts)];
    const char *ending = endings[(seed - 1) / ARRAY_LEN(acts) % ARRAY_LEN(endings)];
    size_t outage = (seed - 1) / ARRAY_LEN(acts) / ARRAY_LEN(endings) % OUTAGES;
    bool lasts = act->need >= EXPIRY;
    const char *stops;
    const char *starts = "1";
    if (outage < ARRAY_LEN(stops_of_one)) {
        stops = stops_of_one[outage];
    } else {
        outage -= ARRAY_LEN(stops_of_one);
        stops = stops_of_all[outage % ARRAY_LEN(stops_of_all)];
        starts = starts_of_all[outage / ARRAY_LEN(stops_of_all)];
    }
    if (*stops == '\0' && !lasts) { /* files need a stop: broker-1 is then one of two */
        stops = "2 1";
        starts = "1 2";
    }
    sim_scenario_init(s, seed);
    prng_init(&d.p, seed);
    s->may_lose = strchr(stops, '3') != NULL; /* X-ALL-LOSSY, which PeersKeep narrows */
    configure(&d);
    int64_t early_ms = d.now_ms + WRITING_MS;
    if (strchr(starts, '_') != NULL) {
        add_tiered_topic(&d);
    }
    fill_logs(&d, act->need);
    if (lasts) {
        begin_lasting_act(&d, act);
    }
    stop_brokers(&d, stops, ending);
    if (!lasts) {
        AT(&d, 0, "%s", act->order);
    }
    if (s->may_lose && chance(&d, 25)) {
        AT(&d, 0, "down controller-1 power");
        AT(&d, 0, "start controller-1");
    }
    start_brokers(&d, starts);
    if (lasts) {
        d.now_ms += EXPIRED_WITHIN_MS;
        AT(&d, 0, "expect-expired brokers expiring %" PRId64 "ms", early_ms);
    }
    AT(&d, 0, "heal");
}
