// The samples of the overview's charts. A tab stores them, so that they survive a reload.
import type { Sample } from "./fleet";

const kKeptMs = 30 * 60 * 1000;
const kRateWindowMs = 11_000; // Statuses arrive every two seconds, so the oldest one is ten seconds old.

// One origin can serve several gateways under different paths.
const keyOf = (path: string) => `warpsmith.samples ${path}`;

// Samples from the future are dropped too, because a chart needs ascending times even after the clock was set back.
const recent = (samples: Sample[], now: number) => samples.filter(({ at }) => at < now && at >= now - kKeptMs);

export const withSample = (samples: Sample[], sample: Sample) => [...recent(samples, sample.at), sample];

function isSample(value: unknown): value is Sample {
  const { at, rate, running, waiting } = (value ?? {}) as Partial<Sample>;
  return [at, rate === null ? 0 : rate, running, waiting].every(Number.isFinite);
}

// Returns no samples if the stored text is missing or damaged.
export function loadSamples(storage: Pick<Storage, "getItem">, path: string, now: number): Sample[] {
  try {
    const stored: unknown = JSON.parse(storage.getItem(keyOf(path)) ?? "[]");
    return Array.isArray(stored) ? recent(stored.filter(isSample), now) : [];
  } catch {
    return [];
  }
}

export function saveSamples(storage: Pick<Storage, "setItem">, path: string, samples: Sample[]) {
  try {
    storage.setItem(keyOf(path), JSON.stringify(samples));
  } catch {
    // With a full storage, the charts start empty after a reload.
  }
}

// Returns the statuses that a rate is measured over, oldest first. Two statuses can arrive almost together after a delay, so the
// time between only two of them would give a false spike.
export const rateWindow = <T extends { at: number }>(earlier: T[], newest: T): T[] => [...earlier.filter(({ at }) => at >= newest.at - kRateWindowMs), newest];
