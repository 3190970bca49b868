import { useState } from "preact/hooks";
import { api, Field, PlanDialog, parseCount, path, plural, type Schemas, toast, wholeNumber, withQuery } from "../kit";
import { movesPlan } from "./map_rebalance";
import type { Topic } from "./topics_change";

type Plan = Schemas["RebalancePlan"];

/** `start` runs the moves in the background. */
export function Reassign({ topic, start }: { topic: Topic; start: (task: () => Promise<unknown>) => void }) {
  const [replication, setReplication] = useState(String(topic.replication));
  const [nodes, setNodes] = useState("");
  const ids = nodes.match(/[^\s,]+/g) ?? [];
  const url = path`/topics/${topic.topic}/reassign`;
  const run = async (dry_run: boolean, plan?: Plan) => {
    const body = { replication: wholeNumber(replication), nodes: ids.map(wholeNumber), moves: plan?.moves };
    const send = () => api<Plan>("POST", withQuery(url, { dry_run }), body);
    if (!plan) return send();
    start(async () => toast(`Moved ${plural((await send()).moves.length, "partition")}`));
    return plan;
  };
  const flags = [`--replication=${parseCount(replication) ?? "N"}`, ids.length > 0 && `--nodes=${ids.join()}`];
  return (
    <PlanDialog<Plan>
      wide
      title={`Reassign ${topic.topic}`}
      submit="Start moves"
      cli={["topic", "reassign", topic.topic, ...flags]}
      run={run}
      blocked={({ moves }) => moves.length === 0 && "There is nothing to move."}
      plan={movesPlan}
    >
      <Field label="Replication factor" required value={replication} onChange={setReplication} />
      <Field
        label="Only on these nodes"
        placeholder="Any"
        hint="Node IDs, such as 1, 2. Automatic balancing then leaves the replicas there."
        value={nodes}
        onChange={setNodes}
      />
    </PlanDialog>
  );
}
