// The controls of `troupe demo`. Its routes exist nowhere else, so the OpenAPI document does not have their types.
import { useState } from "preact/hooks";
import {
  api,
  Badge,
  count,
  duration,
  ErrorState,
  Loaded,
  PlanDialog,
  plural,
  refresh,
  Stats,
  useAction,
  useApi,
  useSession,
} from "../kit";
import "./demo.css";

type Node = { id: number; pid: number; state: keyof typeof tones; leaders: number };
type Verifier = { acknowledged: number; read_back: number; lost: number; slowest_ms: number };
type Application = {
  pid: number;
  state: keyof typeof tones;
  failure?: string;
  restarts: number;
  sent: number;
  counted: number;
  lost: number;
  repeated: number;
};
type Demo = { nodes: Node[]; kills: number; downtime_ms: number; verifier: Verifier; application: Application };

const tones = { running: "ok", starting: "warn", down: "bad" } as const;
const faults = (n: number) => <span class={n ? "bad" : "ok"}>{count(n)}</span>;

/** Renders nothing outside the demo. */
export function DemoPanel() {
  const enabled = useSession().demo;
  const status = useApi<Demo>(enabled ? "/demo" : undefined, 500);
  if (!enabled) return null;
  return (
    <Loaded of={status}>
      {(demo) => (
        <section class="card demo" aria-label="Demo">
          <div>
            <h2>Kill a node and watch the cluster recover</h2>
            <p class="muted">
              <span aria-live="polite">{narration(demo)}</span>{" "}
              {location.pathname !== "/map" && <a href="/map">Open the map</a>}
            </p>
            <Stats
              items={{
                Acknowledged: count(demo.verifier.acknowledged),
                "Read back": count(demo.verifier.read_back),
                Lost: faults(demo.verifier.lost),
                "Slowest write": duration(demo.verifier.slowest_ms),
                Kills: count(demo.kills),
              }}
            />
          </div>
          <ul>
            {demo.nodes.map((node) => (
              <NodeControl key={node.id} node={node} demo={demo} />
            ))}
          </ul>
          <ApplicationControl app={demo.application} />
        </section>
      )}
    </Loaded>
  );
}

function narration({ nodes }: Demo): string {
  const node = nodes.find(({ state }) => state !== "running");
  if (!node) return "A verifier writes numbered records with acks=all and reads each one back.";
  if (node.state === "starting") return `Node ${node.id} has restarted and is catching up.`;
  if (node.leaders > 0) return `Node ${node.id} is down. Its partitions are waiting for new leaders.`;
  return `Node ${node.id} is down. The other nodes now lead its partitions.`;
}

function NodeControl({ node, demo }: { node: Node; demo: Demo }) {
  const [planning, setPlanning] = useState(false);
  const { error, run } = useAction();
  const down = node.state === "down";
  const restart = () => run(() => api("POST", `/demo/nodes/${node.id}/restart`).then(refresh));
  return (
    <li>
      <strong>Node {node.id}</strong>
      <span>
        <Badge tone={tones[node.state]}>{node.state}</Badge>
      </span>
      <span class="muted">{plural(node.leaders, "leader")}</span>
      <button
        type="button"
        class={down ? "small" : "small danger"}
        disabled={!down && demo.nodes.some(({ state }) => state !== "running")}
        onClick={down ? restart : () => setPlanning(true)}
      >
        {down ? "Restart" : "Kill"} node {node.id}
      </button>
      <ErrorState error={error} />
      {planning && (
        <PlanDialog<Node>
          title={`Kill node ${node.id}`}
          submit="Send SIGKILL"
          onClose={() => setPlanning(false)}
          run={(dryRun) => api("POST", `/demo/nodes/${node.id}/kill?dry_run=${dryRun}`)}
          plan={({ pid, leaders }) => (
            <p>
              The process ends at once, as with <code>kill -9 {pid}</code>. Leadership of {plural(leaders, "partition")}{" "}
              moves to the other nodes. The demo restarts it after {duration(demo.downtime_ms)}.
            </p>
          )}
        />
      )}
    </li>
  );
}

const applicationNarration = {
  running: "One durable actor per truck counts its trips, in a process that you can kill too.",
  down: "The actors' process is down. Their trips wait in the topic.",
  starting: "A new process waits for its partitions, then restores the actors' state.",
};

function ApplicationControl({ app }: { app: Application }) {
  const [planning, setPlanning] = useState(false);
  const down = app.state === "down";
  return (
    <>
      <div>
        <p class="muted" aria-live="polite">
          {applicationNarration[app.state]}
        </p>
        <Stats
          items={{
            "Trips sent": count(app.sent),
            Counted: count(app.counted),
            "Lost updates": faults(app.lost),
            Repeated: faults(app.repeated),
            Restarts: count(app.restarts),
          }}
        />
        {app.failure && <p class="notice bad">{app.failure}</p>}
      </div>
      <ul>
        <li>
          <strong>Actors</strong>
          <span>
            <Badge tone={tones[app.state]}>{app.state}</Badge>
          </span>
          <span class="muted">{!down && app.pid > 0 && `PID ${app.pid}`}</span>
          <button type="button" class="small danger" disabled={down} onClick={() => setPlanning(true)}>
            Kill actors
          </button>
          {planning && (
            <PlanDialog<Application>
              title="Kill the actor application"
              submit="Send SIGKILL"
              onClose={() => setPlanning(false)}
              run={(dryRun) => api("POST", `/demo/application/kill?dry_run=${dryRun}`)}
              plan={({ pid }) => (
                <p>
                  The process ends at once, as with <code>kill -9 {pid}</code>. The demo restarts it, and the actors
                  resume from their committed state within about 15 s.
                </p>
              )}
            />
          )}
        </li>
      </ul>
    </>
  );
}
