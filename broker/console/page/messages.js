/* The messages of a topic: browse, search, follow and produce. The search is in the address, so it
 * can be shared. */
import { get, getTopic, kafka, mapLimited } from "./api.js";
import { address, button, count, field, fill, formDialog, h, input, note, select, time, topicLink } from "./dom.js";

const SHOWN = 50; /* of a partition at a time */
const SEARCHED = 20000; /* how many offsets a search for a key goes back in a partition */
const PARTITIONS_MAX = 16; /* that are read together */
const FOLLOWED_MAX = 500; /* messages that stay on the page while following */
const FOLLOW_MS = 1000;

/* ---- a message ---- */

/* Indents JSON without parsing its numbers, which could lose digits; null if it is not JSON. */
function indent(text) {
  try {
    if (typeof JSON.parse(text) !== "object") {
      return null;
    }
  } catch {
    return null;
  }
  let depth = 0;
  const line = () => "\n" + "  ".repeat(depth);
  const tokens = text.match(/"(?:[^"\\]|\\.)*"|[[\]{},:]|[^\s[\]{},:"]+/g);
  return tokens.map((token, i) => {
    if (token === "{" || token === "[") {
      depth++;
      return /[\]}]/.test(tokens[i + 1]) ? token : token + line();
    }
    if (token === "}" || token === "]") {
      depth--;
      return /[[{]/.test(tokens[i - 1]) ? token : line() + token;
    }
    return token === "," ? token + line() : token === ":" ? ": " : token;
  }).join("");
}

const preview = (data) => data === null ? "null" : (data.text ?? `0x${data.hex}`).slice(0, 200);

function showBytes(title, data, href) {
  if (data === null) {
    return [h("h3", {}, title), h("p.none", {}, title === "Value" ? "null (a tombstone)" : "null")];
  }
  const hex = data.hex?.replace(/(.{2})/g, "$1 ").replace(/(.{48})/g, "$1\n");
  return [h("h3", {}, hex === undefined ? title : `${title}, binary`),
    h("pre", {}, hex ?? indent(data.text) ?? data.text),
    (data.bytes !== undefined || hex !== undefined) && h("a", { href, download: "" },
      data.bytes === undefined ? "Download" : `Truncated: download all ${count(data.bytes, "byte")}`)];
}

function showMessage(topic, { partition, offset, ms, key, value, headers }) {
  const details = h("details.message", {}, h("summary", {},
    h("span.place", {}, `${partition}:${offset}`), h("time", {}, ms < 0 ? "no timestamp" : time(ms)),
    h(key === null ? "span.key.none" : "span.key", {}, preview(key)),
    h(value === null ? "span.value.none" : "span.value", {}, preview(value))));
  details.addEventListener("toggle", () => {
    const href = (part) => `/console/message?${new URLSearchParams({ topic, partition, offset, part })}`;
    details.append(h("div.body", {}, showBytes("Value", value, href("value")), showBytes("Key", key, href("key")),
      headers.length > 0 && [h("h3", {}, "Headers"),
        h("pre", {}, headers.map(([name, text]) => `${preview(name)}: ${preview(text)}`).join("\n"))]));
  }, { once: true });
  return details;
}

/* ---- producing ---- */

/* The hash by which the Java client chooses a key's partition. */
function murmur2(data) {
  const mix = (value) => Math.imul(value, 0x5bd1e995);
  const view = new DataView(data.buffer);
  const whole = data.length & ~3;
  let hash = 0x9747b28c ^ data.length;
  for (let at = 0; at < whole; at += 4) {
    const word = mix(view.getInt32(at, true));
    hash = mix(hash) ^ mix(word ^ word >>> 24);
  }
  if (whole < data.length) {
    hash = mix(data.subarray(whole).reduce((all, byte, i) => all ^ byte << 8 * i, hash));
  }
  hash = mix(hash ^ hash >>> 13);
  return (hash ^ hash >>> 15) & 0x7fffffff;
}

export const produceButton = (topic) => button("Produce", () => formDialog({
  title: `Produce a record to ${topic}`, action: "Produce",
  fields: [field("Partition", input("partition", { type: "number", min: 0, placeholder: "by key" })),
    field("Key (empty: null)", input("key")),
    field("Value", h("textarea", { name: "value", rows: 6, spellcheck: false })),
    h("label.check", {}, h("input", { type: "checkbox", name: "tombstone" }), "Null value (a tombstone)")],
  async submit({ partition, key, value, tombstone }) {
    const { partitions } = await getTopic(topic);
    const hash = key === "" ? Date.now() : murmur2(new TextEncoder().encode(key));
    const target = partitions[partition === "" ? hash % partitions.length : partition];
    if (!(target?.leader >= 0)) {
      throw new Error("This partition does not exist or has no leader.");
    }
    await kafka("Produce", { acks: -1, timeoutMs: 10000, topicData: [{ name: topic, partitionData: [{
      index: target.id, records: { key: key === "" ? null : key, value: tombstone ? null : value } }] }],
    }, target.leader);
  },
}));

/* ---- reading ---- */

