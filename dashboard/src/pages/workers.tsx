// Machines, their devices, and what gets no work.
import { useMay } from "../account";
import { Act } from "../action";
import { bytes, count, duration, moment, words } from "../format";
import { Page, Table } from "../parts";
import type { DeviceFacts, WorkerStatus } from "../records";

interface Lane {
  worker: WorkerStatus;
  device: DeviceFacts;
  place: number; // among its worker's, by which commands call it
}

const cordonOf = (worker: WorkerStatus, device: number) => worker.cordons.find((cordon) => cordon.device === device);

const gpuOf = ({ worker, place }: Lane) => worker.lanes[place]?.gpu;
const reading = (value: number | null | undefined, unit: string) => (value ? `${count(value)} ${unit}` : "–");

// A long path may break before each slash.
const breakable = (place: string) => place.split(/(?=\/)/).flatMap((part, index) => [<wbr key={index} />, part]);

// Gives or takes work: of a whole worker, or of one device.
function Cordon({ worker, device = -1 }: { worker: WorkerStatus; device?: number }) {
  const closed = cordonOf(worker, device) !== undefined;
  const name = device < 0 ? worker.place : `device ${device} of ${worker.place}`;
  return (
    <Act
      label={closed ? "Uncordon" : "Cordon"}
      name={name}
      question={closed ? `${name} receives jobs again.` : `${name} receives no new jobs until it is uncordoned. Running jobs finish normally.`}
      act={["POST", "v1/workers/cordon", { worker: worker.place, device, lift: closed, why: closed ? "" : "manually, from the dashboard" }]}
    />
  );
}

function cordonText(worker: WorkerStatus, device: number) {
  const cordon = cordonOf(worker, device);
  return cordon && <span class="bad">{`cordoned since ${moment(cordon.since_ms)}: ${cordon.why || "manually"}`}</span>;
}

const missingParts = ({ lacks = [] }: WorkerStatus) => <span title={lacks.map(({ part, why }) => `${part}: ${why}`).join("\n")}>{lacks.map(({ part }) => part).join(", ")}</span>;

export const Workers = ({ workers }: { workers: WorkerStatus[] }) => (
  <Page title="Workers">
    <WorkerTables workers={workers} mayChange={useMay("change_workers")} />
  </Page>
);

const WorkerTables = ({ workers, mayChange }: { workers: WorkerStatus[]; mayChange: boolean }) => (
  <>
    <Table
      caption="Workers"
      columns={[
        { head: "Worker", wraps: true, cell: (worker) => breakable(worker.place) },
        { head: "State", cell: (worker) => <span class={`state-${worker.state}`}>{worker.state === "torpid" ? "unresponsive" : words(worker.state)}</span> },
        { head: "Node", cell: (worker) => worker.node },
        { head: "Version", wraps: true, cell: (worker) => worker.version || "–" },
        { head: "Devices", number: true, cell: (worker) => count(worker.devices.length) },
        { head: "Jobs", number: true, cell: (worker) => count(worker.jobs_leased) },
        { head: "Results", number: true, cell: (worker) => count(worker.results) },
        { head: "Failed attempts", number: true, cell: (worker) => count(worker.failures) },
        { head: "Rejected results", number: true, cell: (worker) => count(worker.refused) },
        { head: "Last heartbeat", number: true, cell: (worker) => `${duration(worker.silent_s)} ago` },
        { head: "Missing parts", wraps: true, cell: (worker) => missingParts(worker), shown: (worker) => worker.lacks?.length },
        { head: "Cordon", wraps: true, cell: (worker) => cordonText(worker, -1), shown: (worker) => cordonOf(worker, -1) },
        {
          head: "Actions",
          shown: () => mayChange,
          cell: (worker) => (
            <span class="tools">
              <Cordon worker={worker} />
              {worker.state !== "gone" && worker.state !== "dead" && (
                <Act
                  label="Drain"
                  name={worker.place}
                  question={`${worker.place} finishes or returns its jobs, and then exits.`}
                  act={["POST", "v1/workers/drain", { worker: worker.place }]}
                />
              )}
            </span>
          ),
        },
      ]}
      rows={workers}
      keyOf={(worker) => worker.id || worker.place}
      empty={
        <>
          No worker is connected. Start one with <code>warpsmith-worker --coordinator ADDRESS --directory DIRECTORY</code>, or start a local cluster with{" "}
          <code>warpsmith up</code>.
        </>
      }
    />
    <Table
      caption="Devices"
      columns={[
        { head: "Worker", wraps: true, cell: ({ worker }) => breakable(worker.place) },
        { head: "Index", number: true, cell: ({ place }) => place },
        { head: "Device", wraps: true, cell: ({ device }) => device.name },
        { head: "Jobs", number: true, cell: ({ worker, place }) => count(worker.lanes[place]?.jobs_leased) },
        { head: "SM clock", number: true, cell: (lane) => reading(gpuOf(lane)?.sm_clock_mhz, "MHz"), shown: gpuOf },
        { head: "Clock mode", wraps: true, cell: (lane) => [lane.device.clock_mode, ...(gpuOf(lane)?.slowed_by ?? [])].map(words).join(", ") },
        { head: "Temperature", number: true, cell: (lane) => reading(gpuOf(lane)?.temperature_c, "°C"), shown: gpuOf },
        { head: "Power", number: true, cell: (lane) => reading(gpuOf(lane)?.power_w, "W"), shown: gpuOf },
        { head: "Architecture", cell: ({ device }) => device.architecture },
        { head: "SMs or cores", number: true, cell: ({ device }) => count(device.sm_count) },
        { head: "Memory", number: true, cell: ({ device }) => bytes(device.memory_bytes) },
        { head: "Toolkit and driver", wraps: true, cell: ({ device }) => [device.toolkit, device.driver].filter(Boolean).join(", ") },
        { head: "Cordon", wraps: true, cell: ({ worker, place }) => cordonText(worker, place), shown: ({ worker, place }) => cordonOf(worker, place) },
        { head: "Actions", cell: ({ worker, place }) => <Cordon worker={worker} device={place} />, shown: () => mayChange },
      ]}
      rows={workers.filter((worker) => worker.state !== "dead").flatMap((worker) => worker.devices.map((device, place): Lane => ({ worker, device, place })))}
      keyOf={({ worker, place }) => `${worker.id}/${place}`}
      empty="Devices appear here when their worker registers."
    />
  </>
);
