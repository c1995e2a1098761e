// The results that `warpsmith score` published.
import { usePolled } from "../api";
import { SetAsideTable } from "../discard_tables";
import { count, figure, moment } from "../format";
import { emptyText, Figures, Page, ProblemNote, Table } from "../parts";
import type { RunStatus, ScoreSummary } from "../records";
import { figureColumns, kFigureNote, ScoreTable } from "../score_table";
import { withOuterKs } from "../scores";
import { runsOfScore, scoreLink, withTenant } from "../tenants";
import { EndedJobs } from "./jobs";
import { kRunColumns } from "./runs";

const useScores = () => usePolled<{ scores: ScoreSummary[] }>("v1/scores", 5);

function ScoreList({ caption, scores }: { caption: string; scores: ScoreSummary[] }) {
  return (
    <>
      <Table
        caption={caption}
        columns={[
          { head: "Name", wraps: true, cell: (score) => <a href={scoreLink(score)}>{score.name}</a> },
          { head: "Tenant", wraps: true, cell: ({ tenant }) => tenant || "–", shown: ({ tenant }) => tenant },
          { head: "Device", wraps: true, cell: ({ device }) => device },
          { head: "Protocol", wraps: true, cell: ({ protocols }) => protocols?.join(", ") || "–", shown: ({ protocols }) => protocols?.some((one) => one !== "warpsmith") },
          { head: "Scored problems", number: true, cell: ({ all, problems }) => `${count(all.scored)} of ${count(problems)}` },
          ...figureColumns(scores, ({ all }) => withOuterKs(all)),
          { head: "Finished", cell: (score) => moment(score.published_at_ms) },
        ]}
        rows={scores}
        keyOf={scoreLink}
        empty={
          <>
            No scores yet. While this cluster runs, start one with <code>warpsmith score PROBLEMS --model NAME</code>
          </>
        }
      />
      {scores.length > 0 && <p class="footnote">{kFigureNote}</p>}
    </>
  );
}

export function Scores() {
  const { value, problem } = useScores();
  return (
    <Page title="Scores">
      {problem && <ProblemNote problem={problem} />}
      {value ? <ScoreList caption="Scores, newest first" scores={value.scores} /> : <p class="empty">{emptyText({ problem }, "")}</p>}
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
      <SetAsideTable rows={score.set_aside} />
    </>
  );
}

// A score's runs and jobs exist before it has finished, so the page shows them without a summary too.
// `tenant` is null if the address names none. The page then lists the scores of that name, if there are several.
export function Score({ name, tenant, runs }: { name: string; tenant: string | null; runs: RunStatus[] }) {
  const { value, problem } = useScores();
  const namesakes = value?.scores.filter((one) => one.name === name) ?? [];
  const matching = namesakes.filter((one) => tenant === null || one.tenant === tenant);
  const score = matching.length === 1 ? matching[0] : undefined;
  const own = runsOfScore(name, tenant, namesakes, runs);
  return (
    <Page title={withTenant(`Score ${name}`, score?.tenant ?? tenant ?? "")} tools={<a href="#/scores">All scores</a>}>
      {problem && <ProblemNote problem={problem} />}
      {score && <Summary score={score} />}
      {matching.length > 1 && <ScoreList caption="Scores with this name" scores={matching} />}
      {value && matching.length === 0 && <p class="empty">No finished score has this name.</p>}
      {own.length > 0 && <Table caption="Runs that sampled the model" columns={kRunColumns} rows={own} keyOf={(run) => run.run} empty="" />}
      <EndedJobs key={tenant} score={name} tenant={tenant ?? ""} />
    </Page>
  );
}
