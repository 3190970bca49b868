// The search of the record browser: its form, its request and its command.
import { useState } from "preact/hooks";
import {
  type Children,
  type Command,
  Field,
  parseCount,
  parsePosition,
  parseTime,
  type Query,
  Select,
  timestamp,
  zoneName,
} from "../kit";
import { usedFiles, type View } from "./records_decoders";
import { pageSize } from "./records_scan";

/** The search, which is kept in the page's URL. An empty field has its default. */
export const searchFields = ["start", "at", "partition", "match", "filter", "where"] as const;
export type Search = Record<(typeof searchFields)[number], string>;

const starts = { "": "Newest", oldest: "Oldest", offset: "From offset", time: "From time", live: "Live tail" };
const matches = { "": "Contains", key: "Key equals", regex: "Regex" };

/** Text that is not understood here is left for the server to judge. */
function position({ start, at }: Search): string {
  if (start === "offset") return at.replace(/[^:]+/g, (bound) => parseCount(bound) ?? bound);
  if (start !== "time") return start || "newest";
  return `@${at.replace(/\s+to\s+/, "\n").replace(/.+/g, (bound) => parsePosition(bound) ?? bound)}`.replace("\n", ":");
}

export const queryOf = (search: Search, view: View): Query => ({
  [search.match in matches && search.match ? search.match : "contains"]: search.filter,
  filter: search.where,
  from: position(search),
  partition: search.partition,
  key_decoder: view.key_decoder,
  value_decoder: view.value_decoder,
});

export function command(topic: string, search: Search, view: View, decoded: boolean): Command {
  const newest = search.filter || search.where ? "--offset=start" : `--tail=${pageSize}`;
  const from = { "": newest, live: "--offset=end" }[search.start] ?? `--offset=${position(search)}`;
  const literal = search.filter.replace(/[\\.+*?()|[\]{}^$]/g, "\\$&");
  const text = { regex: search.filter, key: search.filter }[search.match] ?? literal.replaceAll('": ', '": ?');
  const flag = (name: string, value: string | false) => (value ? [name, value] : []);
  const decoder = (name: string) => (decoded || name !== "auto") && name;
  return [
    ...["consume", topic, "-J", "--committed", from, search.start !== "live" && "-e"],
    ...flag("-p", search.partition),
    ...flag(search.match === "key" ? "--key" : "--grep", text),
    ...flag("--filter", search.where),
    ...flag("--key-decoder", decoder(view.key_decoder)),
    ...flag("--value-decoder", decoder(view.value_decoder)),
    ...usedFiles(view).flatMap(({ name }) => ["--proto", name]),
  ];
}

/** A time gets its zone, so that a link means the same instant everywhere. */
const withZone = (text: string) => {
  const time = parseTime(text);
  return time === undefined ? text : timestamp(time);
};

type Draft = Search & { columns: string };
type Props = Children & { search: Draft; onSearch: (search: Draft) => void };

/** The children are the controls of the decoders. */
export function SearchForm({ search, onSearch, children }: Props) {
  const [edits, setEdits] = useState<Partial<Draft>>({});
  const draft = { ...search, ...edits };
  const edit = (change: Partial<Draft>) => setEdits({ ...edits, ...change });
  const bind = (name: keyof Draft) => ({ value: draft[name], onChange: (value: string) => edit({ [name]: value }) });
  const apply = (change?: Partial<Draft>) => {
    const next = { ...draft, ...change };
    const at = next.start === "time" ? next.at.split(/\s+to\s+/).map(withZone) : [next.at];
    setEdits({});
    onSearch({ ...next, at: at.join(" to ").trim(), partition: next.partition.replaceAll(" ", "") });
  };
  const submit = (event: Event) => {
    event.preventDefault();
    apply();
  };
  const setStart = (start: string) => apply({ start, at: { offset: "0", time: "-1h" }[start] ?? "" });
  return (
    <form class="stack record-search" aria-label="Record search" onSubmit={submit}>
      <div class="toolbar record-fields">
        <Select label="Show" options={starts} value={draft.start} onChange={setStart} />
        {draft.start === "offset" && <Field label="Offset" required placeholder="42 or 100:200" {...bind("at")} />}
        {draft.start === "time" && (
          <>
            <Field label={`Time (${zoneName()})`} required placeholder="-1h, or 09:00 to 10:00" {...bind("at")} />
            <input
              type="datetime-local"
              class="record-picker"
              aria-label="Pick a time"
              onChange={({ currentTarget: { value } }) => value && apply({ at: value })}
            />
          </>
        )}
        <Field label="Partitions" placeholder="all" {...bind("partition")} />
        <Select label="Match" options={matches} {...bind("match")} />
        <Field
          label="Filter"
          type="search"
          placeholder={draft.match === "key" ? "the whole key" : "text in the key, value or a header"}
          {...bind("filter")}
        />
        <Field label="Field filter" type="search" placeholder="value.cents > 100" {...bind("where")} />
        <button type="submit">Search</button>
      </div>
      <div class="toolbar record-fields">
        <Field label="Columns" type="search" placeholder="value.cents, headers.source" {...bind("columns")} />
        {children}
      </div>
    </form>
  );
}
