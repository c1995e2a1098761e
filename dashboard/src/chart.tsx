// Lines over time or over evaluations.
import { useEffect, useRef, useState } from "preact/hooks";
import uPlot from "uplot";
import "uplot/dist/uPlot.min.css";
import { type Interval, spacedSteps, stepRange, type ValueAxis, valueRange } from "./axis";
import { drawErrorBars, drawReference } from "./chart_marks";
import { clock, compact, count } from "./format";

export interface Line {
  name: string;
  values: (number | null)[];
  readings?: (number | null)[]; // The legend shows these measurements if `values` are smoothed.
  intervals?: (Interval | null)[]; // Each value's confidence interval is drawn as an error bar.
  tone: "main" | "faint" | "second";
  series?: number; // It selects a colour of the stylesheet's palette, which a faint line shows translucent.
}

interface Props {
  title: string;
  unit: string; // of the lines
  x: number[]; // seconds since 1970 where `time`
  time?: boolean; // and amounts, which begin at 0
  perStep?: boolean; // Charts over training steps share their cursor and list their readings below the plot.
  realX?: boolean; // The x axis has fractional marks, and the readings are those at 1 by default.
  discrete?: boolean; // Each value is a separate measurement. It gets a marker, and a line needs three of them.
  axis?: ValueAxis;
  lines: Line[];
  tellX: (x: number) => string;
  tell: (value: number) => string;
}

const kSeconds = [1, 5, 10, 30, 60, 300, 600, 1800, 3600]; // between the marks of a time axis

const kIntegers = [0, 1, 2, 3, 4, 5, 6, 7, 8, 9].flatMap((power) => [1, 2, 5].map((digit) => digit * 10 ** power));

const heightOf = (em: number, small?: boolean) => (small ? 11 * em : Math.max(13 * em, innerHeight / 4)); // it grows with a wall

const kMaxMarkedSteps = 6; // A discrete chart with at most this many steps labels exactly those.
const kMaxLargeMarkers = 30;

const pointsOf = (values: ArrayLike<number | null | undefined> = []) => Array.from(values).filter((value) => value != null).length;

// A line through a single point is invisible, so that point gets a marker.
const hasOnePoint = (plot: uPlot, line: number) => pointsOf(plot.data[line]) === 1;

const intervalText = ([low, high]: Interval, tell: Props["tell"]) => (Number.isFinite(high - low) ? ` (${tell(low)} to ${tell(high)})` : " (no interval)");

const dark = window.matchMedia("(prefers-color-scheme: dark)");

