import {
  Action,
  Badge,
  Card,
  Checkbox,
  CliHint,
  Code,
  type Column,
  CopyButton,
  Empty,
  Listing,
  Loaded,
  Missing,
  Page,
  path,
  type Route,
  type Schemas,
  Select,
  Stats,
  setParams,
  useApi,
  useCan,
  useParam,
  useSession,
  withQuery,
} from "../kit";
import { CompatibilityForm, DeleteSubject, RegisterSchema } from "./schemas_forms";
import "./schemas.css";

type Summary = Schemas["SubjectSummary"];
type Detail = Schemas["SubjectDetail"];

export const routes: Route[] = [
  ["/schemas", () => <Subjects />],
  ["/schemas/:subject", (subject) => <Subject subject={subject} />],
];

const orMissing = (s: Summary, value?: string | number) =>
  value ||
  (s.missing ? (
    <span title={s.missing.join("\n")}>
      <Badge tone="warn">unavailable</Badge>
    </span>
  ) : (
    "–"
  ));

const columns: Column<Summary>[] = [
  { title: "Subject", sort: "name", cell: (s) => <a href={path`/schemas/${s.subject}`}>{s.subject}</a> },
  {
    title: "Format",
    cell: (s) => (s.versions?.length || s.missing ? orMissing(s, s.type) : <Badge>soft-deleted</Badge>),
  },
  { title: "Compatibility", cell: (s) => orMissing(s, s.compatibility) },
  { title: "Latest version", numeric: true, cell: (s) => orMissing(s, s.versions?.at(-1)) },
  { title: "Schema ID", numeric: true, cell: (s) => orMissing(s, s.id) },
];

const Register = () => (
  <Action label="Register schema" class="primary" allowed={useCan("subject")("write")}>
    <RegisterSchema />
  </Action>
);

function Subjects() {
  const { registry } = useSession();
  const [deleted, setDeleted] = useParam("deleted");
  return (
    <Page title="Schemas" actions={registry && <Register />}>
      {registry ? (
        <Listing
          label="Subjects"
          url={withQuery("/schemas", { deleted })}
          cli={["schema", "list", !!deleted && "--deleted"]}
          columns={columns}
          rowKey={(s) => s.subject}
          tools={
            <Checkbox label="Show soft-deleted" value={!!deleted} onChange={(on) => setDeleted(on ? "true" : "")} />
          }
          empty={() => <Empty title="No schemas">Register one here, or let a producer's serializer do it.</Empty>}
        />
      ) : (
        <Empty title="No schema registry">
          Set <code>schema.registry.listeners=http://:8081</code> on the broker, or run{" "}
          <code>troupe console --registry URL</code>.
        </Empty>
      )}
    </Page>
  );
}

function Subject({ subject }: { subject: string }) {
  const [version] = useParam("version");
  const detail = useApi<Detail>(withQuery(path`/schemas/${subject}`, { version }));
  const { data } = detail;
  const can = useCan("subject", subject);
  const actions = data && (
    <>
      <Action label="New version" class="primary" allowed={can("write")}>
        <RegisterSchema subject={subject} from={data.text} />
      </Action>
      <Action label="Set compatibility" allowed={can("alter_configs")}>
        <CompatibilityForm {...data.summary} />
      </Action>
      <Action label="Delete" class="danger" allowed={can("delete")}>
        <DeleteSubject subject={subject} versions={versionLabels(data.summary)} />
      </Action>
    </>
  );
  return (
    <Page title={subject} parent={["Schemas", "/schemas"]} actions={actions}>
      <Loaded of={detail}>{(d) => <Version {...d} />}</Loaded>
    </Page>
  );
}

const versionLabels = (s: Summary): Record<string, string> =>
  Object.fromEntries([
    ...(s.versions ?? []).map((v) => [v, `Version ${v}`]),
    ...(s.deleted_versions ?? []).map((v) => [v, `Version ${v} (soft-deleted)`]),
  ]);

function Version({ summary, version = 0, id, text }: Detail) {
  const labels = versionLabels(summary);
  const others = Object.entries(labels).filter(([v]) => Number(v) !== version);
  const [from, setFrom] = useParam("from", (others.filter(([v]) => Number(v) < version).at(-1) ?? others[0])?.[0]);
  const language = text?.type === "PROTOBUF" ? "protobuf" : "json";
  const deleted = summary.deleted_versions?.includes(version);
  return (
    <>
      <Missing items={summary.missing} />
      <Stats
        items={{
          Format: text?.type,
          "Schema ID": id,
          Versions: summary.versions?.length,
          Compatibility: summary.compatibility,
        }}
      />
      <div class="toolbar">
        <Select
          label="Show"
          options={labels}
          value={String(version)}
          onChange={(version) => setParams({ version, from: "" })}
        />
        {from && <Select label="Compare with" options={Object.fromEntries(others)} value={from} onChange={setFrom} />}
      </div>
      <div class="grid">
        {text && (
          <Card title="Schema" actions={<CopyButton text={text.schema} />}>
            <pre>
              <Code text={text.schema} language={language} />
            </pre>
            {text.references?.map((r) => (
              <p key={r.name}>
                Refers to{" "}
                <a href={path`/schemas/${r.subject}?version=${r.version}`}>
                  {r.subject}@{r.version}
                </a>{" "}
                as {r.name}
              </p>
            ))}
            <CliHint args={["schema", "get", `${summary.subject}@${version}`, deleted && "--deleted"]} />
          </Card>
        )}
        {from && <Diff subject={summary.subject} from={Math.min(+from, version)} to={Math.max(+from, version)} />}
      </div>
    </>
  );
}

function Diff({ subject, from, to }: { subject: string; from: number; to: number }) {
  const diff = useApi<Schemas["SchemasDifference"]>(withQuery(path`/schemas/${subject}/diff`, { from, to }), 0);
  const line = (text: string) =>
    text[0] === "+" ? <ins>{text}</ins> : text[0] === "-" ? <del>{text}</del> : <span>{text}</span>;
  return (
    <Card title={`Changes from version ${from} to ${to}`}>
      <Loaded of={diff}>
        {(d) =>
          d.equal ? <p>The schemas are equivalent.</p> : <pre class="diff">{d.diff.split("\n").slice(2).map(line)}</pre>
        }
      </Loaded>
      <CliHint args={["schema", "diff", subject, from, to]} />
    </Card>
  );
}
