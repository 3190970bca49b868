// Producing an existing record again, to its own topic or, for a dead letter, to the one it came from.
import { useEffect, useState } from "preact/hooks";
import { Action, api, Dialog, Loaded, Notice, type Schemas, useAction, useCan } from "../kit";
import { type Part, rememberedView, usedFiles, type View } from "./records_decoders";
import { indent } from "./records_json";
import { type Draft, type Input, ProduceDialog, type Sample, sampleUrl } from "./records_produce";
import { fullSize, readRecords, type TopicRecord } from "./records_scan";

type Header = Schemas["RecordjsonHeader"];
type Position = { topic: string; partition?: number | string; offset?: number | string };
/** `errors` starts the names of the headers that describe the failure. */
type Origin = Position & { errors: string };

/** The headers of share groups, Connect, Streams and Spring: the start of all, and that of the origin's. */
const deadLetterHeaders = [
  ["__dlq.errors.", "__dlq.errors."],
  ["__connect.errors.", "__connect.errors."],
  ["__streams.errors.", "__streams.errors."],
  ["kafka_dlt-", "kafka_dlt-original-"],
] as const;

/** Spring writes numbers in binary. */
function numberIn(header?: Header): string | undefined {
  const text = header?.value_base64 ? atob(header.value_base64) : String(header?.value ?? "");
  if (/^\d+$/.test(text)) return text;
  if (text.length !== 4 && text.length !== 8) return undefined;
  return String([...text].reduce((n, c) => 256n * n + BigInt(c.charCodeAt(0)), 0n));
}

function originOf({ headers, topic: own }: TopicRecord): Origin | undefined {
  for (const [errors, prefix] of deadLetterHeaders) {
    const header = (name: string) => headers?.filter((h) => h.key === prefix + name).at(-1);
    const topic = header("topic")?.value;
    if (typeof topic === "string" && /^[\w.-]+$/.test(topic) && topic !== own)
      return { errors, topic, partition: numberIn(header("partition")), offset: numberIn(header("offset")) };
  }
}

/** The record at exactly this position: its bytes, and as the view shows it. */
async function readBoth({ topic, partition, offset }: Position, view: View) {
  const at = { partition, from: offset, limit: 1 };
  const { key_decoder, value_decoder } = view;
  const pages = await Promise.all([
    readRecords(topic, at),
    readRecords(topic, { ...at, key_decoder, value_decoder, preview: fullSize }, usedFiles(view)),
  ]);
  const [stored, shown] = pages.map(({ records }) => records?.find((r) => String(r.offset) === String(offset)));
  return stored && shown && { stored, shown, view };
}

/** A text area hides control characters and turns every line break into LF, so text that it would harm becomes hex. */
function plainInput(value: unknown, base64?: string, binary = false): Input {
  const [stored, text] = [{ text: value, base64 }, String(value ?? "")];
  if (base64 || value === null) return { format: base64 ? "base64" : "null", text: base64 ?? "", stored };
  const crlf = text.includes("\r\n");
  const harmed = /(?![\t\n\r])\p{Cc}/u.test(text) || (crlf ? /\r(?!\n)|(?<!\r)\n/ : /\r/).test(text);
  if (!binary && !harmed) return { format: "text", text, crlf, stored };
  const hex = [...new TextEncoder().encode(text)].map((byte) => byte.toString(16).padStart(2, "0"));
  return { format: "hex", text: hex.join(" "), stored };
}

/** Offers the decoded form for editing where it can be encoded again. */
async function inputOf(topic: string, part: Part, stored: TopicRecord, shown: TopicRecord): Promise<Input> {
  const [id, message, decoder] = [shown[`${part}_schema_id`], shown[`${part}_message`], shown[`${part}_decoder`]];
  const binary = decoder === "protobuf";
  const plain = { ...plainInput(stored[part], stored[`${part}_base64`], binary), subject: `${topic}-${part}` };
  const json = String(shown[part]);
  if (id) {
    const found = await api<Sample>("GET", sampleUrl(topic, { part, id })).catch((): Sample => ({}));
    const schema = { subject: found.schema ?? "", message, messages: found.messages };
    return { ...plain, ...schema, format: "schema", text: indent(json) };
  }
  if (!decoder || /(^|:)(protobuf|internal|schema)$/.test(decoder)) return plain;
  return {
    ...plain,
    format: decoder,
    text: json.startsWith('"') && decoder !== "msgpack" ? JSON.parse(json) : indent(json),
  };
}

