// The results that `warpsmith score` published.
import { usePolled } from "../api";
import { count, figure, moment } from "../format";
import { Figures, Page, ProblemNote, Table } from "../parts";
import type { RunStatus, ScoreSummary } from "../records";
import { figureColumns, kFigureNote, ScoreTable } from "../score_table";
import { withOuterKs } from "../scores";
import { EndedJobs } from "./jobs";
import { kRunColumns } from "./runs";

const useScores = () => usePolled<{ scores: ScoreSummary[] }>("v1/scores", 5);

export function Scores() {
  const { value, problem } = useScores();
  const scores = value?.scores ?? [];
  return (
    <Page title="Scores">
      {problem && <ProblemNote problem={problem} />}
      {value && (
        <Table
          caption="Scores, newest first"
          columns={[
            { head: "Name", wraps: true, cell: ({ name }) => <a href={`#/scores/${encodeURIComponent(name)}`}>{name}</a> },
            { head: "Device", wraps: true, cell: ({ device }) => device },
            { head: "Scored problems", number: true, cell: ({ all, problems }) => `${count(all.scored)} of ${count(problems)}` },
            ...figureColumns(scores, ({ all }) => withOuterKs(all)),
            { head: "Finished", cell: (score) => moment(score.published_at_ms) },
          ]}
          rows={scores}
          keyOf={({ name }) => name}
          empty={
            <>
              No scores yet. While this cluster runs, start one with <code>warpsmith score PROBLEMS --model NAME</code>
            </>
          }
        />
      )}
      {scores.length > 0 && <p class="footnote">{kFigureNote}</p>}
    </Page>
  );
}

function Summary({ score }: { score: ScoreSummary }) {
  const usage: [string, string, string][] = [["Usage", `${count(score.spent.tokens)} tokens`, ` cost ${figure(score.spent.cost)}`]];
  return (
    <>
      <p>{[score.source, score.device, moment(score.published_at_ms)].filter(Boolean).join(" · ")}</p>
      <Figures
        of={[
          ["Problems", count(score.problems)],
          ["Unusable problems", count(score.unusable)],
          ["Missing answers", count(score.missing_answers)],
          ["Infrastructure failures", count(score.infrastructure_failures)],
          ...(score.spent.tokens > 0 ? usage : []),
        ]}
      />
      <ScoreTable rows={[score.all, ...(score.levels.length > 1 ? score.levels : [])]} sample="A sample is an answer, or an episode by its best turn." />
    </>
  );
}

// A score's runs and jobs exist before it has finished, so the page shows them without a summary too.
export function Score({ name, runs }: { name: string; runs: RunStatus[] }) {
  const { value, problem } = useScores();
  const score = value?.scores.find((one) => one.name === name);
  const own = runs.filter((run) => run.name === `score:${name}`);
  return (
    <Page title={`Score ${name}`} tools={<a href="#/scores">All scores</a>}>
      {problem && <ProblemNote problem={problem} />}
      {score ? <Summary score={score} /> : value && <p class="empty">No finished score has this name.</p>}
      {own.length > 0 && <Table caption="Runs that sampled the model" columns={kRunColumns} rows={own} keyOf={(run) => run.run} empty="" />}
      <EndedJobs score={name} />
    </Page>
  );
}
