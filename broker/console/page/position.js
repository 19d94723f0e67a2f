/* The form fields that choose a position in a log: one of its ends, an offset, or a time. */
import { field, input, select } from "./dom.js";
import { parseTime, time, ZONE } from "./time.js";

function parseOffset(text) {
  if (!/^\d+$/.test(text.trim())) {
    throw new Error("Enter an offset, in digits only.");
  }
  return Number(text);
}

const PARSERS = new Map([["offset", parseOffset], ["time", parseTime]]);

/* The number that the field `at` stands for; undefined if `kind` needs none. */
export const parsePosition = (kind, text) => PARSERS.get(kind)?.(text);

/* A choice named `name` among `ends`, "time" and "offset", and the field `at`. That one is there
 * only while the choice reads it, so that no input is ignored. */
export function positionFields(label, name, ends) {
  const kind = select(name, [...ends, ["time", `a time in ${ZONE}`], ["offset", "an offset"]]);
  const at = input("at", { ariaLabel: "Time or offset", size: 26 });
  kind.oninput = () => {
    at.hidden = at.disabled = !PARSERS.has(kind.value);
    at.placeholder = kind.value === "time" ? time(Date.now()) : "0";
  };
  kind.oninput();
  return [field(label, kind), at];
}
