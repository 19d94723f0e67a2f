/* The list of groups of every kind, and the page of one. */
import { attempt, getGroups, GROUPS_MISSING, kafka } from "./api.js";
import { address, brokerLink, button, confirmDelete, duration, fill, groupLink, h, note, number, partitionLink,
  section, stateBadge, tiles } from "./dom.js";
import { getQueues, groupTotals, sharePartitions } from "./queues.js";
import { resetOffsets } from "./reset.js";
import { table } from "./table.js";

const TRUNCATED = "A broker coordinates more groups than are listed here. Its own console shows them all.";
const NO_COMMIT = "no commit";

const hasNoCommit = (g) => g.kind !== "share" && g.offsets.length === 0;

/* Returns a row for each partition that a consumer is assigned, and that has no committed offset. */
function uncommitted({ kind, offsets }, members) {
  const committed = new Set(offsets.map((o) => `${o.topic}-${o.partition}`));
  return (kind === "consumer" ? members : []).flatMap(({ assigned }) => assigned)
    .flatMap(([topic, ids]) => ids.map((partition) => ({ topic, partition })))
    .filter((o) => !committed.has(`${o.topic}-${o.partition}`));
}

export function groups() {
  const list = table({ label: "Groups", empty: "", sort: ~4, columns: [
    { title: "Group", value: (g) => g.id, show: (g) => groupLink(g.id) },
    { title: "State", value: (g) => g.state, show: stateBadge },
    { title: "Kind", value: (g) => g.kind },
    { title: "Topics", value: (g) => [...new Set(g.offsets.map((one) => one.topic))].join(", ") },
    { title: "Lag", numeric: true, value: (g) => g.lag, show: (g) => hasNoCommit(g) ? NO_COMMIT : null },
    { title: "Lag in time", numeric: true, value: (g) => hasNoCommit(g) ? undefined : g.lagSeconds, format: duration }] });
  const omitted = note("");
  return {
    title: "Groups", elements: [h("h1", {}, "Groups"), omitted, list.element],
    async refresh() {
      const all = await getGroups();
      list.update(all, all.missing ? "" : "No groups.");
      fill(omitted, all.missing ? GROUPS_MISSING : all.truncated && TRUNCATED);
      return all.incomplete;
    },
  };
}

/* ConsumerProtocolAssignment, the opaque assignment of a classic consumer: [[topic, [partition]]]. */
function classicAssignment(base64) {
  const data = Uint8Array.from(atob(base64), (c) => c.charCodeAt(0));
  const view = new DataView(data.buffer);
  let at = 2; /* behind the version */
  const int32 = () => view.getInt32((at += 4) - 4);
  const string = () => {
    const length = view.getUint16(at);
    return new TextDecoder().decode(data.subarray(at + 2, at += 2 + length));
  };
  const list = (read) => {
    const items = [];
    for (let left = int32(); left > 0; left--) {
      items.push(read());
    }
    return items;
  };
  try {
    return list(() => [string(), list(int32)]);
  } catch {
    return []; /* empty during a rebalance, or not a consumer's */
  }
}

/* The members, each with `assigned`: [[a topic or the like, [partition]]]. */
async function describe(api, { id, coordinator }, assigned) {
  const { groups: [group] } = await kafka(api, { groupIds: [id] }, coordinator);
  return group.members.map((member) => ({ ...member, assigned: assigned(member.assignment) }));
}

const partitionsIn = ({ topicPartitions }) => topicPartitions.map((t) => [t.topicName, t.partitions]);
const tasksIn = (assignment) => ["active", "standby", "warmup"].flatMap((role) =>
  assignment[`${role}Tasks`].map((t) => [`${role} ${t.subtopologyId}`, t.partitions]));