/**
 * A share group's dead letter lacks the record's headers, and may lack its key and value, so the original is preferred.
 * Other dead letters are copies.
 */
async function readSource(at: Position, view: View, origin?: Origin) {
  const letter = await readBoth(at, view);
  if (!letter) throw new Error("The record is no longer in the topic");
  if (origin?.errors !== "__dlq.errors.") return { ...letter, note: "" };
  const original = await readBoth(origin, rememberedView(origin.topic)).catch(() => undefined);
  const hasCopy = letter.stored.key !== null || letter.stored.value !== null;
  const content = (r: TopicRecord) => JSON.stringify([r.key, r.key_base64, r.value, r.value_base64]);
  // A recreated topic has another record at that offset.
  const older = original && Number(original.stored.timestamp) <= Number(letter.stored.timestamp);
  if (original && (hasCopy ? content(original.stored) === content(letter.stored) : older))
    return { ...original, note: "" };
  if (hasCopy) return { ...letter, note: " The original cannot be read, so its headers are missing." };
  throw new Error("The dead letter has no copy of the record, and the original cannot be read");
}

async function prepare(at: Position, view: View, origin?: Origin) {
  const { stored, shown, note, view: used } = await readSource(at, view, origin);
  const { topic, partition } = origin ?? at;
  const kept = (stored.headers ?? []).filter((h) => !origin || !h.key.startsWith(origin.errors));
  const draft: Draft = {
    key: await inputOf(topic, "key", stored, shown),
    value: await inputOf(topic, "value", stored, shown),
    headers: kept.map((h, id) => ({
      ...plainInput(h.value, h.value_base64),
      id,
      name: h.key,
      name_base64: h.key_base64,
    })),
    partition: String(partition ?? ""),
  };
  const schemaOf = (input: Input) => (input.format === "schema" ? input.subject : undefined);
  return { topic, draft, note, files: used.files, schemas: { key: schemaOf(draft.key), value: schemaOf(draft.value) } };
}

type Props = { record: TopicRecord; view: View; origin?: Origin };

function AgainDialog({ record: { topic = "", partition, offset }, view, origin }: Props) {
  const [prepared, setPrepared] = useState<Awaited<ReturnType<typeof prepare>>>();
  const { error, run } = useAction();
  useEffect(() => {
    void run(async () => setPrepared(await prepare({ topic, partition, offset }, view, origin)));
  }, []);
  if (!prepared)
    return (
      <Dialog wide title={`Produce to ${origin?.topic ?? topic}`}>
        <Loaded of={{ error, reload() {} }}>{() => null}</Loaded>
      </Dialog>
    );
  return (
    <ProduceDialog {...prepared}>
      <Notice>
        What you do not edit keeps its bytes. The record gets a new timestamp, and every group of the topic receives it.
        {origin && " The dead letter stays where it is."}
        {prepared.note}
      </Notice>
    </ProduceDialog>
  );
}

function AgainAction({ label, ...props }: Props & { label: string }) {
  const can = useCan("topic", props.origin?.topic ?? props.record.topic);
  return (
    <Action
      label={label}
      class="small"
      allowed={can("write") && !/^__(consumer|transaction|share)_/.test(props.record.topic ?? "")}
    >
      <AgainDialog {...props} />
    </Action>
  );
}

export function AgainActions(props: Props) {
  const origin = originOf(props.record);
  return (
    <>
      {origin && <AgainAction {...props} origin={origin} label={`Send back to ${origin.topic}`} />}
      <AgainAction {...props} label="Produce again" />
    </>
  );
}
