import { useEffect, useState } from "preact/hooks";
import {
  Action,
  Badge,
  bytes,
  Checkbox,
  CliHint,
  type Column,
  count,
  Empty,
  ErrorState,
  Loaded,
  Missing,
  Needs,
  Notice,
  Page,
  path,
  plural,
  type Route,
  type Schemas,
  Search,
  Stats,
  Table,
  Tabs,
  useAction,
  useApi,
  useCan,
  useList,
  useParam,
  withQuery,
} from "../kit";
import { groupPath } from "./groups_parts";
import { RecordsTab } from "./records";
import { Settings } from "./settings";
import { AddPartitions, CreateTopic, DeleteTopic, type Topic, TrimTopic } from "./topics_change";
import { IcebergTable } from "./topics_iceberg";
import { Reassign } from "./topics_reassign";

export const routes: Route[] = [
  ["/topics", () => <TopicList />],
  ["/topics/:name", (name) => <TopicPage name={name} />],
];

function Health({ leaderless, under_replicated }: Pick<Topic, "leaderless" | "under_replicated">) {
  if (leaderless) return <Badge tone="bad">{leaderless} offline</Badge>;
  return under_replicated ? (
    <Badge tone="warn">{under_replicated} under-replicated</Badge>
  ) : (
    <Badge tone="ok">Healthy</Badge>
  );
}

/** Returns the value once it has stopped changing, so that typing starts no expensive request. */
function useSettled<T>(value: T) {
  const [settled, setSettled] = useState(value);
  useEffect(() => {
    const timer = setTimeout(() => setSettled(value), 200);
    return () => clearTimeout(timer);
  }, [value]);
  return settled;
}

function TopicList() {
  const list = useList("name");
  const can = useCan("topic");
  const [internal, setInternal] = useParam("internal");
  const url = withQuery("/topics", { ...list.query, internal, short: internal || list.search ? "" : "true" });
  const topics = useApi<Schemas["PageTopicRow"]>(url, 10_000);
  const lacksUsage = topics.data?.items.some((t) => t.groups === undefined);
  const usage = useApi<Schemas["PageTopicRow"]>(useSettled(lacksUsage ? `${url}&usage=true` : undefined), 10_000);
  return (
    <Page
      title="Topics"
      subtitle={topics.data && plural(topics.data.total, "topic")}
      cli={["topic", "list"]}
      actions={
        <Action label="Create topic" class="primary" allowed={can("create")}>
          <CreateTopic />
        </Action>
      }
    >
      <div class="toolbar">
        <Search label="Search topics" value={list.search} onChange={list.setSearch} />
        <Checkbox label="Show internal topics" value={!!internal} onChange={(on) => setInternal(on ? "true" : "")} />
      </div>
      {!topics.error && <ErrorState error={usage.error} />}
      <Missing items={topics.data?.missing ?? usage.data?.missing} />
      <Loaded of={topics}>
        {({ items, total }) => (
          <Table
            label="Topics"
            list={list}
            total={total}
            rows={items.map((t) => ({ ...usage.data?.items.find((u) => u.topic === t.topic), ...t }))}
            empty={
              <Empty title="No topics yet">
                A topic is a log that producers write and consumers read. Those that you may describe appear here.
              </Empty>
            }
            columns={[
              { title: "Name", sort: "name", cell: (t) => <a href={path`/topics/${t.topic}`}>{t.topic}</a> },
              { title: "Health", sort: "health", cell: (t) => t.error ?? <Health {...t} /> },
              { title: "Partitions", sort: "partitions", numeric: true, cell: (t) => count(t.partitions) },
              { title: "Replicas", numeric: true, cell: (t) => t.replication },
              { title: "Size", sort: "bytes", numeric: true, cell: (t) => bytes(t.bytes) },
              { title: "Groups", sort: "groups", numeric: true, cell: (t) => count(t.groups) },
              { title: "Max lag", sort: "lag", numeric: true, cell: (t) => count(t.lag) },
            ]}
          />
        )}
      </Loaded>
    </Page>
  );
}

const isTiered = (topic: Topic) => topic.remote_bytes !== undefined;

