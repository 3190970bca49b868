import {
  Action,
  Card,
  count,
  Empty,
  Loaded,
  Missing,
  Notice,
  Page,
  path,
  type Route,
  type Schemas,
  Stats,
  Table,
  timestamp,
  useApi,
  useCan,
  useSession,
} from "../kit";
import { Control, State, useCanCreateConnector } from "./connectors";
import { ConnectorForm } from "./connectors_form";
import { Lag, TopicLinks } from "./groups_parts";

type Mirror = Schemas["ConnectorsMirror"];

export const routes: Route[] = [["/mirrors", () => <Mirrors />]];

function Mirrors() {
  const { bootstrap } = useSession();
  const allowed = useCanCreateConnector();
  const mirrors = useApi<{ items: Mirror[]; missing?: string[] }>("/mirrors?limit=10000", 3000);
  const initial = {
    "connector.class": "org.apache.kafka.connect.mirror.MirrorSourceConnector",
    "source.cluster.bootstrap.servers": "",
    "target.cluster.bootstrap.servers": bootstrap,
  };
  return (
    <Page
      title="Mirrors"
      actions={
        allowed && (
          <Action label="Create mirror" class="primary">
            <ConnectorForm initial={initial} />
          </Action>
        )
      }
    >
      <Missing items={mirrors.data?.missing} />
      <Loaded of={mirrors}>
        {({ items }) =>
          items.length ? (
            items.map((m) => <Flow key={`${m.source} ${m.connector}`} {...m} />)
          ) : (
            <Empty title="No mirrors">
              To copy another cluster's topics and group offsets here, run{" "}
              <code>troupe mirror --from HOST:PORT --to {bootstrap}</code>.
            </Empty>
          )
        }
      </Loaded>
    </Page>
  );
}

function Flow({ source, connector, state, activities, topics, lags = {} }: Mirror) {
  const reported = Object.values(lags);
  const unknown = reported.filter(({ offsets }) => offsets === null).length;
  const sum = reported.reduce((total, { offsets }) => total + Number(offsets), 0);
  const lagOf = new Map(Object.entries(lags));
  const rows = [...new Set([...(topics ?? []), ...lagOf.keys()])]
    .sort()
    .map((topic) => ({ topic, ...lagOf.get(topic) }));
  const [oldest] = reported.map(({ time }) => Date.parse(time)).sort((a, b) => a - b);
  const url = connector ? path`/connectors/${connector}` : path`/mirrors/${source}`;
  const can = useCan("topic", `mm2-configs.${source}.internal`);
  const action = state === "PAUSED" ? "Resume" : state === "RUNNING" && "Pause";
  return (
    <Card
      title={`${source} → this cluster`}
      actions={
        <>
          <State state={state} />
          {action && (connector || can("write")) && <Control url={url} action={action} />}
        </>
      }
    >
      <p class="muted">
        {connector ? (
          <>
            Runs as the connector <a href={url}>{connector}</a>.
          </>
        ) : (
          <>
            Has its own process. <code>troupe mirror status</code> compares the clusters.
          </>
        )}
      </p>
      {activities
        ?.filter((a) => a.error)
        .map((a) => (
          <Notice key={a.name} tone="bad">
            <strong>{a.name} reports an error</strong>
            <pre>{a.error}</pre>
          </Notice>
        ))}
      <Stats
        items={{
          Lag: unknown === reported.length ? "unknown" : unknown ? `≥ ${count(sum)}` : <Lag lag={sum} />,
          Topics: count(rows.length),
          Reported: oldest && <small>{timestamp(oldest)}</small>,
        }}
      />
      <Table
        label={`Topics of ${connector ?? source}`}
        rows={rows.sort((a, b) => Number(b.offsets ?? -1) - Number(a.offsets ?? -1))}
        empty={<p class="muted">A topic is listed here when the mirror begins to copy it.</p>}
        columns={[
          { title: "Topic", cell: (t) => <TopicLinks topics={[t.topic]} /> },
          { title: "Lag", numeric: true, cell: (t) => <Lag lag={t.offsets ?? null} /> },
        ]}
      />
    </Card>
  );
}
