// The inverse of format.ts: inputs accept whatever the console displays.
import { byteUnits, durationUnits, isUtc } from "./format";

const grouped = String.raw`(?:\d{1,3}(?:,\d{3})+|\d+)`;
const quantity = new RegExp(String.raw`^(${grouped}(?:\.\d+)?)\s*(\p{L}*)$`, "u");

/** Removes the commas of a whole number such as "1,234". The result is text, so it is exact and keeps its sign. */
export const parseCount = (text: string) =>
  new RegExp(`^[+-]?${grouped}$`).test(text.trim()) ? text.trim().replaceAll(",", "") : undefined;

/** Reads a number that is not negative, with one of the units or none. */
export function parseQuantity(text: string, units: Record<string, number> = {}): number | undefined {
  const [, digits, unit = ""] = quantity.exec(text.trim()) ?? [];
  const size = unit ? Object.entries(units).find(([name]) => name.toLowerCase() === unit.toLowerCase())?.[1] : 1;
  return digits && size ? Number(digits.replaceAll(",", "")) * size : undefined;
}

function whole(text: string, units: Record<string, number>) {
  const n = Math.round(parseQuantity(text, units) ?? Number.NaN);
  return Number.isSafeInteger(n) && !/\.\d+$/.test(text.trim()) ? n : undefined;
}

/** "1.5 GiB" in bytes. */
export const parseBytes = (text: string) => whole(text, byteUnits);
/** "7 d" in milliseconds. */
export const parseDuration = (text: string) => whole(text, { ...durationUnits, m: durationUnits.min });

/** The value of a setting as the broker takes it. Other text stays as it is, for the broker to judge. */
export function settingValue(key: string, text: string): string {
  if (key.endsWith(".ms")) return parseCount(text) ?? String(parseDuration(text) ?? text);
  if (key.endsWith(".bytes")) return parseCount(text) ?? String(parseBytes(text) ?? text);
  return text;
}

const timePattern =
  /^(\d{4}-\d\d-\d\d)?(?:(?:^|[T\s]\s*)(\d\d:\d\d)(?:(:\d\d)(?:[.,](\d+))?)?)?\s*(Z|UTC|(?:UTC)?[+-]\d\d(?::?\d\d)?)?$/i;

/** The reading of a clock, as ISO 8601 without a zone. `offset` is in minutes east of UTC. */
const reading = (time: number, offset: number) => new Date(time + offset * 6e4).toJSON()?.slice(0, -1);

function offsetOf(zone: string): number {
  const [, sign, hours = 0, minutes = 0] = /([+-])(\d\d):?(\d\d)?/.exec(zone) ?? [];
  return +hours > 23 || +minutes > 59 ? Number.NaN : (sign === "-" ? -1 : 1) * (60 * +hours + +minutes);
}

/**
 * Reads a displayed time or ISO 8601 into Unix milliseconds. Without a zone it is in the chosen one. A time of day
 * alone, as on a chart's axis, is its last occurrence. A time that does not exist, such as February 30, is undefined.
 */
export function parseTime(text: string, now = Date.now()): number | undefined {
  const [, date, clock, seconds = ":00", fraction = "", zone] = timePattern.exec(text.trim()) ?? [];
  if (!date && !clock) return undefined;
  const fixed = zone ? offsetOf(zone) : isUtc() ? 0 : undefined;
  const offsetAt = (time: number) => fixed ?? -new Date(time).getTimezoneOffset();
  const on = (day?: string) => {
    const wall = `${day}T${clock ?? "00:00"}${seconds}.${fraction.padEnd(3, "0").slice(0, 3)}`;
    const time = fixed === undefined ? Date.parse(wall) : Date.parse(`${wall}Z`) - fixed * 6e4;
    return reading(time, offsetAt(time)) === wall ? time : undefined;
  };
  if (date) return on(date);
  const lastDays = [0, 1].map((days) => on(reading(now - days * 864e5, offsetAt(now))?.slice(0, 10)));
  return lastDays.find((time) => time !== undefined && time <= now);
}

/**
 * Rewrites an offset, a shift, an age ("7 d", "-1h", "5 min ago") or a time for the API and the CLI, which know neither
 * the chosen zone nor the console's units. Words such as "end" stay. It is undefined for anything else.
 */
export function parsePosition(text: string): string | undefined {
  const trimmed = text.trim();
  const time = parseTime(trimmed);
  if (time !== undefined) return new Date(time).toISOString();
  if (/^([a-z]+|-(\d+(\.\d+)?(ms|[smhd]))+)$/.test(trimmed)) return trimmed;
  const age = parseDuration(trimmed.replace(/^-|\s+ago$/g, ""));
  if (age === undefined || parseCount(trimmed)) return parseCount(trimmed);
  const [unit, size] = Object.entries({ d: 864e5, h: 36e5, m: 6e4, s: 1e3 }).find(([, ms]) => age % ms === 0) ?? [];
  return `-${age / (size ?? 1)}${unit ?? "ms"}`;
}

/** Returns what a parser made of the text, or throws an error for the form. */
export function valid<T>(value: T | undefined, text: string, what: string): T {
  if (value === undefined) throw new Error(`“${text}” is not ${what}`);
  return value;
}

export const wholeNumber = (text: string) => Number(valid(parseCount(text), text, "a whole number"));
