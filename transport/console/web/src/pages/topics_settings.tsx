import { useState } from "preact/hooks";
import {
  Action,
  Badge,
  bytes,
  duration,
  Field,
  Loaded,
  Notice,
  PlanDialog,
  path,
  type Schemas,
  Search,
  settingValue,
  Table,
  useApi,
  useParam,
} from "../kit";
import { alterTopic } from "./topics_change";

type Setting = Schemas["AdminTopicSetting"];

const overridden = (s: Setting) => s.source === "topic";

function Value({ name, value }: { name: string; value: string | null }) {
  const format = name.endsWith(".ms") ? duration : name.endsWith(".bytes") ? bytes : undefined;
  const readable = Number(value) >= 1000 && Number.isSafeInteger(Number(value)) && format?.(value);
  if (!value) return <span class="muted">{value === null ? "none" : "empty"}</span>;
  return (
    <>
      <code>{value}</code> {readable && <Badge>{readable}</Badge>}
    </>
  );
}

function Change({ name, setting, unset }: { name: string; setting: Setting; unset?: boolean }) {
  const { key } = setting;
  const [text, setText] = useState(setting.value ?? "");
  const value = settingValue(key, text);
  return (
    <PlanDialog
      title={`${unset ? "Unset" : "Edit"} ${key}`}
      submit="Apply"
      done={`Changed ${key}`}
      cli={["topic", "alter", name, ...(unset ? ["--unset", key] : ["--set", `${key}=${value}`])]}
      run={(dryRun) => alterTopic(name, { configs: { [key]: unset ? null : value } }, dryRun)}
      plan={() => (
        <>
          <p>
            <Value name={key} value={setting.value} /> →{" "}
            {unset ? "the broker's default" : <Value name={key} value={value} />}
          </p>
          {/retention|cleanup/.test(key) && (
            <Notice tone="warn">Records that the new value does not retain are deleted permanently.</Notice>
          )}
        </>
      )}
    >
      {!unset && <Field label="Value" hint={setting.doc} value={text} onChange={setText} />}
    </PlanDialog>
  );
}

export function Settings({ name, editable }: { name: string; editable: boolean }) {
  const [search, setSearch] = useParam("q");
  const settings = useApi<Setting[]>(path`/topics/${name}/settings`);
  const matches = (s: Setting) => `${s.key} ${s.doc}`.toLowerCase().includes(search.toLowerCase());
  const actions = (s: Setting) =>
    editable && (
      <>
        {overridden(s) && (
          <Action label="Unset" name={`Unset ${s.key}`} class="small">
            <Change name={name} setting={s} unset />
          </Action>
        )}
        <Action label="Edit" name={`Edit ${s.key}`} class="small">
          <Change name={name} setting={s} />
        </Action>
      </>
    );
  return (
    <>
      <Search label="Search settings" value={search} onChange={setSearch} />
      <Loaded of={settings}>
        {(all) => (
          <Table
            label="Settings"
            rowKey={(s) => s.key}
            rows={all.filter(matches).sort((a, b) => Number(overridden(b)) - Number(overridden(a)))}
            columns={[
              {
                title: "Setting",
                cell: (s) => (
                  <>
                    <b>{s.key}</b>
                    <p class="muted">
                      <small>{s.doc}</small>
                    </p>
                  </>
                ),
              },
              { title: "Value", cell: (s) => <Value name={s.key} value={s.value} /> },
              { title: "Source", cell: (s) => <Badge tone={overridden(s) ? "info" : "neutral"}>{s.source}</Badge> },
              { title: "", cell: actions },
            ]}
          />
        )}
      </Loaded>
    </>
  );
}
