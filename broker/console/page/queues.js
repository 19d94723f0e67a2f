/* Share groups: the list of queues, and the partitions of one. */
import { askBrokers, keyOf } from "./api.js";
import { badge, duration, fill, groupLink, h, note, partitionLink, stateBadge, sum } from "./dom.js";
import { getGroups, GROUPS_MISSING, LAG_COLUMN, ROW_LAG_COLUMN } from "./lag.js";
import { table } from "./table.js";

/* What the leaders report of their share partitions. It is `incomplete` if a broker has not. */
export async function getQueues(cluster) {
  const stats = await askBrokers(cluster, "DescribeBrokerStats", () => ({}));
  return Object.assign(stats.flatMap(({ value }) => value?.queues ?? []), { incomplete: stats.some(({ error }) => error) });
}

/* The leader is still reading the timestamp of the oldest record. */
const isPending = ({ oldestAgeMs }) => oldestAgeMs < 0;

/* Of several share partitions. Empty if their leaders report none. */
const totals = (queues) => queues.length === 0 ? {} : {
  acquired: sum(queues.map((q) => q.acquired)),
  backingOff: sum(queues.map((q) => q.backingOff)),
  archiving: sum(queues.map((q) => q.archiving)),
  oldestSeconds: queues.every(isPending) ? undefined : queues.reduce((age, q) => Math.max(age, q.oldestAgeMs), 0) / 1000,
  failure: queues.find((q) => q.deadLetterFailure !== null)?.deadLetterFailure.replaceAll("_", " "),
};

/* Has no figures if a partition of the group may be on a broker that has not responded. */
export function groupTotals({ id, offsets }, queues) {
  const own = queues.filter((q) => q.groupId === id);
  return queues.incomplete && own.length !== offsets.length ? {} : totals(own);
}

const COLUMNS = [
  { title: "Oldest waiting", numeric: true, value: (q) => q.oldestSeconds, format: duration },
  { title: "In flight", numeric: true, value: (q) => q.acquired },
  { title: "Backing off", numeric: true, value: (q) => q.backingOff },
  { title: "Dead letters pending", numeric: true, value: (q) => q.archiving,
    show: (q) => q.failure && badge("bad", `${q.archiving}: ${q.failure}`) }];

export function sharePartitions() {
  const list = table({ label: "Partitions", empty: "The group has not subscribed to a topic.", sort: ~2, columns: [
    { title: "Partition", value: keyOf, show: (o) => partitionLink(o.topic, o.id) },
    { title: "Start offset", numeric: true, value: (o) => o.committed }, ROW_LAG_COLUMN, ...COLUMNS] });
  return {
    element: list.element,
    update(offsets, queues) {
      const byName = new Map(queues.map((q) => [`${q.topic}-${q.partition}`, [q]]));
      list.update(offsets.map((o) => ({ ...o, ...totals(byName.get(keyOf(o)) ?? []) })));
    },
  };
}

export function queues() {
  const list = table({ label: "Queues", empty: "", sort: ~3, columns: [
    { title: "Share group", value: (g) => g.id, show: (g) => groupLink(g.id) },
    { title: "State", value: (g) => g.state, show: stateBadge },
    { title: "Topics", value: (g) => [...new Set(g.offsets.map((one) => one.topic))].join(", ") }, LAG_COLUMN, ...COLUMNS] });
  const omitted = note("");
  return {
    title: "Queues", elements: [h("h1", {}, "Queues"), omitted, list.element],
    async refresh(cluster) {
      const [all, loaded] = await Promise.all([getGroups(({ kind }) => kind === "share"), getQueues(cluster)]);
      list.update(all.map((group) => ({ ...group, ...groupTotals(group, loaded) })),
        all.missing ? "" : "No share groups. craft consume --queue creates one.");
      fill(omitted, all.missing && GROUPS_MISSING);
      return all.pending || loaded.some(isPending);
    },
  };
}