function startOf({ from, at, key }) {
  switch (from) {
    case "newest": return { newest: key === "" ? SHOWN : SEARCHED };
    case "offset": return { offset: at.trim() };
    case "time": return { time: Date.parse(at.trim().replace(" ", "T")) };
    default: return {};
  }
}

/* Reads partitions and remembers where it was in each. */
function reader(topic, partitions, { key, uncommitted }) {
  const places = new Map();
  const read = async (position) => {
    const responses = await mapLimited(partitions, async (partition) => {
      const response = await get("messages", { topic, partition, max: SHOWN, ...key === "" ? {} : { key },
        ...uncommitted ? { uncommitted: 1 } : {}, ...position(places.get(partition)) });
      places.set(partition, { ...response, first: response.messages[0]?.offset ?? response.next });
      return { ...response, partition };
    });
    const bad = responses.find((response) => response.unreadable !== undefined);
    return {
      messages: responses.flatMap(({ partition, messages }) => messages.map((one) => ({ partition, ...one })))
        .sort((a, b) => a.ms - b.ms || a.partition - b.partition || a.offset - b.offset),
      problem: bad && `Partition ${bad.partition} is unreadable at offset ${bad.next}: ${bad.unreadable}.`,
    };
  };
  return {
    from: (start) => read(() => start),
    earlier: () => read((place) => ({ until: Math.max(place.first, 0),
      offset: Math.max(place.first - (key === "" ? SHOWN : SEARCHED), place.start, 0) })),
    later: () => read((place) => ({ offset: Math.max(place.next, 0) })),
  };
}

function searchForm(topic, ids, search) {
  const all = ids.length > 1 && ids.length <= PARTITIONS_MAX ? [["", "all"]] : [];
  const form = h("form.tools", {},
    field("Partition", select("partition", [...all, ...ids.map((id) => [id, id])])),
    field("From", select("from",
      [["newest", "the newest"], ["oldest", "the oldest"], ["offset", "an offset"], ["time", "a time"]])),
    input("at", { ariaLabel: "Offset or time" }),
    field("Key contains", input("key", { type: "search" })),
    h("label.check", {}, h("input", { type: "checkbox", name: "uncommitted", checked: search.has("uncommitted") }),
      "Include uncommitted"),
    h("button", {}, "Search"));
  const { from, at } = form.elements;
  for (const name of ["partition", "from", "at", "key"].filter((one) => search.has(one))) {
    form.elements[name].value = search.get(name);
  }
  form.oninput = () => {
    at.hidden = from.value !== "offset" && from.value !== "time";
    at.placeholder = from.value === "time" ? "2026-12-31 23:59" : "0";
  };
  form.oninput();
  form.onsubmit = (event) => {
    event.preventDefault();
    history.pushState(null, "", `${address("topics", topic, "messages")}?${new URLSearchParams(new FormData(form))}`);
    dispatchEvent(new Event("hashchange"));
  };
  return form;
}

export function messages([topic], cluster, search) {
  const tools = h("div");
  const status = note("");
  const list = h("div");
  const follow = h("input", { type: "checkbox", name: "follow" });
  let source = null;
  let newestFirst = true;
  let queue = Promise.resolve(); /* one read at a time, so that positions stay in order */

  const run = (work) => queue = queue.then(work).catch((error) => fill(status, error.message));
  async function show(reading, prepend = false) {
    const { messages: found, problem } = await reading;
    const elements = (newestFirst || prepend ? found.reverse() : found).map((one) => showMessage(topic, one));
    list.replaceChildren(...[...elements, ...prepend ? list.children : []].slice(0, prepend ? FOLLOWED_MAX : undefined));
    fill(status, `${count(list.children.length, "message")}. ${problem ?? ""}`.trim());
  }
  let timer = 0;
  async function poll() {
    if (follow.checked && follow.isConnected) {
      await run(() => document.hidden || show(source.later(), true));
      clearTimeout(timer);
      timer = setTimeout(poll, FOLLOW_MS);
    }
  }
  follow.oninput = () => follow.checked && run(() => {
    newestFirst = true;
    return show(source.from({ newest: SHOWN }));
  }).then(poll);
  const step = (direction) => () => {
    follow.checked = false;
    run(() => show(source[direction]()));
  };

  return {
    title: `Messages of ${topic}`,
    elements: [h("header", {}, h("h1", {}, "Messages of ", topicLink(topic)),
      h("label.check", {}, follow, "Follow live"), cluster.changes && produceButton(topic)), tools, status, list,
    h("p.pager", {}, button("Earlier", step("earlier")), button("Later", step("later")))],
    async refresh() {
      if (source === null) {
        const ids = (await getTopic(topic)).partitions.map(({ id }) => id);
        const form = searchForm(topic, ids, search);
        const values = Object.fromEntries(new FormData(form));
        tools.replaceChildren(form);
        source = reader(topic, values.partition === "" ? ids : [Number(values.partition ?? 0)], values);
        newestFirst = values.from === "newest";
        await run(() => show(source.from(startOf(values))));
      }
    },
  };
}
