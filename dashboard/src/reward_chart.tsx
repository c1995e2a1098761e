// A run's mean reward over its evaluations, with the runs that are overlaid on it.
import { useEffect, useMemo, useState } from "preact/hooks";
import { type Growing, useGrowing } from "./api";
import { Chart, type Line } from "./chart";
import { count, fixed } from "./format";
import { History } from "./learning";
import { ProblemNote } from "./parts";
import type { Point } from "./record_parts";

const kEvaluationsPerRequest = 10_000;

export const useHistory = (run: string | number): Growing<History> =>
  useGrowing(`v1/runs/${run}/history`, () => new History(), (answer: { evaluations: Point[] }) => answer.evaluations, kEvaluationsPerRequest);

// The number of overlaid runs varies and a component's number of hooks cannot, so each run has a component that loads it.
function HistoryLoader({ run, onLoad }: { run: number; onLoad: (history: History) => void }) {
  const list = useHistory(run);
  useEffect(() => onLoad(list.kept), [list.kept.length]);
  return list.problem ? <ProblemNote problem={list.problem} /> : null;
}

interface Props {
  run: number;
  history: History;
  compared: number[];
  task: string; // It is empty for all tasks together.
  eachTask: boolean; // Each task of `run` gets a faint line.
}

export function RewardChart({ run, history, compared, task, eachTask }: Props) {
  const [loaded, setLoaded] = useState(new Map<number, History>());
  const { size, x, lines } = useMemo(() => {
    const histories = [history, ...compared.map((other) => loaded.get(other) ?? new History())];
    // The points of all runs cover the same evaluations.
    const size = Math.max(...histories.map((one) => one.size));
    const curves = histories.map((one) => one.means(size));
    const { x } = curves.reduce((a, b) => ((b.x.at(-1) ?? 0) > (a.x.at(-1) ?? 0) ? b : a));
    const padded = (values: (number | null)[] = []) => x.map((_, index) => values[index] ?? null);
    const own = curves[0]!;
    const lines = [...own.tasks].filter(([name]) => eachTask && name !== task).map(([name, values]): Line => ({ name, values: padded(values), tone: "faint" }));
    if (compared.length > 0) {
      for (const [series, curve] of curves.entries())
        lines.push({ name: `run ${[run, ...compared][series]}, ${task || "all tasks"}`, values: padded(task ? curve.tasks.get(task) : curve.all), tone: "main", series });
    } else {
      lines.push({ name: "all tasks", values: own.all, tone: task ? "second" : "main" });
      if (task) lines.push({ name: task, values: padded(own.tasks.get(task)), tone: "main" });
    }
    return { size, x, lines };
  }, [history, history.length, loaded, compared.join(), task, eachTask]);
  return (
    <>
      {compared.map((other) => (
        <HistoryLoader key={other} run={other} onLoad={(one) => setLoaded((all) => new Map(all).set(other, one))} />
      ))}
      <Chart
        title="Mean reward by task"
        unit={`${count(size)} evaluations per point`}
        x={x}
        lines={lines}
        tellX={(last) => `evaluations ${count(size * Math.floor((last - 1) / size) + 1)} to ${count(last)}`}
        tell={(value) => fixed(value, 2)}
      />
    </>
  );
}
