// How a topic's keys and values are shown: the user's choice, where it is kept, and its controls.
import { useEffect, useState } from "preact/hooks";
import { api, ErrorState, type Schemas, Select, setParams, useAction, useLocation, useSession } from "../kit";

export type Part = "key" | "value";
export type ProtoFile = Schemas["DecodersFile"];
export type View = { key_decoder: string; value_decoder: string; columns: string; files: ProtoFile[] };

const defaults = { key_decoder: "auto", value_decoder: "auto", columns: "" };
const names = Object.keys(defaults) as (keyof typeof defaults)[];

const decoders: Record<string, string> = {
  text: "Text",
  schema: "Schema registry",
  int16: "Integer, 2 bytes",
  int32: "Integer, 4 bytes",
  int64: "Integer, 8 bytes",
  float: "Float",
  double: "Double",
  uuid: "UUID",
  hex: "Hex",
  msgpack: "MessagePack",
  protobuf: "Protobuf, no schema",
  "schema:map-entries": "Schema, with map entries",
  internal: "Internal topic",
};
const windows: Record<string, string> = {
  windowed: "Time window",
  session: "Session window",
  "window-store": "Window store",
};

export const decoderLabel = (name: string) => decoders[name] ?? name;

function parse<T>(text: string | null): Partial<T> {
  try {
    return Object(JSON.parse(text ?? "{}"));
  } catch {
    return {};
  }
}

/** What the user last chose for the topic in this browser. */
export const rememberedView = (topic: string): View => ({
  ...defaults,
  files: [],
  ...parse<View>(localStorage.getItem(`view:${topic}`)),
});

/** The URL overrides what is remembered. .proto files travel in its fragment, which no server or proxy receives. */
export function useView(topic: string): [View, (change: Partial<View>) => void] {
  const { searchParams, hash } = useLocation();
  const [remembered, setRemembered] = useState(() => rememberedView(topic));
  const { files } = parse<View>(new URLSearchParams(hash.slice(1)).get("proto"));
  const view = { ...remembered, ...(Array.isArray(files) && { files }) };
  if (searchParams.get("raw")) view.key_decoder = view.value_decoder = "text";
  for (const name of names) view[name] = searchParams.get(name) ?? view[name];
  const show = (next: View) =>
    setParams(Object.fromEntries(names.map((name) => [name, next[name] === defaults[name] ? "" : next[name]])));
  useEffect(() => {
    if (names.every((name) => !searchParams.has(name))) show(view);
  }, []);
  const change = (edits: Partial<View>) => {
    const next = { ...view, ...edits };
    setRemembered(next);
    history.replaceState(null, "", location.pathname + location.search.replace(/([?&])raw=1&?/, "$1"));
    show(next);
    try {
      localStorage.setItem(`view:${topic}`, JSON.stringify(next));
    } catch {
      // The storage is full: the choice lasts until the page is left.
    }
  };
  return [view, change];
}

/** The files that a request needs. */
export const usedFiles = (view: View) => (/protobuf:/.test(view.key_decoder + view.value_decoder) ? view.files : []);

/** Adds a view to a URL, so that it overrides whatever the recipient has chosen. */
export function linkTo(view: View, address = location.href): string {
  const url = new URL(address);
  for (const name of names) url.searchParams.set(name, view[name]);
  const files = usedFiles(view);
  url.hash = files.length ? String(new URLSearchParams({ proto: JSON.stringify({ files }) })) : "";
  return url.href;
}

const readFile = (file: File) =>
  new Promise<ProtoFile>((resolve, reject) => {
    const reader = new FileReader();
    reader.onload = () => resolve({ name: file.name, content: String(reader.result).split(",")[1] ?? "" });
    reader.onerror = () => reject(reader.error);
    reader.readAsDataURL(file);
  });

type Props = { view: View; onChange: (change: Partial<View>) => void; guessed: Partial<Record<Part, string>> };

export function DecoderFields({ view, onChange, guessed }: Props) {
  const [messages, setMessages] = useState<string[]>([]);
  const { error, run } = useAction();
  const { registry } = useSession();
  const list = async (files: ProtoFile[]) => {
    const found = await api<string[]>("POST", "/protobuf/messages", { files });
    setMessages(found);
    return found;
  };
  useEffect(() => {
    if (view.files.length) void run(() => list(view.files));
  }, []);
  const load = (input: HTMLInputElement) =>
    run(async () => {
      const files = await Promise.all([...(input.files ?? [])].map(readFile));
      input.value = "";
      const found = (await list(files)).map((name) => `protobuf:${name}`);
      if (!found[0]) throw new Error("The files define no message");
      const keep = (name: string, other: string) => (found.includes(name) ? name : other);
      const key_decoder = view.key_decoder.includes("protobuf:") ? keep(view.key_decoder, "auto") : view.key_decoder;
      onChange({ files, key_decoder, value_decoder: keep(view.value_decoder, found[0]) });
    });
  const plain = (guess?: string) => ({
    auto: guess ? `Auto (${guess})` : "Auto",
    ...Object.fromEntries(Object.entries(decoders).filter(([name]) => registry || !name.startsWith("schema"))),
    ...Object.fromEntries(messages.map((name) => [`protobuf:${name}`, name])),
  });
  const select = (label: string, value: string, options: Record<string, string>, set: (value: string) => void) => (
    <Select label={label} options={{ ...options, [value]: options[value] ?? value }} value={value} onChange={set} />
  );
  const [, window, inner = "auto"] = /^(windowed|session|window-store)(?::(.*))?$/.exec(view.key_decoder) ?? [];
  const guess = (part: Part) => (view[`${part}_decoder`] === "auto" ? guessed[part] : undefined);
  return (
    <>
      {select("Keys as", window ?? view.key_decoder, { ...plain(guess("key")), ...windows }, (key_decoder) =>
        onChange({ key_decoder }),
      )}
      {window && select("Key in the window", inner, plain(), (name) => onChange({ key_decoder: `${window}:${name}` }))}
      {select("Values as", view.value_decoder, plain(guess("value")), (value_decoder) => onChange({ value_decoder }))}
      <label class="button record-file" title="Select the imported files too, or one descriptor set">
        Load .proto
        <input type="file" multiple class="sr-only" onChange={(event) => load(event.currentTarget)} />
      </label>
      <ErrorState error={error} />
    </>
  );
}
