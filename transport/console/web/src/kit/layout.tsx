import type { ComponentChildren } from "preact";
import { useEffect } from "preact/hooks";
import type { ApiError, Resource } from "./api";
import { shellQuote } from "./format";
import type { Can, Operation } from "./permissions";
import { useParam } from "./router";
import { useSession } from "./session";

export type Children = { children?: ComponentChildren };
export type Tone = "ok" | "warn" | "bad" | "info" | "neutral";
export type Command = (string | number | false | undefined)[];
type Headed = Children & { title: string; actions?: ComponentChildren };

/** Shows a confirmation for a few seconds. */
export const toast = (message: string) => dispatchEvent(new CustomEvent("toast", { detail: message }));

export function Page(props: Headed & { subtitle?: ComponentChildren; parent?: [string, string]; cli?: Command }) {
  useEffect(() => {
    document.title = `${props.title} · troupe`;
  }, [props.title]);
  return (
    <>
      <header class="page-head">
        <div>
          {props.parent && (
            <a class="parent" href={props.parent[1]}>
              {props.parent[0]}
            </a>
          )}
          <h1>{props.title}</h1>
          {props.subtitle && <div class="row muted">{props.subtitle}</div>}
        </div>
        <div class="row">{props.actions}</div>
      </header>
      {props.children}
      {props.cli && <CliHint args={props.cli} />}
    </>
  );
}

export const Card = ({ title, actions, children }: Partial<Headed>) => (
  <section class="card">
    {title && (
      <header>
        <h2>{title}</h2>
        <div class="row">{actions}</div>
      </header>
    )}
    {children}
  </section>
);

/** A strip of headline figures, by label. */
export const Stats = ({ items }: { items: Record<string, ComponentChildren> }) => (
  <dl class="stats">
    {Object.entries(items).map(([label, value]) => (
      <div key={label}>
        <dt>{label}</dt>
        <dd>{value ?? "–"}</dd>
      </div>
    ))}
  </dl>
);

export const Badge = ({ tone = "neutral", children }: Children & { tone?: Tone }) => (
  <span class={`badge ${tone}`}>{children}</span>
);

export const Notice = ({ tone = "info", children }: Children & { tone?: Tone }) => (
  <div class={`notice ${tone}`} role={tone === "bad" ? "alert" : undefined}>
    {children}
  </div>
);

export const Empty = ({ title, children }: Children & { title: string }) => (
  <div class="empty">
    <strong>{title}</strong>
    {children && <div>{children}</div>}
  </div>
);

export const ErrorState = ({ error }: { error?: ApiError }) =>
  error ? (
    <Notice tone="bad">
      <strong>{error.message}</strong>
      {error.why && <p>{error.why}</p>}
      {error.next && <p>Next: {error.next}</p>}
    </Notice>
  ) : null;

/** Shows its children if the user may perform the operation, and otherwise names the ACL that is missing. */
export function Needs({ can, operation, on, children }: Children & { can: Can; operation: Operation; on: string }) {
  if (!can.loaded) return <Loading />;
  if (can(operation)) return <>{children}</>;
  return <Empty title={`Needs ${operation.toUpperCase()} on ${on}`}>An administrator can grant it.</Empty>;
}

const Loading = () => (
  <div class="loading" aria-busy="true">
    Loading…
  </div>
);

/** Names what a partial result lacks. */
export const Missing = ({ items }: { items?: string[] | null }) =>
  items?.length ? (
    <Notice tone="warn">
      <strong>Some data is missing</strong>
      {items.map((item) => (
        <p key={item}>{item}</p>
      ))}
    </Notice>
  ) : null;

/** Renders a resource's data, its error, or a placeholder while it loads. */
export function Loaded<T>({ of, children }: { of: Resource<T>; children: (data: T) => ComponentChildren }) {
  return (
    <>
      <ErrorState error={of.error} />
      {of.data !== undefined ? children(of.data) : !of.error && <Loading />}
    </>
  );
}

/** Links to the views of a page, by label, and the current view. The URL has the label in lower case as `tab`. */
export function Tabs({ tabs }: { tabs: Record<string, ComponentChildren> }) {
  const [tab] = useParam("tab");
  const slug = (label: string) => label.toLowerCase().replaceAll(" ", "-");
  const labels = Object.keys(tabs).filter((label) => tabs[label]);
  const current = labels.find((label) => slug(label) === tab) ?? labels[0] ?? "";
  return (
    <>
      <nav class="tabs" aria-label="Views">
        {labels.map((label) => (
          <a key={label} href={`?tab=${slug(label)}`} aria-current={label === current && "page"}>
            {label}
          </a>
        ))}
      </nav>
      <div class="stack" key={current}>
        {tabs[current]}
      </div>
    </>
  );
}

export function CopyButton({ text, label = "Copy" }: { text: string; label?: string }) {
  const copy = () =>
    navigator.clipboard.writeText(text).then(
      () => toast("Copied"),
      () => toast("The browser refused to copy"),
    );
  return navigator.clipboard ? (
    <button type="button" class="small quiet" onClick={copy}>
      {label}
    </button>
  ) : null;
}

/** The equivalent command. `args` follow "troupe"; false and undefined are left out. */
export function CliHint({ args }: { args: Command }) {
  const words = args.filter((arg) => arg !== false && arg !== undefined).map((arg) => shellQuote(String(arg)));
  const { bootstrap, registry_url, worker_url } = useSession();
  const add = (flag: string, value: string) => {
    const end = words.includes("--") ? words.indexOf("--") : words.length;
    if (value && !words.includes(flag)) words.splice(end, 0, flag, shellQuote(value));
  };
  if (args[0] === "connect") add("--worker", worker_url);
  else if (args[0] !== "schema") add("-b", bootstrap);
  if (args[0] === "schema" || args.some((arg) => /^--(decode|(key-)?schema=)/.test(String(arg))))
    add("--registry", registry_url);
  const text = `troupe ${words.join(" ")}`;
  return (
    <div class="cli">
      <code>{text}</code>
      <CopyButton text={text} />
    </div>
  );
}
