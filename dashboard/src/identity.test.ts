import assert from "node:assert/strict";
import test from "node:test";
import { type Action, type Identity, may } from "./identity";

const kActions: Action[] = ["submit", "cancel", "pause", "change_workers"];
const allowed = (identity?: Identity) => kActions.filter((action) => may(identity, action));

test("each role has the actions that the gateway permits", () => {
  assert.deepEqual(allowed(undefined), []);
  assert.deepEqual(allowed({ name: "a", role: "reader", tenant: "" }), []);
  assert.deepEqual(allowed({ name: "a", role: "submitter", tenant: "" }), ["submit", "cancel", "pause"]);
  assert.deepEqual(allowed({ name: "a", role: "operator", tenant: "" }), kActions);
});

test("an operator that is bound to a tenant cannot change workers", () => {
  assert.deepEqual(allowed({ name: "a", role: "operator", tenant: "vision" }), ["submit", "cancel", "pause"]);
});
