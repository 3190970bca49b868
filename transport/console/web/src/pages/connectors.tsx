import {
  Action,
  api,
  Badge,
  Card,
  type Column,
  Empty,
  ErrorState,
  Listing,
  Loaded,
  Missing,
  Notice,
  navigate,
  Page,
  PlanDialog,
  path,
  plural,
  type Route,
  refresh,
  type Schemas,
  Table,
  type Tone,
  toast,
  useAction,
  useApi,
  useSession,
  withQuery,
} from "../kit";
import { ConnectorForm, shortClass } from "./connectors_form";

type Detail = Schemas["ConnectorDetail"];

export const routes: Route[] = [
  ["/connectors", () => <Connectors />],
  ["/connectors/:name", (name) => <Connector name={name} />],
];

const tones: Record<string, Tone> = { RUNNING: "ok", FAILED: "bad", UNASSIGNED: "warn", RESTARTING: "info" };
export const State = ({ state }: { state: string }) => (
  <Badge tone={tones[state]}>{state === "UNASSIGNED" ? "not running" : state.toLowerCase()}</Badge>
);

const UsedTopics = ({ label, topics }: { label: string; topics: string[] | null }) => (
  <Table
    label={label}
    rows={topics}
    columns={[{ title: "Topic", cell: (t) => <a href={path`/topics/${t}`}>{t}</a> }]}
    empty={<p class="muted">A topic is listed here after its first record.</p>}
  />
);

/** Posts an action. Workers act asynchronously, so the page reloads a moment later. */
export function Control({ url, action }: { url: string; action: string }) {
  const { busy, error, run } = useAction();
  if (useSession().read_only) return null;
  const send = async () => {
    await api("POST", `${url}/${action.toLowerCase()}`);
    toast(`${action} requested`);
    setTimeout(refresh, 300);
  };
  return (
    <>
      <button type="button" disabled={busy} onClick={() => run(send)}>
        {action}
      </button>
      <ErrorState error={error} />
    </>
  );
}

const columns: Column<Detail["summary"]>[] = [
  { title: "Connector", sort: "name", cell: (c) => <a href={path`/connectors/${c.connector}`}>{c.connector}</a> },
  { title: "State", sort: "state", cell: (c) => <State state={c.state} /> },
  { title: "Type", cell: (c) => c.type },
  { title: "Plugin", cell: (c) => shortClass(c.class) },
  { title: "Tasks", numeric: true, cell: (c) => c.tasks },
  { title: "Problem", cell: (c) => (c.error || c.warning)?.split("\n")[0] ?? "–" },
];

/** A worker has no ACLs: a user whom it accepts may do everything. */
export function useCanCreateConnector() {
  const { connect, hide_contents } = useSession();
  return !!useApi(connect && !hide_contents ? "/connector-plugins" : undefined, 0).data;
}

function Connectors() {
  const { connect } = useSession();
  const allowed = useCanCreateConnector();
  return (
    <Page
      title="Connectors"
      actions={
        allowed && (
          <Action label="Create connector" class="primary">
            <ConnectorForm />
          </Action>
        )
      }
    >
      {connect ? (
        <Listing
          label="Connectors"
          url="/connectors"
          cli={["connect", "list"]}
          columns={columns}
          rowKey={(c) => c.connector}
          empty={() => (
            <Empty title="No connectors">
              Connectors copy data between topics and databases, files or S3. Try the generator plugin for sample
              records.
            </Empty>
          )}
        />
      ) : (
        <Empty title="No Connect worker">
          Start a broker with <code>troupe dev --set connect.enable=true</code>, or run{" "}
          <code>troupe console --connect URL</code>.
        </Empty>
      )}
    </Page>
  );
}

function Connector({ name }: { name: string }) {
  const url = path`/connectors/${name}`;
  const detail = useApi<Detail>(url, 1000);
  const { data } = detail;
  const { hide_contents } = useSession();
  const actions = data && (
    <>
      <Control url={url} action={["PAUSED", "STOPPED"].includes(data.summary.state) ? "Resume" : "Pause"} />
      <Control url={url} action="Restart" />
      {data.config && !hide_contents && (
        <Action label="Edit">
          <ConnectorForm name={name} initial={data.config} />
        </Action>
      )}
      <Action label="Delete" class="danger">
        <PlanDialog<Detail>
          title={`Delete ${name}`}
          submit="Delete"
          done={`Deleted ${name}`}
          cli={["connect", "delete", name]}
          run={(dry_run) => api("DELETE", withQuery(url, { dry_run }))}
          onDone={() => navigate("/connectors")}
          plan={(d) => (
            <p>
              Stops {plural(d.status.tasks?.length, "task")} and deletes the configuration with its secrets. Topics and
              offsets stay: a new connector with this name resumes from them.
            </p>
          )}
        />
      </Action>
    </>
  );
  const subtitle = data && (
    <>
      <State state={data.summary.state} /> {data.summary.type} · {shortClass(data.summary.class)}
    </>
  );
  return (
    <Page
      title={name}
      parent={["Connectors", "/connectors"]}
      subtitle={subtitle}
      actions={actions}
      cli={["connect", "show", name]}
    >
      <Loaded of={detail}>{(d) => <Status {...d} />}</Loaded>
    </Page>
  );
}

function Status({ status, config = {}, topics, missing }: Detail) {
  const parts = [
    { ...status.connector, name: "Connector" },
    ...(status.tasks ?? []).map((t) => ({ ...t, name: `Task ${t.id}` })),
  ];
  return (
    <>
      <Missing items={missing} />
      {parts
        .filter((p) => p.trace || p.warning)
        .map((p) => (
          <Notice key={p.name} tone={p.trace ? "bad" : "warn"}>
            <strong>
              {p.name} reports {p.trace ? "an error" : "a warning"}
            </strong>
            <pre>{p.trace || p.warning}</pre>
          </Notice>
        ))}
      <div class="grid">
        <Card title="Tasks">
          <Table
            label="Tasks"
            rows={parts}
            columns={[
              { title: "Name", cell: (p) => p.name },
              { title: "State", cell: (p) => <State state={p.state} /> },
              { title: "Worker", cell: (p) => p.worker_id },
            ]}
          />
        </Card>
        <Card title="Topics">
          <UsedTopics label="Topics" topics={topics} />
        </Card>
      </div>
      <Card title="Configuration">
        <Table
          label="Settings"
          rows={Object.entries(config)}
          columns={[
            { title: "Setting", cell: ([key]) => key },
            { title: "Value", cell: ([, value]) => <span class="mono">{value}</span> },
          ]}
        />
      </Card>
    </>
  );
}
