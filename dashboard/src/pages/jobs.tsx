// Evaluation jobs: the active ones, those that have ended, and one job's candidates.
import { useState } from "preact/hooks";
import { useAnswers, usePolled } from "../api";
import { Evidence, verdictOf } from "../evidence";
import { count, moment, speedup, words } from "../format";
import { summaryOf } from "../learning";
import { type Column, Figures, Mix, MixLegend, Page, ProblemNote, Progress, Table } from "../parts";
import type { ClusterStatus, Evaluation, JobStatus, JobSummary } from "../records";
import { Source } from "../source";
import { isNamedTenant, tenantOf, withTenant } from "../tenants";

const jobLink = ({ job }: { job: number }) => <a href={`#/jobs/${job}`}>{job}</a>;

const kTenantColumn: Column<{ tenant: string }> = { head: "Tenant", cell: (job) => job.tenant, shown: (job) => isNamedTenant(job.tenant) };

export function ActiveJobs({ cluster }: { cluster: ClusterStatus }) {
  return (
    <div>
      <Table
        caption="Active evaluation jobs"
        columns={[
          { head: "Job", number: true, cell: jobLink },
          { head: "Task", cell: (job) => job.task },
          kTenantColumn,
          { head: "Progress", cell: (job) => <Progress done={job.judged} all={job.candidates} name={`Job ${job.job}`} /> },
          { head: "Candidates", number: true, cell: (job) => count(job.candidates) },
          { head: "Wait reason", wraps: true, cell: (job) => job.problem },
        ]}
        rows={cluster.lists}
        keyOf={(job) => job.job}
        empty={
          <>
            None. Submit one through the API or with <code>warpsmith eval SUITE TASK KERNEL --coordinator ADDRESS</code>
          </>
        }
      />
      {cluster.lists_left_out > 0 && <p class="soft">and {count(cluster.lists_left_out)} more evaluation jobs</p>}
    </div>
  );
}

const kEndedColumns: Column<JobSummary>[] = [
  { head: "Job", number: true, cell: jobLink },
  { head: "Task", wraps: true, cell: (job) => job.task },
  kTenantColumn,
  { head: "State", cell: (job) => job.state },
  { head: "Depth", cell: (job) => job.depth },
  { head: "Outcomes", cell: (job) => job.outcomes.length > 0 && <Mix of={summaryOf(job).mix} /> },
  { head: "Correct", number: true, cell: (job) => `${count(summaryOf(job).mix[0])} of ${count(job.candidates)}` },
  { head: "Best speed-up", number: true, cell: (job) => speedup(job.best_speedup) },
  { head: "Device", wraps: true, cell: (job) => job.device },
  { head: "Score", wraps: true, cell: ({ score }) => score && <a href={`#/scores/${encodeURIComponent(score)}`}>{score}</a>, shown: (job) => job.score },
  { head: "Note", wraps: true, cell: (job) => job.problem, shown: (job) => job.problem },
];

// With `score`, only the jobs of that score are listed, and with `tenant` only those of that tenant.
export function EndedJobs({ score = "", tenant = "" }: { score?: string; tenant?: string }) {
  const [cursors, setCursors] = useState<number[]>([]); // It holds the last job of each newer page.
  const path = `v1/jobs?before=${cursors.at(-1) ?? 0}&score=${encodeURIComponent(score)}&tenant=${encodeURIComponent(tenant)}`;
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
        empty={value ? "No evaluation job has finished." : !problem && "Loading …"}
      />
      {jobs.length > 0 && <MixLegend />}
      {(last || cursors.length > 0) && (
        <div class="tools">
          <button disabled={cursors.length === 0} onClick={() => setCursors(cursors.slice(0, -1))}>
            Newer
          </button>
          <button disabled={!last} onClick={() => last && setCursors([...cursors, last.job])}>
            Older
          </button>
        </div>
      )}
    </div>
  );
}

export const Jobs = ({ cluster }: { cluster: ClusterStatus }) => (
  <Page title="Evaluation jobs">
    <ActiveJobs cluster={cluster} />
    <EndedJobs />
  </Page>
);

// A job can have thousands of candidates, so only open ones are rendered.
function Candidate({ number, source, evaluation, alone }: { number: number; source: string; evaluation?: Evaluation; alone: boolean }) {
  const [open, setOpen] = useState(alone);
  return (
    <details class="candidate" open={open} onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>
        Candidate {number}: {evaluation ? verdictOf(evaluation) : "no result"}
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
  return (
    <Page title={withTenant(`Job ${id}`, tenantOf(job?.list ?? {}))} tools={<a href="#/jobs">All evaluation jobs</a>}>
      {problem && <ProblemNote problem={problem} />}
      {job?.problem && <p class="note">{job.problem}</p>}
      {job && !job.list && <p class="empty">This job is an episode, which the page of its run shows.</p>}
      {job?.list && (
        <Figures
          of={[
            ["Task", job.list.task.id],
            ["State", job.state],
            ["Depth", job.list.depth],
            ["Correct", `${count(job.results.filter(([result]) => result?.outcome.correct).length)} of ${count(candidates.length)}`],
          ]}
        />
      )}
      <div>
        {candidates.map((source, index) => (
          <Candidate key={index} number={index + 1} source={source} evaluation={job?.results[index]?.[0]} alone={candidates.length === 1} />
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
