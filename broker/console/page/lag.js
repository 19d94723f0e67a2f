/* Groups with their members, offsets and lag.
 *
 * The broker reports the lag of committed offsets. A row whose lag is unknown has a `gap` that says
 * why, and a sum that lacks such a row is shown as "unknown" or "at least", never as a plain number. */
import { attempt, chunks, EARLIEST, get, getTopics, keyOf, LATEST, mapLimited, offsetsAt, pause, post } from "./api.js";
import { badge, number, sum } from "./dom.js";

export const GROUPS_MISSING = "Groups may be missing: a coordinator is offline, or has not responded yet.";
export const NO_COMMIT = "no commit";
const NO_END = "no end offset";
const BEYOND = "offset beyond the end";
const NO_MEMBERS = "members unknown";
const NO_OFFSETS = "offsets unknown";
const COORDINATORS_MS = 300; /* in which the broker usually has the other coordinators' responses */

/* Sends `api` for some groups at a time to their coordinators. Returns the entries without an error
 * by group id, and the first `error`. */
async function askCoordinators(groups, api, body) {
  const batches = [...new Set(groups.map((g) => g.coordinator))].flatMap((broker) =>
    chunks(groups.filter((g) => g.coordinator === broker), (g) => g.id));
  const responses = await mapLimited(batches, (some) =>
    attempt(post("request", { api, broker: some[0].coordinator, body: body(some.map(({ id }) => id)) })));
  const entries = responses.flatMap(({ value }) => value?.response.groups ?? [])
    .filter(({ errorCode, groupState }) => errorCode === 0 && groupState !== "Dead");
  return Object.assign(new Map(entries.map((entry) => [entry.groupId, entry])),
    { error: responses.map(({ value, error }) => error ?? value.error).find(Boolean) });
}

/* ---- members ---- */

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

const partitionsOf = ({ assignment }) => ({ assigned: assignment.topicPartitions.map((t) => [t.topicName, t.partitions]) });

/* A task reads its partition of every source and repartition topic of its subtopology. */
const tasksOf = ({ assignment }, { topology }) => ({
  assigned: ["active", "standby", "warmup"].flatMap((role) =>
    assignment[`${role}Tasks`].map((t) => [`${role} ${t.subtopologyId}`, t.partitions])),
  reads: assignment.activeTasks.flatMap(({ subtopologyId, partitions }) => (topology?.subtopologies ?? [])
    .filter((one) => one.subtopologyId === subtopologyId)
    .flatMap((one) => [...one.sourceTopics, ...one.repartitionSourceTopics.map(({ name }) => name)])
    .map((topic) => [topic, partitions])),
});

/* [kind, request, its field for the ids, a member's assignment]. The list of groups does not say
 * which protocol a consumer group has. */
const DESCRIPTIONS = [
  ["consumer", "DescribeGroups", "groups", (member, { protocolType }) =>
    ({ assigned: protocolType === "consumer" ? classicAssignment(member.memberAssignment) : [] })],
  ["consumer", "ConsumerGroupDescribe", "groupIds", partitionsOf],
  ["share", "ShareGroupDescribe", "groupIds", partitionsOf],
  ["streams", "StreamsGroupDescribe", "groupIds", tasksOf],
];

/* Sets `members`, each with `assigned`: [[a topic or the like, [partition]]]. Or else `whyNoMembers`. */
const addMembers = (groups) => Promise.all(DESCRIPTIONS.map(async ([kind, api, field, assignment]) => {
  const asked = groups.filter((group) => group.kind === kind);
  const described = await askCoordinators(asked, api, (ids) => ({ [field]: ids }));
  for (const group of asked) {
    const entry = described.get(group.id);
    group.state = entry?.groupState ?? group.state; /* as recent as the members */
    group.members ??= entry?.members.map((member) => ({ ...member, ...assignment(member, entry) }));
    group.whyNoMembers ??= described.error?.message;
  }
}));

/* ---- offsets ---- */

