// One run: how it learns, what it found for each task, and each of its evaluations.
import { useContext, useMemo, useState } from "preact/hooks";
import { SignedIn, useMay } from "../account";
import { type Growing, type Look, useGrowing, usePolled } from "../api";
import { Chart, Sparkline } from "../chart";
import { DiscardTables } from "../discard_tables";
import { count, duration, figure, fixed, moment, percent, speedup, words } from "../format";
import { isUsual } from "../fleet";
import { headlineOf } from "../headline";
import { mayPause } from "../identity";
import { ImprovementCharts } from "../improvement_charts";
import { History, summaryOf, type TaskSummary } from "../learning";
import { Act, type Column, Figures, Mix, MixLegend, Page, ProblemNote, Progress, Search, Table, Troubles } from "../parts";
import type { Point } from "../record_parts";
import type { BestRow, RunStatus } from "../records";
import { samplesLink } from "../samples";
import { saved } from "../saved";
import { RunScores } from "../score_table";
import { matches } from "../search";
import { runTitle } from "../tenants";
import { Throughput } from "../throughput";
import { Training } from "../training_charts";
import { headlineNote, isLive, stateOf } from "./runs";

const kPage = 50; // evaluations that are listed at once
const kMaxTaskLines = 40; // A run with more tasks gets a search field instead of a line for each task.
const kAtOnce = 10_000; // that travel together: a browser reads them without a hitch

const kWaitTitles: Record<string, string> = { cap: "job limit", refused: "rejected by workers", silent: "unresponsive workers" };

const linkOf = (run: string, point: Point) => `#/runs/${run}/${point.group}/${point.episode}/${point.turn + 1}`;

function Evaluations({ run, list, task }: { run: string; list: Growing<History>; task: string }) {
  const history = list.kept;
  const [outcome, setOutcome] = useState("");
  const [page, setPage] = useState(0);
  const outcomes = [...history.outcomes.all].sort();
  const { places, matching } = history.newest(task, outcome, page, kPage);
  const rows = places.map((place) => ({ number: place + 1, point: history.at(place)! }));
  return (
    <section>
      <div class="tools">
        <label>
          Outcome{" "}
          <select
            value={outcome}
            onChange={(event) => {
              setOutcome(event.currentTarget.value);
              setPage(0);
            }}
          >
            <option value="">all</option>
            {outcomes.map((name) => (
              <option key={name} value={name}>
                {words(name)}
              </option>
            ))}
          </select>
        </label>
        <button disabled={page === 0} onClick={() => setPage(page - 1)}>
          Newer
        </button>
        <button disabled={(page + 1) * kPage >= matching} onClick={() => setPage(page + 1)}>
          Older
        </button>
        <span class="soft">
          {count(matching)} evaluations{!list.whole && ", loading more"}
        </span>
      </div>
      <Table
        caption={task ? `Evaluations of ${task}` : "Evaluations, newest first"}
        columns={[
          { head: "Number", number: true, cell: ({ number, point }) => <a href={linkOf(run, point)}>{count(number)}</a> },
          { head: "Task", cell: ({ point }) => point.task },
          { head: "Outcome", cell: ({ point }) => words(point.outcome) },
          { head: "Screened speed-up", number: true, cell: ({ point }) => speedup(point.speedup) },
          { head: "Reward", number: true, cell: ({ point }) => fixed(point.reward, 2) },
          { head: "Turn", number: true, cell: ({ point }) => point.turn + 1 },
          { head: "Policy step", number: true, cell: ({ point }) => point.step },
        ]}
        rows={rows}
        keyOf={({ number }) => number}
        empty="No evaluation matches."
      />
    </section>
  );
}

function Learning({ run, list, best }: { run: string; list: Growing<History>; best: Look<{ rows: BestRow[] }> }) {
  const history = list.kept;
  const [chosen, choose] = useState("");
  const [filter, setFilter] = useState("");
  const curve = useMemo(() => history.means(), [list]);
  const all = [...curve.tasks.values()].flat().filter((value) => value !== null);
  const low = all.reduce((a, b) => Math.min(a, b), Infinity);
  const high = all.reduce((a, b) => Math.max(a, b), -Infinity);
  const rows = best.value?.rows ?? [];
  const tasks = useMemo(() => rows.map(summaryOf), [best.value]);
  const many = tasks.length > kMaxTaskLines;
  const matching = tasks.filter(({ task }) => matches(filter, [task]));
  const rowOf = (task: string) => rows.find((row) => row.task === task);
  const confirmed = (task: string) => {
    const outcome = rowOf(task)?.confirmation?.outcome;
    return outcome && (outcome.correct ? speedup(outcome.correct.speedup) : words(Object.keys(outcome)[0]!));
  };
  const fastest = (task: string) => {
    const row = rowOf(task);
    if (!row?.candidate) return "–";
    const point = history.at(row.number - 1); // once it is here
    const shown = speedup(row.evaluation.outcome.correct?.speedup);
    return point ? <a href={linkOf(run, point)}>{shown}</a> : shown;
  };
  const columns: Column<TaskSummary>[] = [
    {
      head: "Task",
      cell: ({ task }) => (
        <button class="pick" aria-pressed={task === chosen} onClick={() => choose(task === chosen ? "" : task)}>
          {task}
        </button>
      ),
    },
    { head: "Reward", cell: ({ task }) => <Sparkline values={curve.tasks.get(task) ?? []} low={low} high={high} /> },
    { head: "Outcomes", cell: ({ mix }) => <Mix of={mix} /> },
    { head: "Evaluations", number: true, cell: ({ evaluations }) => count(evaluations) },
    { head: "Correct", number: true, cell: ({ mix, evaluations }) => percent(mix[0], evaluations) },
    { head: "Best screened", number: true, cell: ({ task }) => fastest(task) },
    { head: "Confirmed", number: true, cell: ({ task }) => confirmed(task) ?? "–" },
  ];
  return (
    <>
      {tasks.length > 0 && (
        <Chart
          title="Mean reward by task"
          unit={`${history.size} evaluations per point`}
          x={curve.x}
          lines={[
            ...[...curve.tasks].filter(([task]) => !many && task !== chosen).map(([name, values]) => ({ name, values, tone: "faint" as const })),
            { name: "all tasks", values: curve.all, tone: chosen ? "second" : "main" },
            ...(chosen ? [{ name: chosen, values: curve.tasks.get(chosen) ?? [], tone: "main" as const }] : []),
          ]}
          tellX={(x) => `up to evaluation ${count(x)}`}
          tell={(value) => fixed(value, 2)}
        />
      )}
      <div class="beside">
        <div>
          {many && <Search label="Find a task" onChange={setFilter}>{count(matching.length)} tasks</Search>}
          <Table
            caption="Tasks"
            columns={columns}
            rows={matching}
            keyOf={({ task }) => task}
            marked={({ task }) => task === chosen}
            empty={filter ? "No task matches." : best.value ? "No evaluations yet." : "Loading …"}
          />
          {tasks.length > 0 && <MixLegend />}
        </div>
        {history.length > 0 && <Evaluations key={chosen} run={run} list={list} task={chosen} />}
      </div>
    </>
  );
}

