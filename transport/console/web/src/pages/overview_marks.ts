import { type Mark, plural, type Schemas } from "../kit";

/** What happened in the cluster, for charts. */
export const marksOf = (events?: Schemas["AdminHistoryEvent"][] | null): Mark[] =>
  (events ?? []).map(({ time, nodes_down, nodes_started, leader_changes }) => {
    const [down, started] = [nodes_down ?? [], nodes_started ?? []];
    const parts = [
      ...down.map((id) => `Node ${id} ${started.includes(id) ? "restarted" : "went down"}`),
      ...started.filter((id) => !down.includes(id)).map((id) => `Node ${id} started`),
      ...(leader_changes ? [plural(leader_changes, "leader change")] : []),
    ];
    return { time, tone: down.length ? "bad" : started.length ? "ok" : "muted", text: parts.join(", ") };
  });
