// Evaluation jobs: the active ones, those that have ended, and one job's candidates.
import { useState } from "preact/hooks";
import { queryOf } from "../address";
import { useAnswers, usePolled } from "../api";
import { Evidence, verdictOf } from "../evidence";
import { count, moment, plural, speedup, words } from "../format";
import { summaryOf } from "../learning";
import { type Column, emptyText, Figures, Mix, MixLegend, Page, ProblemNote, Progress, Table } from "../parts";
import type { ClusterStatus, Evaluation, JobStatus, JobSummary } from "../records";
import { Source } from "../source";
import { isNamedTenant, tenantOf, withTenant } from "../tenants";
import { changeView, useCursors, useParameter } from "../view";

const jobLink = ({ job }: { job: number }) => <a href={`#/jobs/${job}`}>{job}</a>;

const kTenantColumn: Column<{ tenant: string }> = { head: "Tenant", cell: (job) => job.tenant, shown: (job) => isNamedTenant(job.tenant) };

// A query asks a worker about a task, and judges no kernel. The page Submit checks tasks with queries.
const isQuery = ({ query }: Pick<JobSummary, "query">) => query !== "none";
const useShowsQueries = () => useParameter("queries") !== "";

type Purpose = Pick<JobSummary, "query" | "compile_only" | "depth">;
const purposeOf = (job: Purpose) => (isQuery(job) ? `query: ${job.query}` : job.compile_only ? "compile only" : job.depth);

// The outcome `correct` means only that a query was answered, or that a candidate compiled.
function passedText(job: Purpose, { passed, judged, candidates }: Record<"passed" | "judged" | "candidates", number>) {
  if (isQuery(job)) return passed > 0 ? "answered" : "not answered";
  if (judged === 0) return "no verdict";
  const rest = judged < candidates ? `, ${count(candidates - judged)} without a verdict` : "";
  return `${count(passed)} of ${count(judged)} ${job.compile_only ? "compiled" : "correct"}${rest}`;
}

export function ActiveJobs({ cluster }: { cluster: ClusterStatus }) {
  const showsQueries = useShowsQueries();
  const jobs = cluster.lists.filter((job) => showsQueries || !isQuery(job));
  const hidden = cluster.lists.length - jobs.length;
  return (
    <div>
      <Table
        caption="Active evaluation jobs"
        columns={[
          { head: "Job", number: true, cell: jobLink },
          { head: "Task", cell: (job) => (isQuery(job) ? `${job.task} (query: ${job.query})` : job.task) },
          kTenantColumn,
          { head: "Progress", cell: (job) => <Progress done={job.judged} all={job.candidates} name={`Job ${job.job}`} /> },
          { head: "Candidates", number: true, cell: (job) => count(job.candidates) },
        ]}
        rows={jobs}
        note={(job) => job.problem}
        keyOf={(job) => job.job}
        empty={
          <>
            None. Submit one on the page Judge, through the API or with <code>warpsmith eval SUITE TASK KERNEL --coordinator ADDRESS</code>
          </>
        }
      />
      {hidden > 0 && <p class="soft">and {plural(hidden, "task check")}</p>}
      {cluster.lists_left_out > 0 && <p class="soft">and {count(cluster.lists_left_out)} more evaluation jobs</p>}
    </div>
  );
}

// A screening is a short timing, so it has its own column.
const speedupColumn = (head: string, screened: boolean): Column<JobSummary> => {
  const best = (job: JobSummary) => ((job.depth === "screen") === screened ? job.best_speedup : 0);
  return { head, number: true, shown: best, cell: (job) => speedup(best(job)) };
};

const kEndedColumns: Column<JobSummary>[] = [
  { head: "Job", number: true, cell: jobLink },
  { head: "Task", wraps: true, cell: (job) => job.task },
  kTenantColumn,
  { head: "State", cell: (job) => job.state },
  { head: "Depth", cell: purposeOf },
  { head: "Outcomes", cell: (job) => job.outcomes.length > 0 && !job.compile_only && <Mix of={summaryOf(job).mix} /> },
  { head: "Result", number: true, cell: (job) => passedText(job, { ...summaryOf(job), passed: summaryOf(job).mix[0]!, candidates: job.candidates }) },
  speedupColumn("Best screened speed-up", true),
  speedupColumn("Best measured speed-up", false),
  { head: "Device", wraps: true, cell: (job) => job.device },
  { head: "Score", wraps: true, cell: ({ score }) => score && <a href={`#/scores/${encodeURIComponent(score)}`}>{score}</a>, shown: (job) => job.score },
];

