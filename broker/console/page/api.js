/* Requests to the broker that served this page. */

const TIMEOUT_MS = 20000;

async function parse(response) {
  if (!response.ok) {
    throw Object.assign(new Error(await response.text()), { status: response.status });
  }
  return response.json();
}

export const get = async (subject, query = {}) => parse(await fetch(
  `/console/${subject}?${new URLSearchParams(query)}`, { signal: AbortSignal.timeout(TIMEOUT_MS) }));

export const post = async (subject, body) => parse(await fetch(`/console/${subject}`, {
  method: "POST", headers: { "Content-Type": "application/json" }, body: JSON.stringify(body),
  signal: AbortSignal.timeout(TIMEOUT_MS) }));

/* Sends a Kafka request with the user's permissions (request.c). Throws the response's first error,
 * with its name in `code`. Without `broker` it goes to this broker, or to the controller. */
export async function kafka(api, body = {}, broker = undefined, version = undefined) {
  const { response, error } = await post("request", { api, body, broker, version });
  if (error !== undefined) {
    throw Object.assign(new Error(error.message), { code: error.name });
  }
  return response;
}

const PARALLEL_MAX = 4;

/* Maps `items` through an async function, a few at a time. */
export async function mapLimited(items, work) {
  const results = [];
  let next = 0;
  const worker = async () => {
    while (next < items.length) {
      const i = next++;
      results[i] = await work(items[i]);
    }
  };
  await Promise.all(Array.from({ length: PARALLEL_MAX }, worker));
  return results;
}

/* For data that a page can do without: {value} or {error}. An expired session still fails. */
export const attempt = (promise) => promise.then((value) => ({ value }), (error) => {
  if (error.status === 401) {
    throw error;
  }
  return { error };
});

/* True if the brokers' and partitions' states may be outdated. Not every user may see the controllers. */
export const lacksController = ({ controllers }) => controllers.length > 0 && !controllers.some(({ active }) => active);

/* Sends one request to every unfenced broker: [{id, value} or {id, error}]. */
export const askBrokers = (cluster, api, body) => mapLimited(
  cluster.brokers.filter(({ state }) => state !== "fenced"),
  async ({ id }) => ({ id, ...await attempt(kafka(api, body(id), id)) }));

export async function getTopics() {
  const { topics } = await get("topics");
  return topics.map(({ name, readOnly, partitions }) => ({
    name,
    readOnly, /* why, if it is */
    partitions: partitions.map(([leader, replicas, isr], id) =>
      ({ topic: name, id, leader, replicas, isr })),
  }));
}

export async function getTopic(name) {
  const topic = (await getTopics()).find((one) => one.name === name);
  if (topic === undefined) {
    throw new Error("This topic does not exist, or you may not describe it.");
  }
  return topic;
}

export const GROUPS_MISSING = "Groups may be missing: a coordinator is offline, or has not responded yet.";

/* The offsets of share groups by id, one request per coordinator. `committed` is the start offset. */
async function getShareOffsets(groups) {
  const shares = groups.filter(({ kind }) => kind === "share");
  const responses = await mapLimited([...new Set(shares.map((g) => g.coordinator))], (broker) =>
    attempt(post("request", { api: "DescribeShareGroupOffsets", broker, body: {
      groups: shares.filter((g) => g.coordinator === broker).map(({ id }) => ({ groupId: id, topics: null })) } })));
  const known = (value) => value < 0 ? null : value;
  return new Map(responses.flatMap(({ value }) => value?.response.groups ?? [])
    .filter(({ errorCode }) => errorCode === 0)
    .map(({ groupId, topics }) => [groupId, topics.flatMap(({ topicName, partitions }) => partitions.map((p) =>
      ({ topic: topicName, partition: p.partitionIndex, committed: known(p.startOffset), lag: known(p.lag) })))]));
}

/* Each group with `offsets` and `lag`; a lag is null while a log end offset is unknown. `missing`: the
 * list lacks the groups of a coordinator. */
export async function getGroups() {
  const { groups, waits, truncated } = await get("groups");
  const shares = await getShareOffsets(groups);
  const all = groups.map((group) => {
    const offsets = group.kind === "share" ? shares.get(group.id)
      : group.offsets.map(([topic, partition, committed, end]) =>
        ({ topic, partition, committed, end, lag: end === null ? null : Math.max(end - committed, 0) }));
    const known = offsets?.every(({ lag }) => lag !== null);
    return { ...group, offsets: offsets ?? [], lagSeconds: group.kind === "share" || !known ? undefined : group.lagSeconds,
      lag: known ? offsets.reduce((sum, { lag }) => sum + lag, 0) : null };
  });
  return Object.assign(all, { truncated, missing: waits > 0, incomplete: waits > 0 || all.some(({ lag }) => lag === null) });
}

export const EARLIEST = -2;
export const LATEST = -1;
const OFFSETS_PER_REQUEST = 500; /* keeps a request below the size limit of request.c */

/* The offsets of partitions of one topic at a timestamp, by partition id. Leaderless ones are
 * missing. With `committed` a log ends at its last stable offset. */
export async function listOffsets(partitions, timestamp, { committed = false, version } = {}) {
  const requests = [];
  for (const leader of new Set(partitions.map((p) => p.leader).filter((id) => id >= 0))) {
    const led = partitions.filter((p) => p.leader === leader);
    for (let i = 0; i < led.length; i += OFFSETS_PER_REQUEST) {
      requests.push(led.slice(i, i + OFFSETS_PER_REQUEST));
    }
  }
  const responses = await mapLimited(requests, (some) => kafka("ListOffsets", {
    replicaId: -1, isolationLevel: Number(committed),
    topics: [{
      name: some[0].topic, partitions: some.map(({ id }) => ({ partitionIndex: id, timestamp })) }],
  }, some[0].leader, version));
  return new Map(responses.flatMap(({ topics }) =>
    topics[0].partitions.map(({ partitionIndex, offset }) => [partitionIndex, offset])));
}

/* The replicas in a DescribeLogDirs response. */
export const replicasIn = ({ results }) => results.flatMap((dir) => dir.topics.flatMap((topic) =>
  topic.partitions.map((p) => ({
    topic: topic.name, id: p.partitionIndex, dir: dir.logDir, bytes: p.partitionSize,
    future: p.isFutureKey }))));
