import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { count } from "./format";
import { Empty } from "./layout";
import { setParams, useParam } from "./router";

const pageSize = 50;

/** The search, order and page of a list that the server pages, kept in the URL. "-name" sorts in reverse. */
export function useList(initialSort = "") {
  const [search] = useParam("q");
  const [sort] = useParam("sort", initialSort);
  const offset = Math.max(0, Math.trunc(Number(useParam("offset")[0])) || 0);
  return {
    query: { q: search, sort, offset, limit: pageSize },
    search,
    setSearch: (search: string) => setParams({ q: search, offset: "" }),
    setSort: (sort: string) => setParams({ sort, offset: "" }),
    setOffset: (offset: number) => setParams({ offset: offset ? String(offset) : "" }),
  };
}

/** `sort` is the server's sort key. A column without a title holds actions. */
export type Column<T> = { title: string; cell: (row: T) => ComponentChildren; numeric?: boolean; sort?: string };
type List = ReturnType<typeof useList>;

type TableProps<T> = {
  label: string;
  columns: Column<T>[];
  rows: T[] | null | undefined;
  /** Required if rows hold dialogs or other state, which must follow the row when the list changes. */
  rowKey?: (row: T) => string | number;
  empty?: ComponentChildren;
  /** With `list` and `total` the server pages; otherwise the table does. */
  list?: List;
  total?: number;
};

function Heading<T>({ column: { title, numeric, sort }, list }: { column: Column<T>; list?: List }) {
  const order = !sort
    ? undefined
    : list?.query.sort === sort
      ? "ascending"
      : list?.query.sort === `-${sort}`
        ? "descending"
        : undefined;
  const reverse = order ? order === "ascending" : numeric;
  return (
    <th scope="col" class={numeric ? "num" : undefined} aria-sort={order}>
      {list && sort ? (
        <button type="button" onClick={() => list.setSort(reverse ? `-${sort}` : sort)}>
          {title}
        </button>
      ) : (
        title || <span class="sr-only">Actions</span>
      )}
    </th>
  );
}

export function Table<T>({ label, columns, rows, rowKey, empty, list, total = rows?.length ?? 0 }: TableProps<T>) {
  const [local, setLocal] = useState(0);
  const [offset, setOffset] = list ? [list.query.offset, list.setOffset] : [local < total ? local : 0, setLocal];
  const shown = list ? rows : rows?.slice(offset, offset + pageSize);
  if (!total && list?.search) return <Empty title="No matches">Nothing here contains “{list.search}”.</Empty>;
  if (!total) return <>{empty ?? <Empty title={`No ${label.toLowerCase()}`} />}</>;
  return (
    <div class="table">
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll a wide table */}
      <section aria-label={`${label} table`} tabIndex={0}>
        <table aria-label={label}>
          <thead>
            <tr>
              {columns.map((column) => (
                <Heading key={column.title} column={column} list={list} />
              ))}
            </tr>
          </thead>
          <tbody>
            {shown?.map((row, i) => (
              <tr key={rowKey?.(row) ?? i}>
                {columns.map((c) => (
                  <td key={c.title} data-label={c.title} class={c.numeric ? "num" : c.title ? undefined : "actions"}>
                    {c.cell(row)}
                  </td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      </section>
      {(total > pageSize || offset > 0) && (
        <footer>
          <span>{`${count(Math.min(offset + 1, total))}–${count(Math.min(offset + pageSize, total))} of ${count(total)}`}</span>
          <button
            type="button"
            class="small"
            disabled={!offset}
            onClick={() => setOffset(Math.max(0, Math.min(offset, total) - pageSize))}
          >
            Previous
          </button>
          <button
            type="button"
            class="small"
            disabled={offset + pageSize >= total}
            onClick={() => setOffset(offset + pageSize)}
          >
            Next
          </button>
        </footer>
      )}
    </div>
  );
}
