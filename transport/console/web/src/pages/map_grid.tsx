import { count, path, type Schemas } from "../kit";
import type { Change, Snapshot } from "./map_changes";
import { NodeSummary, outage } from "./overview_node";

type Topic = Schemas["AdminTopicMap"];
type Actor = Schemas["AdminActor"];

const roles = {
  leader: "Leader",
  follower: "In-sync follower",
  behind: "Out of the ISR",
  adding: "Moving here",
  offline: "No leader",
};
/** The leader of a partition of these topics runs a coordinator. */
const coordinators = new Map([
  ["__consumer_offsets", "Group coordinators"],
  ["__transaction_state", "Transaction coordinators"],
]);

const cellId = (topic: string, node: number) => `replicas/${topic}/${node}`;
const chipId = (topic: string, node: number, partition: number) => `${cellId(topic, node)}/${partition}`;

/** Lets the replicas of a change travel from the old node to the new one. */
export function animate({ flight, partitions }: Change) {
  if (!flight || matchMedia("(prefers-reduced-motion: reduce)").matches) return;
  for (const [topic, partition] of partitions) {
    const [origin, chip] = flight.map((node) => document.getElementById(chipId(topic, node, partition)));
    const from = (origin ?? document.getElementById(cellId(topic, flight[0])))?.getBoundingClientRect();
    if (!from || !chip) continue;
    const to = chip.getBoundingClientRect();
    const translate = [`${from.x - to.x}px ${from.y - to.y}px`, "0 0"];
    chip.animate({ translate, scale: [1, 1.5, 1], zIndex: [1, 1] }, { duration: 1200, easing: "ease-in-out" });
  }
}

export const Legend = () => (
  <div class="row muted map-legend">
    {Object.entries({ ...roles, "follower busy": "Handling messages" }).map(([role, label]) => (
      <small key={role} class="row">
        <span class={`replica small ${role}`} />
        {label}
      </small>
    ))}
  </div>
);

/** A column for each node and a row for each topic. */
export function Grid({ snapshot: { cluster, topics }, actors }: { snapshot: Snapshot; actors: Actor[] }) {
  const replicas = actors.filter((actor) => actor.kind === "partition");
  const activity = new Map(replicas.map((a) => [chipId(a.name ?? "", a.node, a.partition), a]));
  const state = (id: number) => (outage(cluster, id) ? "down" : undefined);
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll through many nodes
    <section class="map" aria-label="Replicas by node" tabIndex={0}>
      <table style={{ "--nodes": cluster.nodes.length }}>
        <thead>
          <tr>
            <th scope="col">Topic</th>
            {cluster.nodes.map((node) => (
              <th key={node.id} scope="col" class={state(node.id)}>
                <NodeSummary node={node} cluster={cluster} />
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {topics.items.map((topic) => (
            <tr key={topic.name}>
              <th scope="row">
                <a href={path`/topics/${topic.name}`} title={topic.name}>
                  {coordinators.get(topic.name) ?? topic.name}
                </a>
              </th>
              {cluster.nodes.map(({ id }) => (
                <td key={id} id={cellId(topic.name, id)} class={state(id)}>
                  {topic.partitions ? (
                    <Replicas topic={topic} node={id} activity={activity} />
                  ) : (
                    <Counts of={topic.counts[id]} />
                  )}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </section>
  );
}

function roleOf(p: Schemas["AdminPartitionMap"], node: number): keyof typeof roles {
  if (p.leader < 0) return "offline";
  if (p.leader === node) return "leader";
  if (p.adding?.includes(node)) return "adding";
  return p.isr?.includes(node) ? "follower" : "behind";
}

function Replicas({ topic, node, activity }: { topic: Topic; node: number; activity: Map<string, Actor> }) {
  const small = (topic.partitions?.length ?? 0) > 16;
  return (
    <div class="replicas">
      {topic.partitions
        ?.filter((p) => p.replicas.includes(node))
        .map((p) => {
          const [id, role] = [chipId(topic.name, node, p.partition), roleOf(p, node)];
          const actor = activity.get(id);
          const load = actor ? `, ${count(actor.messages_per_second)} messages/s, mailbox ${actor.mailbox}` : "";
          const classes = ["replica", role, small && "small", actor?.messages_per_second && "busy"];
          return (
            <span
              key={id}
              id={id}
              role="img"
              class={classes.filter(Boolean).join(" ")}
              title={`${topic.name}:${p.partition}: ${roles[role]}${load}`}
            >
              {!small && p.partition}
            </span>
          );
        })}
    </div>
  );
}

function Counts({ of }: { of?: Schemas["AdminReplicaCounts"] }) {
  const parts = [
    ["leader", of?.leaders],
    ["follower", of?.followers],
    ["behind", of?.out_of_sync],
  ] as const;
  return (
    <div class="replicas">
      {parts.map(
        ([role, n]) =>
          !!n && (
            <span
              key={role}
              role="img"
              class={`replica ${role}`}
              style={{ flexGrow: n }}
              title={`${roles[role]}: ${count(n)}`}
            >
              ×{count(n)}
            </span>
          ),
      )}
    </div>
  );
}
