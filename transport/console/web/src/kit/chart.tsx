import { useEffect, useRef, useState } from "preact/hooks";
import uPlot from "uplot";
import { clock, compact, isUtc, zoneName } from "./format";

type ChartProps = {
  title: string;
  /** Unix seconds. */
  times: number[];
  /** Values by label; null is a gap. */
  series: Record<string, (number | null)[]>;
  format?: (value: number) => string;
};

const height = 170;
const powersOfTwo = Array.from({ length: 52 }, (_, i) => 2 ** i);
const colours = 5;
const colour = (name: string) => getComputedStyle(document.documentElement).getPropertyValue(`--${name}`).trim();

/** A card with a time chart. The legend shows the values under the pointer, or the latest ones. */
export function Chart({ title, times, series, format = compact }: ChartProps) {
  const box = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot | null>(null);
  const [cursor, setCursor] = useState<number | null>();
  const labels = Object.keys(series);
  useEffect(() => {
    const element = box.current;
    if (!element) return;
    const axis = {
      stroke: () => colour("muted"),
      font: `11px ${getComputedStyle(element).fontFamily}`,
      ticks: { show: false },
    };
    const lines = labels.map((_, i) => {
      const stroke = () => colour(`series-${i % colours}`);
      return { stroke, fill: () => `${stroke()}14`, width: 2, points: { show: false } };
    });
    const options: uPlot.Options = {
      width: element.clientWidth,
      height,
      ...(isUtc() && { tzDate: (t: number) => uPlot.tzDate(new Date(t * 1000), "Etc/UTC") }),
      legend: { show: false },
      cursor: { y: false, drag: { x: false } },
      hooks: { setCursor: [(u) => setCursor(u.cursor.idx)] },
      scales: {
        x: { range: (_, min, max) => [Math.min(min, max - 10), max] },
        y: { range: (_, __, max) => [0, max * 1.15 || 3] },
      },
      series: [{}, ...lines],
      axes: [
        {
          ...axis,
          size: 24,
          space: 90,
          grid: { show: false },
          values: (_, ticks) => ticks.map((t) => clock(t * 1000)),
        },
        {
          ...axis,
          size: 72,
          ...(format(1024).includes("KiB") && { incrs: powersOfTwo }),
          grid: { stroke: () => colour("line"), width: 1 },
          values: (_, ticks) => ticks.map((t) => format(t)),
        },
      ],
    };
    const chart = new uPlot(options, [times, ...Object.values(series)], element);
    const observer = new ResizeObserver(() => chart.setSize({ width: element.clientWidth, height }));
    const redraw = () => chart.redraw();
    plot.current = chart;
    observer.observe(element);
    addEventListener("theme", redraw);
    return () => {
      removeEventListener("theme", redraw);
      observer.disconnect();
      chart.destroy();
    };
  }, [labels.length, isUtc()]);
  useEffect(() => plot.current?.setData([times, ...Object.values(series)]), [times, series]);
  return (
    <section class="card chart">
      <header>
        <h2>{title}</h2>
        <div class="row">
          {labels.map((label, i) => {
            const value = series[label]?.at(cursor ?? -1);
            return (
              <span key={label} class={`legend series-${i % colours}`}>
                {label} <b>{value == null ? "–" : format(value)}</b>
              </span>
            );
          })}
        </div>
      </header>
      <div ref={box} class="plot" role="img" aria-label={`${title} over time`} />
      <small class="muted zone">{zoneName()}</small>
    </section>
  );
}
