import assert from "node:assert/strict";
import test from "node:test";
import { parameterOf, partsOf, withParameters } from "./address";

test("a mistyped address is read all the same", () => {
  assert.deepEqual(partsOf("#/100%"), ["100%"]);
  assert.deepEqual(partsOf("#/leaderboards/a%20b/%"), ["leaderboards", "a b", "%"]);
  assert.deepEqual(partsOf(""), [""]);
});

test("a change of a view keeps the address's other parameters", () => {
  const hash = withParameters("#/scores/a?tenant=&find=old&page=2", { find: "a+b &?#", page: "" });
  assert.deepEqual(["tenant", "find", "page"].map((name) => parameterOf(hash, name)), ["", "a+b &?#", null]);
  assert.deepEqual(partsOf(hash), ["scores", "a"]);
  assert.equal(withParameters("", { order: "-run" }), "#/?order=-run");
});