// With `score`, only the jobs of that score are listed, and with `tenant` only those of that tenant.
export function EndedJobs({ score = "", tenant = "" }: { score?: string; tenant?: string }) {
  const [cursors, setCursors] = useCursors("before"); // Each is the last job of a newer page.
  const path = `v1/jobs${queryOf({ before: cursors.at(-1) ?? "", score, tenant, skip_queries: useShowsQueries() ? "" : 1 })}`;
  const { value, problem } = usePolled<{ jobs: JobSummary[]; more: boolean }>(path, 5);
  const jobs = value?.jobs ?? [];
  const last = value?.more ? jobs.at(-1) : undefined;
  return (
    <div>
      {problem && <ProblemNote problem={problem} />}
      <Table
        caption="Finished evaluation jobs, newest first"
        columns={score ? kEndedColumns.filter(({ head }) => head !== "Score") : kEndedColumns}
        rows={jobs}
        keyOf={(job) => job.job}
        note={(job) => job.problem}
        empty={emptyText({ value, problem }, "No evaluation job has finished.")}
      />
      {jobs.length > 0 && <MixLegend />}
      {(last || cursors.length > 0) && (
        <div class="tools">
          <button disabled={cursors.length === 0} onClick={() => setCursors(cursors.slice(0, -1))}>
            Newer
          </button>
          <button disabled={!last} onClick={() => last && setCursors([...cursors, String(last.job)])}>
            Older
          </button>
        </div>
      )}
    </div>
  );
}

export function Jobs({ cluster }: { cluster: ClusterStatus }) {
  const tools = (
    <label>
      <input type="checkbox" checked={useShowsQueries()} onChange={(event) => changeView({ queries: event.currentTarget.checked ? 1 : "", before: "" })} /> Show
      task checks and other queries
    </label>
  );
  return (
    <Page title="Evaluation jobs" tools={tools}>
      <ActiveJobs cluster={cluster} />
      <EndedJobs />
    </Page>
  );
}

// A job can have thousands of candidates, so only open ones are rendered.
function Candidate({ number, source, evaluation, alone, job }: { number: number; source: string; evaluation?: Evaluation; alone: boolean; job: Purpose }) {
  const passed = job.compile_only && evaluation?.outcome.correct && (isQuery(job) ? "answered" : "compiled");
  const [open, setOpen] = useState(alone);
  return (
    <details class="candidate" open={open} onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>
        Candidate {number}: {passed || (evaluation ? verdictOf(evaluation) : "no result")}
      </summary>
      {open && (
        <>
          {evaluation?.describe && !evaluation.outcome.correct && <p class="note">{evaluation.describe}</p>}
          <Source text={source} />
          {evaluation && <Evidence of={evaluation} />}
        </>
      )}
    </details>
  );
}

export function Job({ id }: { id: string }) {
  const path = `v1/jobs/${encodeURIComponent(id)}?sources=1`;
  const { answers, problem } = useAnswers<JobStatus>([path], ({ state }) => state === "finished" || state === "cancelled");
  const job = answers.get(path);
  const candidates = job?.list?.candidates ?? [];
  const verdicts = job?.results.flat().filter(({ outcome }) => !outcome.infrastructure) ?? [];
  return (
    <Page title={withTenant(`Job ${id}`, tenantOf(job?.list ?? {}))} tools={<a href="#/jobs">All evaluation jobs</a>}>
      {problem && <ProblemNote problem={problem} />}
      {!job && <p class="empty">{emptyText({ problem }, "")}</p>}
      {job?.problem && <p class="note">{job.problem}</p>}
      {job && !job.list && <p class="empty">This job is an episode, which the page of its run shows.</p>}
      {job?.list && (
        <Figures
          of={[
            ["Task", job.list.task.id],
            ["State", job.state],
            ["Depth", purposeOf(job.list)],
            ["Result", passedText(job.list, { passed: verdicts.filter(({ outcome }) => outcome.correct).length, judged: verdicts.length, candidates: candidates.length })],
          ]}
        />
      )}
      <div>
        {candidates.map((source, index) => (
          <Candidate key={index} number={index + 1} source={source} evaluation={job?.results[index]?.[0]} alone={candidates.length === 1} job={job!.list!} />
        ))}
      </div>
      {job && job.failed.length > 0 && (
        <Table
          caption="Failed attempts"
          columns={[
            { head: "Attempt", number: true, cell: ({ attempt }) => attempt },
            { head: "Worker", wraps: true, cell: ({ worker }) => worker },
            { head: "Cause", wraps: true, cell: ({ kind, why }) => `${words(kind)}: ${why}` },
            { head: "Ended", cell: (attempt) => moment(attempt.ended_at_ms) },
          ]}
          rows={job.failed}
          keyOf={({ attempt, ended_at_ms }) => `${attempt} ${ended_at_ms}`}
          empty=""
        />
      )}
    </Page>
  );
}
