/* Tiered storage: where a topic's offsets are, and how far each broker is with its copies. */
import { askBrokers, attempt, listOffsets } from "./api.js";
import { badge, brokerLink, bytes, count, duration, offsetRange, section } from "./dom.js";
import { table } from "./table.js";
import { time } from "./time.js";

const EARLIEST_LOCAL = -4;
const LATEST_TIERED = -5;
const LIST_OFFSETS_VERSION = 9; /* KIP-1005 */
const NO_LAG = { copyLagBytes: 0, copyLagMs: 0 }; /* tagged fields are omitted at their defaults */

export function topicTiers() {
  const list = table({ label: "Tiers", empty: "", columns: [
    { title: "Partition", value: (p) => p.id },
    { title: "In the object store", numeric: true, value: (p) => p.tieredEnd, show: (p) => offsetRange(p.start, p.tieredEnd) },
    { title: "On the leader's disk", numeric: true, value: (p) => p.localStart, show: (p) => offsetRange(p.localStart, p.end) },
    { title: "Not yet copied", numeric: true, value: (p) => p.pending }] });
  const element = Object.assign(section("Tiers", list.element), { hidden: true });
  return {
    element,
    /* Each partition has `start` and `end`. */
    async refresh(partitions, configs) {
      element.hidden = !configs.some(({ name, value }) => name === "remote.storage.enable" && /^true$/i.test(value));
      if (element.hidden) {
        return;
      }
      const { value: [local, tiered] = [], error } = await attempt(Promise.all([EARLIEST_LOCAL, LATEST_TIERED]
        .map((timestamp) => listOffsets(partitions, timestamp, { version: LIST_OFFSETS_VERSION }))));
      list.update(error ? [] : partitions.map((p) => {
        const tieredEnd = Math.max(tiered.get(p.id) + 1, p.start);
        const pending = Math.max(p.end - tieredEnd, 0);
        return Number.isNaN(pending) ? p : { ...p, tieredEnd, pending, localStart: local.get(p.id) };
      }), error?.message);
    },
  };
}

/* [level, state, detail] of a DescribeBrokerStats response. */
function storeState(stats) {
  return stats.error ? ["warn", "unknown", stats.error.message]
    : stats.storeFailingSinceMs >= 0 ? ["bad", "failing", `since ${time(stats.storeFailingSinceMs)}: ${stats.storeLastError}`]
      : stats.archiveSuperseded ? ["bad", "superseded", "a restored cluster has claimed the archive"]
        : stats.copyFailingPartitions > 0 ? ["warn", "copies fail", count(stats.copyFailingPartitions, "partition")]
          : stats.storeUntested ? ["warn", "untested"] : ["good", "reachable"];
}

export function stores() {
  const list = table({ label: "Tiered storage", empty: "No broker has an object store.", columns: [
    { title: "Broker", value: (b) => b.id, show: (b) => brokerLink(b.id) },
    { title: "Store", value: (b) => b.storeName ?? "" },
    { title: "State", value: (b) => b.state[1], show: ({ state: [level, text, detail] }) => [badge(level, text), " ", detail] },
    { title: "Copy lag", numeric: true, value: (b) => b.copyLagBytes, format: bytes },
    { title: "Lag in time", numeric: true, value: (b) => b.copyLagMs && b.copyLagMs / 1000, format: duration }] });
  return {
    element: section("Tiered storage", list.element),
    async refresh(cluster) {
      const responses = await askBrokers(cluster, "DescribeBrokerStats", () => ({}));
      list.update(responses.map(({ id, value, error }) => value ? { id, ...NO_LAG, ...value } : { id, error })
        .filter((stats) => stats.error || stats.storeName).map((stats) => ({ ...stats, state: storeState(stats) })));
    },
  };
}
