// The form that produces one record.
import { useState } from "preact/hooks";
import {
  api,
  type Children,
  Dialog,
  ErrorState,
  Field,
  FormDialog,
  Loaded,
  Notice,
  parseCount,
  path,
  type Query,
  type Schemas,
  Select,
  toast,
  useAction,
  useApi,
  useSession,
  wholeNumber,
  withQuery,
} from "../kit";
import { decoderLabel, type Part, type ProtoFile } from "./records_decoders";
import { indent } from "./records_json";
import type { TopicRecord } from "./records_scan";

export type Sample = Schemas["RecordSample"];

/** A key or value. `format` is text, base64, null, schema or a decoder. */
export type Input = {
  format: string;
  text: string;
  /** The bytes of an existing record, which are sent until the input is edited. */
  stored?: Stored;
  /** Lines of text end in CRLF. */
  crlf?: boolean;
  subject?: string;
  message?: string;
  messages?: string[] | null;
};
export type Stored = { text?: unknown; base64?: string };
export type Header = Input & { id: number; name: string; name_base64?: string };
export type Draft = { key: Input; value: Input; headers: Header[]; partition: string };

const scalars = ["int16", "int32", "int64", "float", "double", "uuid", "hex"];
const plainFormats = { text: "Text", hex: "Hex", base64: "Base64", null: "Null" };
const binaryFormats = Object.fromEntries([...scalars, "msgpack"].map((name) => [name, decoderLabel(name)]));

export const sampleUrl = (topic: string, query: Query) => withQuery(path`/topics/${topic}/sample`, query);

/** One member of a record's JSON. JSON is passed on as typed, so that its numbers are not rounded. */
async function member(name: string, { format, text, stored, crlf }: Input, files: ProtoFile[]): Promise<string> {
  const as = (suffix: string, value: unknown) => `"${name}${suffix}":${JSON.stringify(value)}`;
  if (stored) return stored.base64 ? as("_base64", stored.base64) : as("", stored.text);
  if (format === "base64") return as("_base64", text.trim());
  if (format === "null") return as("", null);
  if (format === "text") return as("", crlf ? text.replace(/\r?\n/g, "\r\n") : text);
  if (format === "hex") {
    const digits = text.replace(/^\s*0x|\s/g, "");
    if (!/^([\da-f]{2})*$/i.test(digits)) throw new Error(`The ${name} is not pairs of hexadecimal digits`);
    return as("_base64", btoa(digits.replace(/../g, (pair) => String.fromCharCode(Number.parseInt(pair, 16)))));
  }
  if (scalars.includes(format)) return `${as("", parseCount(text) ?? text)},${as("_decoder", format)}`;
  try {
    JSON.parse(text);
  } catch (e) {
    throw new Error(`The ${name} is not JSON: ${(e as Error).message}`);
  }
  if (format === "schema") return `"${name}":${text}`;
  if (!format.includes("protobuf:")) return `"${name}":${text},${as("_decoder", format)}`;
  const body = { files, decoder: format, json: text };
  return as("_base64", (await api<Schemas["EncodedMessage"]>("POST", "/protobuf/encode", body)).base64);
}

type FieldsProps<T> = { label: string; rows?: number; value: T; onChange: (value: T) => void };

function DataFields<T extends Input>(props: FieldsProps<T> & { formats: Record<string, string> }) {
  const { label, value, rows, formats } = props;
  const set = (change: Partial<Input>) => props.onChange({ ...value, ...change, stored: undefined });
  const isNull = value.format === "null";
  return (
    <>
      <Field
        label={label}
        rows={rows}
        value={isNull ? "" : value.text}
        placeholder={isNull ? "null" : "empty"}
        onChange={(text) => set({ text, format: isNull ? "text" : value.format })}
      />
      <Select label={`${label} format`} options={formats} value={value.format} onChange={(format) => set({ format })} />
    </>
  );
}

function PartFields(props: FieldsProps<Input> & { topic: string; part: Part; schema?: string }) {
  const { label, topic, part, schema, value, onChange } = props;
  const { error, run } = useAction();
  const [first] = useState(value.format);
  const formats = {
    ...(useSession().registry && { schema: "JSON with a schema" }),
    ...plainFormats,
    ...binaryFormats,
  };
  const set = (change: Partial<Input>) => onChange({ ...value, ...change, stored: undefined });
  const generate = (message = value.message) =>
    run(async () => {
      const found = await api<Sample>("GET", sampleUrl(topic, { schema: value.subject, message }));
      set({ text: indent(found.sample ?? ""), message, messages: found.messages });
    });
  const rows = Math.min(12, Math.max(props.rows ?? 0, value.text.split("\n").length));
  return (
    <>
      <div class="toolbar record-fields">
        <DataFields {...props} rows={rows} formats={first in formats ? formats : { ...formats, [first]: first }} />
      </div>
      {schema && value.format !== "schema" && value.format !== "null" && !value.stored && (
        <Notice tone="warn">
          The topic's {part}s have the schema {schema}. Its consumers cannot read a {part} without one.
        </Notice>
      )}
      {value.format === "schema" && (
        <div class="toolbar record-fields">
          <Field
            label={`${label} subject`}
            required={!value.stored}
            placeholder="SUBJECT or SUBJECT@VERSION"
            value={value.subject ?? ""}
            onChange={(subject) => set({ subject, message: "", messages: undefined })}
          />
          {value.messages?.[1] && (
            <Select
              label={`${label} message`}
              options={value.messages}
              value={value.message || (value.messages[0] ?? "")}
              onChange={generate}
            />
          )}
          <button type="button" aria-label={`Generate a sample ${part}`} onClick={() => generate()}>
            Sample
          </button>
        </div>
      )}
      <ErrorState error={error} />
    </>
  );
}

