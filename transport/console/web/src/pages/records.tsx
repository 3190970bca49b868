import { useEffect, useState } from "preact/hooks";
import {
  Action,
  Badge,
  Checkbox,
  CliHint,
  type Column,
  type Command,
  count,
  Dialog,
  Empty,
  ErrorState,
  Field,
  Missing,
  Notice,
  path,
  plural,
  type Query,
  Select,
  setParams,
  Table,
  timestamp,
  useLocation,
  useParam,
  useSession,
  withQuery,
} from "../kit";
import { ProduceDialog } from "./records_produce";
import { pageSize, type Scan, type TopicRecord, useScan } from "./records_scan";
import { ExportButton, ImportDialog } from "./records_transfer";
import { Data, Hidden, RecordAt } from "./records_view";

/** The search, which is kept in the page's URL. An empty field has its default. */
const fields = ["start", "at", "partition", "match", "filter", "raw"] as const;
type Search = Record<(typeof fields)[number], string>;

const starts = { "": "Newest", oldest: "Oldest", offset: "From offset", time: "From time", live: "Live tail" };
const matches = { "": "Contains", key: "Key equals", regex: "Regex" };

const position = ({ start, at }: Search) => ({ offset: at, time: `@${at}` })[start] ?? (start || "newest");

function command(topic: string, search: Search): Command {
  const from = { "": `--tail=${pageSize}`, live: "--offset=end" }[search.start] ?? `--offset=${position(search)}`;
  const literal = search.filter.replace(/[\\.+*?()|[\]{}^$]/g, "\\$&");
  const grep = { regex: search.filter, key: `^${literal}$` }[search.match] ?? literal;
  const partitions = search.partition ? ["-p", search.partition] : [];
  const range = [search.filter && !search.start ? "--offset=start" : from, search.start !== "live" && "-e"];
  return ["consume", topic, "-J", "--committed", ...range, ...partitions, ...(search.filter ? ["--grep", grep] : [])];
}

function SearchForm({ search, onSearch }: { search: Search; onSearch: (search: Search) => void }) {
  const [edits, setEdits] = useState<Partial<Search>>({});
  const draft = { ...search, ...edits };
  const edit = (change: Partial<Search>) => setEdits({ ...edits, ...change });
  const bind = (name: keyof Search) => ({ value: draft[name], onChange: (value: string) => edit({ [name]: value }) });
  const apply = (change?: Partial<Search>) => {
    setEdits({});
    onSearch({ ...draft, at: draft.at.trim(), partition: draft.partition.replaceAll(" ", ""), ...change });
  };
  const submit = (event: Event) => {
    event.preventDefault();
    apply();
  };
  const setStart = (start: string) => apply({ start, at: { offset: "0", time: "-1h" }[start] ?? "" });
  return (
    <form class="toolbar record-fields" aria-label="Record search" onSubmit={submit}>
      <Select label="Show" options={starts} value={draft.start} onChange={setStart} />
      {draft.start === "offset" && <Field label="Offset" required placeholder="42 or 100:200" {...bind("at")} />}
      {draft.start === "time" && <Field label="Time (UTC)" required placeholder="2026-05-01T10:00" {...bind("at")} />}
      <Field label="Partitions" placeholder="all" {...bind("partition")} />
      <Select label="Match" options={matches} {...bind("match")} />
      <Field
        label="Filter"
        type="search"
        placeholder={draft.match === "key" ? "the whole key" : "key, value or header"}
        {...bind("filter")}
      />
      {useSession().registry && (
        <Checkbox label="Decode" value={!draft.raw} onChange={(on) => apply({ raw: on ? "" : "1" })} />
      )}
      <button type="submit">Search</button>
    </form>
  );
}

const columns: Column<TopicRecord>[] = [
  { title: "Time (UTC)", cell: (r) => <span class="muted">{timestamp(r.timestamp ?? 0).replace("Z", "")}</span> },
  { title: "Partition", numeric: true, cell: (r) => r.partition },
  {
    title: "Offset",
    numeric: true,
    cell: (r) => (
      <button
        type="button"
        class="small"
        aria-label={`Open offset ${r.offset} of partition ${r.partition}`}
        onClick={() => setParams({ record: `${r.partition}:${r.offset}` })}
      >
        {r.offset}
      </button>
    ),
  },
  { title: "Key", cell: (r) => <Data of={r} part="key" /> },
  { title: "Value", cell: (r) => <Data of={r} part="value" /> },
];

function Progress({ scan, live }: { scan: Scan; live: boolean }) {
  const total = scan.scanned + Number(scan.last?.remaining ?? 0);
  return (
    <div class="row record-progress" aria-busy={scan.running && !scan.last}>
      {live && <Badge tone={scan.running ? "ok" : "neutral"}>{scan.running ? "Live" : "Stopped"}</Badge>}
      {!live && scan.unfinished && <progress aria-label="Search progress" value={scan.scanned} max={total || 1} />}
      <span class="muted">
        {plural(scan.rows.length, "record")}
        {!live && total > 0 && ` · scanned ${count(scan.scanned)} of ${plural(total, "offset")}`}
      </span>
      {scan.unfinished && (
        <button type="button" class="small" onClick={scan.toggle}>
          {scan.running ? "Stop" : "Resume"}
        </button>
      )}
    </div>
  );
}

