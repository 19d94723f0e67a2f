/* The list of consumer groups, and the page of one. */
import { attempt, EARLIEST, getGroups, getTopic, kafka, LATEST, listOffsets } from "./api.js";
import { address, badge, brokerLink, button, confirmDelete, field, fill, formDialog, groupLink, h, input, note,
  number, partitionLink, section, select, tiles } from "./dom.js";
import { table } from "./table.js";

const stateBadge = ({ state }) => badge({ Stable: "good", Empty: "" }[state] ?? "warn", state);
const seconds = (value) => value === undefined ? "–" : `${number(Math.round(value))} s`;

export function groups() {
  const list = table({ label: "Groups", empty: "No groups.", sort: ~3, columns: [
    { title: "Group", value: (g) => g.id, show: (g) => groupLink(g.id) },
    { title: "State", value: (g) => g.state, show: stateBadge },
    { title: "Topics", value: (g) => [...new Set(g.offsets.map((one) => one.topic))].join(", ") },
    { title: "Lag", numeric: true, value: (g) => g.lag },
    { title: "Lag in time", numeric: true, value: (g) => g.lagSeconds, format: seconds }] });
  return {
    title: "Groups", elements: [h("h1", {}, "Groups"), list.element],
    async refresh() {
      const all = await getGroups();
      list.update(all);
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

async function getMembers({ id, coordinator }) {
  try {
    const { groups: [group] } = await kafka("ConsumerGroupDescribe", { groupIds: [id] }, coordinator);
    return group.members.map((member) => ({ ...member,
      assigned: member.assignment.topicPartitions.map((t) => [t.topicName, t.partitions]) }));
  } catch (error) {
    if (error.code !== "GROUP_ID_NOT_FOUND" && error.code !== "UNSUPPORTED_VERSION") {
      throw error;
    }
  }
  const { groups: [group] } = await kafka("DescribeGroups", { groups: [id] }, coordinator);
  return group.members.map((member) => ({ ...member,
    assigned: group.protocolType === "consumer" ? classicAssignment(member.memberAssignment) : [] }));
}

/* The new offset of each partition, clamped to its log. */
async function targetOffsets(partitions, { to, at }) {
  const [starts, ends] = await Promise.all([listOffsets(partitions, EARLIEST), listOffsets(partitions, LATEST)]);
  if (ends.size < partitions.length) {
    throw new Error("A partition has no leader.");
  }
  if (to === "time") {
    const ms = Date.parse(at.trim().replace(" ", "T"));
    if (!(ms >= 0)) {
      throw new Error("Enter a time such as 2026-12-31 23:59.");
    }
    const found = await listOffsets(partitions, ms);
    return partitions.map(({ id }) => found.get(id) < 0 ? ends.get(id) : found.get(id));
  }
  if (to === "offset" && !/^\d+$/.test(at.trim())) {
    throw new Error("Enter an offset.");
  }
  const wanted = { earliest: 0, latest: Infinity, offset: Number(at) }[to];
  return partitions.map(({ id }) => Math.min(Math.max(wanted, starts.get(id)), ends.get(id)));
}

const resetOffsets = (group) => formDialog({
  title: `Reset offsets of ${group.id}`, action: "Reset", danger: true,
  fields: [note("The group must have no members. All partitions of the topic are reset."),
    field("Topic", select("topic", [...new Set(group.offsets.map((one) => one.topic))].map((t) => [t, t]))),
    field("To", select("to", [["earliest", "the start of the log"], ["latest", "the end of the log"],
      ["time", "a time"], ["offset", "an offset"]])),
    field("Time or offset", input("at", { placeholder: "2026-12-31 23:59" }))],
  async submit(values) {
    const { partitions } = await getTopic(values.topic);
    const offsets = await targetOffsets(partitions, values);
    await kafka("OffsetCommit", { groupId: group.id, topics: [{ name: values.topic,
      partitions: partitions.map(({ id }, i) => ({ partitionIndex: id, committedOffset: offsets[i] })) }],
    }, group.coordinator).catch((error) => {
      throw error.code === "UNKNOWN_MEMBER_ID" ? new Error("The group has members. Stop them first.") : error;
    });
  },
});

export function group([id], cluster) {
  let current = null;
  const facts = h("div.tiles");
  const members = table({ label: "Members", empty: "No members.", columns: [
    { title: "Member", value: (m) => m.memberId },
    { title: "Client", value: (m) => m.clientId },
    { title: "Host", value: (m) => m.clientHost },
    { title: "Partitions",
      value: (m) => m.assigned.map(([topic, ids]) => `${topic}: ${ids.join(", ")}`).join("; ") }] });
  const offsets = table({ label: "Offsets", empty: "No committed offsets.", sort: ~3, columns: [
    { title: "Partition", value: (o) => `${o.topic}-${o.partition}`, show: (o) => partitionLink(o.topic, o.partition) },
    { title: "Committed", numeric: true, value: (o) => o.committed },
    { title: "End offset", numeric: true, value: (o) => o.end },
    { title: "Lag", numeric: true, value: (o) => o.lag }] });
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
    elements: [h("header", {}, h("h1", {}, id), actions), facts, section("Offsets", offsets.element),
      section("Members", members.element)],
    async refresh() {
      const all = await getGroups();
      current = all.find((one) => one.id === id);
      actions.hidden = current === undefined;
      if (current === undefined && all.incomplete) {
        return true;
      }
      if (current === undefined) {
        throw new Error("This group does not exist, or you may not describe it.");
      }
      const { value, error } = await attempt(getMembers(current));
      fill(facts, tiles([["State", stateBadge(current)], ["Members", number(value?.length)],
        ["Lag", number(current.lag)], ["Lag in time", seconds(current.lagSeconds)],
        ["Coordinator", brokerLink(current.coordinator)]]));
      members.update(value ?? [], error?.message ?? "No members.");
      offsets.update(current.offsets);
      return current.lag === null;
    },
  };
}
