// An episode, turn by turn: what its policy wrote, what it asked, what it was told.
import { useEffect, useMemo } from "preact/hooks";
import { queryOf } from "../address";
import { type Entry, isOfAgent, transcriptOf } from "../agent";
import { List, useGrowing, usePolled } from "../api";
import { generationsOf, isCall, lastGenerations, type Turn, turnsOf } from "../episode";
import { Evidence, verdictOf } from "../evidence";
import { count, fixed } from "../format";
import { Loading, Page, ProblemNote } from "../parts";
import type { Step } from "../record_parts";
import type { BestRow, Generation, ToolCall, TrainingSamples } from "../records";
import { SampleTable } from "../sample_tables";
import { saved } from "../saved";
import { Source } from "../source";
import { changeView, useParameter } from "../view";

function Prompt({ of: { system, user } }: { of: Generation }) {
  if (!system && !user) return null;
  return (
    <details class="prompt">
      <summary>Prompt</summary>
      {Object.entries({ System: system, User: user }).map(
        ([role, text]) =>
          text && (
            <div key={role}>
              <strong>{role}</strong>
              <pre tabIndex={0}>{text}</pre>
            </div>
          ),
      )}
    </details>
  );
}

function Written({ of }: { of: Generation | ToolCall }) {
  if (isCall(of))
    return (
      <details>
        <summary>
          Tool <code>{of.name}</code>
          {of.failed && <span class="bad"> failed</span>}
        </summary>
        <pre tabIndex={0}>{of.arguments}</pre>
        <pre tabIndex={0}>{of.result}</pre>
      </details>
    );
  return (
    <>
      <Prompt of={of} />
      {of.text && (
        <details>
          <summary>Reply{of.stop !== "done" && `, truncated (${of.stop})`}</summary>
          <pre tabIndex={0}>{of.text}</pre>
        </details>
      )}
    </>
  );
}

const kTitles = { output: "Output", reply: "Reply", command: "Command", ending: "End" };
const kLongText = 2000; // A text with more characters starts collapsed.

function AgentEntry({ entry }: { entry: Entry }) {
  if (entry.kind === "prompt") return <Prompt of={entry.of} />;
  if (entry.kind === "evaluation")
    return (
      <details>
        <summary>
          Evaluation {entry.number}, <code>{entry.call.name}</code>:{" "}
          <span class={entry.call.correct ? undefined : "bad"}>{entry.call.result.split("\n")[0]}</span>
        </summary>
        <pre tabIndex={0}>{entry.call.result}</pre>
        <Source text={entry.candidate} />
      </details>
    );
  return (
    <details open={entry.text.length < kLongText}>
      <summary>{kTitles[entry.kind]}</summary>
      <pre tabIndex={0}>{entry.text}</pre>
    </details>
  );
}

const labelOf = (turn: Turn) => {
  if (!turn.judged) return turn.candidate === undefined ? "in progress" : "being evaluated";
  return verdictOf(turn.judged.evaluation);
};

