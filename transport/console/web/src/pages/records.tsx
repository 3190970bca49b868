import { useEffect, useState } from "preact/hooks";
import { Action, CliHint, CopyButton, Needs, setParams, useCan, useLocation, useSession } from "../kit";
import { DecoderFields, linkTo, type Part, type ProtoFile, usedFiles, useView } from "./records_decoders";
import type { FieldActions } from "./records_json";
import { idOf, Omissions, Progress, RecordList } from "./records_list";
import { RecordPanel } from "./records_panel";
import { NewRecordDialog } from "./records_produce";
import { pageSize, type TopicRecord, useScan } from "./records_scan";
import { command, queryOf, type Search, SearchForm, searchFields } from "./records_search";
import { ExportButton, ImportDialog } from "./records_transfer";
import { Hidden, RecordAt } from "./records_view";

type WriteProps = { topic: string; allowed: boolean; like?: TopicRecord; files?: ProtoFile[] };

const WriteActions = ({ topic, allowed, like, files }: WriteProps) => (
  <>
    <Action label="Import" allowed={allowed}>
      <ImportDialog topic={topic} />
    </Action>
    <Action label="Produce record" class="primary" allowed={allowed}>
      <NewRecordDialog topic={topic} like={like} files={files} />
    </Action>
  </>
);

/** The decoders that the server guessed for the rows. */
function guessed(rows: TopicRecord[], part: Part): string | undefined {
  const of = (r: TopicRecord) => (r[`${part}_schema_id`] ? "schema" : (r[`${part}_decoder`] ?? (r[part] && "text")));
  const names = [...new Set(rows.map(of).filter(Boolean))];
  return names.length > 1 ? "mixed" : (names[0] as string | undefined);
}

/** Counts the times that the records should be read again. */
function useRounds(live: boolean): [number, () => void] {
  const [round, setRound] = useState(0);
  const reload = () => setRound((n) => n + 1);
  useEffect(() => {
    if (!live) addEventListener("refresh", reload);
    return () => removeEventListener("refresh", reload);
  }, [live]);
  return [round, reload];
}

function Browser({ topic, mayWrite }: { topic: string; mayWrite: boolean }) {
  const { searchParams } = useLocation();
  const search = Object.fromEntries(searchFields.map((name) => [name, searchParams.get(name) ?? ""])) as Search;
  const [view, setView] = useView(topic);
  const [round, reload] = useRounds(search.start === "live");
  const page = Math.max(1, Math.trunc(Number(searchParams.get("page"))) || 1);
  const filtered = !!(search.filter || search.where);
  const query = queryOf(search, view);
  const listQuery = { ...query, columns: view.columns, preview: 256, budget_ms: filtered && 400 };
  const selected = searchParams.get("record") ?? "";
  const [wantsNext, setWantsNext] = useState(false); // while the next page loads
  const scan = useScan(topic, listQuery, usedFiles(view), page * pageSize + Number(wantsNext), round);
  const at = scan.rows.findIndex((r) => idOf(r) === selected);
  const setPage = (n: number) => setParams({ page: n > 1 ? String(n) : "" });
  const select = (index: number) => {
    const row = scan.rows[index];
    setWantsNext(!row && !scan.ended && !scan.live);
    if (!row) return;
    setPage(1 + Math.floor(index / pageSize));
    setParams({ record: idOf(row) });
  };
  useEffect(() => {
    if (wantsNext) select(at + 1);
  }, [scan.last]);
  const close = () => {
    document.querySelector<HTMLElement>('.record-offset[aria-current="true"]')?.focus();
    setWantsNext(false);
    setParams({ record: "" });
  };
  const onSearch = ({ columns, ...next }: Search & { columns: string }) => {
    setParams({ ...next, page: "" });
    if (columns !== view.columns) setView({ columns });
    reload();
  };
  const actions: FieldActions = {
    filter(path, literal) {
      const before = /\|\||\?/.test(search.where) ? `(${search.where})` : search.where;
      setParams({ where: `${before && `${before} && `}${path} == ${literal}`, page: "" });
    },
    column(path) {
      const shown = scan.last?.columns ?? [];
      if (!shown.includes(path)) setView({ columns: [...shown, path].join(", ") });
    },
  };
  const [partition, offset] = selected.split(":");
  const more = scan.rows.length > page * pageSize || (!scan.ended && !scan.unfinished);
  const guesses = { key: guessed(scan.rows, "key"), value: guessed(scan.rows, "value") };
  const decoded = Object.values(guesses).some((name) => name && name !== "text");
  return (
    <>
      <SearchForm search={{ ...search, columns: view.columns }} onSearch={onSearch}>
        <DecoderFields view={view} onChange={setView} guessed={guesses} />
      </SearchForm>
      <div class="row record-bar">
        <Progress scan={scan} />
        <CopyButton text={linkTo(view)} label="Copy link to this view" />
        <ExportButton topic={topic} query={query} view={view} />
        <WriteActions
          topic={topic}
          allowed={mayWrite}
          like={scan.rows.find((r) => r.value !== null)}
          files={view.files}
        />
      </div>
      <Omissions scan={scan} filtered={filtered} />
      <RecordList
        {...{ scan, search, selected }}
        rows={scan.rows.slice((page - 1) * pageSize, page * pageSize)}
        onSelect={(record) => setParams({ record })}
      />
      {(page > 1 || more) && (
        <div class="row">
          <button type="button" disabled={page === 1} onClick={() => setPage(page - 1)}>
            Previous
          </button>
          <button type="button" disabled={!more} onClick={() => setPage(page + 1)}>
            Next
          </button>
        </div>
      )}
      <CliHint args={command(topic, search, view, decoded)} />
      {partition && offset && (
        <RecordPanel
          onClose={close}
          previous={at > 0 ? () => select(at - 1) : undefined}
          next={at + 1 < scan.rows.length || !(scan.ended || scan.live) ? () => select(at + 1) : undefined}
        >
          <RecordAt {...{ topic, partition, offset, view, actions }} link={location.href} />
        </RecordPanel>
      )}
    </>
  );
}

export function RecordsTab({ topic }: { topic: string }) {
  const can = useCan("topic", topic);
  const { hide_contents } = useSession();
  // The browser stays if READ is revoked, so that its error says why the records end.
  const [opened, setOpened] = useState(false);
  if (can("read") && !opened) setOpened(true);
  if ((opened || can("read")) && !hide_contents) return <Browser topic={topic} mayWrite={can("write")} />;
  return (
    <>
      <div class="row">
        <WriteActions topic={topic} allowed={can("write")} />
      </div>
      {hide_contents ? <Hidden /> : <Needs can={can} operation="read" on="this topic" />}
    </>
  );
}
