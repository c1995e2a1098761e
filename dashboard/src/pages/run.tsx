// One run: how it learns, what it found for each task, and each of its evaluations.
import { useContext, useMemo } from "preact/hooks";
import { SignedIn, useMay } from "../account";
import { Act } from "../action";
import { type Growing, type Look, usePolled } from "../api";
import { Sparkline } from "../chart";
import { DiscardTables, SetAsideTable } from "../discard_tables";
import { count, duration, figure, fixed, moment, percent, plural, speedup, words } from "../format";
import { alarmsOf, isUsual } from "../fleet";
import { headlineOf } from "../headline";
import { mayPause } from "../identity";
import { ImprovementCharts } from "../improvement_charts";
import { type History, summaryOf, type TaskSummary } from "../learning";
import { type Column, emptyText, Figures, Mix, MixLegend, Page, ProblemNote, Progress, Search, Table, Troubles, useSearch } from "../parts";
import type { Point } from "../record_parts";
import type { BestRow, RunStatus } from "../records";
import { RewardChart, useHistory } from "../reward_chart";
import { budgetOf, isLive, pauseNotice, stateOf } from "../run_state";
import { samplesLink } from "../samples";
import { saved } from "../saved";
import { RunScores } from "../score_table";
import { matches } from "../search";
import { runTitle } from "../tenants";
import { Throughput } from "../throughput";
import { Training, useComparedRuns } from "../training_charts";
import { changeView, useCountParameter, useParameter } from "../view";

const kPage = 50; // evaluations that are listed at once
const kMaxTaskLines = 40; // A run with more tasks gets a search field instead of a line for each task.
const kFirstPage = { page: "", of: "" };

const kWaitTitles: Record<string, string> = { cap: "job limit", refused: "rejected by workers", silent: "unresponsive workers" };

const linkOf = (run: string, point: Point) => `#/runs/${run}/${point.group}/${point.episode}/${point.turn + 1}`;

function Evaluations({ run, list, task }: { run: string; list: Growing<History>; task: string }) {
  const history = list.kept;
  const outcome = useParameter("outcome");
  const page = Math.max(1, useCountParameter("page")) - 1;
  // Older pages count from the evaluation that was the newest when the user left the first page, so new ones do not shift them.
  const end = Math.min(useCountParameter("of") || Infinity, history.length);
  const setPage = (to: number) => changeView(to === 0 ? kFirstPage : { page: to + 1, of: end });
  const outcomes = [...new Set([...history.outcomes.all, outcome])].filter(Boolean).sort();
  const { places, matching } = history.newest(task, outcome, page, kPage, end);
  const rows = places.map((place) => ({ number: place + 1, point: history.at(place)! }));
  return (
    <section>
      <div class="tools">
        <label>
          Outcome{" "}
          <select value={outcome} onChange={(event) => changeView({ outcome: event.currentTarget.value, ...kFirstPage })}>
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
          {rows.length > 0 && `${count(page * kPage + 1)} to ${count(page * kPage + rows.length)} of `}
          {plural(matching, "evaluation")}
          {!list.whole && ", loading more"}
        </span>
      </div>
      <Table
        caption={task ? `Evaluations of ${task}` : "Evaluations, newest first"}
        columns={[
          { head: "Number", number: true, cell: ({ number, point }) => <a href={linkOf(run, point)}>{count(number)}</a> },
          { head: "Task", cell: ({ point }) => point.task },
          { head: "Outcome", cell: ({ point }) => words(point.outcome) },
          { head: "Screened speed-up", number: true, cell: ({ point }) => speedup(point.speedup) },
          { head: "Reward", number: true, cell: ({ point }) => (point.outcome === "infrastructure" ? "masked" : fixed(point.reward, 2)) },
          { head: "Generation", number: true, cell: ({ point }) => point.turn + 1 },
          { head: "Policy step", number: true, cell: ({ point }) => point.step },
        ]}
        rows={rows}
        keyOf={({ number }) => number}
        empty="No evaluation matches."
      />
    </section>
  );
}

