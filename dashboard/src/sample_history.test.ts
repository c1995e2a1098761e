import assert from "node:assert/strict";
import test from "node:test";
import { loadSamples, rateWindow, saveSamples, withSample } from "./sample_history";

const kMinute = 60_000;
const sample = (at: number, rate: number | null = 1) => ({ at, rate, running: 2, waiting: 3 });

test("a reload restores the last half hour of its own gateway", () => {
  const items = new Map<string, string>();
  const storage = { getItem: (key: string) => items.get(key) ?? null, setItem: (key: string, text: string) => void items.set(key, text) };
  const samples = [sample(kMinute), sample(20 * kMinute, null), sample(21 * kMinute)];
  saveSamples(storage, "/a/", samples);
  assert.deepEqual(loadSamples(storage, "/a/", 22 * kMinute), samples);
  assert.deepEqual(loadSamples(storage, "/a/", 40 * kMinute), samples.slice(1));
  assert.deepEqual(loadSamples(storage, "/b/", 22 * kMinute), []);
});

test("damaged storage gives an empty history", () => {
  for (const text of ["", "[{", "null", "7", '[null, 1, {"at": 1}, {"at": "1", "rate": 1, "running": 1, "waiting": 1}]'])
    assert.deepEqual(loadSamples({ getItem: () => text }, "/", kMinute), []);
});

test("times ascend after the clock was set back", () => {
  assert.deepEqual(withSample([sample(1), sample(5), sample(9)], sample(5, 2)), [sample(1), sample(5, 2)]);
});

test("a rate spans ten seconds, and ignores statuses from before a pause", () => {
  assert.deepEqual(rateWindow([sample(0), sample(2000), sample(11_900)], sample(12_000))[0], sample(2000));
  assert.deepEqual(rateWindow([sample(0)], sample(kMinute)), [sample(kMinute)]);
});
