import assert from "node:assert/strict";
import test from "node:test";
import { highlightLines, languageOf, type Token } from "./highlight";

const textOf = (lines: Token[][]) => lines.map((line) => line.map(({ text }) => text).join("")).join("\n");
const scopeOf = (lines: Token[][], text: string) => lines.flat().find((token) => token.text === text)?.scope;

test("CUDA and Python keywords are recognized", () => {
  const kernel = highlightLines("__global__ void copy() { int i = threadIdx.x; }", "cuda");
  assert.equal(scopeOf(kernel, "__global__"), "hljs-keyword");
  assert.equal(scopeOf(kernel, "threadIdx"), "hljs-built_in");
  assert.equal(scopeOf(highlightLines("def f(): pass", "python"), "def"), "hljs-keyword");
});

const kSolution = `import torch
"""Uses CUDA."""
source = r"""
__global__ void relu(float* x) {}
"""
class ModelNew(torch.nn.Module):
    pass`;

test("the language follows from the source", () => {
  for (const source of [kSolution, "\uFEFFfrom torch import nn", "@triton.jit\ndef add(x):\n  pass"]) assert.equal(languageOf(source), "python");
  for (const source of ["", "// import torch\nclass Tile : Base {};\n__global__ void def() {}"]) assert.equal(languageOf(source), "cuda");
});

test("CUDA inside a Python string is highlighted as CUDA", () => {
  const lines = highlightLines(kSolution, "python");
  assert.equal(textOf(lines), kSolution);
  assert.equal(scopeOf(lines, '"""Uses CUDA."""'), "hljs-string");
  for (const word of ["import", "__global__", "pass"]) assert.equal(scopeOf(lines, word), "hljs-keyword", word);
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
