import { Action, api, bytes, Missing, PlanDialog, plural, type Schemas, Table, toast } from "../kit";

type Plan = Schemas["RebalancePlan"];

/** `start` runs the moves in the background, so that the map can show them. */
export function Rebalance({ start }: { start: (task: () => Promise<unknown>) => void }) {
  const run = async (_: boolean, plan?: Plan) => {
    if (!plan) return api<Plan>("POST", "/cluster/rebalance?dry_run=true");
    start(async () => {
      const { moves } = await api<Plan>("POST", "/cluster/rebalance", plan);
      toast(`Moved ${plural(moves.length, "partition")}`);
    });
    return plan;
  };
  return (
    <Action label="Rebalance">
      <PlanDialog<Plan>
        wide
        title="Rebalance the cluster"
        submit="Start moves"
        cli={["cluster", "rebalance"]}
        run={run}
        blocked={({ moves }) => moves.length === 0 && "There is nothing to move."}
        plan={movesPlan}
      />
    </Action>
  );
}

export const movesPlan = ({ moves, missing }: Plan) => (
  <>
    <Missing items={missing} />
    {moves.length > 0 && (
      <p>
        {plural(moves.length, "partition")} will move while clients keep running. The first node in a list is the
        preferred leader.
      </p>
    )}
    <Table
      label="Moves"
      rows={moves}
      empty=""
      columns={[
        { title: "Partition", cell: (m) => `${m.topic}:${m.partition}` },
        { title: "From nodes", cell: (m) => m.replicas?.join(", ") },
        { title: "To nodes", cell: (m) => m.target?.join(", ") },
        { title: "To copy", numeric: true, cell: (m) => bytes(m.bytes) },
        { title: "Reason", cell: (m) => m.reason },
      ]}
    />
  </>
);
