import { Badge, count, duration, path, plural, type Schemas, segment } from "../kit";

export type Group = Schemas["GroupDetail"];

export const groupPath = (name: string) => path`/groups/${segment(name)}`;

export const age = (seconds: number | null) => duration(seconds ? seconds * 1000 : null);

export const partitionNames = (topics?: Schemas["AdminTopicPartitions"][] | null) =>
  topics?.map((t) => `${t.topic}: ${t.partitions?.join(", ")}`).join("; ") || "–";

export const GroupState = ({ state }: { state: string }) => (
  <Badge tone={state === "Stable" ? "ok" : state === "Empty" ? "neutral" : "warn"}>{state}</Badge>
);

export const beyondEnd = (p: { committed: number | null; high_watermark: number }) =>
  p.committed !== null && p.high_watermark >= 0 && p.committed > p.high_watermark;

/** A lag, which is a lower bound if that of some partitions is `unknown`, and misleading `beyond` the log end. */
export function Lag({ lag, unknown, beyond }: { lag: number | null; unknown?: number; beyond?: boolean }) {
  if (beyond)
    return (
      <span class="bad" title="A committed offset is beyond the log end. Reset it, or new records may be skipped.">
        {lag ? `${count(lag)}, beyond the end` : "Beyond the end"}
      </span>
    );
  if (lag !== null && unknown) return <span title={`Unknown for ${plural(unknown, "partition")}`}>≥ {count(lag)}</span>;
  return lag === 0 ? <span class="ok">Caught up</span> : count(lag);
}

export function TopicLinks({ topics, max = Infinity }: { topics: string[] | null; max?: number }) {
  if (!topics?.length) return "–";
  return (
    <span class="row">
      {topics.slice(0, max).map((topic) => (
        <a key={topic} href={path`/topics/${topic}`}>
          {topic}
        </a>
      ))}
      {topics.length > max && <span class="muted">+{topics.length - max}</span>}
    </span>
  );
}
