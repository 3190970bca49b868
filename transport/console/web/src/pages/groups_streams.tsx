import { Badge, Card, CliHint, Empty, Loaded, Notice, type Schemas, Table, useApi } from "../kit";
import { TopologyGraph } from "./groups_graph";
import { type Group, groupPath, TopicLinks } from "./groups_parts";

export const Tasks = ({ group }: { group: Group }) => (
  <Table
    label="Tasks"
    rows={group.tasks}
    empty={<Empty title="No tasks">Tasks are assigned while the application runs.</Empty>}
    columns={[
      { title: "Task", cell: (t) => `${t.subtopology}_${t.partition}` },
      { title: "Role", cell: (t) => <Badge tone={t.role === "active" ? "ok" : "neutral"}>{t.role}</Badge> },
      { title: "Process", cell: (t) => <span class="mono">{t.process}</span> },
      { title: "Member", cell: (t) => <span class="mono">{t.member}</span> },
      { title: "Endpoint", cell: (t) => t.endpoint ?? "–" },
    ]}
  />
);

export const Topology = ({ name }: { name: string }) => (
  <Loaded of={useApi<Schemas["AdminTopology"]>(`${groupPath(name)}/topology`, 0)}>
    {({ guessed, subtopologies, global_tables, ...rest }) => (
      <>
        {guessed && (
          <Notice>The group reports no topology. This one is inferred from subscriptions and topic names.</Notice>
        )}
        <TopologyGraph topology={{ guessed, subtopologies, global_tables, ...rest }} />
        <Table
          label="Subtopologies"
          rows={subtopologies}
          columns={[
            { title: "Subtopology", cell: (s) => s.id },
            { title: "Reads", cell: (s) => <TopicLinks topics={s.reads} /> },
            { title: "Writes", cell: (s) => <TopicLinks topics={s.writes} /> },
            { title: "Changelogs", cell: (s) => <TopicLinks topics={s.changelogs} /> },
          ]}
        />
        {subtopologies?.map((s) => s.steps && <Processors key={s.id} {...s} />)}
        {global_tables && (
          <Card title="Global tables">
            <TopicLinks topics={global_tables.map((t) => t.topic)} />
          </Card>
        )}
        <CliHint args={["streams", "topology", name]} />
      </>
    )}
  </Loaded>
);

const Processors = ({ id, steps }: Schemas["AdminSubtopology"]) => (
  <Card title={`Subtopology ${id}`}>
    <Table
      label={`Processors of subtopology ${id}`}
      rows={steps}
      columns={[
        { title: "Processor", cell: (p) => p.name },
        { title: "Reads", cell: (p) => <TopicLinks topics={p.reads ?? null} /> },
        { title: "Stores", cell: (p) => p.stores?.join(", ") ?? "–" },
        { title: "Sends to", cell: (p) => (p.writes ? <TopicLinks topics={[p.writes]} /> : p.next?.join(", ")) },
      ]}
    />
  </Card>
);
