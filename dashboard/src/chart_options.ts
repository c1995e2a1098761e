// The options of the training charts, as stored in the page's address: `#/runs/2?compare=1,3&smoothing=0.9`.
import type { Parameters } from "./address";

export interface ChartOptions {
  compare: number[]; // These runs are overlaid, in this order.
  smoothing: number;
}

export const kMaxCompared = 7; // The stylesheet has one colour for each, and one for the page's own run.
export const kMaxSmoothing = 0.99;
const kDefaultSmoothing = 0.6;

// Invalid values are ignored.
export function readOptions(hash: string): ChartOptions {
  const query = new URLSearchParams(hash.split("?")[1]);
  const runs = (query.get("compare") ?? "").split(",").map(Number).filter((run) => Number.isInteger(run) && run > 0);
  const smoothing = Number(query.get("smoothing") || NaN);
  return {
    compare: [...new Set(runs)].slice(0, kMaxCompared),
    smoothing: smoothing >= 0 ? Math.min(smoothing, kMaxSmoothing) : kDefaultSmoothing,
  };
}

// Defaults are left out of the address.
export const parametersOf = ({ compare, smoothing }: ChartOptions): Parameters => ({ compare: compare.join(), smoothing: smoothing === kDefaultSmoothing ? "" : smoothing });
