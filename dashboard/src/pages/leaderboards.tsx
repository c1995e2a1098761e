// The fastest confirmed kernels, with what proves them.
import { usePolled } from "../api";
import { Evidence } from "../evidence";
import { fixed, moment, speedup } from "../format";
import { type Column, Page, ProblemNote, Table } from "../parts";
import type { Board, RankedKernel } from "../records";
import { saved } from "../saved";
import { Source } from "../source";

interface Answer {
  boards: Board[];
  left_out: number;
}

const nameOf = (board: Board) => [board.device || board.kind, board.toolkit].filter(Boolean).join(", ");

// The board that changed last comes first, so a later board of the same task and device belongs to an earlier definition.
function titleOf(board: Board, boards: Board[]) {
  const newest = boards.find((other) => other.task.id === board.task.id && nameOf(other) === nameOf(board));
  return nameOf(board) + (newest === board ? "" : " (an earlier definition)");
}

function authorOf(kernel: RankedKernel) {
  const policy = [kernel.policy.kind, kernel.policy.settings["model"]].filter(Boolean).join(" ");
  return (
    <>
      {kernel.run === 0 ? "direct submission" : saved ? `run ${kernel.run} (${kernel.run_name})` : <a href={`#/runs/${kernel.run}`}>{kernel.run_name}</a>}
      {policy && `, ${policy}`}
      {kernel.tenant !== "default" && kernel.tenant && `, ${kernel.tenant}`}
      {kernel.evaluation.host_code === "direct" && ", host code direct"}
    </>
  );
}

const kKernels: Column<RankedKernel>[] = [
  { head: "Speed-up", number: true, cell: (kernel) => speedup(kernel.speedup) },
  { head: "95 % interval", number: true, cell: (kernel) => `${fixed(kernel.speedup_low, 2)} to ${fixed(kernel.speedup_high, 2)}` },
  { head: "Submitted by", cell: authorOf },
  { head: "Confirmed", cell: (kernel) => moment(kernel.confirmed_at_ms) },
];

const kEmpty = (
  <>
    No kernel is confirmed yet. When a run exhausts its budget, the best candidate of each task is evaluated again and listed here. To submit a
    kernel directly, run <code>warpsmith eval --depth confirm --coordinator …</code>
  </>
);

export function Leaderboards() {
  const look = usePolled<Answer>("v1/leaderboard", 10);
  const rows = (look.value?.boards ?? []).filter((board) => board.kernels.length > 0);
  return (
    <Page title="Leaderboards">
      {look.problem && <ProblemNote problem={look.problem} />}
      {look.value && (
        <Table
          caption="Fastest confirmed kernel per task"
          columns={[
            { head: "Task", cell: (board: Board) => <a href={`#/leaderboards/${board.task.id}`}>{board.task.id}</a> },
            { head: "Device and toolkit", wraps: true, cell: (board: Board) => titleOf(board, rows) },
            ...kKernels.map(({ head, number, cell }) => ({ head, number, cell: (board: Board) => cell(board.kernels[0]!) })),
          ]}
          rows={rows}
          keyOf={(board) => board.task.id + nameOf(board) + board.kernels[0]!.confirmed_at_ms}
          empty={kEmpty}
        />
      )}
      <p class="soft">Speed-ups are over eager PyTorch, as the geometric mean of a task's timed cases. Each device and toolkit has its own ranking. Kernels whose 95 % intervals overlap share a rank.</p>
    </Page>
  );
}

export function TaskBoard({ task }: { task: string }) {
  const look = usePolled<Answer>(`v1/leaderboard?task=${encodeURIComponent(task)}`, 30);
  const boards = look.value?.boards ?? [];
  return (
    <Page title={task} tools={<a href="#/leaderboards">All tasks</a>}>
      {look.problem && <ProblemNote problem={look.problem} />}
      {boards[0]?.task.description && <p>{boards[0].task.description}</p>}
      {look.value && boards.length === 0 && <p class="empty">{kEmpty}</p>}
      {boards.map((board, place) => (
        <section key={place}>
          <Table
            caption={titleOf(board, boards)}
            columns={[{ head: "Rank", number: true, cell: (kernel) => kernel.rank }, ...kKernels, { head: "Record", cell: (kernel) => kernel.record && "fastest when submitted" }]}
            rows={board.kernels}
            keyOf={(kernel) => kernel.evaluation.device.index + kernel.candidate}
            empty={kEmpty}
          />
          {board.kernels.filter((kernel) => kernel.record).length > 1 && (
            <Table
              caption={`Record history on ${titleOf(board, boards)}`}
              columns={kKernels}
              rows={board.kernels.filter((kernel) => kernel.record).sort((a, b) => a.confirmed_at_ms - b.confirmed_at_ms)}
              keyOf={(kernel) => kernel.candidate}
              empty=""
            />
          )}
          {board.kernels.map((kernel, i) => (
            <details key={i}>
              <summary>
                Measurements and source: rank {kernel.rank}, {speedup(kernel.speedup)}
              </summary>
              <Evidence of={kernel.evaluation} />
              <Source text={kernel.candidate} />
            </details>
          ))}
        </section>
      ))}
      {boards[0] && (
        <details>
          <summary>Reference implementation</summary>
          <Source text={boards[0].task.reference} />
        </details>
      )}
    </Page>
  );
}
