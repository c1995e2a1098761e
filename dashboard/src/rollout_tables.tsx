// What the turns of a run's newest step did, by suite and by turn.
import { count, fixed, percent } from "./format";
import { type Column, Table } from "./parts";
import type { RolloutSlice, StepReport } from "./records";
import { currentLineage } from "./training";

type Row = [label: string, slice: RolloutSlice];

// The shares of outcomes include the masked turns, and every other correct rate on the page leaves them out.
const correctShare = ({ outcomes }: RolloutSlice) => percent(outcomes["correct"] ?? 0, 1 - (outcomes["infrastructure"] ?? 0));

const kColumns: Column<Row>[] = [
  { head: "Turns of", wraps: true, cell: ([label]) => label },
  { head: "Turns", number: true, cell: ([, slice]) => count(slice.turns) },
  { head: "Correct", number: true, cell: ([, slice]) => correctShare(slice) },
  { head: "Cheats", number: true, cell: ([, slice]) => percent(slice.cheats) },
  { head: "Truncated", number: true, cell: ([, slice]) => percent(slice.cut_off) },
  { head: "Groups without a gradient", number: true, cell: ([, slice]) => percent(slice.groups_without_gradient) },
  { head: "Mean reward", number: true, cell: ([, slice]) => fixed(slice.reward.mean, 3) },
  { head: "Lowest to highest", number: true, cell: ([, { reward }]) => `${fixed(reward.min, 3)} to ${fixed(reward.max, 3)}` },
  { head: "Median reply tokens", number: true, cell: ([, slice]) => count(slice.reply_tokens.median), shown: ([, slice]) => slice.reply_tokens.max },
];

export function RolloutTable({ reports }: { reports: StepReport[] }) {
  const report = currentLineage(reports).filter(({ rollouts }) => rollouts).at(-1);
  if (!report?.rollouts) return null;
  const { all, by_suite: bySuite, by_turn: byTurn } = report.rollouts;
  const rows: Row[] = [
    ["the whole step", all],
    ...bySuite.map((slice): Row => [slice.suite ? `suite ${slice.suite}` : "other suites", slice]),
    ...byTurn.map((slice, index): Row => [`turn ${slice.turn + 1}${index === byTurn.length - 1 ? " and later" : ""}`, slice]),
  ];
  return <Table caption={`Rollouts of step ${count(report.step)}`} columns={kColumns} rows={rows} keyOf={([label]) => label} empty="" />;
}
