import {
  Badge,
  bytes,
  CliHint,
  duration,
  ErrorState,
  Notice,
  type Schemas,
  Stats,
  Table,
  timestamp,
  useApi,
} from "../kit";
import { type Cluster, missingNodes, pace } from "./overview_node";

type Report = Schemas["AdminBackupReport"];
type Restore = Report["restores"][number];

function State({ restore }: { restore: Restore }) {
  if (restore.problem) return <Badge tone="bad">Held up</Badge>;
  return restore.independent ? <Badge tone="ok">Independent</Badge> : <Badge tone="warn">{restore.phase}</Badge>;
}

function Totals({ report }: { report: Report }) {
  const { age_seconds: age, oldest, problems } = report;
  return (
    <Stats
      items={{
        "Last restore point": (
          <span class={problems.length ? "bad" : ""}>{age === null ? "none yet" : `${duration(age * 1000)} ago`}</span>
        ),
        "Oldest restore point": oldest ? `${duration(report.time - oldest.time)} ago` : "–",
        "Backup size": bytes(report.bytes),
        "Not yet uploaded": bytes(report.pending_bytes),
      }}
    />
  );
}

/** Shows the last restore point, the problems and the restores. A cluster without any of them shows nothing. */
export function Backup({ cluster }: { cluster: Cluster }) {
  const { data, error } = useApi<Report>("/cluster/backup", 5 * pace(cluster));
  if (!data || (!data.enabled && !data.restores.length)) return null;
  return (
    <>
      <header class="section-head">
        <h2>Backup</h2>
        <CliHint args={["backup", "status"]} />
      </header>
      <ErrorState error={error} />
      {data.missing_nodes && <Notice tone="warn">Not included: {missingNodes(data.missing_nodes)}.</Notice>}
      {data.problems.map((problem) => (
        <Notice key={problem} tone="bad">
          {problem}
        </Notice>
      ))}
      {data.enabled ? <Totals report={data} /> : <Notice>Backups are off.</Notice>}
      {data.restores.length > 0 && (
        <Table
          label="Restores"
          rows={data.restores}
          columns={[
            { title: "Restore of", cell: (r) => r.topic ?? "the whole cluster" },
            { title: "Point", cell: (r) => `${r.point.point} (${timestamp(r.point.time)})` },
            { title: "State", cell: (r) => <State restore={r} /> },
            { title: "Remaining", numeric: true, cell: (r) => bytes(r.remaining_bytes) },
            { title: "Notes", cell: (r) => [r.problem, ...(r.warnings ?? [])].filter(Boolean).join("; ") || "–" },
          ]}
        />
      )}
    </>
  );
}
