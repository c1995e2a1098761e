// Lines over time or over evaluations.
import { useEffect, useRef, useState } from "preact/hooks";
import uPlot from "uplot";
import "uplot/dist/uPlot.min.css";
import { axisRange, type Bounds } from "./axis";
import { clock, compact, count } from "./format";

export interface Line {
  name: string;
  values: (number | null)[];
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
  bounds?: Bounds; // The value axis stays within them.
  lines: Line[];
  tellX: (x: number) => string;
  tell: (value: number) => string;
}

const kSeconds = [1, 5, 10, 30, 60, 300, 600, 1800, 3600]; // between the marks of a time axis

const kIntegers = [0, 1, 2, 3, 4, 5, 6, 7, 8, 9].flatMap((power) => [1, 2, 5].map((digit) => digit * 10 ** power));

const heightOf = (em: number, small?: boolean) => (small ? 11 * em : Math.max(13 * em, innerHeight / 4)); // it grows with a wall

// A line through a single point is invisible, so that point gets a marker.
const hasOnePoint = (plot: uPlot, line: number) => Array.from(plot.data[line] ?? []).filter((value) => value != null).length === 1;

const dark = window.matchMedia("(prefers-color-scheme: dark)");

// `values` change often and are only handed over; other lines, or other colours, make a new chart.
export function Chart({ title, unit, x, time, perStep, realX, bounds, lines, tellX, tell }: Props) {
  const place = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot>();
  const [at, setAt] = useState<number | null>(null);
  const [night, setNight] = useState(dark.matches);
  const shape = lines.map((line) => line.name + line.tone + line.series).join("\n");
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
    const made = new uPlot(
      {
        width: home.clientWidth,
        height: heightOf(em, perStep),
        padding: [perStep ? 0.6 * em : null, (perStep ? 2 : 2.5) * em, null, null], // half of the last mark's text
        legend: { show: false },
        cursor: { drag: { x: false, y: false }, points: { size: 6 }, ...(perStep && { y: false, sync: { key: "step" } }) },
        scales: { x: { time: Boolean(time) }, y: { range: (_, low, high) => (time ? [0, 1.1 * high || 10] : axisRange(low, high, bounds)) } },
        axes: [
          {
            ...axis,
            size: 2 * em,
            space: (perStep ? 3.6 : 6) * em,
            values: (_, at) => at.map(time ? (seconds) => clock(1000 * seconds) : realX ? compact : count),
            incrs: time ? kSeconds : realX ? [0.25, 0.5, 1] : kIntegers,
          },
          perStep ? { ...axis, size: 4.4 * em, space: 1.7 * em, values: (_, at) => at.map(compact) } : { ...axis, size: 3.6 * em },
        ],
        series: [
          {},
          ...lines.map((line) => ({
            stroke: line.series === undefined ? tones[line.tone] : colour(`--series-${line.series}`),
            alpha: line.series !== undefined && line.tone === "faint" ? 0.3 : 1,
            width: line.tone === "main" ? 2 : 1,
            spanGaps: true,
            points: { show: perStep ? hasOnePoint : x.length < 3 },
          })),
        ],
        hooks: { setCursor: [(self) => setAt(self.cursor.idx ?? null)] },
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
  // Without a cursor, a run that ended before the others still shows its last value.
  const reading = ({ name, values }: Line) => {
    const value = perStep && !realX && at === null ? values.filter((one) => one !== null).at(-1) : values[where];
    return `${name}${perStep ? ":" : ""} ${value == null ? "–" : tell(value)}`;
  };
  const said = shown.map(reading).join(", ");
  return (
    <figure>
      <figcaption>
        <strong>{title}</strong> <span class="soft">{unit}</span>
        {!perStep && <span class="reading">{x.length > 0 && `${tellX(x[where] ?? 0)}: ${said}`}</span>}
      </figcaption>
      <div ref={place} role="img" aria-label={`${title}, ${unit}. Latest: ${said}`} />
      {perStep && (
        <p class="legend">
          <span class="soft">{at === null && !realX ? "latest" : tellX(x[where] ?? 0)}</span>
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
