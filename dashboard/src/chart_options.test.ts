import assert from "node:assert/strict";
import test from "node:test";
import { partsOf, withParameters } from "./address";
import { kMaxCompared, kMaxSmoothing, parametersOf, readOptions } from "./chart_options";

const kDefaults = readOptions("#/runs/2");

test("options survive the address and do not change its page", () => {
  const options = { compare: [3, 1], smoothing: 0 };
  const hash = withParameters("#/runs/2?compare=9", parametersOf(options));
  assert.equal(hash, "#/runs/2?compare=3,1&smoothing=0");
  assert.deepEqual(readOptions(hash), options);
  assert.deepEqual(partsOf(hash), ["runs", "2"]);
  assert.equal(withParameters(hash, parametersOf(kDefaults)), "#/runs/2");
});

test("invalid options are ignored or clamped", () => {
  for (const query of ["compare=x,-1,0,1.5,", "smoothing=", "smoothing=-1", "smoothing=much"])
    assert.deepEqual(readOptions(`#/runs/2?${query}`), kDefaults);
  assert.deepEqual(readOptions("#/runs/2?compare=1,1&smoothing=1"), { compare: [1], smoothing: kMaxSmoothing });
  assert.equal(readOptions("#/runs/2?compare=1,2,3,4,5,6,7,8,9").compare.length, kMaxCompared);
});
