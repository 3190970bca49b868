// Places a directed graph in rows, so that records flow downwards.
export type Edge = { from: string; to: string };
export type Point = { x: number; y: number };
export type Layout = { width: number; height: number; centres: Map<string, Point>; routes: Point[][] };

export const box = { width: 200, height: 44 };
const gap = { x: 20, y: 30 };
const bendWidth = 8;

/** A node is below all that lead to it, except by an edge that closes a cycle. A source is just above its reader. */
function rowsOf(ids: string[], edges: Edge[]) {
  const targets = (id: string) => edges.filter((e) => e.from === id).map((e) => e.to);
  const sources = ids.filter((id) => !edges.some((e) => e.to === id));
  const [seen, order] = [new Set<string>(), [] as string[]];
  const visit = (id: string) => {
    if (seen.has(id)) return;
    seen.add(id);
    targets(id).forEach(visit);
    order.unshift(id);
  };
  [...sources, ...ids].forEach(visit);
  const rows = new Map<string, number>();
  for (const id of order) {
    const above = edges.filter((e) => e.to === id).map((e) => rows.get(e.from) ?? -1);
    rows.set(id, Math.max(-1, ...above) + 1);
  }
  for (const id of sources.filter((id) => targets(id).length))
    rows.set(id, Math.min(...targets(id).map((target) => rows.get(target) ?? 1)) - 1);
  return rows;
}

type Slot = Point & { width: number; above: Slot[] };

/** `routes` has, for each edge, the centres of its ends and of a free spot in each row between them. */
export function layout(ids: string[], edges: Edge[]): Layout {
  const rows: Slot[][] = [];
  const add = (row: number, width: number) => {
    const slot: Slot = { x: 0, y: row * (box.height + gap.y) + box.height / 2, width, above: [] };
    rows[row] = [...(rows[row] ?? []), slot];
    return slot;
  };
  const rowOf = rowsOf(ids, edges);
  const centres = new Map(ids.map((id) => [id, add(rowOf.get(id) ?? 0, box.width)]));
  const routes = edges.map(({ from, to }) => {
    const [first = 0, last = 0] = [rowOf.get(from), rowOf.get(to)];
    const step = Math.sign(last - first);
    const bends = Array.from({ length: Math.abs(last - first) - 1 }, (_, i) => add(first + step * (i + 1), bendWidth));
    const route = [centres.get(from), ...bends, centres.get(to)].flatMap((slot) => slot ?? []);
    const downwards = step < 0 ? [...route].reverse() : route;
    for (const [i, slot] of downwards.entries()) slot.above.push(...downwards.slice(Math.max(0, i - 1), i));
    return route;
  });
  rows.forEach(place);
  const slots = rows.flat();
  const left = Math.min(...slots.map((slot) => slot.x - slot.width / 2));
  for (const slot of slots) slot.x -= left;
  const width = Math.max(0, ...slots.map((slot) => slot.x + slot.width / 2));
  return { width, height: Math.max(0, rows.length * (box.height + gap.y) - gap.y), centres, routes };
}

const mean = (values: number[]) => values.reduce((sum, value) => sum + value, 0) / (values.length || 1);

/** Puts each slot of a row below those that lead to it, as far as its neighbours allow. */
function place(row: Slot[]) {
  const wanted = (slot: Slot) => mean(slot.above.map(({ x }) => x));
  let edge = Number.NEGATIVE_INFINITY;
  for (const slot of row.sort((a, b) => wanted(a) - wanted(b))) {
    slot.x = Math.max(wanted(slot), edge + slot.width / 2);
    edge = slot.x + slot.width / 2 + gap.x;
  }
  const drift = mean(row.map((slot) => slot.x - wanted(slot)));
  for (const slot of row) slot.x -= drift;
}
