// The fleet, the queue and what comes out of it.
import { Chart } from "../chart";
import { type Sample, troubles } from "../fleet";
import { clock, count, figure } from "../format";
import { Figures, Page, Progress, Table, Troubles } from "../parts";
import type { ClusterStatus } from "../records";
import { isLive, kRunColumns } from "./runs";

const kEndedRuns = 5; // The overview lists this many ended runs after the active ones.

// Over the last ten seconds, so that it can be read.
function recentRate(samples: Sample[]) {
  const known = samples.slice(-5).filter((sample) => sample.rate !== null);
  return known.length ? known.reduce((sum, sample) => sum + sample.rate!, 0) / known.length : null;
}

export function Overview({ cluster, samples }: { cluster: ClusterStatus; samples: Sample[] }) {
  const alive = cluster.workers.filter((worker) => worker.state === "alive");
  const devices = new Map<string, number>();
  for (const worker of alive)
    for (const device of worker.devices) devices.set(device.name, (devices.get(device.name) ?? 0) + 1);
  const ended = cluster.runs.filter((run) => !isLive(run)).sort((a, b) => b.ended_at_ms - a.ended_at_ms || b.run - a.run);
  const recent = [...cluster.runs.filter(isLive).reverse(), ...ended.slice(0, kEndedRuns)];
  const x = samples.map((sample) => sample.at / 1000);
  const tellX = (at: number) => clock(1000 * at);
  return (
    <Page title="Overview">
      <Troubles of={troubles(cluster)} />
      <Figures
        of={[
          ["Evaluations per second", figure(recentRate(samples), 3)],
          ["Running jobs", count(cluster.jobs_leased)],
          ["Queued jobs", count(cluster.jobs_queued)],
          ["Workers", count(alive.length), cluster.workers.length > alive.length && ` of ${cluster.workers.length}`],
          ["Devices", count([...devices.values()].reduce((a, b) => a + b, 0)), " " + [...devices].map(([name, n]) => (devices.size > 1 ? `${n} × ${name}` : name)).join(", ")],
        ]}
      />
      <div class="pair">
        <Chart
          title="Throughput"
          unit="evaluations per second"
          time
          x={x}
          lines={[{ name: "completed", values: samples.map((sample) => sample.rate), tone: "main" }]}
          tellX={tellX}
          tell={(value) => figure(value, 3)}
        />
        <Chart
          title="Queue"
          unit="jobs"
          time
          x={x}
          lines={[
            { name: "running", values: samples.map((sample) => sample.running), tone: "main" },
            { name: "queued", values: samples.map((sample) => sample.waiting), tone: "second" },
          ]}
          tellX={tellX}
          tell={count}
        />
      </div>
      <div class="beside">
        <Table
          caption="Recent runs"
          columns={kRunColumns}
          rows={recent}
          keyOf={(run) => run.run}
          empty={
            <>
              No runs yet. Start one with <code>warpsmith run suites/runs/grammar.yaml</code>
            </>
          }
        />
        <Table
          caption="Active evaluation jobs"
          columns={[
            { head: "Job", number: true, cell: (list) => list.job },
            { head: "Task", cell: (list) => list.task },
            { head: "Progress", cell: (list) => <Progress done={list.judged} all={list.candidates} name={`Job ${list.job}`} /> },
            { head: "Candidates", number: true, cell: (list) => count(list.candidates) },
            { head: "Wait reason", cell: (list) => list.problem },
          ]}
          rows={cluster.lists}
          keyOf={(list) => list.job}
          empty={
            <>
              None. Submit one through the API or with{" "}
              <code>warpsmith eval SUITE TASK KERNEL --coordinator ADDRESS</code>
            </>
          }
        />
      </div>
      {cluster.lists_left_out > 0 && <p class="soft">and {count(cluster.lists_left_out)} more evaluation jobs</p>}
    </Page>
  );
}
