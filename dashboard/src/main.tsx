// The page's frame: where one is, what the cluster does just now, and the page that the address names.
import { type ComponentChildren, render } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { Account, SignedIn } from "./account";
import { Confirmation } from "./action";
import { parameterOf, partsOf } from "./address";
import { type Look, overdueReads, useLive, usePolled } from "./api";
import { inOrder, type Sample, sampleOf } from "./fleet";
import { clock } from "./format";
import { type Identity, may } from "./identity";
import { focusHeading, followAddress } from "./navigation";
import { Episode } from "./pages/episode";
import { Job, Jobs } from "./pages/jobs";
import { Judge } from "./pages/judge";
import { Leaderboards, TaskBoard } from "./pages/leaderboards";
import { Overview } from "./pages/overview";
import { ReportSummary } from "./pages/report";
import { Run } from "./pages/run";
import { Runs } from "./pages/runs";
import { Samples } from "./pages/samples";
import { ScoreReport } from "./pages/score_report";
import { Score, Scores } from "./pages/scores";
import { Submit } from "./pages/submit";
import { Workers } from "./pages/workers";
import { Loading, Page, ProblemNote, TokenForm } from "./parts";
import type { ClusterStatus, RunStatus } from "./records";
import { loadSamples, rateWindow, saveSamples, withSample } from "./sample_history";
import { saved, savedBoards, type SavedRun, savedScore } from "./saved";
import { useStore } from "./store";
import { address } from "./view";
import "./style.css";

// What happened since the tab was opened, for the charts of the overview.
function useSamples(look: Look<ClusterStatus>): Sample[] {
  const [samples, setSamples] = useState(() => loadSamples(sessionStorage, location.pathname, Date.now()));
  const recent = useRef<Look<ClusterStatus>[]>([]);
  useEffect(() => {
    if (!look.value || look.at === recent.current.at(-1)?.at) return;
    const [oldest] = (recent.current = rateWindow(recent.current, look));
    const sample = sampleOf(look.value, look.at, oldest?.value, oldest?.at);
    setSamples((all) => withSample(all, sample));
  }, [look.at]);
  useEffect(() => saveSamples(sessionStorage, location.pathname, samples), [samples]);
  return samples;
}

const useAddress = () => partsOf(useStore(address));

// `pages`: their titles, by the first part of their addresses.
function Header(props: { pages: Record<string, string>; at: string; links?: ComponentChildren; account?: ComponentChildren; state: string; bad?: boolean }) {
  return (
    <>
      <a class="skip" href="#main" onClick={(event) => (event.preventDefault(), focusHeading())}>
        Skip to content
      </a>
      <header>
        <b>Warpsmith</b>
        <nav aria-label="Pages">
          {Object.entries(props.pages).map(([path, title]) => (
            <a key={path} href={`#/${path}`} aria-current={path === props.at ? "page" : undefined}>
              {title}
            </a>
          ))}
          {props.links}
        </nav>
        <span class={props.bad ? "state bad" : "state"} role="status">
          {props.state}
        </span>
        {props.account}
      </header>
    </>
  );
}

function pageOfRuns(runs: RunStatus[], rest: string[]) {
  if (rest.length === 0) return <Runs runs={runs} />;
  if (rest[1] === "samples") return <Samples key={rest[0]} run={rest[0]!} />;
  return rest.length === 1 ? <Run key={rest[0]} id={rest[0]!} runs={runs} /> : <Episode key={rest.join("/")} of={rest} />;
}

// `summary`: what the file shows without scripts.
function Report({ runs, summary }: { runs: SavedRun[]; summary: Element }) {
  const [name = "", ...rest] = useAddress();
  return (
    <>
      <Header pages={{ "": "Summary", runs: "Runs" }} at={name} state="offline report" />
      {name === "runs" ? pageOfRuns(runs.map((run) => run.status), rest) : <ReportSummary runs={runs} summary={summary} />}
    </>
  );
}

function SavedLeaderboards() {
  const task = useAddress().slice(1).join("/");
  return (
    <>
      <Header pages={{ leaderboards: "Leaderboards" }} at="leaderboards" state="offline report" />
      {task ? <TaskBoard key={task} task={task} /> : <Leaderboards />}
    </>
  );
}

function App() {
  const [name = "", ...rest] = useAddress();
  const isOverdue = useStore(overdueReads) > 0;
  const look = useLive<ClusterStatus>("v1/cluster");
  const samples = useSamples(look);
  const signedIn = usePolled<Identity>("v1/identity", 10);
  const needsToken = look.problem?.status === 401 || look.problem?.status === 403;
  const identity = needsToken ? undefined : signedIn.value;
  let page: ComponentChildren;
  if (needsToken)
    page = (
      <Page title="Token required">
        <ProblemNote problem={look.problem!} />
        <TokenForm />
      </Page>
    );
  else if (!look.value)
    page = (
      <Page title="Warpsmith">
        {look.problem ? <ProblemNote problem={look.problem} /> : <p class="empty"><Loading /></p>}
      </Page>
    );
  else if (name === "") page = <Overview cluster={look.value} samples={samples} />;
  else if (name === "runs" && rest.length <= 4) page = pageOfRuns(look.value.runs, rest);
  else if (name === "scores" && rest.length === 0) page = <Scores />;
  else if (name === "scores") page = <Score key={rest.join("/")} name={rest.join("/")} tenant={parameterOf(address.get(), "tenant")} runs={look.value.runs} />;
  else if (name === "jobs" && rest.length === 0) page = <Jobs cluster={look.value} />;
  else if (name === "jobs" && rest.length === 1) page = <Job key={rest[0]} id={rest[0]!} />;
  else if (name === "leaderboards" && rest.length === 0) page = <Leaderboards />;
  else if (name === "leaderboards") page = <TaskBoard key={rest.join("/")} task={rest.join("/")} />;
  else if (name === "judge") page = <Judge />;
  else if (name === "submit") page = <Submit />;
  else if (name === "workers") page = <Workers workers={inOrder([...look.value.workers, ...look.value.lost_workers])} />;
  else
    page = (
      <Page title="Page not found">
        <p class="empty">
          Go to the <a href="#/">overview</a>.
        </p>
      </Page>
    );
  return (
    <SignedIn.Provider value={identity}>
      <Header
        pages={{ "": "Overview", runs: "Runs", scores: "Scores", jobs: "Jobs", leaderboards: "Leaderboards", workers: "Workers", ...(may(identity, "submit") && { judge: "Judge", submit: "Submit" }) }}
        at={name}
        links={<a href="api">API</a>}
        account={identity && <Account identity={identity} tenants={look.value?.tenants} />}
        state={look.problem ? `${look.problem.message}${look.at ? `; as of ${clock(look.at)}` : ""}` : isOverdue ? "waiting for the gateway" : look.at ? "live" : ""}
        bad={Boolean(look.problem) || isOverdue}
      />
      {page}
      <Confirmation />
    </SignedIn.Provider>
  );
}

const whole = savedBoards ? <SavedLeaderboards /> : saved ? <Report runs={saved} summary={document.getElementById("summary")!} /> : <App />;
document.body.replaceChildren();
followAddress();
render(savedScore ? <ScoreReport score={savedScore} /> : whole, document.body);
