import assert from "node:assert/strict";
import { test } from "node:test";
import type { SampleTurn, TrainingSample } from "./records";
import { advantageText, hasOwnReward, kMaxSortedSamples, readFilter, readSamples, rowsOf, samplesLink, stepsWithoutGradient } from "./samples";

const sample = (fate: string, ...turns: Partial<SampleTurn>[]) => ({ fate, turns: turns.map((turn) => ({ use: "unknown", ...turn })) }) as TrainingSample;

test("a filter survives its address", () => {
  const filter = { task: "a b/c&d", outcome: "correct", fate: "", step: "0", cheated: "", cut_off: "", group_without_gradient: "" };
  assert.equal(samplesLink(3, filter), "#/runs/3/samples?task=a%20b%2Fc%26d&outcome=correct&step=0");
  assert.deepEqual(readFilter(samplesLink(3, filter)), filter);
});

test("a missing advantage has its reason", () => {
  const rows = rowsOf([
    sample("trained", { use: "trained", advantage: 0.25 }, { use: "trained", advantage: 0 }, { use: "no_advantage" }, { use: "too_long" }, {}),
    sample("trained", {}),
    sample("stale"),
  ]);
  assert.deepEqual(rows.map(advantageText), ["+0.25", "0", "none", "too long", "–", "unknown", "–"]);
});

test("the learner's reward is shown only where it differs", () => {
  const rows = rowsOf([sample("trained", { reward: 1, learner_reward: 0 }, { reward: 1, learner_reward: 1 }, { reward: 1, learner_reward: null })]);
  assert.deepEqual(rows.map(hasOwnReward), [true, false, false]);
});

test("a repeated step counts by its last report", () => {
  const reports = [[1, "a"], [2, "b"], [2, ""], [3, "c"]] as const;
  const found = stepsWithoutGradient(reports.map(([step, no_gradient]) => ({ step, no_gradient })));
  assert.deepEqual(found.map(({ step }) => step), [3, 1]);
});

test("sorting reads every page, up to a limit", async () => {
  const read = (total: number) =>
    readSamples("samples?step=1", async (path) => {
      const first = Number(/after=(\d+)/.exec(path)?.[1] ?? -1) + 1;
      const samples = Array.from({ length: Math.min(256, total - first) }, (_, i) => ({ group: first + i, episode: 0 }) as TrainingSample);
      return { samples, more: first + samples.length < total };
    });
  const [some, many] = [await read(600), await read(1e6)];
  assert.deepEqual([new Set(some.samples.map(({ group }) => group)).size, some.more], [600, false]);
  assert.deepEqual([many.samples.length, many.more], [kMaxSortedSamples, true]);
});
