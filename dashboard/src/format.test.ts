import assert from "node:assert/strict";
import test from "node:test";
import { bytes, compact, count, duration, figure, moment, percent, percentage, speedup } from "./format";

test("what is not known is a dash", () => {
  for (const said of [count(null), figure(undefined), percent(null), percent(1, 0), speedup(0), duration(NaN), bytes(0), moment(0)])
    assert.equal(said, "–");
});

test("numbers have as many digits as they are good for, and their unit", () => {
  assert.equal(count(1234567), "1,234,567");
  assert.equal(figure(0.00123456), "0.001235");
  assert.deepEqual([0, -0.00002, 0.025].map(compact), ["0", "-2e-5", "0.025"]);
  assert.equal(speedup(1.239), "1.24×");
  assert.equal(speedup(0.00421), "0.0042×");
  assert.equal(speedup(12.34), "12.3×");
  assert.equal(percent(45, 60), "75 %");
  assert.equal(percent(1, 60_000), "< 1 %");
  assert.equal(bytes(3 * 1024 ** 3), "3.0 GiB");
  assert.deepEqual([0.05, 59, 61, 7500, 3e5].map(duration), ["50 ms", "59 s", "1 min", "2 h 5 min", "3 days"]);
});

test("nearly all is not shown as all", () => {
  assert.deepEqual([1490, 1502, 1503].map((part) => percent(part, 1503)), ["99 %", "> 99 %", "100 %"]);
  assert.deepEqual([0, 0.01, 99.97, 100].map(percentage), ["0.0", "< 0.1", "> 99.9", "100.0"]);
});
