import assert from "node:assert/strict";
import test from "node:test";
import { rooflineOf, tilesOf } from "./drawing";
import type { DeviceFacts, Measurement } from "./records";

test("a tile names the elements that the judge put into it", () => {
  const { tiles } = tilesOf({ rows: 3, columns: 501, bands: [0, 2 ** 31, 0] });
  assert.deepEqual(tiles.filter((tile) => tile.wrong), [{ x: 31, y: 1, wrong: true, rows: [1, 1], columns: [486, 500] }]);
  for (let column = 0; column < 501; ++column) {
    const [first, last] = tiles[Math.floor((column * 32) / 501)]!.columns;
    assert.ok(first! <= column && column <= last!);
  }
});

test("a worker cannot make a picture large", () => {
  assert.equal(tilesOf({ rows: 1e9, columns: 1e9, bands: Array(1e5).fill(1) }).tiles.length, 512);
});

test("a kernel is held against the roof that is over it", () => {
  const gpu = { peak_flops_per_s: 1e15, peak_bandwidth_bytes_per_s: 4e12 } as DeviceFacts;
  const copy = { bytes: 4e8, flops: 0, candidate_us: 200, baseline_us: 400 } as Measurement;
  assert.equal(rooflineOf(copy, { ...gpu, peak_flops_per_s: 0 }), undefined);
  assert.deepEqual(rooflineOf(copy, gpu), { peak: 1e15, ridge: 250, intensity: 0, candidate: 0.5, baseline: 0.25 });
  assert.equal(rooflineOf({ ...copy, flops: 2e11 }, gpu)!.candidate, 1);
});
