import { useState } from "preact/hooks";
import {
  api,
  Checkbox,
  Dialog,
  PlanDialog,
  path,
  plural,
  type Query,
  type Schemas,
  Select,
  useSession,
  withQuery,
} from "../kit";

export function ImportDialog({ topic }: { topic: string }) {
  const [file, setFile] = useState<File>();
  const [repartition, setRepartition] = useState(false);
  const url = withQuery(path`/topics/${topic}/records`, { repartition });
  return (
    <PlanDialog
      title={`Import into ${topic}`}
      submit="Import"
      done="Imported the records"
      cli={["produce", topic, "-J", "--file", file?.name ?? "FILE", repartition && "--repartition"]}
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
    </PlanDialog>
  );
}

const formats = { jsonl: "JSON Lines, which can be imported", csv: "CSV, for spreadsheets" };

export function ExportButton({ topic, query }: { topic: string; query: Query }) {
  const [open, setOpen] = useState(false);
  const [format, setFormat] = useState("jsonl");
  const [decoded, setDecoded] = useState(false);
  const { registry } = useSession();
  const from = query.from === "newest" || query.from === "live" ? "oldest" : query.from;
  const options = { ...query, from, format, decode: decoded || query.decode, raw: !decoded };
  return (
    <>
      <button type="button" aria-haspopup="dialog" onClick={() => setOpen(true)}>
        Export
      </button>
      {open && (
        <Dialog title={`Export from ${topic}`} onClose={() => setOpen(false)}>
          <div class="stack">
            <p>The file has every committed record that matches the search, in full, not only those on this page.</p>
            <Select label="Format" options={formats} value={format} onChange={setFormat} />
            {registry && (
              <Checkbox
                label="Write decoded JSON instead of the original bytes"
                value={decoded}
                onChange={setDecoded}
              />
            )}
            <footer>
              <a
                class="button primary"
                download
                href={withQuery(path`/api/v1/topics/${topic}/records/export`, options)}
              >
                Download
              </a>
            </footer>
          </div>
        </Dialog>
      )}
    </>
  );
}
