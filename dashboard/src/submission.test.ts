import assert from "node:assert/strict";
import test from "node:test";
import { type Draft, isNamed, kExample, missingSuites, placeErrors, placeOfTask, rangeOfLine, requestOf, withFiles } from "./submission";

const empty: Draft = { run: "", suite: { name: "suite.yaml", text: "" }, others: [] };

test("chosen files go to the run, the suite and the other files", () => {
  const kernel = { name: "a.cu", text: "__global__" };
  const suite = { name: "mine.yaml", text: "suite: mine" };
  const draft = withFiles(empty, [kernel, suite, { name: "rl.yml", text: "# RL\nrun: rl" }]);
  assert.deepEqual(draft, { run: "# RL\nrun: rl", suite, others: [kernel] });
  assert.deepEqual(withFiles(draft, [{ ...kernel, text: "new" }]), { ...draft, others: [{ ...kernel, text: "new" }] });
});

test("the example sends the suite that it names, also after another suite was loaded", () => {
  assert.match(requestOf(kExample).files["suite.yaml"] ?? "", /def reference/);
  const { file, files } = requestOf(withFiles(kExample, [{ name: "mine.yaml", text: "suite: mine" }]));
  assert.match(file, /suites: \[mine.yaml\]/);
  assert.deepEqual(files, { "mine.yaml": "suite: mine" });
});

test("a task is found by its whole id", () => {
  const suite = "suite: s\ntasks:\n  - id: add_one\n  - {id: 'add'}\n";
  assert.deepEqual(placeOfTask(suite, "s/add_one"), [3, 5]);
  assert.deepEqual(placeOfTask(suite, "s/add"), [4, 6]);
  assert.deepEqual(placeOfTask(suite, "s/absent"), [1, 1]);
});

test("a file is sent under each path that names it, and an empty suite is left out", () => {
  const suite = { name: "mine.yaml", text: "starter: kernels/a.cu" };
  const { files } = requestOf({ run: "suites: [tasks/mine.yaml]", suite, others: [{ name: "a.cu", text: "k" }] });
  assert.deepEqual(files, { "a.cu": "k", "kernels/a.cu": "k", "mine.yaml": suite.text, "tasks/mine.yaml": suite.text });
  assert.deepEqual(requestOf({ ...empty, run: "suites: [starter]" }).files, {});
});

test("errors are placed at their lines", () => {
  const detail = "run:2:10: suites: see below\ntasks/mine.yaml:4:7: unknown key\n  did you mean shape?\nother.yaml:1:1: empty\nand 3 more";
  assert.deepEqual(placeErrors(detail, "mine.yaml"), {
    run: [{ line: 2, column: 10, message: "suites: see below" }],
    suite: [{ line: 4, column: 7, message: "unknown key\n  did you mean shape?" }],
    elsewhere: ["other.yaml:1:1: empty", "and 3 more"],
  });
});

test("a line's range excludes its line break", () => {
  assert.deepEqual(rangeOfLine("ab\ncde\n", 2), [3, 6]);
  assert.deepEqual(rangeOfLine("ab", 1), [0, 2]);
});

test("a kernel that no file names is not sent", () => {
  const kernel = { name: "mine.cu", text: "// mine.cu" };
  const draft = withFiles(kExample, [kernel]);
  assert.equal(isNamed(draft, kernel), false);
  assert.deepEqual(Object.keys(requestOf(draft).files), ["suite.yaml"]);
});

test("a missing suite is reported where the run file names it", () => {
  const paths = ["suite.yaml", "other.yaml", "suites/starter.yaml", "starter"];
  assert.deepEqual(missingSuites({ ...empty, run: `run: a\nsuites: [${paths.join(", ")}]` }, paths, ["starter"]), [
    "run:2:10: the suite suite.yaml is empty: write or paste a suite into its field, or name a suite of this cluster (starter)",
    "run:2:22: the suite other.yaml is not loaded: load its file, or name a suite of this cluster (starter)",
  ]);
  assert.deepEqual(missingSuites(kExample, ["suite.yaml"], []), []);
});
