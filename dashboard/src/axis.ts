// The ranges of a chart's axes.
import uPlot from "uplot";

export type Bounds = readonly [lowest: number, highest: number];

export type Interval = readonly [low: number, high: number]; // An unbounded end is infinite.

export interface ValueAxis {
  bounds?: Bounds; // The axis stays within these.
  includes?: readonly number[]; // The axis always shows these values, so that a small change looks small.
  reference?: number; // A dashed line marks this value.
}

export const kPercentBounds: Bounds = [0, 100];
export const kFractionBounds: Bounds = [0, 1];

export const kRateAxis: ValueAxis = { bounds: kPercentBounds, includes: kPercentBounds };
export const kFractionAxis: ValueAxis = { bounds: kFractionBounds, includes: kFractionBounds };
export const kSpeedupAxis: ValueAxis = { bounds: [0, Infinity], includes: [0, 1], reference: 1 };

// Returns a padded range around the data that stays within the values that the quantity can take. uPlot alone pads a
// constant series to twice its value, and a series of zeros to 100.
export function axisRange(low: number | null, high: number | null, [lowest, highest]: Bounds = [-Infinity, Infinity]): [number, number] {
  if (!low && !high) return [0, Number.isFinite(highest) ? highest : 1];
  const [from, to] = uPlot.rangeNum(low ?? 0, high ?? 0, 0.1, true);
  return [Math.max(from ?? 0, lowest), Math.min(to ?? 1, highest)];
}

// Returns the range for values from `low` to `high` with their intervals. An interval over few tasks can be thousands of
// times as wide as its value, so the range follows an interval only up to twice the largest magnitude.
export function valueRange(low: number | null, high: number | null, intervals: Interval[], { bounds, includes = [] }: ValueAxis = {}): [number, number] {
  const values = [low, high, ...includes].filter((value) => value !== null);
  if (values.length === 0) return axisRange(null, null, bounds);
  const reach = 2 * Math.max(...values.map(Math.abs));
  const ends = intervals.flat().filter(Number.isFinite).map((end) => Math.max(-reach, Math.min(end, reach)));
  return axisRange(Math.min(...values, ...ends), Math.max(...values, ...ends), bounds);
}

// Returns a range around sorted steps that leaves room for the first and the last marker.
export function stepRange(steps: number[]): [number, number] {
  const [first, last] = [steps[0] ?? 0, steps.at(-1) ?? 0];
  const margin = (last - first) * (steps.length === 2 ? 0.4 : 0.06) || 1;
  return [first - margin, last + margin];
}

// Returns the sorted steps without those whose label would overlap the next one.
export function spacedSteps(steps: number[]): number[] {
  const gap = ((steps.at(-1) ?? 0) - (steps[0] ?? 0)) / 8;
  return steps.filter((step, index) => (steps[index + 1] ?? Infinity) - step >= gap);
}
