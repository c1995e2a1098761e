// Splits source code into coloured tokens. The page renders tokens as text nodes, so HTML in a source stays text.
import hljs from "highlight.js/lib/core";
import cpp from "highlight.js/lib/languages/cpp";
import python from "highlight.js/lib/languages/python";

export type Language = "cuda" | "python";

export interface Token {
  text: string;
  scope: string; // It is a class of highlight.js, such as `hljs-keyword`, or empty for plain text.
}

const kCudaKeywords = ["__global__", "__device__", "__host__", "__shared__", "__constant__", "__restrict__", "__forceinline__", "__launch_bounds__"];
const kCudaBuiltIns = ["threadIdx", "blockIdx", "blockDim", "gridDim", "warpSize"];

// A KernelBench solution keeps its CUDA source in triple-quoted strings.
const embeddedCuda = (quotes: string) => ({
  begin: new RegExp(`r?${quotes}(?=(?:(?!${quotes})[^])*?(?:__global__|#include|torch::Tensor))`),
  end: quotes,
  subLanguage: "cuda",
  excludeBegin: true,
  excludeEnd: true,
});

hljs.registerLanguage("python", (api) => {
  const grammar = python(api);
  grammar.contains.unshift(embeddedCuda('"""'), embeddedCuda("'''"));
  return grammar;
});
hljs.registerLanguage("cuda", (api) => {
  const grammar = cpp(api);
  // All modes of the grammar share this object, so it is extended in place.
  const words = grammar.keywords as { keyword: string[]; built_in: string[] };
  words.keyword.push(...kCudaKeywords);
  words.built_in.push(...kCudaBuiltIns);
  return grammar;
});

// The source decides, because a candidate that was rejected or is still being evaluated has no known form.
export const languageOf = (source: string): Language =>
  /^\uFEFF?(?:import \w|from [\w.]+ import |def \w+\(|class \w+\([\w.]*\):)/m.test(source) ? "python" : "cuda";

// The C++ grammar takes quadratic time on a long run of words without punctuation, which a model can write.
const kMaxCharacters = 65_536;
const kMaxStatementCharacters = 2_048;
const isAffordable = (source: string) =>
  source.length <= kMaxCharacters && source.split(/[;(){}=]/).every((part) => part.length <= kMaxStatementCharacters);

const kEntities: Record<string, string> = { "&amp;": "&", "&lt;": "<", "&gt;": ">", "&quot;": '"', "&#x27;": "'" };

// The output of highlight.js consists of nested spans and escaped text.
function tokenize(source: string, language: Language): Token[] {
  const markup = hljs.highlight(source, { language, ignoreIllegals: true }).value;
  const scopes: string[] = [];
  const tokens: Token[] = [];
  for (const [, opened, escaped] of markup.matchAll(/<span class="([^"]*)">|<\/span>|([^<]+)/g)) {
    if (opened !== undefined) scopes.push(opened);
    else if (escaped === undefined) scopes.pop();
    else tokens.push({ text: escaped.replace(/&[^;]+;/g, (entity) => kEntities[entity] ?? entity), scope: scopes.at(-1) ?? "" });
  }
  return tokens;
}

// Returns the tokens of each line, without line feeds. A source that would stall the page is returned as plain text.
export function highlightLines(source: string, language: Language): Token[][] {
  const lines: Token[][] = [[]];
  for (const { text, scope } of isAffordable(source) ? tokenize(source, language) : [{ text: source, scope: "" }])
    text.split("\n").forEach((part, index) => {
      if (index > 0) lines.push([]);
      if (part) lines.at(-1)!.push({ text: part, scope });
    });
  return lines;
}
