import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import {
  Action,
  api,
  Empty,
  Field,
  FormDialog,
  Listing,
  Needs,
  Notice,
  type Operation,
  Page,
  PlanDialog,
  path,
  type Route,
  type Schemas,
  Select,
  segment,
  Tabs,
  useCan,
  useSession,
  withQuery,
} from "../kit";
import { Acls, CheckAccess } from "./security_acls";
import { Quotas } from "./security_quotas";

export const routes: Route[] = [["/security", () => <Security />]];

function Security() {
  const can = useCan("cluster");
  const needs = (operation: Operation, view: ComponentChildren) => (
    <Needs can={can} operation={operation} on="the cluster">
      {view}
    </Needs>
  );
  return (
    <Page title="Security">
      <Tabs
        tabs={{
          Users: needs("describe", <Users editable={can("alter")} />),
          ACLs: needs("describe", <Acls editable={can("alter")} />),
          "Check access": needs("describe", <CheckAccess />),
          Quotas: needs("describe_configs", <Quotas editable={can("alter_configs")} />),
        }}
      />
    </Page>
  );
}

const Users = ({ editable }: { editable: boolean }) => (
  <Listing<Schemas["AdminUser"]>
    label="Users"
    url="/users"
    cli={["user", "list"]}
    rowKey={(u) => u.mechanism + u.user}
    tools={
      <Action label="Create user" class="primary" allowed={editable}>
        <UserForm />
      </Action>
    }
    empty={() => (
      <Empty title="No users">SCRAM users appear here. Users of certificates and tokens need no entry.</Empty>
    )}
    columns={[
      { title: "User", sort: "name", cell: (u) => u.user },
      { title: "Mechanism", cell: (u) => u.mechanism },
      { title: "Permissions", cell: (u) => <a href={withQuery("?tab=acls", { q: `User:${u.user} ` })}>Show ACLs</a> },
      {
        title: "",
        cell: ({ user }) =>
          editable && (
            <>
              <Action label="Change password" class="small quiet">
                <UserForm user={user} />
              </Action>
              <Action label="Delete" class="small quiet">
                <DeleteUser user={user} />
              </Action>
            </>
          ),
      },
    ]}
  />
);

function UserForm({ user }: { user?: string }) {
  const [name, setName] = useState(user ?? "");
  const [password, setPassword] = useState("");
  const [mechanism, setMechanism] = useState("SCRAM-SHA-256");
  return (
    <FormDialog
      title={user ? `Change the password of ${user}` : "Create user"}
      submit="Save"
      done={`Saved ${name}`}
      cli={["user", "create", name || "USER", user ? "--replace" : `--mechanism=${mechanism}`]}
      onSubmit={() => api("POST", "/users", { name, password, replace: !!user, mechanisms: user ? [] : [mechanism] })}
    >
      {user ? (
        <p>Clients can no longer authenticate with the old password.</p>
      ) : (
        <Field label="Name" required value={name} onChange={setName} />
      )}
      <Field
        label="Password"
        type="password"
        autocomplete="new-password"
        required
        value={password}
        onChange={setPassword}
      />
      {!user && (
        <Select
          label="Mechanism"
          options={["SCRAM-SHA-256", "SCRAM-SHA-512"]}
          value={mechanism}
          onChange={setMechanism}
        />
      )}
    </FormDialog>
  );
}

function DeleteUser({ user }: { user: string }) {
  const self = useSession().user === user;
  return (
    <PlanDialog<Schemas["UserDeletion"]>
      title={`Delete ${user}`}
      submit="Delete"
      done={`Deleted ${user}`}
      cli={["user", "delete", user]}
      confirm={self ? user : undefined}
      run={(dry_run) => api("DELETE", withQuery(path`/users/${segment(user)}`, { dry_run }))}
      plan={(plan) => (
        <>
          <p>
            Deletes the credentials for {plan.mechanisms?.join(" and ")}, the user's delegation tokens and {plan.acls}{" "}
            of its ACLs, and closes its connections. DENY rules and quotas stay.
          </p>
          {self && <Notice tone="warn">This is your own user. You will not be able to sign in again.</Notice>}
        </>
      )}
    />
  );
}
