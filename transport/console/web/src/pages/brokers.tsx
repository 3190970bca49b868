import {
  Badge,
  bytes,
  Card,
  CliHint,
  count,
  Empty,
  Loaded,
  Needs,
  Notice,
  Page,
  path,
  plural,
  type Route,
  type Schemas,
  Search,
  Stats,
  Table,
  Tabs,
  useApi,
  useCan,
  useList,
  withQuery,
} from "../kit";
import { type Cluster, NodeBadges, outage, rate } from "./overview_node";
import { Settings } from "./settings";

type Node = Schemas["AdminNode"];

export const routes: Route[] = [
  ["/brokers", () => <Brokers />],
  ["/brokers/:id", (id) => <Broker id={id} />],
];

const Status = ({ node, cluster }: { node: Node; cluster: Cluster }) => (
  <span class="row">
    {!outage(cluster, node.id) && <Badge tone="ok">up</Badge>}
    <NodeBadges node={node} cluster={cluster} />
  </span>
);

const Brokers = () => (
  <Page title="Brokers" cli={["cluster", "nodes"]}>
    <Loaded of={useApi<Cluster>("/cluster")}>
      {(cluster) => (
        <Table
          label="Brokers"
          rows={cluster.nodes}
          columns={[
            { title: "Broker", cell: (n) => <a href={path`/brokers/${n.id}`}>Node {n.id}</a> },
            { title: "Status", cell: (n) => <Status node={n} cluster={cluster} /> },
            { title: "Address", cell: (n) => n.address },
            { title: "Rack", cell: (n) => n.rack ?? "–" },
            { title: "Leaders", numeric: true, cell: (n) => count(n.partitions_led) },
            { title: "Replicas", numeric: true, cell: (n) => count(n.replicas) },
            {
              title: "Free space",
              numeric: true,
              cell: (n) => bytes(n.load?.disk_bytes ? n.load.disk_free_bytes : null),
            },
          ]}
        />
      )}
    </Loaded>
  </Page>
);

function Broker({ id }: { id: string }) {
  const resource = useApi<Cluster>("/cluster");
  const node = resource.data?.nodes.find((n) => String(n.id) === id);
  const subtitle = resource.data && node && (
    <>
      <Status node={node} cluster={resource.data} />
      {[node.address, node.rack].filter(Boolean).join(" · ")}
    </>
  );
  return (
    <Page title={`Node ${id}`} parent={["Brokers", "/brokers"]} subtitle={subtitle}>
      <Loaded of={resource}>
        {(cluster) =>
          node ? <Details node={node} down={outage(cluster, node.id)} /> : <Empty title="No such broker" />
        }
      </Loaded>
    </Page>
  );
}

function Details({ node: { id, load, partitions_led, replicas }, down }: { node: Node; down?: string }) {
  const can = useCan("cluster");
  const settings = path`/brokers/${id}/settings`;
  if (down) return <Notice tone="bad">Only a running broker reports its disks and settings: {down}.</Notice>;
  return (
    <>
      <Stats
        items={{
          Leaders: count(partitions_led),
          Followers: count(replicas - partitions_led),
          ...(load && { In: rate(load.bytes_in_per_second), Out: rate(load.bytes_out_per_second) }),
        }}
      />
      <Tabs
        tabs={{
          Disks: (
            <Needs can={can} operation="describe" on="the cluster">
              <Disks id={id} />
            </Needs>
          ),
          Settings: (
            <Needs can={can} operation="describe_configs" on="the cluster">
              <Settings
                list={settings}
                change={settings}
                cli={["config", "alter", `broker/${id}`]}
                source="broker, dynamic"
                editable={can("alter_configs")}
              />
              <CliHint args={["config", "describe", `broker/${id}`, "--all"]} />
            </Needs>
          ),
        }}
      />
    </>
  );
}

function Disks({ id }: { id: number }) {
  const list = useList("-bytes");
  const disks = useApi<Schemas["BrokerDisks"]>(withQuery(path`/brokers/${id}/disks`, list.query), 10_000);
  return (
    <Loaded of={disks}>
      {({ directories, replicas }) => (
        <>
          <div class="grid">
            {directories.map((dir) => (
              <Directory key={dir.directory} {...dir} />
            ))}
          </div>
          <Search label="Search topics" value={list.search} onChange={list.setSearch} />
          <Table
            label="Replicas"
            rows={replicas.items}
            total={replicas.total}
            list={list}
            columns={[
              {
                title: "Topic",
                sort: "name",
                cell: (r) => <a href={path`/topics/${r.topic}?tab=partitions`}>{r.topic}</a>,
              },
              { title: "Partition", numeric: true, cell: (r) => r.partition },
              {
                title: "Directory",
                cell: (r) => (
                  <span class="mono">
                    {r.directory} {r.future && <Badge tone="info">moving here</Badge>}
                  </span>
                ),
              },
              { title: "Offset lag", numeric: true, cell: (r) => count(r.offset_lag) },
              { title: "Size", sort: "bytes", numeric: true, cell: (r) => bytes(r.bytes) },
            ]}
          />
          <CliHint args={["cluster", "logdirs"]} />
        </>
      )}
    </Loaded>
  );
}

function Directory(dir: Schemas["AdminLogDir"]) {
  const { total_bytes: total, usable_bytes: free } = dir;
  const share = (size: number) => ({ width: `${(100 * size) / total}%` });
  const other = Math.max(0, total - free - dir.bytes);
  return (
    <Card title={dir.directory} actions={dir.cordoned && <Badge tone="warn">cordoned</Badge>}>
      {dir.error && <Notice tone="bad">{dir.error}</Notice>}
      {total > 0 && (
        <div class="usage" role="img" aria-label={`${bytes(free)} of ${bytes(total)} free`}>
          <span style={share(dir.bytes)} />
          <span class="other" style={share(other)} />
        </div>
      )}
      <div class="row">
        <span class="legend">
          {plural(dir.partitions, "replica")} <b>{bytes(dir.bytes)}</b>
        </span>
        {total > 0 && (
          <>
            <span class="legend other">
              Other data <b>{bytes(other)}</b>
            </span>
            <span class="legend free">
              Free <b class={free < total / 10 ? "bad" : ""}>{bytes(free)}</b> of {bytes(total)}
            </span>
          </>
        )}
      </div>
    </Card>
  );
}
