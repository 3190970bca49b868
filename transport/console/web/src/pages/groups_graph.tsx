import { path, type Schemas } from "../kit";
import { box, type Edge, layout, type Point } from "./groups_layout";
import "./groups.css";

type Kind = "topic" | "processor" | "store";
type Node = { kind: Kind; name: string; note: string };
/** A `state` edge leads to a store or to its changelog. */
type Link = Edge & { state: boolean };

function graphOf({ subtopologies, global_tables }: Schemas["AdminTopology"]) {
  const [nodes, links] = [new Map<string, Node>(), [] as Link[]];
  const node = (kind: Kind, name: string, note: string = kind) => {
    const id = JSON.stringify([kind, name, kind === "processor" && note]);
    if (!nodes.has(id)) nodes.set(id, { kind, name, note });
    return id;
  };
  const link = (from: string, to: string, state = false) => links.push({ from, to, state });
  for (const { id, reads, writes, changelogs, steps } of subtopologies ?? []) {
    const step = (name: string) => node("processor", name, steps ? `subtopology ${id}` : "processors not reported");
    for (const s of steps ?? []) {
      for (const topic of s.reads ?? []) link(node("topic", topic), step(s.name));
      for (const next of s.next ?? []) link(step(s.name), step(next));
      for (const store of s.stores ?? []) link(step(s.name), node("store", store), true);
      if (s.writes) link(step(s.name), node("topic", s.writes));
    }
    const whole = () => step(steps?.[0]?.name ?? `Subtopology ${id}`);
    for (const topic of steps ? [] : (reads ?? [])) link(node("topic", topic), whole());
    for (const topic of steps ? [] : (writes ?? [])) link(whole(), node("topic", topic));
    const stores = (steps ?? []).flatMap((s) => s.stores ?? []).sort((a, b) => b.length - a.length);
    for (const topic of changelogs ?? []) {
      const store = stores.find((name) => topic.endsWith(`-${name}-changelog`));
      if (store || !steps) link(store ? node("store", store) : whole(), node("topic", topic, "changelog"), true);
    }
  }
  for (const { topic, store } of global_tables ?? []) link(node("topic", topic), node("store", store, "global store"));
  return { nodes, links };
}

/** Runs straight through the rows that it passes, and curves between them. */
function curve(route: Point[]) {
  const half = (box.height / 2) * Math.sign((route.at(-1)?.y ?? 0) - (route[0]?.y ?? 0));
  const parts = route.slice(1).map((to, i) => {
    const from = route[i] ?? to;
    const middle = (from.y + to.y) / 2;
    return `${i ? "L" : "M"}${from.x} ${from.y + half}C${from.x} ${middle} ${to.x} ${middle} ${to.x} ${to.y - half}`;
  });
  return parts.join("");
}

/** Generated names differ at both ends. */
const shorten = (name: string) => (name.length > 25 ? `${name.slice(0, 13)}…${name.slice(-11)}` : name);

function Box({ kind, name, note, x, y, application }: Node & Point & { application: string }) {
  const shape = (
    <g class={kind} transform={`translate(${x} ${y})`}>
      <title>{name}</title>
      <rect x={-box.width / 2} y={-box.height / 2} {...box} rx={kind === "topic" ? box.height / 2 : 7} />
      <text y={-2}>{shorten(name.length > 25 ? name.replace(`${application}-`, "…") : name)}</text>
      <text y={13} class="note">
        {note}
      </text>
    </g>
  );
  return kind === "topic" ? <a href={path`/topics/${name}`}>{shape}</a> : shape;
}

export function TopologyGraph({ topology }: { topology: Schemas["AdminTopology"] }) {
  const { nodes, links } = graphOf(topology);
  const { width, height, centres, routes } = layout([...nodes.keys()], links);
  if (!nodes.size) return null;
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll a wide graph
    <section class="card topology" aria-label="Topology graph" tabIndex={0}>
      <svg
        viewBox={`-2 -2 ${width + 4} ${height + 4}`}
        style={{ maxWidth: `${width}px`, minWidth: `${0.6 * width}px` }}
      >
        <title>Records flow along the arrows</title>
        <marker id="arrow" viewBox="0 0 8 8" refX="8" refY="4" markerWidth="5" markerHeight="5" orient="auto">
          <path d="M0 0 8 4 0 8z" />
        </marker>
        {links.map(({ from, to, state }, i) => (
          <path key={from + to} class={state ? "edge state" : "edge"} d={curve(routes[i] ?? [])} />
        ))}
        {[...nodes].map(([id, node]) => (
          <Box
            key={id}
            application={topology.application}
            {...node}
            x={centres.get(id)?.x ?? 0}
            y={centres.get(id)?.y ?? 0}
          />
        ))}
      </svg>
    </section>
  );
}
