/* Times are shown in the browser's zone, with its UTC offset, in a form that can be typed back. */

const MINUTE_MS = 60000;
const PATTERN = /^(\d{4}-\d\d-\d\d)(?:[ T](\d\d:\d\d)(:\d\d(?:\.\d{1,3})?)?)? ?(Z|UTC|[+-]\d\d:\d\d)?$/;

export const ZONE = Intl.DateTimeFormat().resolvedOptions().timeZone;

function zoneAt(ms) {
  const minutes = -new Date(ms).getTimezoneOffset();
  const size = new Date(Math.abs(minutes) * MINUTE_MS).toISOString().slice(11, 16);
  return minutes === 0 ? "UTC" : (minutes < 0 ? "-" : "+") + size;
}

/* A producer may set any timestamp, even one that is no date. */
export function time(ms) {
  const local = new Date(ms - new Date(ms).getTimezoneOffset() * MINUTE_MS).toJSON();
  return local === null ? `${ms} ms` : `${local.slice(0, -5).replace("T", " ")} ${zoneAt(ms)}`;
}

/* Without a zone it is the browser's. Date.parse() alone would accept "5" and February 30, and
 * read a plain date as UTC. */
export function parseTime(text) {
  const [, day, minute = "00:00", second = "", zone = ""] = PATTERN.exec(text.trim()) ?? [];
  const ms = Date.parse(`${day}T${minute}${second}${zone.replace("UTC", "Z")}`);
  if (!(ms >= 0) || !new Date(day).toJSON()?.startsWith(day)) {
    throw new Error(`Enter a time such as ${time(Date.now())}.`);
  }
  return ms;
}
