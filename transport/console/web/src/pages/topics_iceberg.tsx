import { Badge, bytes, Card, CopyButton, count, duration, Notice, plural, type Schemas, Stats } from "../kit";

type Table = Schemas["AdminIcebergTable"];

function State({ state, lagging, refreshing }: Table) {
  if (state === "incomplete") return <Badge tone={refreshing ? "warn" : "bad"}>{state}</Badge>;
  if (state === "stopped") return <Badge tone="bad">{state}</Badge>;
  if (state === "retrying" || state === "unknown") return <Badge tone="warn">{state}</Badge>;
  if (lagging) return <Badge tone="warn">lagging</Badge>;
  return <Badge tone={state === "running" ? "ok" : "neutral"}>{state}</Badge>;
}

const Query = ({ title, text }: { title: string; text?: string }) =>
  text ? (
    <Card title={title} actions={<CopyButton text={text} label="Copy query" />}>
      <code>{text}</code>
    </Card>
  ) : null;

/** A tab of the topic page. */
export function IcebergTable({ table: t }: { table: Table }) {
  const age = t.last_commit_age_seconds;
  const behind = t.lag_seconds >= 1 ? `, for ${duration(t.lag_seconds * 1000)}` : "";
  return (
    <>
      {t.problem && (
        <Notice tone={t.state === "stopped" ? "bad" : "warn"}>
          {t.problem}
          {t.advice && <p>{t.advice}</p>}
        </Notice>
      )}
      {t.warnings?.map((warning) => (
        <Notice key={warning} tone="warn">
          {warning}
        </Notice>
      ))}
      <Stats
        items={{
          Table: `${t.namespace}.${t.name}`,
          State: <State {...t} />,
          Mode: t.mode ?? "–",
          Lag: t.lag < 0 ? "–" : plural(t.lag, "offset") + behind,
          "Last commit": age === null ? "–" : `${duration(age * 1000)} ago`,
          ...(t.mode && { Rows: count(t.rows), "Table size": bytes(t.bytes), "Dead letters": count(t.dead_letters) }),
          ...(t.skipped_offsets > 0 && { "Skipped offsets": count(t.skipped_offsets) }),
        }}
      />
      <Query title="Read the table in DuckDB" text={t.query} />
      <Query title="Read the dead letters in DuckDB" text={t.dead_letter_query} />
    </>
  );
}