function Learning({ status, runs, list, best }: { status: RunStatus; runs: RunStatus[]; list: Growing<History>; best: Look<{ rows: BestRow[] }> }) {
  const run = String(status.run);
  const history = list.kept;
  const compared = useComparedRuns(status, runs).map((other) => other.run);
  const chosen = useParameter("task");
  const choose = (task: string) => changeView({ task, ...kFirstPage });
  const filter = useSearch();
  const curve = useMemo(() => history.means(), [list]);
  const all = [...curve.tasks.values()].flat().filter((value) => value !== null);
  const low = all.reduce((a, b) => Math.min(a, b), Infinity);
  const high = all.reduce((a, b) => Math.max(a, b), -Infinity);
  const rows = best.value?.rows ?? [];
  const tasks = useMemo(() => rows.map(summaryOf), [best.value]);
  const many = tasks.length > kMaxTaskLines;
  const matching = tasks.filter(({ task }) => matches(filter, [task]));
  const byTask = useMemo(() => new Map(rows.map((row) => [row.task, row])), [best.value]);
  const rowOf = (task: string) => byTask.get(task);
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
      sortKey: ({ task }) => task,
      cell: ({ task }) => (
        <button class="pick" aria-pressed={task === chosen} onClick={() => choose(task === chosen ? "" : task)}>
          {task}
        </button>
      ),
    },
    { head: "Reward", cell: ({ task }) => <Sparkline values={curve.tasks.get(task) ?? []} low={low} high={high} /> },
    { head: "Outcomes", cell: ({ mix }) => <Mix of={mix} /> },
    { head: "Evaluations", number: true, sortKey: ({ evaluations }) => evaluations, cell: ({ evaluations }) => count(evaluations) },
    { head: "Correct", number: true, sortKey: ({ mix, judged }) => (judged > 0 ? mix[0]! / judged : null), cell: ({ mix, judged }) => percent(mix[0], judged) },
    { head: "Best screened", number: true, sortKey: ({ task }) => rowOf(task)?.evaluation.outcome.correct?.speedup, cell: ({ task }) => fastest(task) },
    { head: "Confirmed", number: true, sortKey: ({ task }) => rowOf(task)?.confirmation?.outcome.correct?.speedup, cell: ({ task }) => confirmed(task) ?? "–" },
  ];
  return (
    <>
      {tasks.length > 0 && <RewardChart run={status.run} history={history} compared={compared} task={chosen} eachTask={!many && compared.length === 0} />}
      {best.problem && <ProblemNote problem={best.problem} />}
      <div class="beside">
        <div>
          {(many || filter) && <Search label="Find a task">{plural(matching.length, "task")}</Search>}
          <Table
            caption="Tasks"
            columns={columns}
            rows={matching}
            keyOf={({ task }) => task}
            marked={({ task }) => task === chosen}
            sortable
            empty={emptyText(best, filter ? "No task matches." : "No evaluations yet.")}
          />
          {tasks.length > 0 && <MixLegend />}
        </div>
        {history.length > 0 && <Evaluations run={run} list={list} task={chosen} />}
      </div>
    </>
  );
}

export function Run({ id, runs }: { id: string; runs: RunStatus[] }) {
  const list = useHistory(id);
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
  const waits = isLive(run) ? run.waits.filter(({ reason }) => reason !== "paused") : [];
  const budget = budgetOf(run);
  const title = runTitle(run);
  const headline = best.value || best.problem ? headlineOf(run, best.value?.rows ?? []) : undefined;
  const end = run.ended_at_ms || (saved ? NaN : Date.now());
  const tools = mayCancel && isLive(run) && (
    <div class="tools">
      {mayPause(identity, run) && (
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
      {run.paused && <p class="note">{pauseNotice(run)}</p>}
      <Troubles of={[...alarmsOf(run), ...waits.filter((wait) => !isUsual(wait)).map(({ reason, why, remedy }) => ({ what: kWaitTitles[reason] ?? words(reason), why, remedy }))]} />
      <Figures
        of={[
          ["State", stateOf(run), ` ${run.policy} on ${run.device}`],
          ["Budget used", <Progress {...budget} name="Budget" />, ` ${count(budget.done)} of ${count(budget.all)} ${budget.unit}`],
          ["Correct", percent(run.correct_evaluations, run.judged_evaluations), run.infrastructure_evaluations > 0 && ` without ${plural(run.infrastructure_evaluations, "infrastructure failure")}`],
          ...(run.cheats > 0 ? [["Cheats", count(run.cheats), " turns"] as [string, string, string]] : []),
          ["Best screened speed-up", speedup(run.best_screened_speedup), ` ${run.best_screened_task}`],
          ["Best confirmed speed-up", headline ? speedup(headline.speedup) : "…", ` ${headline?.note ?? ""}`],
          ["Training step", count(run.version.step), ` (${count(run.trajectories_trained)} episodes trained, ${count(run.trajectories_stale)} stale)`],
          ["Duration", duration((end - run.started_at_ms) / 1000), ` since ${moment(run.started_at_ms)}`],
          ...(run.spent.tokens + run.spent.calls > 0
            ? [["Usage", `${count(run.spent.tokens)} tokens`, ` cost ${figure(run.spent.cost)}, ${count(run.spent.calls)} tool calls`] as [string, string, string]]
            : []),
        ]}
      />
      {run.alarms.filter((alarm) => alarm.ended_step > 0).map(({ kind, since_step: since, ended_step: ended }) => (
        <p key={kind} class="soft">
          The alarm "{words(kind)}" lasted from step {count(since)} to step {count(ended)}.
        </p>
      ))}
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
      <SetAsideTable rows={run.set_aside} />
      <Learning status={run} runs={runs} list={list} best={best} />
    </Page>
  );
}
