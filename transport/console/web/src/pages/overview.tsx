import { useRef } from "preact/hooks";
import {
  Badge,
  bytes,
  Chart,
  CliHint,
  count,
  duration,
  Empty,
  ErrorState,
  Loaded,
  Notice,
  Page,
  type Route,
  type Schemas,
  Stats,
  Table,
  useApi,
  useParam,
} from "../kit";
import { DemoPanel } from "./demo";
import { Backup } from "./overview_backup";
import { marksOf } from "./overview_marks";
import { type Cluster, missingNodes, NodeSummary, outage, pace, rate } from "./overview_node";
import { Tiering } from "./overview_tiering";

export const routes: Route[] = [["/", () => <Overview />]];

function Overview() {
  const last = useRef<Cluster | undefined>(undefined);
  const resource = useApi<Cluster>("/cluster", pace(last.current));
  last.current = resource.data;
  return (
    <Page title="Overview" cli={["cluster", "health"]}>
      <DemoPanel />
      <Loaded of={resource}>{(cluster) => <Summary cluster={cluster} />}</Loaded>
    </Page>
  );
}

function Summary({ cluster }: { cluster: Cluster }) {
  const { info, nodes } = cluster;
  const up = nodes.filter((node) => !outage(cluster, node.id)).length;
  const [offline, behind] = [info.partitions_without_leader, info.partitions_under_replicated];
  // Without a controller the metadata is frozen, so only faults that were seen are certain.
  const faults = (n: number, tone: string) => (
    <span class={n || info.stale ? tone : ""}>{!info.stale ? count(n) : n ? `≥ ${count(n)}` : "unknown"}</span>
  );
  return (
    <>
      {cluster.restricted ? (
        <Notice>Health checks, load and charts need DESCRIBE on the cluster. The counts cover your topics.</Notice>
      ) : (
        // A new key repeats the checks at once.
        <Health key={[up, info.nodes_fenced, offline > 0, behind > 0].join()} cluster={cluster} />
      )}
      <Stats
        items={{
          "Nodes up": (
            <span class={up < nodes.length ? "bad" : ""}>
              {up} of {nodes.length}
            </span>
          ),
          "Topics, with internal": count(info.topics),
          Partitions: count(info.partitions),
          "Under-replicated": faults(behind, "warn"),
          Offline: faults(offline, "bad"),
        }}
      />
      {!cluster.restricted && <Activity />}
      {!cluster.restricted && <Backup cluster={cluster} />}
      {!cluster.restricted && <Tiering cluster={cluster} />}
      <header class="section-head">
        <h2>Nodes</h2>
        <a href="/map">Open the actor map</a>
      </header>
      <div class="nodes">
        {nodes.map((node) => (
          <div key={node.id} class="card">
            <NodeSummary node={node} cluster={cluster} />
          </div>
        ))}
      </div>
    </>
  );
}

const tone = (status: string) => (status === "ok" || status === "warn" ? status : "bad");

function Health({ cluster }: { cluster: Cluster }) {
  const { data, error } = useApi<Schemas["ClusterHealth"]>("/cluster/health", 10 * pace(cluster));
  // The checks wait for a failed node, so the page names it before they return.
  const down = cluster.missing_nodes?.map(({ id }) => `Node ${id} is down.`).join(" ");
  const report = error ? undefined : data;
  const findings = [...(report?.findings ?? []), ...(report?.advice ?? [])];
  const passed = findings.filter(({ status }) => status === "ok").length;
  return (
    <details class={`health notice ${report ? tone(report.status) : down || error ? "bad" : "neutral"}`}>
      <summary>
        <span class="lamp" />
        <strong aria-live="polite">
          {report?.summary ?? down ?? (error ? "The health check failed." : "Checking the cluster…")}
        </strong>
        <u>{report ? `${passed} of ${findings.length} checks passed` : "Details"}</u>
      </summary>
      <ErrorState error={error} />
      {report && (
        <Table
          label="Health checks"
          rows={findings}
          columns={[
            { title: "Check", cell: (f) => f.check },
            { title: "Status", cell: (f) => <Badge tone={tone(f.status)}>{f.status}</Badge> },
            { title: "Finding", cell: (f) => f.detail },
            { title: "Next step", cell: (f) => f.next },
          ]}
        />
      )}
    </details>
  );
}

const spans = { 2: "2 min", 15: "15 min", 60: "1 hour" };
const latency = (micros: number) => (micros < 1000 ? `${count(micros)} µs` : duration(micros / 1000));

function Activity() {
  const [minutes, setMinutes] = useParam("minutes", "60");
  const history = useApi<Schemas["AdminHistory"]>(`/cluster/history?minutes=${Number(minutes)}`, 1000);
  if (history.error?.status === 409) {
    return (
      <Empty title="Charts are not available for this cluster">
        Apache Kafka keeps no history of throughput, latency, lag or disk usage. <a href="/groups">Groups</a> shows the
        current lag.
      </Empty>
    );
  }
  return (
    <>
      <header class="section-head">
        <h2>Activity</h2>
        <div class="row">
          {Object.entries(spans).map(([value, label]) => (
            <button
              key={value}
              type="button"
              class="small"
              aria-pressed={value === minutes}
              onClick={() => setMinutes(value)}
            >
              {label}
            </button>
          ))}
        </div>
      </header>
      <Loaded of={history}>{(data) => <Charts {...data} />}</Loaded>
    </>
  );
}

function Charts({ points, missing_nodes, events }: Schemas["AdminHistory"]) {
  const common = { times: points.map((point) => point.time), marks: marksOf(events) };
  const of = (field: keyof Schemas["AdminHistoryPoint"]) => points.map((point) => point[field] ?? null);
  return (
    <>
      {!points.some((point) => point.records_in) && (
        <div class="row muted">
          Nothing was produced in this period. To send records: <CliHint args={["produce", "greetings"]} />
        </div>
      )}
      <div class="charts">
        <Chart title="Throughput" {...common} format={rate} series={{ In: of("bytes_in"), Out: of("bytes_out") }} />
        <Chart
          title="Produce latency"
          {...common}
          format={latency}
          series={{ p99: of("produce_p99_us"), Median: of("produce_p50_us") }}
        />
        <Chart title="Largest consumer lag" {...common} series={{ Offsets: of("largest_lag") }} />
        <Chart title="Disk usage" {...common} format={bytes} series={{ "All replicas": of("stored_bytes") }} />
      </div>
      {missing_nodes && <Notice tone="warn">Not in throughput, latency and lag: {missingNodes(missing_nodes)}.</Notice>}
    </>
  );
}
