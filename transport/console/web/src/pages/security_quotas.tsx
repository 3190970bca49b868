import { useState } from "preact/hooks";
import {
  Action,
  api,
  bytes,
  Empty,
  Field,
  FormDialog,
  Listing,
  PlanDialog,
  parseBytes,
  parseQuantity,
  type Schemas,
  Select,
  withQuery,
} from "../kit";

type Quota = Schemas["AdminQuota"];

const units: Record<string, string> = {
  producer_byte_rate: "bytes/s",
  consumer_byte_rate: "bytes/s",
  request_percentage: "% of a thread",
  controller_mutation_rate: "partitions/s",
  connection_creation_rate: "connections/s",
};
const limit = (q: Quota) =>
  q.quota.endsWith("byte_rate") ? `${bytes(q.value)}/s` : `${q.value} ${units[q.quota] ?? ""}`;
function parseLimit(quota: string, text: string) {
  const amount = text
    .trim()
    .replace(units[quota] ?? "", "")
    .replace(/\/s$|%$/, "");
  return (quota.endsWith("byte_rate") ? parseBytes(amount) : undefined) ?? parseQuantity(amount);
}
const entityOf = (whom = "") => /^(user:.*?) (client:.*)$/s.exec(whom)?.slice(1) ?? [whom];

export const Quotas = ({ editable }: { editable: boolean }) => (
  <Listing<Quota>
    label="Quotas"
    url="/quotas"
    cli={["quota", "list"]}
    rowKey={(q) => q.quota + q.whom}
    tools={
      <Action label="Set quota" class="primary" allowed={editable}>
        <QuotaForm />
      </Action>
    }
    empty={() => <Empty title="No quotas">A quota throttles a user, a client ID or an address on each broker.</Empty>}
    columns={[
      { title: "Applies to", sort: "name", cell: (q) => <span class="mono">{q.whom}</span> },
      { title: "Quota", cell: (q) => q.quota },
      { title: "Limit", numeric: true, cell: limit },
      {
        title: "",
        cell: (q) =>
          editable && (
            <>
              <Action label="Edit" class="small quiet">
                <QuotaForm old={q} />
              </Action>
              <Action label="Remove" class="small quiet">
                <RemoveQuota {...q} />
              </Action>
            </>
          ),
      },
    ]}
  />
);

function QuotaForm({ old }: { old?: Quota }) {
  const [quota, setQuota] = useState(old?.quota ?? "producer_byte_rate");
  const [value, setValue] = useState(String(old?.value ?? ""));
  const [names, setNames] = useState<Record<string, string>>({});
  const kinds = Object.entries(
    quota === "connection_creation_rate" ? { ip: "Address" } : { user: "User", client: "Client ID" },
  );
  const entity = old ? entityOf(old.whom) : kinds.flatMap(([kind]) => (names[kind] ? `${kind}:${names[kind]}` : []));
  const amount = parseLimit(quota, value);
  const error = value && !amount ? "Enter a number above 0." : undefined;
  return (
    <FormDialog
      title={old ? `Edit the quota of ${old.whom}` : "Set quota"}
      submit="Save"
      done="Saved the quota"
      disabled={!!error}
      cli={["quota", "set", ...entity, `${quota}=${amount ?? "LIMIT"}`]}
      onSubmit={() => api("PUT", "/quotas", { entity, quota, value: amount })}
    >
      <Select label="Quota" disabled={!!old} options={Object.keys(units)} value={quota} onChange={setQuota} />
      {!old &&
        kinds.map(([kind, label]) => (
          <Field
            key={kind}
            label={label}
            placeholder="* sets the default"
            value={names[kind] ?? ""}
            onChange={(name) => setNames({ ...names, [kind]: name })}
          />
        ))}
      <Field label="Limit" required hint={units[quota]} error={error} value={value} onChange={setValue} />
    </FormDialog>
  );
}

function RemoveQuota({ whom, quota }: Quota) {
  const url = entityOf(whom).reduce((url, entity) => withQuery(url, { entity }), "/quotas");
  return (
    <PlanDialog<Quota[]>
      title="Remove quota"
      submit="Remove"
      done="Removed the quota"
      cli={["quota", "remove", ...entityOf(whom), quota]}
      run={(dry_run) => api("DELETE", withQuery(url, { quota, dry_run }))}
      plan={(all) =>
        all.map((q) => (
          <p key={q.quota}>
            Removes the limit of {limit(q)} from {q.whom}. A less specific quota then applies, if there is one.
          </p>
        ))
      }
    />
  );
}
