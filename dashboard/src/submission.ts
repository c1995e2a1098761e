// Builds the request that submits a run, and places the gateway's errors in their files.

export interface TextFile {
  name: string;
  text: string;
}

export interface Draft {
  run: string;
  suite: TextFile;
  others: TextFile[]; // Further suites, and the kernels that suites name as starters.
}

export interface LineError {
  line: number;
  column: number;
  message: string;
}

export interface PlacedErrors {
  run: LineError[];
  suite: LineError[];
  elsewhere: string[];
}

export const kExample: Draft = {
  run: "run: first\nsuites: [suite.yaml]\npolicy: {kind: search}\nbudget: {evaluations: 16}\n",
  suite: {
    name: "suite.yaml",
    text: `suite: example
tasks:
  - id: scaled_tanh
    inputs: {x: {dtype: float32, shape: [n], init: normal}}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return 2 * torch.tanh(x)
    cases:
      gpu: {train: [{n: 16777216}], edge: [{n: 1001}]}
      host: {train: [{n: 65536}], edge: [{n: 1001}]}
`,
  },
  others: [],
};

// The gateway gives the run file this name in its errors.
const kRunFile = "run";

// A run file and a suite replace the draft's. A second suite joins the other files. The example's run follows the new suite's name.
export function withFiles(draft: Draft, files: TextFile[]): Draft {
  const isYaml = (file: TextFile) => /\.ya?ml$/.test(file.name);
  const run = files.find((file) => isYaml(file) && /^\uFEFF?run\s*:/m.test(file.text));
  const suite = files.find((file) => isYaml(file) && file !== run);
  const added = files.filter((file) => file !== run && file !== suite);
  const kept = draft.others.filter((file) => !files.some(({ name }) => name === file.name));
  const renamed = suite ? draft.run.replace(`[${draft.suite.name}]`, () => `[${suite.name}]`) : draft.run;
  return { run: run?.text ?? renamed, suite: suite ?? draft.suite, others: [...kept, ...added] };
}

// Returns whether the run file or a suite names this file. The run ignores any other.
export const isNamed = (draft: Draft, file: TextFile): boolean =>
  [draft.run, ...[draft.suite, ...draft.others].filter((other) => other !== file).map(({ text }) => text)].some((text) => text.includes(file.name));

// Returns an error `run:LINE:COLUMN: MESSAGE` for each of the run's `paths` that is neither sent nor one of the gateway's `suites`.
export function missingSuites(draft: Draft, paths: string[], suites: string[]): string[] {
  const { files } = requestOf(draft);
  const isKnown = (path: string) => path in files || suites.some((suite) => path === suite || path.endsWith(`/${suite}.yaml`));
  return paths.filter((path) => !isKnown(path)).map((path) => {
    const isEmpty = `/${path}`.endsWith(`/${draft.suite.name}`);
    const advice = isEmpty ? "is empty: write or paste a suite into its field" : "is not loaded: load its file";
    const choices = suites.length > 0 ? `, or name a suite of this cluster (${suites.join(", ")})` : "";
    return `${kRunFile}:${placeOf(draft.run, draft.run.indexOf(path)).join(":")}: the suite ${path} ${advice}${choices}`;
  });
}

// A browser reports no folders, so each file also goes by every path to it that the texts contain.
export function requestOf(draft: Draft): { file: string; files: Record<string, string> } {
  const files = [...draft.others.filter((file) => isNamed(draft, file)), ...(draft.suite.text.trim() ? [draft.suite] : [])];
  const paths = [draft.run, ...files.map(({ text }) => text)].join("\n").match(/[\w./-]+/g) ?? [];
  const entries = files.flatMap(({ name, text }) => [name, ...paths.filter((path) => path.endsWith(`/${name}`))].map((path) => [path, text] as const));
  return { file: draft.run, files: Object.fromEntries(entries) };
}

// Each error starts with FILE:LINE:COLUMN. A line without a place continues the previous error.
export function placeErrors(detail: string, suiteName: string): PlacedErrors {
  const placed: PlacedErrors = { run: [], suite: [], elsewhere: [] };
  let last: LineError | undefined;
  for (const text of detail.split("\n").filter(Boolean)) {
    const [, file, line, column, message = ""] = /^(\S+?):(\d+):(\d+): (.*)$/.exec(text) ?? [];
    const errors = file === kRunFile ? placed.run : file === suiteName || file?.endsWith(`/${suiteName}`) ? placed.suite : undefined;
    if (errors) {
      last = { line: Number(line), column: Number(column), message };
      errors.push(last);
    } else if (last && !file) {
      last.message += `\n${text}`;
    } else {
      last = undefined;
      placed.elsewhere.push(text);
    }
  }
  return placed;
}

// Returns the line and column of a task's `id` in its suite, or the start of the file. `id` is `SUITE/NAME`.
export function placeOfTask(suite: string, id: string): [line: number, column: number] {
  const name = id.slice(id.indexOf("/") + 1).replace(/\W/g, "\\$&");
  const pattern = new RegExp(`\\bid["']?\\s*:\\s*["']?${name}(?![\\w.-])`);
  return placeOf(suite, suite.search(pattern));
}

function placeOf(text: string, offset: number): [line: number, column: number] {
  const lines = text.slice(0, Math.max(0, offset)).split("\n");
  return [lines.length, lines.at(-1)!.length + 1];
}

// Returns the offsets of a line's start and end. Lines count from 1.
export function rangeOfLine(text: string, line: number): [number, number] {
  const lines = text.split("\n");
  const start = lines.slice(0, line - 1).reduce((offset, earlier) => offset + earlier.length + 1, 0);
  return [start, start + (lines[line - 1]?.length ?? 0)];
}
