import { useEffect, useState } from "preact/hooks";
import { Chart, count, ErrorState, type Schemas, useApi } from "../kit";
import { type Group, groupPath } from "./groups_parts";
import { marksOf } from "./overview_marks";

type Point = Schemas["AdminLagPoint"];

const samplesMax = 720; // an hour of the page's polls

/** The lag at each of the page's polls. */
function useSamples({ total }: Group) {
  const [samples, setSamples] = useState<Point[]>([]);
  useEffect(() => {
    const lag = total.partitions > total.unknown ? total.lag : null;
    setSamples((old) => [...old.slice(1 - samplesMax), { time: Date.now() / 1000, lag }]);
  }, [total]);
  return samples;
}

/** Apache Kafka keeps no history of lag, and troupe none of share groups. Their charts begin when the page opens. */
export function LagHistory({ group }: { group: Group }) {
  const share = group.type === "share";
  const [unsupported, setUnsupported] = useState(false);
  const local = share || unsupported;
  const { data, error } = useApi<Schemas["GroupHistory"]>(
    local ? undefined : `${groupPath(group.group)}/history`,
    2000,
  );
  useEffect(() => {
    if (error?.status === 409) setUnsupported(true);
  }, [error]);
  const samples = useSamples(group);
  const points = data?.points.length ? data.points : samples;
  return (
    <>
      {error?.status !== 409 && <ErrorState error={error} />}
      <Chart
        title={local ? "Lag since this page was opened" : "Lag history"}
        times={points.map((p) => p.time)}
        series={{ Offsets: points.map((p) => (p.lag === null ? null : Number(p.lag))) }}
        format={count}
        marks={marksOf(data?.events)}
      />
    </>
  );
}