function TopicPage({ name }: { name: string }) {
  const resource = useApi<Topic>(path`/topics/${name}`);
  const topic = resource.data;
  const can = useCan("topic", name);
  const canOnCluster = useCan("cluster");
  const moves = useAction();
  const policy = topic?.configs?.find((s) => s.key === "cleanup.policy")?.value ?? "delete";
  const actions = topic && !topic.internal && (
    <>
      <Action label="Add partitions" allowed={can("alter")}>
        <AddPartitions topic={topic} />
      </Action>
      <Action label="Reassign" allowed={canOnCluster("alter") && !moves.busy}>
        <Reassign topic={topic} start={moves.run} />
      </Action>
      {policy.includes("delete") && (
        <Action label="Trim" allowed={can("delete")}>
          <TrimTopic name={name} />
        </Action>
      )}
      <Action label="Delete" class="danger" allowed={can("delete_topic")}>
        <DeleteTopic topic={topic} />
      </Action>
    </>
  );
  return (
    <Page title={name} parent={["Topics", "/topics"]} actions={actions}>
      <ErrorState error={moves.error} />
      {moves.busy && (
        <Notice>Moving replicas. If you close this tab, the current moves finish and no more start.</Notice>
      )}
      <Loaded of={resource}>
        {(t) => (
          <>
            <Missing items={t.missing} />
            <Stats
              items={{
                Status: (
                  <>
                    <Health {...t} /> {policy.includes("compact") && <Badge>Compacted</Badge>}{" "}
                    {isTiered(t) && <Badge>Tiered</Badge>}{" "}
                    {t.iceberg?.problem && <Badge tone="bad">Table {t.iceberg.state}</Badge>}
                  </>
                ),
                Partitions: count(t.partitions),
                Replicas: t.replication,
                "Offset range": count(t.offsets),
                ...(isTiered(t)
                  ? { "Local size": bytes(t.bytes), "Remote size": bytes(t.remote_bytes) }
                  : { Size: bytes(t.bytes) }),
              }}
            />
            <Tabs
              tabs={{
                Records: <RecordsTab topic={name} />,
                Partitions: <Partitions topic={t} />,
                Consumers: <Consumers name={name} />,
                ...(t.iceberg && { Iceberg: <IcebergTable table={t.iceberg} /> }),
                Settings: (
                  <Needs can={can} operation="describe_configs" on="this topic">
                    <Settings
                      list={path`/topics/${name}/settings`}
                      change={path`/topics/${name}`}
                      cli={["topic", "alter", name]}
                      source="topic"
                      editable={can("alter_configs")}
                    />
                  </Needs>
                ),
              }}
            />
          </>
        )}
      </Loaded>
    </Page>
  );
}

function Replicas({ replicas, isr }: Schemas["AdminPartition"]) {
  return (
    <div class="row">
      {replicas?.map((id) =>
        isr?.includes(id) ? (
          <Badge key={id}>{id}</Badge>
        ) : (
          <Badge key={id} tone="warn">
            {id} out of sync
          </Badge>
        ),
      )}
    </div>
  );
}

function Partitions({ topic }: { topic: Topic }) {
  const offset = (n = -1) => count(n < 0 ? null : n);
  const sizes: Column<Schemas["AdminPartition"]>[] = isTiered(topic)
    ? [
        { title: "Local start", numeric: true, cell: (p) => offset(p.local_log_start_offset) },
        { title: "Last tiered", numeric: true, cell: (p) => offset(p.last_tiered_offset) },
        { title: "Local size", numeric: true, cell: (p) => bytes(p.bytes) },
        { title: "Remote size", numeric: true, cell: (p) => bytes(p.remote_bytes) },
      ]
    : [{ title: "Size", numeric: true, cell: (p) => bytes(p.bytes) }];
  return (
    <>
      <Table
        label="Partitions"
        rows={topic.partition_list}
        columns={[
          { title: "Partition", cell: (p) => <a href={`?partition=${p.partition}`}>{p.partition}</a> },
          { title: "Leader", cell: (p) => (p.leader < 0 ? <Badge tone="bad">Offline</Badge> : `Node ${p.leader}`) },
          { title: "Replicas", cell: (p) => <Replicas {...p} /> },
          { title: "Log start", numeric: true, cell: (p) => offset(p.log_start_offset) },
          { title: "Last stable", numeric: true, cell: (p) => offset(p.last_stable_offset) },
          { title: "High watermark", numeric: true, cell: (p) => offset(p.high_watermark) },
          ...sizes,
        ]}
      />
      <p class="muted">
        The offset range is not a record count: compaction leaves gaps, and transaction markers take offsets.
        {isTiered(topic) && " Uploaded records that are still on the leader's disk count in both sizes."}
      </p>
      <CliHint args={["topic", "describe", topic.topic]} />
    </>
  );
}

function Consumers({ name }: { name: string }) {
  const list = useList("name");
  const groups = useApi<Schemas["PageGroupSummary"]>(withQuery("/groups", { ...list.query, topic: name }));
  return (
    <Loaded of={groups}>
      {({ items, total, missing }) => (
        <>
          <Missing items={missing} />
          <Table
            label="Consumers"
            rows={items}
            list={list}
            total={total}
            empty={
              <Empty title="No group reads this topic">
                <CliHint args={["consume", name, "--group", "my-group"]} />
              </Empty>
            }
            columns={[
              { title: "Group", sort: "name", cell: (g) => <a href={groupPath(g.group)}>{g.group}</a> },
              { title: "Type", cell: (g) => g.type },
              { title: "State", cell: (g) => <Badge tone={g.state === "Stable" ? "ok" : "neutral"}>{g.state}</Badge> },
              { title: "Members", numeric: true, cell: (g) => count(g.members) },
              { title: "Lag in this topic", numeric: true, cell: (g) => count(g.topics[name]) },
            ]}
          />
        </>
      )}
    </Loaded>
  );
}
