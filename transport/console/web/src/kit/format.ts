type Quantity = number | string | bigint | null | undefined;

const unknown = "–";
const decimal = new Intl.NumberFormat("en", { maximumFractionDigits: 1 });
const short = new Intl.NumberFormat("en", { notation: "compact", maximumFractionDigits: 1 });

/** Groups digits. A string of digits is formatted exactly. */
export const count = (n: Quantity) => (n == null ? unknown : decimal.format(n as number));
export const compact = (n: Quantity) => (n == null ? unknown : short.format(Number(n)));
export const plural = (n: Quantity, noun: string) => `${count(n)} ${noun}${Number(n) === 1 ? "" : "s"}`;

function scaled(n: Quantity, units: Record<string, number>): string {
  if (n == null || Number(n) < 0) return unknown;
  const [unit, size] = Object.entries(units).reduce((best, next) => (Number(n) >= next[1] ? next : best));
  return `${count(Number(n) / size)} ${unit}`;
}

export const byteUnits = { B: 1, KiB: 2 ** 10, MiB: 2 ** 20, GiB: 2 ** 30, TiB: 2 ** 40 };
export const durationUnits = { ms: 1, s: 1e3, min: 6e4, h: 36e5, d: 864e5 };
export const bytes = (n: Quantity) => scaled(n, byteUnits);
export const duration = (ms: Quantity) => scaled(ms, durationUnits);

let utc = localStorage.getItem("zone") === "utc";

/** Every time is shown and read in one zone: the browser's, until the user switches to UTC. */
export const isUtc = () => utc;
/** "UTC", or a name such as "Asia/Tokyo". */
export const zoneName = () => (utc ? "UTC" : Intl.DateTimeFormat().resolvedOptions().timeZone);

/** The shell renders the page again at the event. */
export function switchZone() {
  utc = !utc;
  localStorage.setItem("zone", utc ? "utc" : "local");
  dispatchEvent(new Event("zone"));
}

/**
 * "2026-05-01 19:00:00.000+09:00", in the chosen zone; the suffix of UTC is "Z". Kafka writes -1 for a record without a
 * timestamp.
 */
export function timestamp(time: number | string) {
  if (time === -1) return "no timestamp";
  const date = new Date(time);
  const offset = utc ? 0 : -date.getTimezoneOffset();
  const hours = new Date(Math.abs(offset) * 6e4).toJSON()?.slice(11, 16);
  const suffix = offset ? (offset < 0 ? "-" : "+") + hours : "Z";
  return new Date(date.getTime() + offset * 6e4).toJSON()?.replace("T", " ").replace("Z", suffix) ?? String(time);
}

/** "19:00:00", in the chosen zone, of Unix milliseconds. */
export const clock = (time: number) => timestamp(time).slice(11, 19);

export const shellQuote = (word: string) =>
  /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;

export function download(name: string, content: Blob) {
  const link = Object.assign(document.createElement("a"), { download: name, href: URL.createObjectURL(content) });
  link.click();
  URL.revokeObjectURL(link.href);
}

/** Saves rows as CSV. Text that a spreadsheet would run as a formula gets a leading apostrophe. */
export function downloadCsv(name: string, rows: unknown[][]) {
  const cell = (value: unknown) => {
    const text = String(value ?? "");
    const formula = /^(\s*[=+\-@]|[\t\r\n])/.test(text) && !/^-\d+$/.test(text);
    return `"${formula ? "'" : ""}${text.replaceAll('"', '""')}"`;
  };
  const lines = rows.map((row) => `${row.map(cell).join(",")}\r\n`);
  download(name, new Blob(lines, { type: "text/csv" }));
}
