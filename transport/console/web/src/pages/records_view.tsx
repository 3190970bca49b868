// One record in full.
import { useEffect, useState } from "preact/hooks";
import {
  type ApiError,
  Badge,
  bytes,
  Code,
  CopyButton,
  Empty,
  Loaded,
  Missing,
  Notice,
  path,
  Table,
  timestamp,
  toError,
  useSession,
  withBase,
  withQuery,
} from "../kit";
import { AgainActions } from "./records_again";
import { linkTo, type Part, rememberedView, usedFiles, type View } from "./records_decoders";
import { type FieldActions, FieldButtons, JsonTree, looksLikeJson, step, unescaped, visible } from "./records_json";
import { fullSize, type RecordPage, readRecords, type TopicRecord } from "./records_scan";
import "./records.css";

const previewSize = 16 << 10;

type Pair = Pick<TopicRecord, Part | `${Part}_${"base64" | "error" | "warning" | "decoder" | "schema_id"}`>;

const hexOf = (base64: string) => [...atob(base64)].map((c) => c.charCodeAt(0).toString(16).padStart(2, "0")).join("");

/** A key or value of a preview as hex, JSON or text. */
function shown(of: Pair, part: Part) {
  const base64 = of[`${part}_base64`];
  const text = of[part] as string | null;
  if (base64) return { kind: "hex", text: hexOf(base64) };
  if (text && of[`${part}_decoder`] === "hex") return { kind: "hex", text: text.replaceAll('"', "") };
  const json = text && (of[`${part}_decoder`] || of[`${part}_schema_id`] || looksLikeJson(text));
  return { kind: json ? "json" : "text", text };
}

/** Sixteen bytes to a line, beside their ASCII. */
function hexDump(hex: string): string {
  const ascii = (pair: string) => (pair >= "20" && pair < "7f" ? String.fromCharCode(Number.parseInt(pair, 16)) : "·");
  const line = (digits: string) => `${digits.replace(/.{4}/g, "$& ").padEnd(41)}${digits.replace(/../g, ascii)}\n`;
  return hex.replace(/.{1,32}/g, line);
}

/** A key or value on one line. Null and empty are badges, which no text can imitate. */
export function Data({ of, part }: { of: Pair; part: Part }) {
  const { kind, text } = shown(of, part);
  if (!text)
    return (
      <div>
        <Badge>{text === "" ? "empty" : "null"}</Badge>
      </div>
    );
  return (
    <div class="record-data">
      {of[`${part}_error`] && (
        <Badge tone="warn">
          {of[`${part}_schema_id`] ? "invalid" : of[`${part}_decoder`] === "int64" ? "uncertain" : "not decoded"}
        </Badge>
      )}
      {of[`${part}_warning`] && <Badge tone="warn">ambiguous</Badge>}
      {kind === "hex" && <Badge>hex</Badge>}
      <span class="mono">{kind === "json" ? <Code text={visible(unescaped(text))} /> : visible(text)}</span>
    </div>
  );
}

function Section({ record, part, actions }: { record: TopicRecord; part: Part; actions?: FieldActions }) {
  const schema = record[`${part}_schema_id`];
  const error = record[`${part}_error`];
  const warning = record[`${part}_warning`];
  const { kind, text } = shown(record, part);
  const format = schema ? `schema ${schema}` : (record[`${part}_decoder`] ?? (kind === "hex" && kind));
  return (
    <div class="field">
      <div class="row">
        <strong>{part === "key" ? "Key" : text === null ? "Value (tombstone)" : "Value"}</strong>
        {format && <Badge tone="info">{[format, record[`${part}_message`]].filter(Boolean).join(", ")}</Badge>}
        {text && !record.truncated_from && <CopyButton text={text} label={`Copy ${part}`} />}
      </div>
      {error && (
        <Notice tone="warn">
          {schema ? "Invalid" : "Cannot decode the"} {part}: {error}
        </Notice>
      )}
      {warning && <Notice tone="warn">{warning}. The decoder “Schema, with map entries” selects that reading.</Notice>}
      {!text ? (
        <Data of={record} part={part} />
      ) : kind === "json" ? (
        <JsonTree text={text} path={part} actions={actions} />
      ) : (
        <pre class="record-text">{kind === "hex" ? hexDump(text) : visible(text)}</pre>
      )}
    </div>
  );
}

