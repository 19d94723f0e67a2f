/* Traffic and lag over the last hour, summed over brokers. */
import { h, note, short, sum } from "./dom.js";

const SVG = "http://www.w3.org/2000/svg";
const HEIGHT = 60;
const SAMPLES_MIN = 30; /* the width of the time axis while there are fewer */

const CHARTS = [
  { title: "Bytes in", key: "bytesIn", unit: "B", rate: true },
  { title: "Bytes out", key: "bytesOut", unit: "B", rate: true },
  { title: "Records in", key: "messagesIn", unit: "", rate: true },
  { title: "Consumer lag", key: "lag", unit: "", rate: false },
];

function svg(tag, attributes, ...children) {
  const element = document.createElementNS(SVG, tag);
  Object.entries(attributes).forEach(([name, value]) => element.setAttribute(name, value));
  element.append(...children);
  return element;
}

function plot(values, width, label) {
  const top = Math.max(...values, 1);
  const x = (i) => width - (values.length - 1) + i;
  const line = values.map((value, i) =>
    `${x(i)},${((HEIGHT - 2) * (1 - value / top) + 1).toFixed(1)}`).join(" ");
  return svg("svg",
    { viewBox: `0 0 ${width} ${HEIGHT}`, preserveAspectRatio: "none", role: "img", "aria-label": label },
    svg("polygon", { points: `${x(0)},${HEIGHT} ${line} ${width},${HEIGHT}` }),
    svg("polyline", { points: line }));
}

/* `stats`: DescribeBrokerStats responses. Their newest samples are less than one interval apart.
 * The charts begin at the shortest history, since a sum that lacks a broker would show a dip. */
export function charts(stats) {
  const length = Math.min(...stats.map(({ samples }) => samples.length));
  if (length === 0) {
    return note("The first sample is taken ten seconds after a broker starts.");
  }
  const seconds = stats[0].sampleMs / 1000;
  const width = Math.max(length, SAMPLES_MIN) - 1;
  return CHARTS.map(({ title, key, unit, rate }) => {
    const values = Array.from({ length }, (_, i) => stats.reduce(
      (total, { samples }) => total + samples.at(i - length)[key], 0) / (rate ? seconds : 1));
    const text = (value) => short(value, unit) + (rate ? "/s" : "");
    return h("figure", {},
      h("figcaption", {}, h("span", {}, title), h("strong", {}, text(values.at(-1)))),
      plot(values, width, `${title}: ${text(values.at(-1))}`),
      h("p.axis", {}, h("span", {}, `last ${Math.round(width * seconds / 60)} min`),
        h("span", {}, `peak ${text(Math.max(...values))}`)));
  });
}

/* Returns a function that turns successive responses of askBrokers() into rates by topic name. A
 * topic has no rate if one of its leaders is missing in these responses, or in the ones before. */
export function topicRates() {
  let previous = new Map();
  return (responses, topics) => {
    const current = new Map(responses.filter(({ value }) => value !== undefined).map(({ id, value }) =>
      [id, { ms: value.nowMs, topics: new Map(value.topics.map((t) => [t.name, t])) }]));
    const measured = [...current.keys()].filter((id) => current.get(id).ms > previous.get(id)?.ms);
    const rate = (name, key) => sum(measured.map((id) => {
      const [before, now] = [previous.get(id), current.get(id)];
      const grown = (now.topics.get(name)?.[key] ?? 0) - (before.topics.get(name)?.[key] ?? 0);
      return Math.max(grown, 0) * 1000 / (now.ms - before.ms);
    }));
    const rates = new Map(topics.filter(({ partitions }) => partitions.every((p) => measured.includes(p.leader)))
      .map(({ name }) => [name, { name, bytesIn: rate(name, "bytesIn"), bytesOut: rate(name, "bytesOut") }]));
    previous = current;
    return rates;
  };
}
