// Record text as JSON. It is read by its tokens, because JSON.parse would round numbers and reorder keys.
import { useMemo, useState } from "preact/hooks";
import { Code, plural, timestamp } from "../kit";

const treeSizeMax = 4 << 20;
const depthMax = 100;
const childrenStep = 100;
const openValuesMax = 300; // a larger document starts folded below its first level

type Value = { name?: string; text: string; children?: Value[] };

/** Shows control characters as their symbols, such as ␀, instead of nothing or a box. */
export const visible = (text: string) =>
  text.replace(/[^\P{Cc}\t\n\r]/gu, (c) => (c < " " ? String.fromCharCode(0x2400 + c.charCodeAt(0)) : "␦"));

/** Replaces escapes such as \u00e9 by their characters, unless those are invisible. */
export const unescaped = (json: string) =>
  json.replace(/(?:\\u[\da-fA-F]{4})+|\\./g, (escapes) => {
    const text: string = escapes[1] === "u" && escapes.length > 2 ? JSON.parse(`"${escapes}"`) : "";
    return escapes === "\\/" ? "/" : /^[^\p{C}"\\]+$/u.test(text) ? text : escapes;
  });

export const looksLikeJson = (text: string) => /^\s*(\{\s*["}]|\[\s*([-\d"{[\]]|true|false|null))/.test(text);

function parse(text: string): { root: Value; size: number } | undefined {
  if (text.length > treeSizeMax) return;
  try {
    JSON.parse(text);
  } catch {
    return;
  }
  const top: Value = { text: "[", children: [] };
  const open = [top];
  let name: string | undefined;
  let size = 0;
  for (const [token] of text.matchAll(/"[^"\\]*(?:\\.[^"\\]*)*"|[{}[\]]|[^\s,:{}[\]"]+/g)) {
    const parent = open.at(-1) ?? top;
    if (token === "}" || token === "]") open.pop();
    else if (parent.text === "{" && name === undefined) name = JSON.parse(token);
    else {
      const value: Value = { name, text: token, children: token === "{" || token === "[" ? [] : undefined };
      parent.children?.push(value);
      if (value.children && open.push(value) > depthMax) return;
      name = undefined;
      size++;
    }
  }
  return top.children?.[0] && { root: top.children[0], size };
}

/** Indents JSON for editing. Other text is unchanged. */
export function indent(text: string): string {
  const write = ({ name, text, children }: Value, margin: string): string => {
    const lines = children?.map((child) => `\n${margin}  ${write(child, `${margin}  `)}`);
    const rest = lines ? `${lines.join()}${lines.length ? `\n${margin}` : ""}${closing(text)}` : "";
    return (name === undefined ? "" : `${JSON.stringify(name)}: `) + text + rest;
  };
  const tree = parse(text);
  return tree ? write(tree.root, "") : text;
}

const closing = (bracket: string) => (bracket === "{" ? "}" : "]");

/** The step to a field, as both filters and columns write it. */
export const step = (name: string) =>
  /^(?!(in|true|false|null)$)[A-Za-z_]\w*$/.test(name) ? `.${name}` : `[${JSON.stringify(name)}]`;

/** What a user can do with a field. `literal` is its value in CEL. */
export type FieldActions = { filter: (path: string, literal: string) => void; column: (path: string) => void };

/** A number has none if CEL would round it, and so match others. */
function literalOf(json: string): string | undefined {
  if (!/^-?\d/.test(json)) return unescaped(json);
  if (!/^-?\d+$/.test(json))
    return json.replace(/[eE].*|\D/g, "").replace(/^0+|0+$/g, "").length > 17 ? undefined : json;
  const n = BigInt(json);
  return n >= 2n ** 64n || n < -(2n ** 63n) ? undefined : json + (n >= 2n ** 63n ? "u" : "");
}

export function FieldButtons({ path, json, actions }: { path: string; json: string; actions?: FieldActions }) {
  if (!actions) return null;
  const literal = literalOf(json);
  return (
    <span class="json-actions">
      {literal && (
        <button
          type="button"
          class="json-filter"
          aria-label={`Filter by ${path}`}
          onClick={() => actions.filter(path, literal)}
        />
      )}
      {/[.[]/.test(path) && (
        <button type="button" aria-label={`Add the column ${path}`} onClick={() => actions.column(path)} />
      )}
    </span>
  );
}

type NodeProps = { value: Value; path: string; folded: boolean; large: boolean; last: boolean; actions?: FieldActions };

function Node({ value: { name, text, children }, path, folded, large, last, actions }: NodeProps) {
  const [shown, setShown] = useState(folded ? 0 : childrenStep);
  const label = name !== undefined && (
    <>
      <span class="code-key">{JSON.stringify(name)}</span>
      {": "}
    </>
  );
  const comma = last ? "" : ",";
  if (!children?.length) {
    const instant = /^"\d{4}-\d\d-\d\dT[\d:.]+Z"$/.test(text) ? timestamp(text.slice(1, -1)) : undefined;
    return (
      <div class="json-line" title={instant}>
        {label}
        {children ? text + closing(text) : <Code text={unescaped(text)} />}
        {comma}
        {!children && <FieldButtons path={path} json={text} actions={actions} />}
      </div>
    );
  }
  const hidden = children.length - shown;
  return (
    <>
      <div class="json-line">
        <button
          type="button"
          class="json-fold"
          aria-label={`Fold ${path}`}
          aria-expanded={shown > 0}
          onClick={() => setShown(shown ? 0 : childrenStep)}
        />
        {label}
        {text}
        {!shown && <span class="muted"> {plural(children.length, text === "{" ? "field" : "item")} </span>}
        {!shown && closing(text) + comma}
      </div>
      {shown > 0 && (
        <>
          <div class="json-children">
            {children.slice(0, shown).map((child, i) => (
              <Node
                key={i}
                value={child}
                path={path + (child.name === undefined ? `[${i}]` : step(child.name))}
                folded={large}
                large={large}
                last={i === children.length - 1}
                actions={actions}
              />
            ))}
            {hidden > 0 && (
              <button type="button" class="small" onClick={() => setShown(2 * shown)}>
                Show more of {plural(hidden, "value")}
              </button>
            )}
          </div>
          <div>{closing(text) + comma}</div>
        </>
      )}
    </>
  );
}

/** A foldable tree. Text that is not complete JSON is only coloured. */
export function JsonTree({ text, path, actions }: { text: string; path: string; actions?: FieldActions }) {
  const tree = useMemo(() => parse(text), [text]);
  if (!tree)
    return (
      <pre>
        <Code text={visible(text)} />
      </pre>
    );
  return (
    <div class="json mono">
      <Node value={tree.root} path={path} folded={false} large={tree.size > openValuesMax} last actions={actions} />
    </div>
  );
}
