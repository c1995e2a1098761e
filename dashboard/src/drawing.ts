// What the pictures of an evaluation show.
import type { DeviceFacts, Measurement, WrongTiles } from "./records";

// First and last of `size` places that lie in one of `parts` (WrongTiles in schema/outcome.capnp).
const span = (part: number, parts: number, size: number) => [Math.ceil((part * size) / parts), Math.ceil(((part + 1) * size) / parts) - 1];

export function tilesOf({ rows, columns, bands }: WrongTiles) {
  const down = Math.min(rows, 16);
  const across = Math.min(columns, 32);
  const tiles = Array.from({ length: down * across }, (_, i) => {
    const [x, y] = [i % across, Math.floor(i / across)];
    return { x, y, wrong: Boolean(((bands[y] ?? 0) >>> x) & 1), rows: span(y, down, rows), columns: span(x, across, columns) };
  });
  return { down, across, tiles };
}

export interface Roofline {
  peak: number; // operations a second
  ridge: number; // operations a byte from which on the memory is no limit
  intensity: number; // operations a byte; 0: the task counts none
  candidate: number; // share of the roof at that intensity
  baseline: number;
}

// Williams, Waterman and Patterson, "Roofline" (2009). Undefined: peaks, work or times are not known, as on a CPU.
export function rooflineOf(m: Measurement, device: DeviceFacts): Roofline | undefined {
  const { peak_flops_per_s: peak, peak_bandwidth_bytes_per_s: bandwidth } = device;
  if (!peak || !bandwidth || !m.bytes || !m.candidate_us || !m.baseline_us) return undefined;
  const flops = m.flops ?? 0;
  const least_us = 1e6 * Math.max(m.bytes / bandwidth, flops / peak);
  return { peak, ridge: peak / bandwidth, intensity: flops / m.bytes, candidate: least_us / m.candidate_us, baseline: least_us / m.baseline_us };
}