async function getConsumers({ id, coordinator }) {
  try {
    return await describe("ConsumerGroupDescribe", { id, coordinator }, partitionsIn);
  } catch (error) {
    if (error.code !== "GROUP_ID_NOT_FOUND" && error.code !== "UNSUPPORTED_VERSION") {
      throw error;
    }
  }
  const { groups: [group] } = await kafka("DescribeGroups", { groups: [id] }, coordinator);
  return group.members.map((member) => ({ ...member,
    assigned: group.protocolType === "consumer" ? classicAssignment(member.memberAssignment) : [] }));
}

const MEMBERS = {
  consumer: getConsumers,
  share: (group) => describe("ShareGroupDescribe", group, partitionsIn),
  streams: (group) => describe("StreamsGroupDescribe", group, tasksIn),
};

export function group([id], cluster) {
  let current = null;
  const facts = h("div.tiles");
  const members = table({ label: "Members", empty: "No members.", columns: [
    { title: "Member", value: (m) => m.memberId },
    { title: "Client", value: (m) => m.clientId },
    { title: "Host", value: (m) => m.clientHost },
    { title: "Assignment",
      value: (m) => m.assigned.map(([topic, ids]) => `${topic}: ${ids.join(", ")}`).join("; ") }] });
  const offsets = table({ label: "Offsets", empty: "No committed offsets.", sort: ~3, columns: [
    { title: "Partition", value: (o) => `${o.topic}-${o.partition}`, show: (o) => partitionLink(o.topic, o.partition) },
    { title: "Committed", numeric: true, value: (o) => o.committed, format: (offset) => offset === undefined ? NO_COMMIT : number(offset) },
    { title: "End offset", numeric: true, value: (o) => o.end },
    { title: "Lag", numeric: true, value: (o) => o.lag }] });
  const shares = sharePartitions();
  const sections = { offsets: section("Offsets", offsets.element), shares: section("Partitions", shares.element) };
  sections.shares.hidden = true;
  const remove = () => confirmDelete({
    kind: "group", name: id, cluster, consequence: "Its committed offsets will be lost.",
    async remove() {
      await kafka("DeleteGroups", { groupsNames: [id] }, current.coordinator);
      location.hash = address("groups");
    } });
  const actions = h("span.actions", { hidden: true },
    cluster.changes && [button("Reset offsets", () => resetOffsets(current)), button("Delete group", remove)]);
  return {
    title: id,
    elements: [h("header", {}, h("h1", {}, id), actions), facts, sections.offsets, sections.shares,
      section("Members", members.element)],
    async refresh() {
      const all = await getGroups();
      current = all.find((one) => one.id === id);
      actions.hidden = current === undefined;
      if (current === undefined && all.missing) {
        fill(facts, note(GROUPS_MISSING));
        Object.values(sections).forEach((one) => { one.hidden = true; });
        members.update([], "Unknown.");
        return true;
      }
      if (current === undefined) {
        throw new Error(all.truncated ? TRUNCATED : "This group does not exist, or you may not describe it.");
      }
      const { value, error } = await attempt(MEMBERS[current.kind](current));
      const isQueue = current.kind === "share";
      const queues = isQueue ? await getQueues(cluster) : [];
      const open = uncommitted(current, value ?? []);
      const isUnknown = hasNoCommit(current) || (open.length > 0 && current.lag === 0);
      fill(facts, tiles([["Kind", current.kind], ["State", stateBadge(current)], ["Members", number(value?.length)],
        ["Lag", isUnknown ? NO_COMMIT : number(current.lag)],
        isQueue ? ["Oldest waiting", duration(groupTotals(current, queues).oldestSeconds)] : ["Lag in time", duration(isUnknown ? undefined : current.lagSeconds)],
        ["Coordinator", brokerLink(current.coordinator)]]));
      members.update(value ?? [], error?.message ?? "No members.");
      sections.offsets.hidden = isQueue;
      sections.shares.hidden = !isQueue;
      offsets.update(isQueue ? [] : [...current.offsets, ...open]);
      shares.update(isQueue ? current.offsets : [], queues.filter((q) => q.groupId === id));
      return current.lag === null;
    },
  };
}
