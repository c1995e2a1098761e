// Shows samples with their rewards, advantages and fates, and the steps that had no gradient.
import { count, fixed, speedup, words } from "./format";
import { Table } from "./parts";
import type { StepReport, TrainingSample } from "./records";
import { advantageText, hasOwnReward, rowsOf, type SampleRow, samplesLink, stepsWithoutGradient } from "./samples";
import { saved } from "./saved";

const idOf = ({ sample }: SampleRow) => `${sample.group}/${sample.episode}`;

export function SampleTable({ run, caption, samples, empty }: { run: string; caption: string; samples: TrainingSample[]; empty: string }) {
  return (
    <Table<SampleRow>
      caption={caption}
      columns={[
        { head: "Group/episode", cell: (row) => <a href={`#/runs/${run}/${idOf(row)}`}>{idOf(row)}</a> },
        { head: "Task", cell: ({ sample }) => sample.task },
        { head: "Fate", cell: ({ sample }) => sample.fate },
        { head: "Step", number: true, cell: ({ sample: { step } }) => (step === null ? "–" : <a href={samplesLink(run, { step: String(step) })}>{count(step)}</a>) },
        { head: "Turn", number: true, cell: ({ turn }) => (turn ? turn.turn + 1 : "–") },
        { head: "Outcome", cell: ({ turn }) => words(turn?.outcome || "–") },
        { head: "Screened speed-up", number: true, cell: ({ turn }) => speedup(turn?.speedup) },
        { head: "Reward", number: true, cell: ({ turn }) => fixed(turn?.reward, 3) },
        { head: "Learner's reward", number: true, shown: hasOwnReward, cell: ({ turn }) => fixed(turn?.learner_reward, 3) },
        { head: "Advantage", number: true, cell: advantageText },
        { head: "No gradient in its step", wraps: true, shown: ({ sample }) => sample.no_gradient, cell: ({ sample }) => sample.no_gradient },
      ]}
      rows={rowsOf(samples)}
      keyOf={(row) => `${idOf(row)}/${row.turn?.turn}`}
      empty={empty}
    />
  );
}

export function NoGradientTable({ run, reports }: { run: number; reports: StepReport[] }) {
  const rows = stepsWithoutGradient(reports);
  if (rows.length === 0) return null;
  return (
    <Table
      caption="Steps without a gradient"
      columns={[
        { head: "Step", number: true, cell: ({ step }) => (saved ? count(step) : <a href={samplesLink(run, { step: String(step) })}>{count(step)}</a>) },
        { head: "Reason", wraps: true, cell: (report) => report.no_gradient },
      ]}
      rows={rows}
      keyOf={({ step }) => step}
      empty=""
    />
  );
}