function HeaderFields({ headers, onChange }: { headers: Header[]; onChange: (headers: Header[]) => void }) {
  const edit = (header: Header) => onChange(headers.map((h) => (h.id === header.id ? header : h)));
  return headers.map((h, i) => (
    <div key={h.id} class="toolbar record-fields">
      <Field
        label={`Header ${i + 1} name`}
        value={h.name}
        onChange={(name) => edit({ ...h, name, name_base64: undefined })}
      />
      <DataFields
        label={`Header ${i + 1} value`}
        formats={plainFormats}
        rows={Math.min(4, h.text.split("\n").length)}
        value={h}
        onChange={edit}
      />
      <button
        type="button"
        aria-label={`Remove header ${i + 1}`}
        onClick={() => onChange(headers.filter((other) => other !== h))}
      >
        Remove
      </button>
    </div>
  ));
}

type ProduceProps = Children & {
  topic: string;
  draft: Draft;
  files: ProtoFile[];
  /** The schemas that the topic's consumers expect. */
  schemas: Partial<Record<Part, string>>;
};

export function ProduceDialog({ topic, files, schemas, children, ...props }: ProduceProps) {
  const [draft, setDraft] = useState(props.draft);
  const { key, value, headers, partition } = draft;
  const bind = <K extends keyof Draft>(name: K) => ({
    value: draft[name],
    onChange: (changed: Draft[K]) => setDraft((old) => ({ ...old, [name]: changed })),
  });
  const encoding = {
    ...(key.format === "schema" && !key.stored && { key_schema: key.subject, key_message: key.message }),
    ...(value.format === "schema" && !value.stored && { schema: value.subject, message: value.message }),
  };
  const produce = async () => {
    const name = (h: Header) => JSON.stringify({ key: h.name, key_base64: h.name_base64 }).slice(1, -1);
    const filled = headers.filter((h) => h.stored || h.name || h.name_base64 || h.text);
    const list = await Promise.all(filled.map(async (h) => `{${name(h)},${await member("value", h, [])}}`));
    const members = [await member("key", key, files), await member("value", value, files), `"headers":[${list}]`];
    const body = new Blob([`{${members},"partition":${partition ? wholeNumber(partition) : -1}}`]);
    const url = withQuery(path`/topics/${topic}/records`, encoding);
    const at = (await api<Schemas["BrowseWritten"]>("POST", url, body)).partitions?.[0];
    toast(`Produced to partition ${at?.partition} at offset ${at?.offset}`);
  };
  const { onChange: setHeaders } = bind("headers");
  const add = () => setHeaders([...headers, { id: (headers.at(-1)?.id ?? 0) + 1, name: "", format: "text", text: "" }]);
  const flags = Object.entries(encoding).map(([name, text]) => !!text && `--${name.replace("_", "-")}=${text}`);
  return (
    <FormDialog
      wide
      title={`Produce to ${topic}`}
      submit="Produce"
      onSubmit={produce}
      cli={["produce", topic, "-J", ...flags]}
    >
      {children}
      <PartFields label="Key" part="key" topic={topic} schema={schemas.key} {...bind("key")} />
      <PartFields label="Value" part="value" rows={6} topic={topic} schema={schemas.value} {...bind("value")} />
      <HeaderFields headers={headers} onChange={setHeaders} />
      <div class="toolbar">
        <Field label="Partition" placeholder="by key" {...bind("partition")} />
        <button type="button" onClick={add}>
          Add header
        </button>
      </div>
    </FormDialog>
  );
}

/** The latest schema of the topic's subject, or else that of a record, as with the other subject name strategies. */
function useTopicSchema(topic: string, part: Part, like?: TopicRecord) {
  const { registry } = useSession();
  const [id] = useState(like?.[`${part}_schema_id`]);
  const [message] = useState(like?.[`${part}_message`]);
  const own = useApi<Sample>(registry ? sampleUrl(topic, { part }) : undefined, 0);
  const needsId = !!id && !!(own.data || own.error) && !own.data?.schema;
  const other = useApi<Sample>(needsId ? sampleUrl(topic, { part, id, message }) : undefined, 0);
  const { data, error } = needsId ? other : own;
  return { found: data, error, loaded: !registry || !!(data || error), message: needsId ? message : undefined };
}

/** Starts with the topic's schema and a sample, or else with the format of one of its records. */
export function NewRecordDialog({
  topic,
  like,
  files = [],
}: {
  topic: string;
  like?: TopicRecord;
  files?: ProtoFile[];
}) {
  const parts = { key: useTopicSchema(topic, "key", like), value: useTopicSchema(topic, "value", like) };
  if (!parts.key.loaded || !parts.value.loaded)
    return (
      <Dialog wide title={`Produce to ${topic}`}>
        <Loaded of={{ reload() {} }}>{() => null}</Loaded>
      </Dialog>
    );
  const input = (part: Part, plain: string): Input => {
    const { found, message } = parts[part];
    const subject = found?.schema ?? `${topic}-${part}`;
    if (found?.schema)
      return { format: "schema", text: indent(found.sample ?? ""), subject, message, messages: found.messages };
    const decoder = like?.[`${part}_decoder`] ?? "";
    return { format: decoder in binaryFormats || decoder.startsWith("protobuf:") ? decoder : plain, text: "", subject };
  };
  const error = parts.value.error ?? parts.key.error;
  return (
    <ProduceDialog
      topic={topic}
      draft={{ key: input("key", "null"), value: input("value", "text"), headers: [], partition: "" }}
      files={files}
      schemas={{ key: parts.key.found?.schema, value: parts.value.found?.schema }}
    >
      {error && <Notice tone="warn">Cannot tell whether the topic has a schema: {error.message}</Notice>}
    </ProduceDialog>
  );
}
