// Chooses the task that a kernel is judged on: one of the cluster's, a pasted one, or a KernelBench problem.
import { useEffect, useState } from "preact/hooks";
import { type Problem, send, useAnswers } from "./api";
import { Editor, FilePicker, useErrorInView } from "./editor";
import { dims } from "./format";
import { chosenTask, errorsOfPasted, hasTask, type JudgeForm, pastedSuite, taskOf } from "./judging";
import { emptyText, ProblemNote } from "./parts";
import type { Case, SuiteSummary, Task } from "./records";
import { Listing } from "./source";
import { kExample } from "./submission";

type TaskWithSignature = Task & { launcher_signature: string };

export interface Refusal {
  form: JudgeForm;
  problem: Problem;
}

interface Props {
  form: JudgeForm;
  change: (changes: Partial<JudgeForm>) => void;
  refusal?: Refusal;
  onRefusal: (refusal?: Refusal) => void;
}

const kOrigins: [JudgeForm["origin"], string][] = [
  ["cluster", "A task of this cluster"],
  ["suite", "My own task"],
  ["problem", "A KernelBench problem"],
];

export function Choice<T extends string>({ label, value, choices, onChange }: { label: string; value: T; choices: readonly T[]; onChange: (value: T) => void }) {
  return (
    <label>
      {label}{" "}
      <select value={value} onChange={(event) => onChange(event.currentTarget.value as T)}>
        {choices.map((choice) => (
          <option key={choice}>{choice}</option>
        ))}
      </select>
    </label>
  );
}

// Returns the errors that the editor of a pasted task shows at their lines.
export const placedErrors = (refusal?: Refusal) => (refusal?.form.origin === "suite" ? errorsOfPasted(refusal.problem.detail, refusal.form.suite) : []);

const casesText = (cases: Case[]) => cases.map((one) => `${one.role}: ${dims(one.dims)}`).join("; ") || "none";

function TaskDetails({ task, open }: { task: TaskWithSignature; open?: boolean }) {
  return (
    <details open={open}>
      <summary>Reference, cases and signature of {task.id}</summary>
      {task.description && <p>{task.description}</p>}
      <Listing text={task.reference_source || task.reference} />
      <p>Cases on a GPU: {casesText(task.cuda_cases)}</p>
      <p>Cases on the host device: {casesText(task.host_cases)}</p>
      <p>
        A launcher defines <code>{task.launcher_signature}</code>
      </p>
    </details>
  );
}

function ClusterTask({ form, change }: Props) {
  const suites = useAnswers<SuiteSummary[]>(["v1/suites"], () => true);
  const tasks = suites.answers.get("v1/suites")?.flatMap((suite) => suite.tasks);
  const id = tasks && chosenTask(form.clusterTask, tasks);
  useEffect(() => {
    if (id !== undefined && id !== form.clusterTask) change({ clusterTask: id });
  }, [id]);
  const details = useAnswers<TaskWithSignature>(id ? [`v1/suites/${id}`] : [], () => true);
  const task = details.answers.get(`v1/suites/${id}`);
  const problem = suites.problem ?? details.problem;
  return (
    <>
      {problem && <ProblemNote problem={problem} />}
      {id ? (
        <div class="tools">
          <Choice label="Task" value={id} choices={tasks!} onChange={(clusterTask) => change({ clusterTask })} />
          {task?.starter && <button onClick={() => change({ kernel: task.starter })}>{form.kernel.trim() ? "Replace the kernel with the starter" : "Use the starter kernel"}</button>}
        </div>
      ) : (
        <p class="empty">{emptyText({ value: tasks, problem }, "This gateway has no suite. Paste a task of your own.")}</p>
      )}
      {task && <TaskDetails task={task} />}
    </>
  );
}

// The gateway parses or imports the task only on request, because an import runs Python.
function PastedTask({ form, change, refusal, onRefusal }: Props) {
  const isSuite = form.origin === "suite";
  const [parsed, setParsed] = useState<{ request: string; task?: TaskWithSignature }>();
  const request = JSON.stringify(taskOf(form));
  const shown = parsed?.request === request ? parsed : undefined;
  const parse = async () => {
    onRefusal(undefined);
    setParsed({ request });
    try {
      const [task] = (await send("POST", "v1/tasks", taskOf(form))) as TaskWithSignature[];
      setParsed({ request, task });
    } catch (problem) {
      setParsed(undefined);
      onRefusal({ form, problem: problem as Problem });
    }
  };
  const setText = (text: string) => change(isSuite ? { suite: text } : { problem: text });
  const tasks = isSuite ? pastedSuite(form.suite).tasks : [];
  return (
    <>
      <Editor
        label={isSuite ? "Task or suite, in YAML" : "Problem, in Python"}
        rows={8}
        text={isSuite ? form.suite : form.problem}
        placeholder={isSuite ? kExample.suite.text : "A file of KernelBench, with Model, get_inputs and get_init_inputs"}
        errors={isSuite ? placedErrors(refusal) : []}
        checked={refusal?.form.suite}
        onChange={setText}
      />
      <div class="tools">
        <FilePicker onLoad={([file]) => setText(file!.text)}>{isSuite ? "Load a suite" : "Load a problem"}</FilePicker>
        {tasks.length > 1 && <Choice label="Task" value={chosenTask(form.suiteTask, tasks)} choices={tasks} onChange={(suiteTask) => change({ suiteTask })} />}
        {!isSuite && <Choice label="Protocol" value={form.protocol} choices={["warpsmith", "kernelbench", "cuda-agent"]} onChange={(protocol) => change({ protocol })} />}
        <button disabled={!hasTask(form) || Boolean(shown)} onClick={() => void parse()}>
          {shown && !shown.task ? "Reading the task …" : "Show its cases and signature"}
        </button>
      </div>
      {shown?.task && <TaskDetails task={shown.task} open />}
    </>
  );
}

export function TaskPicker(props: Props) {
  const { form, change, refusal } = props;
  useErrorInView(refusal);
  return (
    <>
      <div class="tools origins" role="radiogroup" aria-label="Origin of the task">
        {kOrigins.map(([origin, title]) => (
          <label key={origin}>
            <input type="radio" name="origin" checked={form.origin === origin} onChange={() => change({ origin })} /> {title}
          </label>
        ))}
      </div>
      {form.origin === "cluster" ? <ClusterTask {...props} /> : <PastedTask {...props} />}
    </>
  );
}
