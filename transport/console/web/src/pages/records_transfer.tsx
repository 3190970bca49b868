import { useState } from "preact/hooks";
import {
  api,
  Checkbox,
  Dialog,
  download,
  ErrorState,
  PlanDialog,
  path,
  plural,
  type Query,
  request,
  type Schemas,
  Select,
  useAction,
  withBase,
  withQuery,
} from "../kit";
import { usedFiles, type View } from "./records_decoders";
import { readRecords } from "./records_scan";

export function ImportDialog({ topic }: { topic: string }) {
  const [file, setFile] = useState<File>();
  const [repartition, setRepartition] = useState(false);
  const [atomic, setAtomic] = useState(true);
  const url = withQuery(path`/topics/${topic}/records`, { repartition, atomic: String(atomic) });
  return (
    <PlanDialog
      title={`Import into ${topic}`}
      submit="Import"
      done="Imported the records"
      cli={[
        "produce",
        topic,
        "-J",
        "--file",
        file?.name ?? "FILE",
        repartition && "--repartition",
        atomic && "--transaction",
      ]}
      run={(dry_run) => api<Schemas["BrowseWritten"]>("POST", withQuery(url, { dry_run }), file)}
      plan={({ records }) => (
        <p>
          The file is valid: {plural(records, "record")} will be appended to {topic}.
        </p>
      )}
    >
      <label class="field">
        JSON Lines file, at most 32 MiB
        <input type="file" required onChange={(e) => setFile(e.currentTarget.files?.[0])} />
      </label>
      <p class="muted">Records keep their timestamps, so the topic's retention may delete old ones soon.</p>
      <Checkbox label="Choose partitions by key, not from the file" value={repartition} onChange={setRepartition} />
      <Checkbox label="All records or none, in one transaction" value={atomic} onChange={setAtomic} />
    </PlanDialog>
  );
}

const formats = { jsonl: "JSON Lines, which can be imported", csv: "CSV, for spreadsheets" };

type ExportProps = { topic: string; query: Query; view: View };

function ExportDialog({ topic, query, view, onClose }: ExportProps & { onClose: () => void }) {
  const [format, setFormat] = useState("jsonl");
  const [decoded, setDecoded] = useState(false);
  const { busy, error, run } = useAction();
  const from = query.from === "newest" || query.from === "live" ? "oldest" : query.from;
  const selection = { ...query, from, raw: !decoded, columns: format === "csv" && view.columns };
  const url = withQuery(path`/topics/${topic}/records/export`, { ...selection, format });
  const files = usedFiles(view);
  const save = async () => {
    if (files.length) return download(`${topic}.${format}`, await (await request("POST", url, { files })).blob());
    // The browser streams a link to the disk, but would not show why the server refuses it.
    const { missing, scanned } = await readRecords(topic, { ...selection, limit: 1, budget_ms: 1, preview: 1 });
    if (missing && !scanned) throw new Error(`Cannot read ${missing.join("; ")}`);
    Object.assign(document.createElement("a"), { download: "", href: withBase(`/api/v1${url}`) }).click();
  };
  return (
    <Dialog title={`Export from ${topic}`} onClose={onClose}>
      <div class="stack">
        <p>The file has every committed record that matches the search, in full, not only those on this page.</p>
        <Select label="Format" options={formats} value={format} onChange={setFormat} />
        <Checkbox label="Write decoded JSON instead of the original bytes" value={decoded} onChange={setDecoded} />
        <ErrorState error={error} />
        <footer>
          <button type="button" class="primary" disabled={busy} onClick={() => run(save)}>
            Download
          </button>
        </footer>
      </div>
    </Dialog>
  );
}

export function ExportButton(props: ExportProps) {
  const [open, setOpen] = useState(false);
  return (
    <>
      <button type="button" aria-haspopup="dialog" onClick={() => setOpen(true)}>
        Export
      </button>
      {open && <ExportDialog {...props} onClose={() => setOpen(false)} />}
    </>
  );
}
