import { useState } from "preact/hooks";
import {
  api,
  bytes,
  count,
  Field,
  FormDialog,
  Notice,
  navigate,
  PlanDialog,
  parseCount,
  parsePosition,
  path,
  plural,
  type Schemas,
  Stats,
  settingValue,
  Table,
  useApi,
  valid,
  wholeNumber,
  withQuery,
  zoneName,
} from "../kit";

export type Topic = Schemas["TopicDetails"];

const alterTopic = (name: string, change: Schemas["TopicChange"], dry_run: boolean) =>
  api("PATCH", withQuery(path`/topics/${name}`, { dry_run }), change);

function parseSetting(line: string) {
  const [, key, value = ""] = /^(.+?)\s*=\s*(.*)$/.exec(line) ?? [];
  return key ? [key, settingValue(key, value)] : undefined;
}

export function CreateTopic() {
  const [name, setName] = useState("");
  const [partitions, setPartitions] = useState("");
  const [replication, setReplication] = useState("");
  const [settings, setSettings] = useState("");
  const lines = settings.split("\n").flatMap((line) => line.trim() || []);
  const create = () =>
    api("POST", "/topics", {
      name,
      partitions: partitions ? wholeNumber(partitions) : undefined,
      replication: replication ? wholeNumber(replication) : undefined,
      configs: Object.fromEntries(lines.map((line) => valid(parseSetting(line), line, "of the form key=value"))),
    });
  const flags = [
    !!partitions && `--partitions=${parseCount(partitions) ?? "N"}`,
    !!replication && `--replication=${replication}`,
  ];
  const number = { placeholder: "Broker default" };
  return (
    <FormDialog
      title="Create topic"
      submit="Create"
      done={`Created ${name}`}
      onSubmit={create}
      cli={[
        "topic",
        "create",
        name || "NAME",
        ...flags,
        ...lines.flatMap((line) => ["--set", parseSetting(line)?.join("=") ?? line]),
      ]}
    >
      <Field
        label="Name"
        required
        hint="Letters, digits, dots, underscores and hyphens."
        value={name}
        onChange={setName}
      />
      <div class="toolbar">
        <Field label="Partitions" {...number} value={partitions} onChange={setPartitions} />
        <Field label="Replication factor" {...number} value={replication} onChange={setReplication} />
      </div>
      <Field
        label="Settings"
        rows={3}
        hint="One key=value on each line, such as cleanup.policy=compact."
        value={settings}
        onChange={setSettings}
      />
    </FormDialog>
  );
}

export function AddPartitions({ topic: { topic, partitions } }: { topic: Topic }) {
  const [total, setTotal] = useState(String(partitions + 1));
  return (
    <PlanDialog
      title={`Add partitions to ${topic}`}
      submit="Add partitions"
      done="Partitions added"
      cli={["topic", "alter", topic, "--partitions", parseCount(total) ?? "N"]}
      run={(dryRun) => alterTopic(topic, { partitions: wholeNumber(total) }, dryRun)}
      plan={() => (
        <Notice tone="warn">
          <strong>{`From ${partitions} to ${total} partitions`}</strong>
          <p>
            Partitions cannot be removed. Existing records stay where they are, so new records with the same key may go
            to another partition.
          </p>
        </Notice>
      )}
    >
      <Field label="New total" required value={total} onChange={setTotal} />
    </PlanDialog>
  );
}

export function TrimTopic({ name }: { name: string }) {
  const [to, setTo] = useState("");
  const [partition, setPartition] = useState("");
  const run = (dry_run: boolean, plan?: Schemas["AdminTrim"][]) => {
    const target = plan
      ? { offsets: Object.fromEntries(plan.map((p) => [p.partition, p.to])) }
      : {
          to: valid(parsePosition(to), to, "an offset, an age or a time"),
          partitions: partition ? [Number(partition)] : [],
        };
    return api<Schemas["AdminTrim"][]>("POST", withQuery(path`/topics/${name}/trim`, { dry_run }), target);
  };
  return (
    <PlanDialog
      title={`Trim ${name}`}
      submit="Delete records"
      done="Topic trimmed"
      run={run}
      cli={["topic", "trim", name, "--to", parsePosition(to) ?? "WHERE", !!partition && `--partitions=${partition}`]}
      plan={(rows) => (
        <>
          <Notice tone="warn">Records before the new log start are deleted permanently.</Notice>
          <Table
            label="Plan"
            rows={rows}
            columns={[
              { title: "Partition", cell: (p) => p.partition },
              { title: "Log start", numeric: true, cell: (p) => `${count(p.log_start_offset)} → ${count(p.to)}` },
              { title: "Offsets deleted", numeric: true, cell: (p) => count(p.offsets) },
            ]}
          />
        </>
      )}
    >
      <Field
        label="Delete records before"
        required
        hint={`An offset (1,234), an age (7 d), a time (2026-05-01 10:00, in ${zoneName()}), or end for all records.`}
        value={to}
        onChange={setTo}
      />
      <Field label="Partition" type="number" min={0} placeholder="All" value={partition} onChange={setPartition} />
    </PlanDialog>
  );
}

export function DeleteTopic({ topic }: { topic: Topic }) {
  const [{ id, topic: name }] = useState(topic); // a topic that is recreated meanwhile must not be deleted
  const readers = useApi<{ total: number }>(withQuery("/groups", { topic: name, limit: 1 }), 0).data?.total;
  return (
    <PlanDialog
      title={`Delete ${name}`}
      submit="Delete topic"
      done={`Deleted ${name}`}
      confirm={name}
      cli={["topic", "delete", name]}
      run={(dry_run) => api("DELETE", withQuery(path`/topics/${name}`, { dry_run, id }))}
      onDone={() => navigate("/topics")}
      plan={() => (
        <>
          <Notice tone="warn">
            This permanently deletes {plural(topic.partitions, "partition")} with all records and committed offsets.
          </Notice>
          <Stats items={{ "Offset range": count(topic.offsets), Size: bytes(topic.bytes), Groups: count(readers) }} />
        </>
      )}
    />
  );
}
