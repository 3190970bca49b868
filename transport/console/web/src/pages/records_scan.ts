import { useEffect, useState } from "preact/hooks";
import { type ApiError, api, path, type Query, type Schemas, toError, withQuery } from "../kit";
import type { ProtoFile } from "./records_decoders";

export type RecordPage = Schemas["BrowseRecordPage"];
export type TopicRecord = Schemas["BrowsePageRecord"];

export const pageSize = 50;
/** As `preview`, it leaves nothing out. */
export const fullSize = 1 << 30;
const requestRowsMax = 1000;
const liveRowsMax = 500;
const livePause = 500; // ms, besides the server's own pause

/** Requests one page. */
export const readRecords = (topic: string, query: Query, files: ProtoFile[] = [], signal?: AbortSignal) =>
  files.length
    ? api<RecordPage>("POST", withQuery(path`/topics/${topic}/records/search`, query), { files }, signal)
    : api<RecordPage>("GET", withQuery(path`/topics/${topic}/records`, query), undefined, signal);

const initial = {
  search: "",
  rows: [] as TopicRecord[],
  scanned: 0,
  skipped: 0,
  undecoded: 0,
  unfiltered: 0,
  filterError: "",
  missing: [] as string[],
};
type State = typeof initial & { last?: RecordPage; error?: ApiError; stopped?: boolean };

function merge(old: State, page: RecordPage, live: boolean): State {
  const records = page.records ?? [];
  return {
    search: old.search,
    last: page,
    rows: live ? [...records, ...old.rows].slice(0, liveRowsMax) : [...old.rows, ...records],
    scanned: old.scanned + Number(page.scanned),
    skipped: old.skipped + Number(page.skipped ?? 0),
    undecoded: old.undecoded + (page.undecoded ?? 0),
    unfiltered: old.unfiltered + (page.unfiltered ?? 0),
    filterError: old.filterError || (page.filter_error ?? ""),
    missing: page.missing ?? (live ? [] : old.missing),
    stopped: old.stopped || (!live && !page.scanned), // only unavailable partitions remain
  };
}

/**
 * Follows a cursor in short requests until it has `wanted` records. A live tail goes on while the tab is visible.
 * It starts again when the query or `round` changes.
 */
export function useScan(topic: string, query: Query, files: ProtoFile[], wanted: number, round: number) {
  const search = JSON.stringify([topic, query, files, round]);
  const current = (state: State): State => (state.search === search ? state : { ...initial, search });
  const [stored, setStored] = useState<State>(initial);
  const state = current(stored);
  const update = (change: (old: State) => State) => setStored((old) => change(current(old)));
  const live = query.from === "live";
  const ended = !!state.last && !state.last.cursor;
  const unfinished = !ended && (live || state.rows.length < wanted);
  const running = unfinished && !state.stopped;
  useEffect(() => {
    if (!running) return;
    const controller = new AbortController();
    const { signal } = controller;
    const step = async (): Promise<void> => {
      if (live && document.hidden) return document.addEventListener("visibilitychange", step, { once: true, signal });
      const limit = live ? liveRowsMax : Math.min(wanted - state.rows.length, requestRowsMax);
      try {
        const page = await readRecords(topic, { ...query, cursor: state.last?.cursor, limit }, files, signal);
        if (!signal.aborted) update((old) => merge(old, page, live));
      } catch (e) {
        if (!signal.aborted) update((old) => ({ ...old, error: toError(e), stopped: true }));
      }
    };
    const timer = setTimeout(step, live && state.last ? livePause : 0);
    return () => {
      controller.abort();
      clearTimeout(timer);
    };
  }, [running, state.last, search]);
  const toggle = () => update((old) => ({ ...old, error: undefined, stopped: !old.stopped }));
  return { ...state, live, ended, unfinished, running, toggle };
}

export type Scan = ReturnType<typeof useScan>;
