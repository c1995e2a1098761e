// Builds the request that judges one kernel.
import { FAILSAFE_SCHEMA, load } from "js-yaml";
import type { EvaluationRequest, SuiteRequest } from "./records";
import { type LineError, placeErrors } from "./submission";

export interface JudgeForm {
  origin: "cluster" | "suite" | "problem";
  clusterTask: string;
  suite: string; // It holds a suite, a list of tasks or one task.
  suiteTask: string;
  problem: string; // This is the source of a KernelBench problem.
  protocol: NonNullable<EvaluationRequest["protocol"]>;
  kernel: string;
  device: string;
  depth: NonNullable<EvaluationRequest["depth"]>;
  compile: boolean; // torch.compile is timed beside eager PyTorch.
}

export const kEmptyForm: JudgeForm = {
  origin: "cluster", clusterTask: "", suite: "", suiteTask: "", problem: "", protocol: "warpsmith", kernel: "", device: "auto", depth: "measure", compile: false,
};

const kDeadlineSeconds = 3600; // The job of a closed tab that no worker can take ends after this time.
const kSuiteHead = "suite: pasted\ntasks:\n";

export interface PastedSuite {
  text: string; // This is a whole suite.
  tasks: string[];
  addedLines: number; // These lines precede the pasted text.
  addedColumns: number;
}

// Wraps a task or a list of tasks into a suite. Any other text is sent unchanged, and the gateway reports its errors.
export function pastedSuite(text: string): PastedSuite {
  let node: unknown;
  try {
    node = load(text, { schema: FAILSAFE_SCHEMA });
  } catch {
    node = undefined;
  }
  const { id, tasks } = (node ?? {}) as { id?: unknown; tasks?: unknown };
  const idsOf = (list: unknown) => (Array.isArray(list) ? list.flatMap((task) => (typeof task?.id === "string" ? [task.id as string] : [])) : []);
  if (Array.isArray(node)) return { text: kSuiteHead + text, tasks: idsOf(node), addedLines: 2, addedColumns: 0 };
  if (id === undefined || tasks !== undefined) return { text, tasks: idsOf(tasks), addedLines: 0, addedColumns: 0 };
  return { text: `${kSuiteHead}-\n${text.replace(/^(?=.)/gm, "  ")}`, tasks: idsOf([node]), addedLines: 3, addedColumns: 2 };
}

// Returns the gateway's errors about a pasted suite, at their places in the pasted text.
export function errorsOfPasted(detail: string, text: string): LineError[] {
  const { addedLines, addedColumns } = pastedSuite(text);
  return placeErrors(detail, "suite").suite.map(({ line, column, message }) => ({ line: Math.max(1, line - addedLines), column: Math.max(1, column - addedColumns), message }));
}

// Returns the choice if it is still on offer, and otherwise the first task.
export const chosenTask = (choice: string, tasks: string[]): string => (tasks.includes(choice) ? choice : (tasks[0] ?? ""));

// Returns the members that name the task in a request.
export function taskOf(form: JudgeForm): SuiteRequest {
  if (form.origin === "cluster") return { task: form.clusterTask };
  if (form.origin === "problem") return { problem: form.problem, protocol: form.protocol };
  const { text, tasks } = pastedSuite(form.suite);
  return { suite: text, task: chosenTask(form.suiteTask, tasks) };
}

export const evaluationOf = (form: JudgeForm): EvaluationRequest => ({
  ...taskOf(form),
  candidates: [form.kernel],
  device: form.device,
  depth: form.depth,
  baselines: form.compile && form.depth !== "verify" ? ["compile"] : [],
  deadline_s: kDeadlineSeconds,
});

export const hasTask = ({ origin, clusterTask, suite, problem }: JudgeForm): boolean => ({ cluster: clusterTask, suite, problem })[origin].trim() !== "";
