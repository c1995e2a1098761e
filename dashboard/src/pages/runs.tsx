// All runs, the newest first.
import { useAnswers } from "../api";
import { count, moment, percent, speedup } from "../format";
import { headlineOf } from "../headline";
import { type Column, Page, Progress, Search, Table, useSearch } from "../parts";
import type { BestRow, RunStatus } from "../records";
import { budgetOf, isLive, stateOf } from "../run_state";
import { matches } from "../search";
import { isNamedTenant, tenantOf } from "../tenants";

const Speedup = ({ value, note }: { value: number | null; note: string }) => (
  <>
    {speedup(value)}
    {note && <small class="below">{note}</small>}
  </>
);

// Confirmations begin when a run has exhausted its budget, and are final once it has ended.
function BestConfirmed({ run }: { run: RunStatus }) {
  const path = `v1/runs/${run.run}/champions`;
  const mayBeConfirmed = run.state !== "running" && (run.best_screened_speedup ?? 0) > 0;
  const { answers, problem } = useAnswers<{ rows: BestRow[] }>(mayBeConfirmed ? [path] : [], () => !isLive(run));
  const rows = answers.get(path)?.rows;
  if (mayBeConfirmed && !rows && !problem) return <>…</>;
  const headline = headlineOf(run, rows ?? []);
  return <Speedup value={headline.speedup} note={headline.note} />;
}

export const kRunColumns: Column<RunStatus>[] = [
  { head: "Run", number: true, sortKey: (run) => run.run, cell: (run) => run.run },
  { head: "Name", wraps: true, sortKey: (run) => run.name, cell: (run) => <a href={`#/runs/${run.run}`}>{run.name}</a> },
  { head: "State", sortKey: stateOf, cell: (run) => <span class={`state-${stateOf(run)}`}>{stateOf(run)}</span> },
  { head: "Tenant", wraps: true, cell: tenantOf, shown: (run) => isNamedTenant(tenantOf(run)) },
  { head: "Owner", wraps: true, cell: (run) => run.owner, shown: (run) => run.owner },
  { head: "Policy", cell: (run) => run.policy },
  { head: "Device", cell: (run) => run.device },
  {
    head: "Budget used",
    cell: (run) => <Progress {...budgetOf(run)} name={`Budget of run ${run.run}`} />,
  },
  { head: "Evaluations", number: true, sortKey: (run) => run.finished_evaluations, cell: (run) => count(run.finished_evaluations) },
  {
    head: "Correct",
    number: true,
    sortKey: (run) => (run.judged_evaluations > 0 ? run.correct_evaluations / run.judged_evaluations : null),
    cell: (run) => percent(run.correct_evaluations, run.judged_evaluations),
  },
  {
    head: "Best screened",
    number: true,
    sortKey: (run) => run.best_screened_speedup || null,
    cell: (run) => <Speedup value={run.best_screened_speedup} note={run.best_screened_task} />,
  },
  { head: "Best confirmed", number: true, cell: (run) => <BestConfirmed key={run.state} run={run} /> },
];

export function Runs({ runs }: { runs: RunStatus[] }) {
  const query = useSearch();
  const found = runs.filter((run) => matches(query, [run.run, run.name, tenantOf(run), run.owner, stateOf(run), run.policy, run.device, moment(run.started_at_ms), run.problem]));
  const none = (
    <>
      No runs yet. Start one with <code>warpsmith run suites/runs/grammar.yaml</code>
    </>
  );
  return (
    <Page title="Runs">
      {runs.length > 0 && (
        <Search label="Find a run">
          {count(found.length)} of {count(runs.length)} runs
        </Search>
      )}
      <Table
        caption={query ? "Matching runs" : "All runs"}
        columns={[...kRunColumns, { head: "Started", wraps: true, sortKey: (run) => run.started_at_ms, cell: (run) => moment(run.started_at_ms) }]}
        sortable
        note={(run) => run.problem}
        rows={found.reverse()}
        keyOf={(run) => run.run}
        empty={runs.length > 0 ? "No run matches." : none}
      />
      {runs.length > 0 && (
        <p class="footnote">
          Speed-ups are over eager PyTorch, on the task named below each. The best screened one is the highest of many short timings, so it is too high. The
          confirmed one is measured again after the run. The correct rate leaves out infrastructure failures.
        </p>
      )}
    </Page>
  );
}
