/* The checks of `craft doctor`, with its thresholds, on data that the overview has loaded.
 * A finding is {level: "bad" or "warn", subject, text, advice}. */
import { brokerLink, count, groupLink, link, number } from "./dom.js";
import { queuesIn, totals } from "./queues.js";

const DISK_LOW_PERCENT = 15;
const DISK_FULL_PERCENT = 3;
const VOTER_LAG_MS = 5000;
const CLOCK_SKEW_MS = 5000;
const GROUP_LAG_SECONDS = 5 * 60;
const PER_NODE = new RegExp("^(advertised\\.listeners|listeners|broker\\.(id|rack)|node\\.id|" +
  "process\\.roles|(cordoned\\.|metadata\\.)?log\\.dirs?|craft\\.http\\.listener|" +
  "controller\\.quorum\\.bootstrap\\.servers|listener\\.name\\..*|ssl\\..*)$");

const finding = (level, subject, text, advice) => ({ level, subject, text, advice });
const broker = (id) => ["Broker ", brokerLink(id)];

function* brokers({ cluster, partitions }) {
  for (const { id, state, why } of cluster.brokers) {
    const missing = partitions.filter((p) => p.replicas.includes(id) && !p.isr.includes(id)).length;
    if (state === "fenced") {
      yield finding("bad", broker(id), `is fenced${why === undefined ? "" : `: ${why}`}`,
        `Start it. If it is gone for good, run craft broker unregister ${id}.`);
    } else if (missing > 0) {
      yield finding("warn", broker(id), `is out of sync in ${count(missing, "partition")}`,
        "It catches up after a restart. If the number does not fall, check its log, disk and network.");
    }
  }
}

function* topics({ cluster, partitions }) {
  const offline = partitions.filter((p) => p.leader < 0).length;
  const single = new Set(partitions.filter((p) => p.replicas.length === 1).map((p) => p.topic));
  if (offline > 0) {
    yield finding("bad", link(count(offline, "partition"), "topics"), "without a leader",
      "Start a broker that was in sync, or run craft partition elect --unclean and risk losing records.");
  }
  if (single.size > 0 && cluster.brokers.length > 1) {
    yield finding("warn", link(count(single.size, "topic"), "topics"), "with a single replica",
      "They cannot survive a broker failure. Use craft partition reassign plan --replication-factor 3.");
  }
}

function* quorum({ quorum: { value, error } }) {
  if (error !== undefined && error.code !== "CLUSTER_AUTHORIZATION_FAILED") {
    yield finding("bad", "The quorum", `does not respond: ${error.message}`,
      "Metadata cannot change without a majority. Run craft quorum status.");
  }
  for (const voter of value?.voters ?? []) {
    if (voter.behindMs === null || voter.behindMs > VOTER_LAG_MS) {
      yield finding("warn", `Controller ${voter.id}`, "is not caught up", "Check that it is running.");
    }
  }
  for (const id of value?.fullDisks ?? []) {
    yield finding("bad", `Node ${id}`, "has a full disk under its metadata log", "Free space or grow the disk.");
  }
}

function* disks({ dirs }) {
  for (const { broker: id, logDir, errorCode, totalBytes, usableBytes } of dirs) {
    const percent = Math.floor(100 * usableBytes / totalBytes);
    if (errorCode !== 0) {
      yield finding("bad", broker(id), `has lost ${logDir}`, "Repair the disk and restart the broker.");
    } else if (totalBytes > 0 && percent < DISK_LOW_PERCENT) {
      yield finding(percent < DISK_FULL_PERCENT ? "bad" : "warn", broker(id),
        `has ${percent} % free in ${logDir}`, "Lower retention, rebalance, or grow the disk.");
    }
  }
}

function* groups({ groups: all }) {
  for (const { id, lag, lagSeconds } of all.filter((group) => group.lagSeconds > GROUP_LAG_SECONDS)) {
    yield finding("warn", ["Group ", groupLink(id)],
      `lags by ${Math.round(lagSeconds / 60)} min (${number(lag)} records)`,
      "Start or add consumers, or delete the group if it is unused.");
  }
}

function* queues({ stats }) {
  const all = queuesIn(stats);
  for (const id of new Set(all.map((q) => q.groupId))) {
    const { failure, oldestSeconds } = totals(all.filter((q) => q.groupId === id));
    if (failure !== undefined) {
      yield finding("bad", ["Share group ", groupLink(id)], `cannot write its dead letters: ${failure}`,
        "They are kept and retried, and the queue stalls behind them. The leader's log has the details.");
    } else if (oldestSeconds > GROUP_LAG_SECONDS) {
      yield finding("warn", ["Share group ", groupLink(id)], `has a record waiting for ${Math.round(oldestSeconds / 60)} min`,
        "Start or add consumers, or delete the group if it is unused.");
    }
  }
}

function* nodes({ stats }) {
  const clocks = stats.filter(({ value }) => value !== undefined);
  for (const { id, value } of clocks) {
    if (value.lateTransactions > 0) {
      yield finding("bad", broker(id), `has hanging transactions in ${count(value.lateTransactions, "partition")}`,
        "They block read_committed consumers. Run craft txn abort --hanging.");
    }
    if (Math.abs(value.nowMs - value.askedMs) > CLOCK_SKEW_MS + value.waitedMs) {
      yield finding("warn", broker(id),
        `has a clock that differs from this browser's by ${Math.round((value.nowMs - value.askedMs) / 1000)} s`,
        "Retention and timestamps depend on it. Check timedatectl.");
    }
  }
}

function* settings({ configs }) {
  const values = new Map();
  for (const { name, value } of configs.flatMap((one) => one.value?.results[0].configs ?? [])) {
    values.set(name, (values.get(name) ?? new Set()).add(value));
  }
  const differ = [...values].filter(([name, seen]) => seen.size > 1 && !PER_NODE.test(name));
  if (differ.length > 0) {
    yield finding("warn", link("Brokers", "brokers"), `differ in ${differ.map(([name]) => name).join(", ")}`,
      "Behaviour then depends on which broker leads. Align their settings.");
  }
}

export const findings = (data) => [brokers, topics, quorum, disks, groups, queues, nodes, settings]
  .flatMap((check) => [...check(data)])
  .sort((a, b) => (b.level === "bad") - (a.level === "bad"));
