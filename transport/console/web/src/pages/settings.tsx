// The settings of a topic or a broker.
import { useState } from "preact/hooks";
import {
  Action,
  api,
  Badge,
  bytes,
  type Command,
  duration,
  Field,
  Loaded,
  Notice,
  PlanDialog,
  type Schemas,
  Search,
  settingValue,
  Table,
  useApi,
  useParam,
  withQuery,
} from "../kit";

type Setting = Schemas["AdminTopicSetting"];

export type Owner = {
  /** The routes that list the settings and that change them. */
  list: string;
  change: string;
  /** The command that changes them, without its flags. */
  cli: Command;
  /** The source of a value that is set on the owner itself. */
  source: string;
  editable: boolean;
};

/** The HTML in the documentation of Apache Kafka. */
const markup = /<\/?(a|b|br|code|em|i|li|ol|p|pre|strong|ul)( [^>]*)?\/?>/g;

/** In this order; a broker has them with the prefix "log.". */
const important = [
  "cleanup.policy",
  "retention.ms",
  "retention.bytes",
  "min.insync.replicas",
  "default.replication.factor",
  "num.partitions",
  "auto.create.topics.enable",
  "max.message.bytes",
  "message.max.bytes",
  "compression.type",
  "remote.storage.enable",
  "segment.bytes",
  "unclean.leader.election.enable",
];

/** First what is set on the owner, then the important settings, then others with a value from elsewhere. */
function rank(s: Setting, owner: Owner) {
  const position = important.indexOf(s.key.replace(/^log\./, ""));
  const base = position >= 0 ? position : important.length + Number(s.source === "default");
  return base + (s.no_effect ? 100 : s.source === owner.source ? -100 : 0);
}

function Value({ name, value }: { name: string; value: string | null }) {
  const format = name.endsWith(".ms") ? duration : name.endsWith(".bytes") ? bytes : undefined;
  const readable = Number(value) >= 1000 && Number.isSafeInteger(Number(value)) && format?.(value);
  if (!value) return <span class="muted">{value === null ? "none" : "empty"}</span>;
  return (
    <>
      <code class="value">{value}</code> {readable && <Badge>{readable}</Badge>}
    </>
  );
}

function Change({ owner, setting, unset }: { owner: Owner; setting: Setting; unset?: boolean }) {
  const { key } = setting;
  const [text, setText] = useState(setting.value ?? "");
  const value = settingValue(key, text);
  const configs = { [key]: unset ? null : value };
  return (
    <PlanDialog
      title={`${unset ? "Unset" : "Edit"} ${key}`}
      submit="Apply"
      done={`Changed ${key}`}
      cli={[...owner.cli, ...(unset ? ["--unset", key] : ["--set", `${key}=${value}`])]}
      run={(dry_run) => api<Schemas["AdminChange"][]>("PATCH", withQuery(owner.change, { dry_run }), { configs })}
      plan={([change]) => (
        <>
          <p>
            <Value name={key} value={setting.value} /> →{" "}
            {unset ? "the broker's default" : <Value name={key} value={value} />}
          </p>
          {change?.risk && <Notice tone="warn">{change.risk}.</Notice>}
        </>
      )}
    >
      {!unset && <Field label="Value" hint={setting.doc} value={text} onChange={setText} />}
    </PlanDialog>
  );
}

export function Settings(owner: Owner) {
  const [search, setSearch] = useParam("q");
  const settings = useApi<Setting[]>(owner.list);
  const matches = (s: Setting) =>
    [s.key, s.value, s.source, s.doc].join(" ").toLowerCase().includes(search.toLowerCase());
  const actions = (s: Setting) =>
    owner.editable &&
    !s.read_only &&
    !s.sensitive && (
      <>
        {s.source === owner.source && (
          <Action label="Unset" name={`Unset ${s.key}`} class="small">
            <Change owner={owner} setting={s} unset />
          </Action>
        )}
        <Action label="Edit" name={`Edit ${s.key}`} class="small">
          <Change owner={owner} setting={s} />
        </Action>
      </>
    );
  return (
    <>
      <Search label="Search settings" value={search} onChange={setSearch} />
      <Loaded of={settings}>
        {(all) => (
          <Table
            key={search}
            label="Settings"
            rowKey={(s) => s.key}
            rows={all.filter(matches).sort((a, b) => rank(a, owner) - rank(b, owner))}
            columns={[
              {
                title: "Setting",
                cell: (s) => (
                  <>
                    <b>{s.key}</b> {s.no_effect && <Badge>no effect</Badge>}
                    {s.owner && <Badge>managed by {s.owner}</Badge>}
                    <p class="muted">
                      <small>{s.doc?.replace(markup, " ")}</small>
                    </p>
                  </>
                ),
              },
              {
                title: "Value",
                cell: (s) => (s.sensitive ? <span class="muted">hidden</span> : <Value name={s.key} value={s.value} />),
              },
              {
                title: "Source",
                cell: (s) => <Badge tone={s.source === owner.source ? "info" : "neutral"}>{s.source}</Badge>,
              },
              { title: "", cell: actions },
            ]}
          />
        )}
      </Loaded>
    </>
  );
}