/** Binary headers of four and eight bytes are mostly integers. */
function HeaderValue({ header, actions }: { header: Pair & { key: string }; actions?: FieldActions }) {
  const { kind, text } = shown(header, "value");
  const integer = kind === "hex" && (text?.length === 8 || text?.length === 16);
  return (
    <div class="json-line record-header">
      <Data of={header} part="value" />
      {integer && <span class="muted">= {String(BigInt.asIntN(4 * text.length, BigInt(`0x${text}`)))}</span>}
      {kind !== "hex" && (
        <FieldButtons path={`headers${step(header.key)}`} json={JSON.stringify(text)} actions={actions} />
      )}
    </div>
  );
}

type DetailsProps = { record: TopicRecord; view: View; link?: string; loadFull: () => void; actions?: FieldActions };

function Details({ record, view, link, loadFull, actions }: DetailsProps) {
  const page = withQuery(path`/topics/${record.topic ?? ""}`, { record: `${record.partition}:${record.offset}` });
  return (
    <div class="stack record-details">
      <div class="muted">
        Partition {record.partition} · offset {record.offset} · {timestamp(record.timestamp ?? 0)} ·{" "}
        {bytes(record.size ?? 0)}
      </div>
      <div class="row">
        <AgainActions record={record} view={view} />
        <CopyButton text={linkTo(view, link ?? location.origin + withBase(page))} label="Copy link" />
      </div>
      {record.truncated_from && (
        <Notice>
          This preview shows part of {bytes(record.truncated_from)}.{" "}
          <button type="button" class="small" onClick={loadFull}>
            Load full record
          </button>
        </Notice>
      )}
      <Section record={record} part="key" actions={actions} />
      <Section record={record} part="value" actions={actions} />
      {record.headers && (
        <Table
          label="Headers"
          rows={record.headers}
          columns={[
            { title: "Header", cell: (h) => <Data of={h} part="key" /> },
            { title: "Value", cell: (h) => <HeaderValue header={h} actions={actions} /> },
          ]}
        />
      )}
    </div>
  );
}

export const Hidden = () => (
  <Empty title="Record contents are hidden">This console is configured not to show them.</Empty>
);

type Position = { topic: string; partition: number | string; offset: number | string };

/** The first committed record at or after an offset. By default it has the view that the user chose for the topic. */
export function RecordAt(props: Position & { view?: View; link?: string; actions?: FieldActions }) {
  const { topic, partition, offset, view = rememberedView(topic) } = props;
  const { hide_contents } = useSession();
  const query = { partition, from: offset, limit: 1, key_decoder: view.key_decoder, value_decoder: view.value_decoder };
  const wanted = JSON.stringify([topic, query, usedFiles(view)]);
  const [full, setFull] = useState("");
  const [page, setPage] = useState<{ wanted?: string; data?: RecordPage; error?: ApiError }>({});
  useEffect(() => {
    if (hide_contents) return;
    const controller = new AbortController();
    const { signal } = controller;
    readRecords(topic, { ...query, preview: full === wanted ? fullSize : previewSize }, usedFiles(view), signal).then(
      (data) => signal.aborted || setPage({ wanted, data }),
      (e) => signal.aborted || setPage({ wanted, error: toError(e) }),
    );
    return () => controller.abort();
  }, [wanted, full === wanted]);
  if (hide_contents) return <Hidden />;
  return (
    <Loaded of={{ ...(page.wanted === wanted && page), reload() {} }}>
      {({ records, missing }) => {
        const record = records?.[0];
        if (!record)
          return missing ? (
            <Missing items={missing} />
          ) : (
            <Empty title={`No committed record from offset ${offset} on`} />
          );
        return (
          <>
            {props.link && String(record.offset) !== String(offset) && (
              <Notice tone="warn">Offset {offset} has no committed record. This is the next one.</Notice>
            )}
            <Details {...props} view={view} record={record} loadFull={() => setFull(wanted)} />
          </>
        );
      }}
    </Loaded>
  );
}
