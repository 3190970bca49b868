import {
  Action,
  api,
  Badge,
  CliHint,
  count,
  duration,
  Empty,
  Loaded,
  Missing,
  Notice,
  Page,
  PlanDialog,
  path,
  type Route,
  type Schemas,
  Search,
  Stats,
  segment,
  Table,
  Tabs,
  type Tone,
  useApi,
  useCan,
  useList,
  withQuery,
} from "../kit";
import { age, TopicLinks } from "./groups_parts";

type Open = Schemas["AdminOpenTransaction"];

export const routes: Route[] = [
  ["/transactions", () => <Transactions />],
  ["/transactions/:id", (id) => <Transaction id={id} />],
];

const tones: Record<string, Tone> = { Ongoing: "info", open: "info", CompleteCommit: "ok", hanging: "bad" };
const state = (t: { state: string }) => <Badge tone={tones[t.state]}>{t.state}</Badge>;
const link = ({ transactional_id: id }: { transactional_id?: string }) =>
  id ? <a href={path`/transactions/${segment(id)}`}>{id}</a> : "–";

const Transactions = () => (
  <Page title="Transactions">
    <Tabs tabs={{ Producers: <Producers />, "Open and hanging": <OpenTransactions /> }} />
  </Page>
);

function Producers() {
  const list = useList("name");
  const page = useApi<Schemas["PageTransaction"]>(withQuery("/transactions", list.query));
  const empty = <Empty title="No transactional IDs">One appears when a producer with a transactional.id starts.</Empty>;
  return (
    <>
      <div class="toolbar">
        <Search label="Search transactional IDs" value={list.search} onChange={list.setSearch} />
      </div>
      <Missing items={page.data?.missing} />
      <Loaded of={page}>
        {({ items, total }) => (
          <Table
            label="Transactional IDs"
            rows={items}
            total={total}
            list={list}
            empty={empty}
            columns={[
              { title: "Transactional ID", sort: "name", cell: link },
              { title: "State", sort: "state", cell: state },
              { title: "Producer ID", numeric: true, cell: (t) => t.producer_id },
              { title: "Coordinator", numeric: true, cell: (t) => `node ${t.coordinator}` },
            ]}
          />
        )}
      </Loaded>
      <CliHint args={["txn", "list"]} />
    </>
  );
}

const openPath = (t: Open) => path`/open-transactions/${t.topic}/${t.partition}/${t.start_offset}`;

function OpenTransactions() {
  const list = useList("state");
  const can = useCan("cluster");
  const page = useApi<Schemas["PageOpenTransaction"]>(withQuery("/open-transactions", list.query), 15_000);
  return (
    <>
      <p class="muted">
        Consumers with read_committed wait at the first offset of an open transaction. It is hanging if no coordinator
        will end it.
      </p>
      <Missing items={page.data?.missing} />
      <Loaded of={page}>
        {({ items, total }) => (
          <Table
            label="Open transactions"
            rows={items}
            rowKey={openPath}
            total={total}
            list={list}
            columns={[
              { title: "Topic", sort: "name", cell: (t) => <TopicLinks topics={[t.topic]} /> },
              { title: "Partition", numeric: true, cell: (t) => t.partition },
              { title: "State", sort: "state", cell: state },
              { title: "Transactional ID", cell: link },
              { title: "First offset", numeric: true, cell: (t) => count(t.start_offset) },
              { title: "Idle for", numeric: true, cell: (t) => age(t.age_seconds) },
              { title: "", cell: (t) => t.state === "hanging" && can("alter") && <Abort {...t} /> },
            ]}
          />
        )}
      </Loaded>
      <CliHint args={["txn", "hanging", "--all"]} />
    </>
  );
}

const Abort = (open: Open) => (
  <Action label="Abort" class="small danger">
    <PlanDialog<Open[]>
      title="Abort a hanging transaction"
      submit="Abort"
      done="Transaction aborted"
      cli={["txn", "abort", `${open.topic}:${open.partition}`, "--start-offset", open.start_offset]}
      run={(dry_run) => api("DELETE", withQuery(openPath(open), { dry_run }))}
      plan={([t]) =>
        t && (
          <>
            <p>
              This writes an abort marker to {t.topic}:{t.partition}. Consumers with read_committed skip the records of
              producer {t.producer_id} from offset {count(t.start_offset)} and continue.
            </p>
            {!t.transactional_id && (
              <Notice tone="warn">
                A running transaction also looks hanging if an ACL denies you DESCRIBE on its transactional ID.
              </Notice>
            )}
          </>
        )
      }
    />
  </Action>
);

function Transaction({ id }: { id: string }) {
  const found = useApi<Schemas["AdminTransactionDescription"]>(path`/transactions/${segment(id)}`);
  const subtitle = found.data && (
    <>
      {state(found.data)}Coordinator: node {found.data.coordinator}
    </>
  );
  return (
    <Page title={id} parent={["Transactions", "/transactions"]} subtitle={subtitle} cli={["txn", "describe", id]}>
      <Loaded of={found}>
        {(t) => (
          <>
            <Stats
              items={{
                "Open for": age(t.age_seconds),
                Timeout: duration(t.timeout_ms),
                "Producer ID": t.producer_id,
                "Producer epoch": t.producer_epoch,
              }}
            />
            <Table
              label="Partitions in a transaction"
              rows={t.partitions}
              columns={[
                { title: "Topic", cell: (p) => <TopicLinks topics={[p.topic]} /> },
                { title: "Partitions", cell: (p) => p.partitions?.join(", ") },
              ]}
            />
          </>
        )}
      </Loaded>
    </Page>
  );
}
