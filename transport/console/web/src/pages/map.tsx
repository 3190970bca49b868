import { useLayoutEffect, useRef, useState } from "preact/hooks";
import {
  Card,
  Checkbox,
  clock,
  count,
  Empty,
  ErrorState,
  Loaded,
  Missing,
  Notice,
  Page,
  plural,
  type Resource,
  type Route,
  type Schemas,
  Search,
  setParams,
  Table,
  useAction,
  useApi,
  useCan,
  useList,
  useParam,
  withQuery,
  zoneName,
} from "../kit";
import { DemoPanel } from "./demo";
import { type Change, changes, type Snapshot } from "./map_changes";
import { animate, Grid, Legend } from "./map_grid";
import { Rebalance } from "./map_rebalance";
import { missingNodes, pace } from "./overview_node";
import "./map.css";

export const routes: Route[] = [["/map", () => <ActorMap />]];

const topicsMax = 15;
const changesMax = 100;
const busiestMax = 8;

type Logged = Change & { time: Date };

/** Polls the map, and animates and logs its changes. */
function useMap(url: string) {
  const last = useRef<Snapshot | undefined>(undefined);
  const [log, setLog] = useState<Logged[]>([]);
  const map = useApi<Snapshot>(url, pace(last.current?.cluster));
  useLayoutEffect(() => {
    const found = last.current && map.data ? changes(last.current, map.data) : [];
    last.current = map.data;
    found.forEach(animate);
    const entries = found.reverse().map((change) => ({ ...change, time: new Date() }));
    if (entries.length > 0) setLog((old) => [...entries, ...old].slice(0, changesMax));
  }, [map.data]);
  return { map, log };
}

function ActorMap() {
  const list = useList();
  const unsettled = useParam("unsettled")[0] !== "";
  const { map, log } = useMap(withQuery("/cluster/map", { ...list.query, limit: topicsMax, unsettled }));
  const cluster = map.data?.cluster;
  const allowed = cluster?.restricted === false;
  const actors = useApi<Schemas["AdminActorList"]>(
    allowed ? "/cluster/actors?limit=500" : undefined,
    3 * pace(cluster),
  );
  const can = useCan("cluster");
  const rebalance = useAction();
  return (
    <Page
      title="Actor map"
      subtitle="Every partition replica, coordinator and controller is an actor on a node."
      cli={["cluster", "actors"]}
      actions={
        <>
          <Checkbox
            label="Only problems and moves"
            value={unsettled}
            onChange={(on) => setParams({ unsettled: on ? "true" : "", offset: "" })}
          />
          <Search label="Filter topics" value={list.search} onChange={list.setSearch} />
          {allowed && can("alter") && !rebalance.busy && <Rebalance start={rebalance.run} />}
        </>
      }
    >
      <DemoPanel />
      <ErrorState error={rebalance.error} />
      {rebalance.busy && (
        <Notice>Rebalancing. If you close this tab, the current moves finish and no more start.</Notice>
      )}
      <Loaded of={map}>
        {(snapshot) => (
          <div class="map-layout">
            <div class="stack">
              <Toolbar snapshot={snapshot} offset={list.query.offset} setOffset={list.setOffset} />
              <Grid snapshot={snapshot} actors={actors.data?.actors ?? []} />
              {snapshot.topics.total === 0 &&
                (list.search || unsettled ? (
                  <Empty title="No topic matches" />
                ) : (
                  <Empty title="No partitions yet">
                    <a href="/topics">Create a topic</a> to see its replicas on the nodes.
                  </Empty>
                ))}
              <Missing items={snapshot.topics.missing} />
              <Card title="Busiest actors">
                {allowed ? <Busiest {...actors} /> : <Empty title="Needs DESCRIBE on the cluster" />}
              </Card>
            </div>
            <Card title="Changes" actions={<small class="muted">{zoneName()}</small>}>
              <Changes log={log} />
            </Card>
          </div>
        )}
      </Loaded>
    </Page>
  );
}

function Toolbar({
  snapshot,
  offset,
  setOffset,
}: {
  snapshot: Snapshot;
  offset: number;
  setOffset: (n: number) => void;
}) {
  const [{ total }, moving] = [snapshot.topics, snapshot.cluster.partitions_moving];
  const end = Math.min(total, offset + topicsMax);
  return (
    <div class="row muted">
      <Legend />
      {moving > 0 && <b>{plural(moving, "partition")} moving</b>}
      {(total > topicsMax || offset > 0) && (
        <>
          <small>
            <a href="?q=__">Coordinators</a>
          </small>
          <small>
            {count(Math.min(offset + 1, end))}–{count(end)} of {plural(total, "topic")}
          </small>
          <button
            type="button"
            class="small"
            disabled={!offset}
            onClick={() => setOffset(Math.max(0, offset - topicsMax))}
          >
            Previous
          </button>
          <button type="button" class="small" disabled={end === total} onClick={() => setOffset(end)}>
            Next
          </button>
        </>
      )}
    </div>
  );
}

function Changes({ log }: { log: Logged[] }) {
  if (log.length === 0) {
    return (
      <Empty title="No changes yet">Elections, ISR changes and replica moves appear here while the page is open.</Empty>
    );
  }
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll the list
    <div class="map-changes" role="log" aria-label="Changes" tabIndex={0}>
      {log.map(({ time, tone, text, partitions }) => (
        <div key={time.getTime() + text}>
          <span class={`lamp ${tone}`} />
          <div>
            <p>{text}</p>
            <small class="muted">
              {clock(time.getTime())}
              {partitions.length > 0 && " · "}
              {partitions
                .slice(0, 3)
                .map((p) => p.join(":"))
                .join(", ")}
              {partitions.length > 3 && ` and ${partitions.length - 3} more`}
            </small>
          </div>
        </div>
      ))}
    </div>
  );
}

function Busiest({ data, error }: Resource<Schemas["AdminActorList"]>) {
  if (error) return <Empty title="Not available">{[error.message, error.why].filter(Boolean).join(": ")}</Empty>;
  if (!data) return <div class="loading">Counting messages…</div>;
  const name = (a: Schemas["AdminActor"]) => (a.partition < 0 ? (a.name ?? a.kind) : `${a.name}:${a.partition}`);
  return (
    <>
      {data.missing_nodes && <small class="muted">Not included: {missingNodes(data.missing_nodes)}</small>}
      <Table
        label="Actors"
        rows={data.actors?.slice(0, busiestMax)}
        columns={[
          {
            title: "Actor",
            cell: (a) => (
              <span class="map-actor">
                {name(a)} <small class="muted">{a.name && a.kind !== "partition" ? a.kind : a.role}</small>
              </span>
            ),
          },
          { title: "Node", numeric: true, cell: (a) => a.node },
          { title: "Messages/s", numeric: true, cell: (a) => count(a.messages_per_second) },
          { title: "Mailbox", numeric: true, cell: (a) => count(a.mailbox) },
        ]}
      />
    </>
  );
}
