import assert from "node:assert/strict";
import test from "node:test";
import { highlightLines, type Token } from "./highlight";

const textOf = (lines: Token[][]) => lines.map((line) => line.map(({ text }) => text).join("")).join("\n");
const scopeOf = (lines: Token[][], text: string) => lines.flat().find((token) => token.text === text)?.scope;

test("CUDA and Python keywords are recognized", () => {
  const kernel = highlightLines("__global__ void copy() { int i = threadIdx.x; }", "cuda");
  assert.equal(scopeOf(kernel, "__global__"), "hljs-keyword");
  assert.equal(scopeOf(kernel, "threadIdx"), "hljs-built_in");
  assert.equal(scopeOf(highlightLines("def f(): pass", "python"), "def"), "hljs-keyword");
});

test("a comment keeps its scope on every line", () => {
  assert.deepEqual(highlightLines("/* a\nb */", "cuda").map((line) => line.map(({ scope }) => scope)), [["hljs-comment"], ["hljs-comment"]]);
});

test("markup and entities in a source come back unchanged", () => {
  const source = `</span><span class="x"><img src=x> &lt; &amp;amp; a && b;\r\n\n"<b>" '<' // </pre>\n`;
  for (const language of ["cuda", "python"] as const) assert.equal(textOf(highlightLines(source, language)), source);
});

test("a source that is too costly stays plain", () => {
  for (const source of ["int i;\n".repeat(10_000), "int\n".repeat(1_000)]) {
    const lines = highlightLines(source, "cuda");
    assert.equal(textOf(lines), source);
    assert.ok(lines.flat().every(({ scope }) => scope === ""));
  }
});
