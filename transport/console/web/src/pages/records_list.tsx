// The rows of a scan, and what it says about its progress.
import { useLayoutEffect, useRef } from "preact/hooks";
import {
  Badge,
  bytes,
  Code,
  type Column,
  count,
  Empty,
  ErrorState,
  Missing,
  Notice,
  plural,
  Table,
  timestamp,
  zoneName,
} from "../kit";
import { unescaped } from "./records_json";
import type { Scan, TopicRecord } from "./records_scan";
import type { Search } from "./records_search";
import { Data } from "./records_view";

export const idOf = (r: TopicRecord) => `${r.partition}:${r.offset}`;

function columnsOf(fields: string[], selected: string): Column<TopicRecord>[] {
  const field = (title: string, i: number) => ({
    title,
    cell: (r: TopicRecord) => (
      <div class="mono record-column">
        <Code text={unescaped(r.columns?.[i] ?? "")} />
      </div>
    ),
  });
  const offset = (r: TopicRecord) => (
    <button
      type="button"
      class="record-offset"
      data-record={idOf(r)}
      aria-current={idOf(r) === selected}
      aria-label={`Open offset ${r.offset} of partition ${r.partition}`}
    >
      {r.offset}
    </button>
  );
  const size = (r: TopicRecord) => (
    <span class="muted record-size">
      {r.headers && `${plural(r.headers.length, "header")} · `}
      {bytes(r.size ?? 0)}
    </span>
  );
  return [
    { title: `Time (${zoneName()})`, cell: (r) => <span class="muted">{timestamp(r.timestamp ?? 0)}</span> },
    { title: "Partition", numeric: true, cell: (r) => r.partition },
    { title: "Offset", numeric: true, cell: offset },
    { title: "Key", cell: (r) => <Data of={r} part="key" /> },
    { title: "Value", cell: (r) => <Data of={r} part="value" /> },
    ...fields.map(field),
    { title: "Size", numeric: true, cell: size },
  ];
}

type ListProps = { scan: Scan; rows: TopicRecord[]; search: Search; selected: string; onSelect: (id: string) => void };

/** A click anywhere on a row opens it, unless it selects text. The keyboard uses the offset's button. */
export function RecordList({ scan, rows, search, selected, onSelect }: ListProps) {
  const list = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    list.current?.querySelector('[aria-current="true"]')?.scrollIntoView({ block: "nearest" });
  }, [selected]);
  const open = (event: MouseEvent) => {
    const target = event.target as Element;
    const id = target.closest("tr")?.querySelector<HTMLElement>("[data-record]")?.dataset.record;
    if (id && (target.closest("button") || getSelection()?.isCollapsed)) onSelect(id);
  };
  return (
    // biome-ignore lint/a11y: the buttons of the rows take the keyboard, and their clicks arrive here
    <div ref={list} class="record-list" onClick={open}>
      <Table
        label="Records"
        columns={columnsOf(scan.last?.columns ?? [], selected)}
        rows={rows}
        rowKey={idOf}
        empty={
          scan.rows.length > 0 && scan.ended ? <Empty title="No more records" /> : <NoRecords {...{ scan, search }} />
        }
      />
    </div>
  );
}

function NoRecords({ scan, search }: { scan: Scan; search: Search }) {
  if (scan.error || !scan.last) return null;
  if (scan.live) return <Empty title="Waiting for new records" />;
  if (!scan.ended) return <Empty title="No matches so far" />;
  if (search.filter || search.where)
    return <Empty title="No matching records">Filters are case-sensitive; a regex with (?i) is not.</Empty>;
  return (
    <Empty title="No records">
      {search.at ? "Try an earlier start." : "Produce one, or choose Live tail to watch them arrive."}
    </Empty>
  );
}

export function Progress({ scan }: { scan: Scan }) {
  const total = scan.scanned + Number(scan.last?.remaining ?? 0);
  return (
    <div class="row record-progress" aria-busy={scan.running && !scan.last}>
      {scan.live && <Badge tone={scan.running ? "ok" : "neutral"}>{scan.running ? "Live" : "Stopped"}</Badge>}
      {!scan.live && scan.unfinished && <progress aria-label="Search progress" value={scan.scanned} max={total || 1} />}
      <span class="muted">
        {plural(scan.rows.length, "record")}
        {!scan.live && total > 0 && ` · scanned ${count(scan.scanned)} of ${plural(total, "offset")}`}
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
export const Omissions = ({ scan, filtered }: { scan: Scan; filtered: boolean }) => (
  <>
    <ErrorState error={scan.error} />
    <Missing items={scan.missing} />
    {scan.skipped > 0 && (
      <Notice tone="warn">
        Skipped {plural(scan.skipped, "offset")}{" "}
        {scan.live
          ? "to keep up. Choose Newest to read or search all records."
          : "that were deleted during the search."}
      </Notice>
    )}
    {!scan.live && scan.last?.uncommitted && (
      <Notice>Open transactions hold back {plural(scan.last.uncommitted, "newer offset")}.</Notice>
    )}
    {filtered && scan.undecoded > 0 && (
      <Notice tone="warn">Some keys or values could not be decoded, and were searched as bytes.</Notice>
    )}
    {scan.unfiltered > 0 && (
      <Notice tone="warn">
        The field filter failed on some records, which are left out. The first is at {scan.filterError}
      </Notice>
    )}
  </>
);
