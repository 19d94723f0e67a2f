/* Resets a group's offsets in two steps: a preview, then a commit of exactly what it showed. */
import { change, EARLIEST, getTopic, kafka, LATEST, listOffsets } from "./api.js";
import { announce, count, field, formDialog, input, note, number, select } from "./dom.js";
import { parsePosition, positionFields } from "./position.js";
import { table } from "./table.js";
import { time } from "./time.js";

/* read() returns [[partition, offset]], fresh from the coordinator. */
const CONSUMER = {
  async read({ id: groupId, coordinator }, name, partitionIndexes) {
    const { topics } = await kafka("OffsetFetch", { groupId, topics: [{ name, partitionIndexes }] }, coordinator);
    return topics[0].partitions.map((p) => [p.partitionIndex, p.committedOffset]);
  },
  write: ({ id: groupId, coordinator }, name, rows) => change("OffsetCommit", { groupId, topics: [{ name,
    partitions: rows.map(({ id, target }) => ({ partitionIndex: id, committedOffset: target })) }] }, coordinator),
};

const SHARE = {
  async read({ id: groupId, coordinator }, topicName, partitions) {
    const { groups } = await kafka("DescribeShareGroupOffsets",
      { groups: [{ groupId, topics: [{ topicName, partitions }] }] }, coordinator);
    return groups[0].topics[0].partitions.map((p) => [p.partitionIndex, p.startOffset]);
  },
  write: ({ id: groupId, coordinator }, topicName, rows) => change("AlterShareGroupOffsets", { groupId,
    topics: [{ topicName, partitions: rows.map(({ id, target }) => ({ partitionIndex: id, startOffset: target })) }],
  }, coordinator),
};

const offsetsOf = (group) => group.kind === "share" ? SHARE : CONSUMER;

async function plan(group, { topic, partition, to }, at) {
  const partitions = (await getTopic(topic)).partitions.filter(({ id }) => partition === "" || id === Number(partition));
  if (partitions.length === 0 || partitions.some(({ leader }) => leader < 0)) {
    throw new Error("A partition does not exist or has no leader.");
  }
  const [starts, ends, timed, committed] = await Promise.all([listOffsets(partitions, EARLIEST),
    listOffsets(partitions, LATEST), to === "time" ? listOffsets(partitions, at) : null,
    offsetsOf(group).read(group, topic, partitions.map(({ id }) => id))]);
  const old = new Map(committed.filter(([, offset]) => offset >= 0));
  return partitions.map(({ id }) => {
    const [start, end] = [starts.get(id), ends.get(id)];
    const wanted = { earliest: start, latest: end, offset: at, time: timed?.get(id) }[to];
    const [target, remark = ""] = wanted < 0 ? [end, "no later record"] : wanted < start ? [start, "the log starts here"]
      : wanted > end ? [end, "the log ends here"] : [wanted];
    return { id, old: old.get(id), target, remark };
  });
}

function confirm(group, topic, rows, goal) {
  /* A filter would hide rows that are reset all the same, and Enter in it would commit them. */
  const list = table({ label: "Preview", empty: "", filters: false, columns: [
    { title: "Partition", value: (row) => row.id },
    { title: "Old", numeric: true, value: (row) => row.old },
    { title: "New", numeric: true, value: (row) => row.target },
    { title: "Change", numeric: true, value: (row) => row.old === undefined ? null : row.target - row.old,
      format: (by) => (by > 0 ? "+" : "") + number(by) },
    { title: "Note", value: (row) => row.remark }] });
  list.update(rows);
  formDialog({
    title: `Reset ${group.id} to ${goal}?`, action: "Reset", danger: true,
    fields: [note(`Topic ${topic}. Nothing has changed yet.`), list.element],
    async submit() {
      await offsetsOf(group).write(group, topic, rows);
      return `Reset ${group.id} to ${goal}, in ${count(rows.length, "partition")} of ${topic}.`;
    },
  });
}

const ENDS = { earliest: "the start of the log", latest: "the end of the log" };

/* An offset outside a log is moved to its nearest end, so this names the offsets that are committed. */
function showTargets(rows) {
  const targets = rows.map(({ target }) => target).sort((a, b) => a - b);
  return targets[0] === targets.at(-1) ? `offset ${number(targets[0])}` : `offsets from ${number(targets[0])} to ${number(targets.at(-1))}`;
}

const choose = (group, topics) => formDialog({
  title: `Reset offsets of ${group.id}`, action: "Preview",
  fields: [note("The group must have no members."),
    field("Topic", select("topic", topics.map((t) => [t, t]))),
    field("Partition", input("partition", { type: "number", min: 0, placeholder: "all" })),
    positionFields("To", "to", Object.entries(ENDS))],
  async submit(values) {
    const at = parsePosition(values.to, values.at);
    const rows = await plan(group, values, at);
    const goal = ENDS[values.to] ?? (values.to === "time" ? time(at) : showTargets(rows));
    return () => confirm(group, values.topic, rows, goal);
  },
});

export function resetOffsets(group) {
  const topics = new Set(group.offsets.filter(({ committed }) => committed !== undefined).map(({ topic }) => topic));
  if (topics.size === 0) {
    announce("This group has no committed offsets to reset. craft group reset-offsets can set the first ones.");
  } else {
    choose(group, [...topics]);
  }
}
