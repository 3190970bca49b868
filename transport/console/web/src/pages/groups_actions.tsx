import { useState } from "preact/hooks";
import {
  api,
  count,
  Field,
  Missing,
  Notice,
  navigate,
  PlanDialog,
  parseCount,
  parsePosition,
  plural,
  type Schemas,
  Select,
  Table,
  valid,
  withQuery,
  zoneName,
} from "../kit";
import { type Group, groupPath } from "./groups_parts";

type Reset = Schemas["ResetResult"];

const targets = {
  earliest: "The earliest offset",
  latest: "The latest offset",
  time: "A time",
  offset: "An offset, or a shift",
};
const inputs = (): Record<string, { label: string; hint: string }> => ({
  time: { label: "Time", hint: `An age (1 h, 2 d) or a time (2026-05-01 10:00, in ${zoneName()})` },
  offset: { label: "Offset", hint: "1234 is an offset, +1 skips one, -10 goes back by ten" },
  like: { label: "Other group", hint: "Its committed offsets are copied" },
});

/** The target as the API and the CLI take it, if it is valid. */
function argument(target: string, value: string) {
  if (target === "like") return value;
  if (target === "offset") return parseCount(value);
  return target === "time" ? parsePosition(value)?.replace(/^/, "@") : target;
}

export function ResetOffsets({ group }: { group: Group }) {
  const [target, setTarget] = useState("earliest");
  const [value, setValue] = useState("");
  const [scope, setScope] = useState("");
  const share = group.type === "share";
  const input = inputs()[target];
  const key = target === "like" ? "like" : "to";
  const where = argument(target, value);
  const topics = scope.match(/\S+/g) ?? [];
  const url = `${groupPath(group.group)}/reset`;
  const run = (dry_run: boolean, plan?: Reset) =>
    api<Reset>(
      "POST",
      withQuery(url, { dry_run }),
      dry_run ? { [key]: valid(where, value, `a valid ${target}`), topics } : { offsets: plan?.offsets },
    );
  const command = share ? ["share", "offsets"] : ["group", "seek"];
  const cli = [...command, group.group, `--${key}`, where ?? "WHERE", ...topics.flatMap((topic) => ["--topic", topic])];
  return (
    <PlanDialog
      wide
      title="Reset offsets"
      submit="Reset"
      done="Offsets reset"
      cli={cli}
      run={run}
      plan={resetPlan}
      blocked={(plan) => plan.blocked}
    >
      {!!group.members?.length && (
        <Notice tone="warn">You can preview a reset now. To apply it, stop the group's consumers.</Notice>
      )}
      <Select
        label="Move to"
        value={target}
        onChange={setTarget}
        options={share ? targets : { ...targets, like: "The offsets of another group" }}
      />
      {input && <Field {...input} required value={value} onChange={setValue} />}
      <Field
        label="Only these partitions"
        placeholder="All"
        hint="Separated by spaces: orders payments:0,2"
        value={scope}
        onChange={setScope}
      />
    </PlanDialog>
  );
}

function effect({ before, after }: Schemas["AdminOffsetChange"]) {
  if (before === null || after === null) return "Starts here";
  if (before === after) return "Unchanged";
  return `${after > before ? "Skips" : "Rereads"} ${plural(Math.abs(after - before), "record")}`;
}

const resetPlan = ({ summary, offsets }: Reset) => (
  <>
    <p>
      After the reset: <strong>{summary}</strong>.
    </p>
    <Table
      label="Planned offsets"
      rows={offsets}
      columns={[
        { title: "Partition", cell: (r) => `${r.topic}:${r.partition}` },
        { title: "Now", numeric: true, cell: (r) => count(r.before) },
        { title: "After", numeric: true, cell: (r) => count(r.after) },
        { title: "Effect", cell: (r) => r.error ?? effect(r) + (r.note ? ` (${r.note})` : "") },
      ]}
    />
  </>
);

export const DeleteGroup = ({ name }: { name: string }) => (
  <PlanDialog<Group>
    title={`Delete ${name}`}
    submit="Delete"
    done="Group deleted"
    cli={["group", "delete", name]}
    run={(dry_run) => api("DELETE", withQuery(groupPath(name), { dry_run }))}
    blocked={(g) =>
      !!g.members?.length && `The group has ${plural(g.members.length, "member")}. Stop its consumers first.`
    }
    onDone={() => navigate("/groups")}
    plan={(g) => (
      <>
        <Missing items={g.missing} />
        <p>
          This deletes the group and its offsets in {plural(g.total.partitions, "partition")}, with a lag of{" "}
          {count(g.total.lag)}. The records stay. Consumers that join later start as a new group.
        </p>
      </>
    )}
  />
);

export function DeleteOffset({ group, position }: { group: string; position: Schemas["AdminPosition"] }) {
  const topic = `${position.topic}:${position.partition}`;
  return (
    <PlanDialog
      title={`Delete the offset of ${topic}`}
      submit="Delete"
      done="Offset deleted"
      cli={["group", "delete", group, "--topic", topic]}
      run={(dry_run) => api("DELETE", withQuery(`${groupPath(group)}/offsets`, { topic, dry_run }))}
      plan={() => (
        <p>
          This deletes the committed offset {count(position.committed)}. The records stay. A consumer that reads the
          partition again starts where its auto.offset.reset says.
        </p>
      )}
    />
  );
}