// `last` is the number of the turn's last generation, by which the lists of evaluations and samples name it.
function TurnPart({ turn, place, last, before }: { turn: Turn; place: number; last: number; before?: string }) {
  const { judged } = turn;
  const rewards = Object.entries(judged?.rewards ?? {});
  const generations = generationsOf(turn);
  const [version] = generations;
  const replyTokens = generations.reduce((sum, { ids }) => sum + ids.length, 0);
  const allTokens = generations.reduce((sum, { spent }) => sum + spent.tokens, 0);
  return (
    <section id={`turn-${place + 1}`} class="turn">
      <h2>
        Turn {place + 1}: {labelOf(turn)}
      </h2>
      <p class="soft">
        {judged && (judged.evaluation.outcome.infrastructure ? "masked" : `reward ${fixed(judged.reward, 3)}`)}
        {rewards.length > 0 && ` (${rewards.map(([name, reward]) => `${name} ${fixed(reward, 3)}`).join(", ")})`}
        {judged && " · "}
        {version && (version.demonstration ? "demonstration" : `policy step ${version.versions[0]?.version.step ?? 0}`)}
        {last > place + 1 && (generations.length > 1 ? `, generations ${last - generations.length + 1} to ${last}` : `, generation ${last}`)}
        {replyTokens > 0 && `, ${count(replyTokens)} reply tokens`}
        {allTokens > 0 && `, ${count(allTokens)} tokens with the prompts`}
      </p>
      {judged?.evaluation.describe && !judged.evaluation.outcome.correct && <p class="note">{judged.evaluation.describe}</p>}
      {isOfAgent(turn.written)
        ? transcriptOf(turn.written).map((entry, i) => <AgentEntry key={i} entry={entry} />)
        : turn.written.map((one, i) => <Written key={i} of={one} />)}
      {turn.candidate !== undefined && <Source text={turn.candidate} before={before} />}
      {judged && <Evidence of={judged.evaluation} />}
    </section>
  );
}

// `of`: run, group, episode, and the generation that somebody wants to see.
export function Episode({ of: [run, group, episode, wanted] }: { of: string[] }) {
  const steps = useGrowing(
    `v1/runs/${run}/groups/${group}/episodes/${episode}`,
    () => new List<Step>(),
    (page: { steps: Step[] }) => page.steps,
  );
  const turns = useMemo(() => turnsOf(steps.kept.items), [steps]);
  const lasts = lastGenerations(turns);
  const wantedTurn = lasts.findIndex((last) => last >= Number(wanted)) + 1;
  useEffect(() => {
    if (wantedTurn > 1) document.getElementById(`turn-${wantedTurn}`)?.scrollIntoView();
  }, [wantedTurn]);
  const task = turns.find((turn) => turn.judged)?.judged?.evaluation.task;
  const starter = usePolled<{ rows: BestRow[] }>(`v1/runs/${run}/champions${queryOf({ task: task ?? "", count: 1 })}`, 60).value?.rows.find((row) => row.task === task)?.starter;
  const listed = usePolled<TrainingSamples>(`v1/runs/${run}/samples?group=${group}&episode=${episode}`, 10);
  const samples = listed.value?.samples ?? [];
  const against = useParameter("against") || "before";
  const otherOf = (place: number) => (against === "before" ? turns[place - 1]?.candidate : against === "starter" ? starter : undefined);
  const tools = (
    <>
      <a href={`#/runs/${run}`}>Run {run}</a>
      <label>
        Compare sources with{" "}
        <select value={against} onChange={(event) => changeView({ against: event.currentTarget.value })}>
          <option value="before">the previous turn</option>
          {starter && <option value="starter">the starter kernel</option>}
          <option value="nothing">nothing</option>
        </select>
      </label>
    </>
  );
  return (
    <Page title={`Episode ${episode} of group ${group}`} tools={tools}>
      {steps.problem && <ProblemNote problem={steps.problem} />}
      {task && (
        <p>
          Task: {saved ? task : <a href={`#/leaderboards/${task}`}>{task}</a>}
        </p>
      )}
      {samples.some(({ fate }) => fate !== "unused") && <SampleTable run={run!} caption="Training" samples={samples} empty="" />}
      {turns.length === 0 && !steps.problem && (
        <p class="empty">
          {!steps.whole || !(listed.value ?? listed.problem) ? (
            <Loading />
          ) : samples.length > 0 ? (
            "This episode has finished, but the store does not hold its steps. The store's size limit has deleted them, or release 0.1 ran the episode."
          ) : (
            `Run ${run} has no stored step of an episode ${episode} in group ${group}. Check the address, or wait if the episode has just begun.`
          )}
        </p>
      )}
      {turns.map((turn, place) => (
        <TurnPart key={place} turn={turn} place={place} last={lasts[place]!} before={otherOf(place)} />
      ))}
    </Page>
  );
}