// `values` change often and are only handed over; other lines, or other colours, make a new chart.
export function Chart({ title, unit, x, time, perStep, realX, discrete, axis: valueAxis, lines, tellX, tell }: Props) {
  const place = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot>();
  const [at, setAt] = useState<number | null>(null);
  const [night, setNight] = useState(dark.matches);
  const joined = (line: Line) => !discrete || pointsOf(line.values) >= 3;
  const fewSteps = discrete && x.length <= kMaxMarkedSteps;
  const marker = x.length > kMaxLargeMarkers ? 4 : 8;
  const shape = [fewSteps, discrete && marker, ...lines.map((line) => line.name + line.tone + line.series + joined(line))].join("\n");
  const latest = useRef(lines); // The chart outlives a rendering, so its callbacks read the intervals from here.
  latest.current = lines;
  const data = [x, ...lines.map((line) => line.values)] as uPlot.AlignedData;

  useEffect(() => {
    const change = () => setNight(dark.matches);
    dark.addEventListener("change", change);
    return () => dark.removeEventListener("change", change);
  }, []);

  useEffect(() => {
    const home = place.current!;
    const style = getComputedStyle(home);
    const colour = (name: string) => style.getPropertyValue(name).trim();
    const em = parseFloat(style.fontSize);
    const font = `${em}px ${style.fontFamily}`;
    const axis = { stroke: colour("--soft"), font, grid: { stroke: colour("--line"), width: 1 }, ticks: { show: false } };
    const tones = { main: colour("--accent"), second: colour("--soft"), faint: colour("--faint") };
    const strokeOf = (line: Line) => (line.series === undefined ? tones[line.tone] : colour(`--series-${line.series}`));
    const intervals = () => latest.current.flatMap((line) => line.intervals ?? []).filter((interval) => interval !== null);
    const made = new uPlot(
      {
        width: home.clientWidth,
        height: heightOf(em, perStep),
        padding: [perStep ? 0.6 * em : null, (perStep ? 2 : 2.5) * em, null, null], // half of the last mark's text
        legend: { show: false },
        cursor: { drag: { x: false, y: false }, points: { size: 6 }, ...(perStep && { y: false, sync: { key: "step" } }) },
        scales: {
          x: { time: Boolean(time), ...(discrete && { range: (self) => stepRange(Array.from(self.data[0])) }) },
          y: { range: (_, low, high) => (time ? [0, 1.1 * high || 10] : valueRange(low, high, intervals(), valueAxis)) },
        },
        axes: [
          {
            ...axis,
            size: 2 * em,
            space: (perStep ? 3.6 : 6) * em,
            values: (_, at) => at.map((value) => (value === null ? "" : time ? clock(1000 * value) : realX ? compact(value) : count(value))),
            incrs: time ? kSeconds : realX ? [0.25, 0.5, 1] : kIntegers,
            ...(discrete && { filter: (_, at) => at.map((step) => (step < 0 ? null : step)) }),
            ...(fewSteps && { splits: (self) => spacedSteps(Array.from(self.data[0])) }),
          },
          perStep ? { ...axis, size: 4.4 * em, space: 1.7 * em, values: (_, at) => at.map(compact) } : { ...axis, size: 3.6 * em },
        ],
        series: [
          {},
          ...lines.map((line) => ({
            stroke: strokeOf(line),
            alpha: line.series !== undefined && line.tone === "faint" ? 0.3 : 1,
            width: line.tone === "main" ? 2 : 1,
            spanGaps: true,
            points: discrete ? { show: true, size: marker, fill: strokeOf(line) } : { show: perStep ? hasOnePoint : x.length < 3 },
            ...(!joined(line) && { paths: () => null }),
          })),
        ],
        hooks: {
          setCursor: [(self) => setAt(self.cursor.idx ?? null)],
          drawAxes: [
            (self) => {
              if (valueAxis?.reference !== undefined) drawReference(self, valueAxis.reference, colour("--ink"));
              for (const line of latest.current) drawErrorBars(self, line.intervals ?? [], strokeOf(line), marker);
            },
          ],
        },
      },
      data,
      home,
    );
    plot.current = made;
    const size = new ResizeObserver(() => made.setSize({ width: home.clientWidth, height: heightOf(em, perStep) }));
    size.observe(home);
    return () => {
      size.disconnect();
      made.destroy();
    };
  }, [shape, night, x.length < 3]);
  useEffect(() => plot.current?.setData(data), [x, x.length, x.at(-1)]);

  const where = at ?? (realX ? x.indexOf(1) : x.length - 1);
  const shown = lines.filter((line) => line.tone !== "faint");
  const hasLegend = perStep || shown.some((line) => line.series !== undefined);
  // Without a cursor, a line that ended before the others shows its last value, and says where that is.
  const reading = ({ name, values, readings = values, intervals }: Line) => {
    const index = !time && !realX && at === null ? readings.map((one) => one !== null).lastIndexOf(true) : where;
    const [value, interval] = [readings[index], intervals?.[index]];
    const elsewhere = index >= 0 && index !== where ? ` (${tellX(x[index]!)})` : "";
    return `${name}${hasLegend ? ":" : ""} ${value == null ? "–" : tell(value)}${interval ? intervalText(interval, tell) : ""}${elsewhere}`;
  };
  const said = shown.map(reading).join(", ");
  return (
    <figure>
      <figcaption>
        <strong>{title}</strong> <span class="soft">{unit}</span>
        {!hasLegend && <span class="reading">{x.length > 0 && `${tellX(x[where] ?? 0)}: ${said}`}</span>}
      </figcaption>
      <div ref={place} role="img" aria-label={`${title}, ${unit}. ${x.length > 0 ? tellX(x[where] ?? 0) : "No data"}: ${said}`} />
      {hasLegend && (
        <p class="legend">
          <span class="soft">{tellX(x[where] ?? 0)}</span>
          {shown.map((line) => (
            <span key={line.name}>
              <i class={`swatch series-${line.series}`} /> {reading(line)}
            </span>
          ))}
        </p>
      )}
    </figure>
  );
}

// The same small, for a cell of a table. It has no scale of its own: `low` and `high` are those of all rows.
export function Sparkline({ values, low, high }: { values: (number | null)[]; low: number; high: number }) {
  const range = high - low || 1;
  const points = values.flatMap((value, i) =>
    value === null ? [] : [`${((100 * i) / Math.max(1, values.length - 1)).toFixed(1)},${(20 - (18 * (value - low)) / range - 1).toFixed(1)}`],
  );
  return (
    <svg class="spark" viewBox="0 0 100 20" preserveAspectRatio="none" aria-hidden="true">
      <polyline points={points.join(" ")} />
    </svg>
  );
}
