// The fleet, the queue and what comes out of it.
import { useContext } from "preact/hooks";
import { SignedIn } from "../account";
import { Chart } from "../chart";
import { type Sample, troubles } from "../fleet";
import { clock, count, figure } from "../format";
import { Figures, Page, Table, Troubles } from "../parts";
import type { ClusterStatus } from "../records";
import { isLive } from "../run_state";
import { limitText } from "../tenants";
import { ActiveJobs } from "./jobs";
import { kRunColumns } from "./runs";

const kEndedRuns = 5; // The overview lists this many ended runs after the active ones.

export function Overview({ cluster, samples }: { cluster: ClusterStatus; samples: Sample[] }) {
  // A bound identity sees the counters of all workers, but not the runs of other tenants.
  const isBound = Boolean(useContext(SignedIn)?.tenant);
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
          ["Evaluations per second", figure(samples.at(-1)?.rate, 3), ` in the last 10 s${isBound ? "; another tenant's episode counts as one" : ""}`],
          ["Running jobs", count(cluster.jobs_leased), isBound && " of all tenants"],
          ["Queued jobs", count(cluster.jobs_queued), isBound && " of all tenants"],
          ["Workers", count(alive.length), cluster.workers.length > alive.length && ` of ${cluster.workers.length}`],
          ["Devices", count([...devices.values()].reduce((a, b) => a + b, 0)), " " + [...devices].map(([name, n]) => (devices.size > 1 ? `${n} × ${name}` : name)).join(", ")],
        ]}
      />
      <div class="pair">
        <Chart
          title="Throughput"
          unit="evaluations per second, over 10 s"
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
        <ActiveJobs cluster={cluster} />
      </div>
      <Table
        caption="Tenants"
        columns={[
          { head: "Tenant", cell: (tenant) => tenant.name },
          { head: "Running jobs", number: true, cell: (tenant) => count(tenant.jobs_leased) },
          { head: "Guaranteed jobs", number: true, cell: ({ quota }) => count(quota.minimum) },
          { head: "Job limit", number: true, cell: ({ quota }) => limitText(quota.cap) },
          { head: "Weight", number: true, cell: ({ quota }) => count(quota.weight) },
          { head: "Highest priority", cell: ({ quota }) => quota.max_priority ?? "high", shown: ({ quota }) => quota.max_priority },
          { head: "Evaluations left", number: true, cell: ({ quota }) => limitText(quota.evaluations) },
          { head: "GPU hours", number: true, cell: (tenant) => figure(tenant.gpu_hours, 3) },
        ]}
        rows={cluster.tenants}
        keyOf={(tenant) => tenant.name}
        empty="No tenant has submitted work yet."
      />
    </Page>
  );
}
