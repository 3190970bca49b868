import {
  Action,
  Card,
  Empty,
  Loaded,
  Missing,
  Notice,
  Page,
  path,
  type Route,
  type Schemas,
  useApi,
  useCan,
  useSession,
} from "../kit";
import { Control, State, UsedTopics, useCanCreateConnector } from "./connectors";
import { ConnectorForm } from "./connectors_form";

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

function Flow({ source, connector, state, activities, topics }: Mirror) {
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
            Has its own process. <code>troupe mirror status</code> shows its lag.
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
      <UsedTopics label={`Topics of ${connector ?? source}`} topics={topics} />
    </Card>
  );
}
