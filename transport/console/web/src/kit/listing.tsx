import type { ComponentChildren } from "preact";
import { useApi, withQuery } from "./api";
import { Search } from "./form";
import { CliHint, type Command, Empty, Loaded } from "./layout";
import { type Column, Table, useList } from "./table";

type Props<T> = {
  label: string;
  url: string;
  columns: Column<T>[];
  rowKey: (row: T) => string;
  /** Is given the server's reasons, if any, why the list is empty. */
  empty: (missing?: string[]) => ComponentChildren;
  tools?: ComponentChildren;
  cli: Command;
};

/** A list route with its search box, table and command. */
export function Listing<T>({ url, empty, tools, cli, ...table }: Props<T>) {
  const list = useList();
  const page = useApi<{ items: T[]; total: number; missing?: string[] }>(withQuery(url, list.query));
  if (page.error?.status === 403)
    return <Empty title="No access">{[page.error.message, page.error.next].filter(Boolean).join(". Next: ")}</Empty>;
  return (
    <>
      <div class="row">
        <Search label="Search" value={list.search} onChange={list.setSearch} />
        {tools}
      </div>
      <Loaded of={page}>
        {(p) => <Table {...table} list={list} rows={p.items} total={p.total} empty={empty(p.missing)} />}
      </Loaded>
      <CliHint args={cli} />
    </>
  );
}
