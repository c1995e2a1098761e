// The range of a chart's value axis.
import uPlot from "uplot";

export type Bounds = readonly [lowest: number, highest: number];

export const kPercentBounds: Bounds = [0, 100];
export const kFractionBounds: Bounds = [0, 1];

// Returns a padded range around the data that stays within the values that the quantity can take. uPlot alone pads a
// constant series to twice its value, and a series of zeros to 100.
export function axisRange(low: number | null, high: number | null, [lowest, highest]: Bounds = [-Infinity, Infinity]): [number, number] {
  if (!low && !high) return [0, Number.isFinite(highest) ? highest : 1];
  const [from, to] = uPlot.rangeNum(low ?? 0, high ?? 0, 0.1, true);
  return [Math.max(from ?? 0, lowest), Math.min(to ?? 1, highest)];
}
