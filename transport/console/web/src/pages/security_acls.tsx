import { useState } from "preact/hooks";
import {
  Action,
  api,
  Badge,
  Card,
  CliHint,
  type Column,
  Empty,
  Field,
  FormDialog,
  Listing,
  Loaded,
  Notice,
  PlanDialog,
  type Schemas,
  Select,
  Table,
  useApi,
  useParam,
  withQuery,
} from "../kit";

type Acl = Schemas["AdminACL"];

const operations =
  "read write create delete alter describe describe_configs alter_configs idempotent_write cluster_action all";
const kinds = ["topic", "group", "transaction", "subject", "cluster", "token", "user"];
const columns: Column<Acl>[] = [
  { title: "Principal", sort: "name", cell: (a) => a.principal },
  { title: "Permission", cell: (a) => <Badge tone={a.permission === "ALLOW" ? "ok" : "bad"}>{a.permission}</Badge> },
  { title: "Operation", cell: (a) => a.operation },
  { title: "Resource", sort: "resource", cell: (a) => <span class="mono">{a.resource}</span> },
  { title: "Host", cell: (a) => a.host },
];

export const Acls = ({ editable }: { editable: boolean }) => (
  <Listing<Acl>
    label="ACLs"
    url="/acls"
    cli={["acl", "list"]}
    rowKey={(a) => JSON.stringify(a)}
    tools={
      <Action label="Add ACL" class="primary" allowed={editable}>
        <AddAcl />
      </Action>
    }
    columns={[...columns, { title: "", cell: (a) => editable && <RemoveAcl {...a} /> }]}
    empty={(noAuthorizer) =>
      noAuthorizer ? (
        <Empty title="Authorization is off">
          Every operation is allowed. To enforce ACLs, run <code>troupe start --secure</code> or set{" "}
          <code>authorizer.class.name</code>.
        </Empty>
      ) : (
        <Empty title="No ACLs">By default, only super users have access until you add one.</Empty>
      )
    }
  />
);

type State = (name: string, initial?: string) => [string, (value: string) => void];

/** The fields that say who does what to which resource. */
function useAccess(useValue: State, anyHost: string, hint?: string) {
  const [principal, setPrincipal] = useValue("user");
  const [operation, setOperation] = useValue("operation", "read");
  const [kind, setKind] = useValue("kind", "topic");
  const [name, setName] = useValue("name");
  const [host, setHost] = useValue("host");
  const resource = kind === "cluster" ? kind : name && `${kind}:${name}`;
  const fields = (
    <>
      <Field label="User" required value={principal} onChange={setPrincipal} />
      <Select label="Operation" options={operations.split(" ")} value={operation} onChange={setOperation} />
      <Select label="Resource type" options={kinds} value={kind} onChange={setKind} />
      {kind !== "cluster" && <Field label="Resource name" hint={hint} required value={name} onChange={setName} />}
      <Field label="Client address" placeholder={anyHost} value={host} onChange={setHost} />
    </>
  );
  const args = [principal || "USER", operation, resource || "RESOURCE", !!host && `--host=${host}`];
  return { access: { principal, operation, resource, host }, fields, args };
}

const useLocal: State = (_, initial = "") => useState(initial);

function AddAcl() {
  const { access, fields, args } = useAccess(useLocal, "any", "End with * to match a prefix.");
  const [permission, setPermission] = useState("ALLOW");
  return (
    <FormDialog
      title="Add ACL"
      submit="Add"
      done="Added the ACL"
      cli={["acl", permission.toLowerCase(), ...args]}
      onSubmit={() => api("POST", "/acls", { ...access, permission })}
    >
      <Select label="Permission" options={["ALLOW", "DENY"]} value={permission} onChange={setPermission} />
      {fields}
    </FormDialog>
  );
}

const RemoveAcl = ({ principal, operation, resource }: Acl) => (
  <Action label="Remove" class="small quiet">
    <PlanDialog<Acl[]>
      wide
      title="Remove ACLs"
      submit="Remove"
      done="Removed"
      cli={["acl", "remove", principal, operation, resource]}
      run={(dry_run) => api("DELETE", withQuery("/acls", { principal, operation, resource, dry_run }))}
      plan={(acls) => (
        <>
          <p>Removes every ACL with this principal, operation and resource:</p>
          <Table label="ACLs to remove" columns={columns} rows={acls} />
          {acls.some((a) => a.permission === "DENY") && <Notice tone="warn">Removing a DENY can grant access.</Notice>}
        </>
      )}
    />
  </Action>
);

export function CheckAccess() {
  const { access, fields, args } = useAccess(useParam, "127.0.0.1");
  const url = access.principal && access.resource && withQuery("/acls/check", access);
  const verdicts = useApi<Schemas["AdminVerdict"][]>(url || undefined);
  return (
    <Card title="May this user…">
      <div class="toolbar">{fields}</div>
      <div class="stack" aria-live="polite">
        {url ? (
          <Loaded of={verdicts}>
            {(all) =>
              all.map((v) => (
                <Notice key={v.operation} tone={v.allowed ? "ok" : "warn"}>
                  <strong>
                    {v.allowed ? "Allowed" : "Denied"}: {v.operation} on {v.resource}
                  </strong>
                  <p>{v.why}</p>
                </Notice>
              ))
            }
          </Loaded>
        ) : (
          <p class="muted">Enter a user and a resource to see which ACL decides.</p>
        )}
      </div>
      <CliHint args={["acl", "check", ...args]} />
    </Card>
  );
}
