// Shows samples with their rewards, advantages and fates, and the steps that had no gradient.
import type { ComponentChildren } from "preact";
import { count, fixed, speedup, words } from "./format";
import { Table } from "./parts";
import type { StepReport, TrainingSample } from "./records";
import { advantageText, hasOwnReward, idOf, rowsOf, type SampleRow, samplesLink, stepsWithoutGradient } from "./samples";
import { saved } from "./saved";

const flagsOf = ({ sample, turn }: SampleRow) =>
  [turn?.cheated && "cheated", turn?.cut_off && "truncated", sample.group_without_gradient && "group without a gradient"].filter(Boolean).join(", ");

export function SampleTable(props: { run: string; caption: string; samples: TrainingSample[]; empty: ComponentChildren; sortable?: boolean }) {
  const { run, caption, samples, empty, sortable } = props;
  return (
    <Table<SampleRow>
      caption={caption}
      columns={[
        { head: "Group/episode", cell: ({ sample }) => <a href={`#/runs/${run}/${idOf(sample)}`}>{idOf(sample)}</a> },
        { head: "Task", sortKey: ({ sample }) => sample.task, cell: ({ sample }) => sample.task },
        { head: "Fate", cell: ({ sample }) => sample.fate },
        { head: "Step", number: true, cell: ({ sample: { step } }) => (step === null ? "–" : <a href={samplesLink(run, { step: String(step) })}>{count(step)}</a>) },
        { head: "Generation", number: true, cell: ({ turn }) => (turn ? turn.turn + 1 : "–") },
        { head: "Outcome", sortKey: ({ turn }) => turn?.outcome || null, cell: ({ turn }) => words(turn?.outcome || "–") },
        { head: "Screened speed-up", number: true, sortKey: ({ turn }) => turn?.speedup || null, cell: ({ turn }) => speedup(turn?.speedup) },
        { head: "Reward", number: true, sortKey: ({ turn }) => turn?.reward, cell: ({ turn }) => fixed(turn?.reward, 3) },
        { head: "Learner's reward", number: true, shown: hasOwnReward, sortKey: ({ turn }) => turn?.learner_reward, cell: ({ turn }) => fixed(turn?.learner_reward, 3) },
        { head: "Advantage", number: true, sortKey: ({ turn }) => turn?.advantage, cell: advantageText },
        { head: "Flags", wraps: true, shown: flagsOf, cell: flagsOf },
        { head: "No gradient in its step", wraps: true, shown: ({ sample }) => sample.no_gradient, cell: ({ sample }) => sample.no_gradient },
      ]}
      rows={rowsOf(samples)}
      keyOf={({ sample, turn }) => `${idOf(sample)}/${turn?.turn}`}
      sortable={sortable}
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