/** Says what the list leaves out. */
const Omissions = ({ scan, live, filtered }: { scan: Scan; live: boolean; filtered: boolean }) => (
  <>
    <ErrorState error={scan.error} />
    <Missing items={scan.missing} />
    {scan.skipped > 0 && (
      <Notice tone="warn">
        Skipped {plural(scan.skipped, "offset")}{" "}
        {live ? "to keep up. Choose Newest to read or search all records." : "that were deleted during the search."}
      </Notice>
    )}
    {!live && scan.last?.uncommitted && (
      <Notice>Open transactions hold back {plural(scan.last.uncommitted, "newer offset")}.</Notice>
    )}
    {filtered && scan.undecoded > 0 && (
      <Notice tone="warn">Some keys or values could not be decoded, and were searched as bytes.</Notice>
    )}
  </>
);

function NoRecords({ scan, search }: { scan: Scan; search: Search }) {
  if (scan.error || !scan.last) return null;
  if (search.start === "live") return <Empty title="Waiting for new records" />;
  if (!scan.ended) return <Empty title="No matches so far" />;
  if (search.filter)
    return <Empty title="No matching records">The filter is case-sensitive; a regex with (?i) is not.</Empty>;
  return (
    <Empty title="No records">
      {search.at ? "Try an earlier start." : "Produce one, or choose Live tail to watch them arrive."}
    </Empty>
  );
}

const WriteActions = ({ topic }: { topic: string }) => (
  <>
    <Action label="Import">
      <ImportDialog topic={topic} />
    </Action>
    <Action label="Produce record" class="primary">
      <ProduceDialog topic={topic} />
    </Action>
  </>
);

function Results({ topic, search, query }: { topic: string; search: Search; query: Query }) {
  const [first, setFirst] = useState(0);
  const live = search.start === "live";
  const url = withQuery(path`/topics/${topic}/records`, { ...query, preview: 256, budget_ms: !!search.filter && 400 });
  const end = first + pageSize;
  const scan = useScan(url, live, end);
  const more = scan.rows.length > end || (!scan.ended && !scan.unfinished);
  return (
    <>
      <Progress scan={scan} live={live} />
      <Omissions scan={scan} live={live} filtered={!!search.filter} />
      <div class="record-list">
        <Table
          label="Records"
          columns={columns}
          rows={scan.rows.slice(first, end)}
          rowKey={(r) => `${r.partition}:${r.offset}`}
          empty={first && scan.ended ? <Empty title="No more records" /> : <NoRecords scan={scan} search={search} />}
        />
      </div>
      {(first > 0 || more) && (
        <div class="row">
          <button type="button" disabled={!first} onClick={() => setFirst(first - pageSize)}>
            Previous
          </button>
          <button type="button" disabled={!more} onClick={() => setFirst(end)}>
            Next
          </button>
        </div>
      )}
      <CliHint args={[...command(topic, search), scan.rows.some((r) => r.value_schema_id) && "--decode"]} />
    </>
  );
}

export function RecordsTab({ topic }: { topic: string }) {
  const { searchParams } = useLocation();
  const search = Object.fromEntries(fields.map((name) => [name, searchParams.get(name) ?? ""])) as Search;
  const [record, setRecord] = useParam("record");
  const [partition, offset] = record.split(":");
  const [round, setRound] = useState(0);
  const reload = () => setRound((n) => n + 1);
  useEffect(() => {
    if (search.start !== "live") addEventListener("refresh", reload);
    return () => removeEventListener("refresh", reload);
  }, [search.start]);
  const onSearch = (next: Search) => {
    setParams(next);
    reload();
  };
  const { registry, hide_contents } = useSession();
  const query = {
    [search.match || "contains"]: search.filter,
    from: position(search),
    partition: search.partition,
    decode: registry && !search.raw,
  };
  if (hide_contents)
    return (
      <>
        <div class="row">
          <WriteActions topic={topic} />
        </div>
        <Hidden />
      </>
    );
  return (
    <>
      <SearchForm search={search} onSearch={onSearch} />
      <div class="record-results">
        {/* Every reload replaces Results, which would close a dialog inside it. */}
        <div class="row record-actions">
          <ExportButton topic={topic} query={query} />
          <WriteActions topic={topic} />
        </div>
        <Results key={JSON.stringify([topic, search, round])} topic={topic} search={search} query={query} />
      </div>
      {partition && offset && (
        <Dialog wide title={`Record of ${topic}`} onClose={() => setRecord("")}>
          <RecordAt topic={topic} partition={partition} offset={offset} raw={!!search.raw} />
        </Dialog>
      )}
    </>
  );
}