export function Run({ id, runs }: { id: string; runs: RunStatus[] }) {
  const list = useGrowing(
    `v1/runs/${id}/history`,
    () => new History(),
    (answer: { evaluations: Point[] }) => answer.evaluations,
    kAtOnce,
  );
  const best = usePolled<{ rows: BestRow[] }>(`v1/runs/${id}/champions`, 5);
  const identity = useContext(SignedIn);
  const mayCancel = useMay("cancel");
  const run = runs.find((one) => String(one.run) === id);
  if (!run)
    return (
      <Page title={`Run ${id} not found`}>
        <p class="empty">
          It may have been deleted. <a href="#/runs">See all runs</a>.
        </p>
      </Page>
    );
  const waits = isLive(run) ? run.waits : [];
  const title = runTitle(run);
  const headline = best.value || best.problem ? headlineOf(run, best.value?.rows ?? []) : undefined;
  const end = run.ended_at_ms || (saved ? NaN : Date.now());
  const tools = mayCancel && isLive(run) && (
    <div class="tools">
      {mayPause(identity, run.owner) && (
        <Act
          label={run.paused ? "Resume" : "Pause"}
          question={run.paused ? "The run starts new jobs again." : "The run starts no new jobs. Running jobs finish normally."}
          act={["POST", "v1/runs/pause", { run: run.run, paused: !run.paused }]}
        />
      )}
      <Act
        label="Cancel run"
        question="The run stops now and cannot be resumed. Its results are kept."
        act={["DELETE", `v1/runs/${run.run}`]}
      />
    </div>
  );
  return (
    <Page title={title} tools={tools}>
      {run.problem && !isLive(run) && <p class="note">{run.problem}</p>}
      <Troubles of={waits.filter((wait) => !isUsual(wait)).map(({ reason, why, remedy }) => ({ what: kWaitTitles[reason] ?? words(reason), why, remedy }))} />
      <Figures
        of={[
          ["State", stateOf(run), ` ${run.policy} on ${run.device}`],
          ["Budget used", <Progress done={run.conversations_trained ?? run.finished_evaluations} all={run.budget_evaluations} name="Budget" />, ` ${count(run.conversations_trained ?? run.finished_evaluations)} of ${count(run.budget_evaluations)}`],
          ["Correct", percent(run.correct_evaluations, run.finished_evaluations), run.infrastructure_evaluations > 0 && ` ${count(run.infrastructure_evaluations)} infrastructure failures`],
          ["Best speed-up", headline ? speedup(headline.speedup) : "…", headline && headlineNote(headline)],
          ["Training step", count(run.version.step), ` (${count(run.trajectories_trained)} episodes trained, ${count(run.trajectories_stale)} stale)`],
          ["Duration", duration((end - run.started_at_ms) / 1000), ` since ${moment(run.started_at_ms)}`],
          ...(run.spent.tokens + run.spent.calls > 0
            ? [["Usage", `${count(run.spent.tokens)} tokens`, ` cost ${figure(run.spent.cost)}, ${count(run.spent.calls)} tool calls`] as [string, string, string]]
            : []),
        ]}
      />
      {waits.filter(isUsual).map(({ why }) => (
        <p key={why} class="soft">
          Waiting: {why}.
        </p>
      ))}
      {!saved && run.trajectories_accepted > 0 && (
        <p>
          <a href={samplesLink(id)}>Samples</a> shows each episode's conversation, reward, advantage and fate.
        </p>
      )}
      {list.problem && <ProblemNote problem={list.problem} />}
      {run.throughput && <Throughput of={run.throughput} />}
      <RunScores key={isLive(run)} run={run} final={!isLive(run)} />
      <ImprovementCharts
        rows={best.value?.rows ?? []}
        linkTo={(task, number) => {
          const point = list.kept.ofTask(task, number);
          return point && linkOf(id, point);
        }}
      />
      <Training run={run} runs={runs} />
      <DiscardTables rows={run.discards} />
      <Learning run={id} list={list} best={best} />
    </Page>
  );
}
