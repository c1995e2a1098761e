import assert from "node:assert/strict";
import test from "node:test";
import { load } from "js-yaml";
import { errorsOfPasted, evaluationOf, hasTask, kEmptyForm, pastedSuite, taskOf } from "./judging";

const kTask = "id: twice\nreference: |\n  def reference(x):\n\n      return 2 * x\n";

test("a task, a list of tasks and a suite all become a suite", () => {
  const suite = { suite: "pasted", tasks: [load(kTask)] };
  for (const text of [kTask, `- ${kTask.replace(/\n(?=.)/g, "\n  ")}`, JSON.stringify(suite)]) {
    assert.deepEqual(load(pastedSuite(text).text), suite);
    assert.deepEqual(pastedSuite(text).tasks, ["twice"]);
  }
  for (const invalid of ["", "tasks: [", "7"]) assert.deepEqual(pastedSuite(invalid), { text: invalid, tasks: [], addedLines: 0, addedColumns: 0 });
});

test("an error is placed in the pasted text", () => {
  assert.deepEqual(errorsOfPasted("suite:5:14: wrong", kTask), [{ line: 2, column: 12, message: "wrong" }]);
});

test("a request names only the chosen origin's task", () => {
  const form = { ...kEmptyForm, clusterTask: "starter/a", suite: "tasks: [{id: a}, {id: b}]", suiteTask: "gone", problem: "class Model" };
  assert.deepEqual(taskOf(form), { task: "starter/a" });
  assert.deepEqual(taskOf({ ...form, origin: "suite" }), { suite: form.suite, task: "a" });
  assert.deepEqual(taskOf({ ...form, origin: "problem" }), { problem: "class Model", protocol: "warpsmith" });
  assert.equal(hasTask({ ...form, origin: "problem", problem: " " }), false);
});

test("the compiler is timed only at a depth that times", () => {
  assert.deepEqual(evaluationOf({ ...kEmptyForm, compile: true }).baselines, ["compile"]);
  assert.deepEqual(evaluationOf({ ...kEmptyForm, compile: true, depth: "verify" }).baselines, []);
});
