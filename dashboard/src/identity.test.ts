import assert from "node:assert/strict";
import test from "node:test";
import { type Action, type Identity, may, mayPause } from "./identity";

const kActions: Action[] = ["submit", "cancel", "change_workers"];
const allowed = (identity?: Identity) => kActions.filter((action) => may(identity, action));

test("each role has the actions that the gateway permits", () => {
  assert.deepEqual(allowed(undefined), []);
  assert.deepEqual(allowed({ name: "a", role: "reader", tenant: "" }), []);
  assert.deepEqual(allowed({ name: "a", role: "submitter", tenant: "" }), ["submit", "cancel"]);
  assert.deepEqual(allowed({ name: "a", role: "operator", tenant: "" }), kActions);
});

test("an operator that is bound to a tenant cannot change workers", () => {
  assert.deepEqual(allowed({ name: "a", role: "operator", tenant: "vision" }), ["submit", "cancel"]);
});

test("a submitter pauses only its own runs or its tenant's", () => {
  const pauses = (role: string, tenant: string) => ["a", "b"].filter((owner) => mayPause({ name: "a", role, tenant }, { owner, paused_by_operator: false }));
  assert.deepEqual(pauses("reader", ""), []);
  assert.deepEqual(pauses("submitter", ""), ["a"]);
  assert.deepEqual(pauses("submitter", "vision"), ["a", "b"]);
  assert.deepEqual(pauses("operator", ""), ["a", "b"]);
});

test("only an operator lifts an operator's pause", () => {
  const resumes = (role: string) => mayPause({ name: "a", role, tenant: "vision" }, { owner: "a", paused_by_operator: true });
  assert.deepEqual(["submitter", "operator"].map(resumes), [false, true]);
});
