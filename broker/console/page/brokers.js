/* The list of brokers, and the page of one. */
import { attempt, getTopics, gone, kafka, OUT_OF_SYNC, replicasIn, roleOf } from "./api.js";
import { charts } from "./charts.js";
import { badge, brokerLink, bytes, duration, fill, h, note, number, partitionLink, progress, section, tiles }
  from "./dom.js";
import { history } from "./history.js";
import { BROKER, settings } from "./settings.js";
import { table } from "./table.js";
import { time } from "./time.js";

const stateBadge = ({ state }) => badge({ serving: "good", fenced: "bad" }[state] ?? "warn", state);
const endpoint = ({ addresses }) => addresses.join(", ");

/* Only the active controller knows it. */
async function getQuarantineMs(cluster, id) {
  const { value } = cluster.hasController ? await attempt(kafka("DescribeBrokers", { brokerIds: [id] })) : {};
  return value?.brokers[0]?.heldDownMs ?? 0;
}

export const dirsOf = (responses) => responses.flatMap(({ id, value }) =>
  (value?.results ?? []).map((dir) => ({ broker: id, ...dir })));

export const diskTable = () => table({ label: "Log directories", empty: "", columns: [
  { title: "Broker", value: (d) => d.broker, show: (d) => brokerLink(d.broker) },
  { title: "Directory", value: (d) => d.logDir,
    show: (d) => [h("span.path", { title: d.logDir }, d.logDir), d.isCordoned && badge("warn", "cordoned")] },
  { title: "Used", value: (d) => 1 - d.usableBytes / d.totalBytes,
    show: (d) => d.errorCode !== 0 ? badge("bad", "offline") : progress(d.totalBytes - d.usableBytes, d.totalBytes) },
  { title: "Free", numeric: true, value: (d) => d.errorCode !== 0 ? null : d.usableBytes, format: bytes }] });

export function brokers() {
  const list = table({ label: "Brokers", empty: "No broker is registered.", columns: [
    { title: "Broker", value: (b) => b.id, show: (b) => brokerLink(b.id) },
    { title: "State", value: (b) => b.state, show: stateBadge },
    { title: "Leaders", numeric: true, value: (b) => b.leaders },
    { title: "Replicas", numeric: true, value: (b) => b.replicas },
    { title: "Address", value: endpoint },
    { title: "Rack", value: (b) => b.rack ?? "" },
    { title: "Since", value: (b) => b.sinceMs ?? null, format: (ms) => ms === null ? "" : time(ms) }] });
  return {
    title: "Brokers", elements: [h("h1", {}, "Brokers"), list.element],
    async refresh(cluster) {
      const rows = new Map(cluster.brokers.map((b) => [b.id, { ...b, leaders: 0, replicas: 0 }]));
      for (const { leader, replicas } of (await getTopics()).flatMap((topic) => topic.partitions)) {
        for (const row of replicas.map((id) => rows.get(id)).filter(Boolean)) {
          row.replicas++;
          row.leaders += row.id === leader;
        }
      }
      list.update([...rows.values()]);
    },
  };
}

export function broker([text]) {
  const id = Number(text);
  const facts = h("div.tiles");
  const cause = note("");
  const quarantine = h("p.exposure");
  const traffic = h("div.charts");
  const disks = diskTable();
  const role = (p) => roleOf(p, id);
  const replicas = table({ label: "Replicas", empty: "No replicas.", columns: [
    { title: "Partition", value: (p) => `${p.topic}-${p.id}`, show: (p) => partitionLink(p.topic, p.id) },
    { title: "Role", value: role, show: (p) => role(p) === OUT_OF_SYNC ? badge("warn", role(p)) : role(p) },
    { title: "Size", numeric: true, value: (p) => p.bytes ?? null, format: bytes }] });
  const changes = history({ broker: id });
  const config = settings(BROKER, id, false);
  return {
    title: `Broker ${id}`,
    elements: [h("h1", {}, `Broker ${text}`), facts, quarantine, cause, section("Traffic", traffic),
      section("Log directories", disks.element), section("Replicas", replicas.element), changes.element,
      config.element],
    async refresh(cluster) {
      const node = cluster.brokers.find((one) => one.id === id);
      if (node === undefined) {
        throw gone("No such broker is registered.");
      }
      const ask = (api, body) => node.state === "fenced" ? { error: new Error("The broker is fenced.") }
        : attempt(kafka(api, body, id));
      const [topics, quarantineMs, stats, dirs] = await Promise.all([getTopics(), getQuarantineMs(cluster, id),
        ask("DescribeBrokerStats", { includeSamples: true }),
        ask("DescribeLogDirs", { topics: null }), changes.refresh(node), node.state !== "fenced" && config.refresh()]);
      const sizes = new Map((dirs.value ? replicasIn(dirs.value) : []).filter((r) => !r.future)
        .map((r) => [`${r.topic}-${r.id}`, r.bytes]));
      const hosted = topics.flatMap((topic) => topic.partitions).filter((p) => p.replicas.includes(id));
      fill(facts, tiles([["State", stateBadge(node)], ["Address", endpoint(node)], ["Rack", node.rack ?? "–"],
        ["Leaders", number(hosted.filter((p) => p.leader === id).length)], ["Replicas", number(hosted.length)]]));
      fill(cause, node.sinceMs !== undefined && `Since ${time(node.sinceMs)}: ${node.why}`);
      fill(quarantine, quarantineMs > 0 && ["It has failed repeatedly, and is in quarantine: it rejoins ISRs later, ",
        `and is not a preferred leader for another ${duration(Math.ceil(quarantineMs / 1000))}.`]);
      fill(traffic, stats.value?.sampleMs > 0 ? charts([stats.value])
        : note(stats.error?.message ?? "History is kept only where craft.http.listener is set."));
      disks.update(dirsOf([{ id, ...dirs }]), dirs.error?.message);
      replicas.update(hosted.map((p) => ({ ...p, bytes: sizes.get(`${p.topic}-${p.id}`) })));
    },
  };
}
