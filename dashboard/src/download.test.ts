import assert from "node:assert/strict";
import test from "node:test";
import { csvOf } from "./download";

test("a name stays one text field in a spreadsheet", () => {
  assert.equal(csvOf([['a,"b"\n', "=1+1", -1.5, null]]), `"a,""b""\n","'=1+1",-1.5,\r\n`);
});
