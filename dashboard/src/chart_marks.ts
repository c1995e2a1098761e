// The marks that uPlot lacks: error bars and a reference line.
import uPlot from "uplot";
import type { Interval } from "./axis";

type Segment = [fromX: number, fromY: number, toX: number, toY: number];

function strokeSegments({ ctx }: uPlot, segments: Segment[], colour: string, width: number, dash: number[] = []) {
  ctx.save();
  ctx.strokeStyle = colour;
  ctx.lineWidth = width * uPlot.pxRatio;
  ctx.setLineDash(dash.map((length) => length * uPlot.pxRatio));
  ctx.beginPath();
  for (const [fromX, fromY, toX, toY] of segments) {
    ctx.moveTo(fromX, fromY);
    ctx.lineTo(toX, toY);
  }
  ctx.stroke();
  ctx.restore();
}

export function drawReference(plot: uPlot, value: number, colour: string) {
  const y = plot.valToPos(value, "y", true);
  strokeSegments(plot, [[plot.bbox.left, y, plot.bbox.left + plot.bbox.width, y]], colour, 1, [5, 4]);
}

// An interval that exceeds the axis ends at the plot's edge, without a cap.
export function drawErrorBars(plot: uPlot, intervals: (Interval | null)[], colour: string, markerSize: number) {
  const [lowest, highest] = [plot.scales["y"]?.min ?? 0, plot.scales["y"]?.max ?? 0];
  const cap = 0.7 * markerSize * uPlot.pxRatio;
  const segments = intervals.flatMap((interval, index): Segment[] => {
    const step = plot.data[0][index];
    if (!interval || step === undefined) return [];
    const x = plot.valToPos(step, "x", true);
    const yOf = (value: number) => plot.valToPos(Math.max(lowest, Math.min(value, highest)), "y", true);
    const caps = interval.filter((end) => end >= lowest && end <= highest).map((end): Segment => [x - cap, yOf(end), x + cap, yOf(end)]);
    return [[x, yOf(interval[0]), x, yOf(interval[1])], ...caps];
  });
  strokeSegments(plot, segments, colour, 1.5);
}