/* Adds a row for each assigned partition without a commit. It is a gap unless the log is empty. */
async function addUncommitted(groups) {
  const rows = groups.flatMap((group) => {
    const committed = new Set(group.offsets.map(keyOf));
    const open = (group.members ?? []).flatMap(({ reads, assigned }) => reads ?? assigned)
      .flatMap(([topic, ids]) => ids.map((id) => ({ topic, id }))).filter((row) => !committed.has(keyOf(row)));
    group.offsets = group.offsets.concat(open);
    return open;
  });
  const keys = new Set(rows.map(keyOf));
  const logs = keys.size === 0 ? [] : (await getTopics()).flatMap((t) => t.partitions).filter((p) => keys.has(keyOf(p)));
  const { value: [starts, ends] = [] } = await attempt(Promise.all([EARLIEST, LATEST].map((at) => offsetsAt(logs, at))));
  for (const row of rows) {
    row.end = ends?.get(keyOf(row));
    row.gap = starts?.get(keyOf(row)) >= row.end ? undefined : NO_COMMIT;
  }
}

/* `committed` is the start offset. */
async function addShareOffsets(groups) {
  const described = await askCoordinators(groups, "DescribeShareGroupOffsets",
    (ids) => ({ groups: ids.map((groupId) => ({ groupId, topics: null })) }));
  for (const group of groups) {
    group.gap = described.has(group.id) ? undefined : NO_OFFSETS;
    group.offsets = (described.get(group.id)?.topics ?? []).flatMap(({ topicName, partitions }) =>
      partitions.map(({ partitionIndex, startOffset, lag }) => ({ topic: topicName, id: partitionIndex,
        committed: startOffset < 0 ? null : startOffset,
        ...lag >= 0 ? { lag } : { gap: startOffset < 0 ? "no start offset" : NO_END } })));
  }
}

/* {lag, gaps} of a group, in some of its rows. */
export const lagOf = (group, rows = group.offsets) => ({
  lag: sum(rows.map(({ lag }) => lag ?? 0)),
  gaps: [...new Set([group, ...rows].map(({ gap }) => gap).filter(Boolean))],
});

/* The groups that are `wanted`, each with `offsets`, `lag` and `gaps`. `missing`: the list lacks the
 * groups of a coordinator. `pending`: the broker is about to learn more. */
export async function getGroups(wanted = () => true) {
  const first = await get("groups");
  const { groups, waits, truncated } = first.waits > 0 ? await pause(COORDINATORS_MS).then(() => get("groups")) : first;
  const all = groups.filter(wanted).map((group) => ({ ...group, members: group.state === "Empty" ? [] : undefined,
    offsets: group.offsets.map(([topic, id, committed, end, lag]) =>
      ({ topic, id, committed, end, lag, gap: end === null ? NO_END : lag === null ? BEYOND : undefined })) }));
  const consumers = all.filter(({ kind }) => kind !== "share");
  await Promise.all([addShareOffsets(all.filter(({ kind }) => kind === "share")),
    addMembers(all.filter(({ members }) => members === undefined)).then(() => addUncommitted(consumers))]);
  consumers.forEach((group) => group.gap = group.members === undefined ? NO_MEMBERS : undefined);
  all.forEach((group) => Object.assign(group, lagOf(group)));
  return Object.assign(all, { truncated, missing: waits > 0,
    pending: first.waits > 0 || all.some(({ gaps }) => gaps.includes(NO_END)) });
}

/* ---- how it is shown ---- */

const hasNoCommit = ({ kind, offsets }) => kind !== "share" && offsets.every(({ committed }) => committed === undefined);

export function showLag(group) {
  const { lag, gaps } = group;
  return gaps.length === 0 ? hasNoCommit(group) ? NO_COMMIT : number(lag)
    : [lag === 0 ? "unknown" : `at least ${number(lag)}`, gaps.map((gap) => [" ", badge("warn", gap)])];
}

/* Undefined if a partition that is left out may have an older record. */
export const lagSeconds = (group) =>
  group.kind === "share" || group.gaps.length > 0 || hasNoCommit(group) ? undefined : group.lagSeconds;

/* For tables of groups. An unknown lag sorts above the same known one. */
export const LAG_COLUMN = { title: "Lag", numeric: true, value: (g) => g.lag + (g.gaps.length > 0) / 2, show: showLag };

/* For tables of a group's partitions. */
export const ROW_LAG_COLUMN = { title: "Lag", numeric: true, value: (row) => row.gap ? Infinity : row.lag,
  show: (row) => row.gap && ["unknown ", badge("warn", row.gap)] };
