import { useEffect, useRef, useState } from "preact/hooks";
import uPlot from "uplot";
import { clock, compact, count, isUtc, zoneName } from "./format";

/** An event, drawn as a vertical line at its time in Unix seconds. */
export type Mark = { time: number; tone: "ok" | "bad" | "muted"; text: string };

type ChartProps = {
  title: string;
  /** Unix seconds. */
  times: number[];
  /** Values by label; null is a gap. */
  series: Record<string, (number | null)[]>;
  /** For the legend; the axis abbreviates plain counts. */
  format?: (value: number) => string;
  marks?: Mark[];
};

const height = 170;
const powersOfTwo = Array.from({ length: 52 }, (_, i) => 2 ** i);
const wholeSteps = Array.from({ length: 16 }, (_, i) => [1, 2, 5].map((step) => step * 10 ** i)).flat();
const colours = 5;
const colour = (name: string) => getComputedStyle(document.documentElement).getPropertyValue(`--${name}`).trim();

function drawMarks(u: uPlot, marks: Mark[]) {
  const { ctx, bbox } = u;
  const unit = uPlot.pxRatio;
  ctx.save();
  ctx.lineWidth = unit;
  ctx.setLineDash([4 * unit, 3 * unit]);
  for (const { time, tone } of marks) {
    const x = Math.round(u.valToPos(time, "x", true));
    ctx.strokeStyle = ctx.fillStyle = colour(tone);
    ctx.stroke(new Path2D(`M${x} ${bbox.top}v${bbox.height}`));
    ctx.fill(new Path2D(`M${x} ${bbox.top}l${4 * unit} ${-6 * unit}h${-8 * unit}z`));
  }
  ctx.restore();
}

/** A card with a time chart. The legend shows the values under the pointer, or the latest ones; likewise for marks. */
export function Chart({ title, times, series, format = count, marks = [] }: ChartProps) {
  const box = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot | null>(null);
  const [cursor, setCursor] = useState<number | null>();
  const shown = useRef(marks);
  shown.current = marks.filter(({ time }) => time >= (times[0] ?? Number.POSITIVE_INFINITY));
  const distance = ({ time }: Mark) => Math.abs(time - (times.at(cursor ?? -1) ?? 0));
  const [mark] = [...shown.current].sort((a, b) => distance(a) - distance(b));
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
      // A value between two gaps has no line.
      const alone = (u: uPlot, n: number) =>
        [...(u.data[n] ?? [])].flatMap((v, k, all) => (v != null && all[k - 1] == null && all[k + 1] == null ? k : []));
      return { stroke, fill: () => `${stroke()}14`, width: 2, points: { show: false, filter: alone } };
    });
    const options: uPlot.Options = {
      width: element.clientWidth,
      height,
      ...(isUtc() && { tzDate: (t: number) => uPlot.tzDate(new Date(t * 1000), "Etc/UTC") }),
      padding: [10, 24, 0, 0],
      legend: { show: false },
      cursor: { y: false, drag: { x: false } },
      hooks: { setCursor: [(u) => setCursor(u.cursor.idx)], draw: [(u) => drawMarks(u, shown.current)] },
      scales: {
        // uPlot widens the bounds of a single point by years.
        x: {
          range: ({ data: [all] }) => {
            const last = all[all.length - 1] ?? Date.now() / 1000;
            return [Math.min(all[0] ?? last, last - 10), last];
          },
        },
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
          ...(format === count && { incrs: wholeSteps }),
          grid: { stroke: () => colour("line"), width: 1 },
          values: (_, ticks) => ticks.map((t) => (format === count ? compact : format)(t)),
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
      <footer>
        <span class={mark?.tone}>{mark && `▾ ${clock(mark.time * 1000)} ${mark.text}`}</span>
        <span class="muted">{zoneName()}</span>
      </footer>
    </section>
  );
}
