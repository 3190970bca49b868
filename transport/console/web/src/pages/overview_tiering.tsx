import { Badge, bytes, CliHint, count, duration, ErrorState, Notice, type Schemas, Stats, Table, useApi } from "../kit";
import { type Cluster, missingNodes, pace } from "./overview_node";

type Broker = Schemas["AdminTieringBroker"];

function State({ broker }: { broker: Broker }) {
  if (!broker.configured) return <Badge tone="warn">No store</Badge>;
  return broker.writable ? <Badge tone="ok">Writable</Badge> : <Badge tone="warn">Read-only</Badge>;
}

/** Shows the object store, the uploads and the problems. A cluster without tiered storage shows nothing. */
export function Tiering({ cluster }: { cluster: Cluster }) {
  const { data, error } = useApi<Schemas["AdminTieringReport"]>("/cluster/tiering", 5 * pace(cluster));
  const [brokers, problems] = [data?.brokers ?? [], data?.problems ?? []];
  // The broker that has read most of the catalog has the latest totals.
  const [latest] = brokers.filter((b) => b.configured).sort((a, b) => b.catalog_sequence - a.catalog_sequence);
  if (!latest && !problems.length) return null;
  return (
    <>
      <header class="section-head">
        <h2>Tiered storage</h2>
        <CliHint args={["cluster", "tiering"]} />
      </header>
      <ErrorState error={error} />
      {data?.missing_nodes && <Notice tone="warn">Not included: {missingNodes(data.missing_nodes)}.</Notice>}
      <Stats
        items={{
          "Remote size": bytes(latest?.bytes),
          "Tiered partitions": count(latest?.partitions),
          "Pending uploads": bytes(brokers.reduce((sum, b) => sum + b.pending_bytes, 0)),
          Problems: <span class={problems.length ? "bad" : ""}>{count(problems.length)}</span>,
        }}
      />
      {problems.length > 0 && (
        <Table
          label="Tiering problems"
          rows={problems}
          columns={[
            { title: "Problem", cell: (p) => <Badge tone="bad">{p.kind}</Badge> },
            { title: "Node", cell: (p) => p.node },
            { title: "Partition", cell: (p) => (p.topic ? `${p.topic}-${p.partition}` : "–") },
            { title: "Reason", cell: (p) => p.reason },
            { title: "Next step", cell: (p) => p.next },
          ]}
        />
      )}
      <Table
        label="Uploads"
        rows={brokers}
        columns={[
          { title: "Node", cell: (b) => b.node },
          { title: "Store", cell: (b) => b.store || "–" },
          { title: "State", cell: (b) => <State broker={b} /> },
          { title: "Pending", numeric: true, cell: (b) => bytes(b.pending_bytes) },
          { title: "Upload lag", numeric: true, cell: (b) => duration(b.upload_lag_seconds * 1000) },
          { title: "Cache", numeric: true, cell: (b) => bytes(b.cache_bytes) },
        ]}
      />
    </>
  );
}
