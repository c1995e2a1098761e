// The fastest confirmed kernels, with what proves them.
import { usePolled } from "../api";
import { csvOf, download } from "../download";
import { Evidence } from "../evidence";
import { count, moment, plural, ratioInterval, speedup } from "../format";
import { languageOf } from "../highlight";
import { sortedRows } from "../ordering";
import { type Column, emptyText, Page, ProblemNote, Search, Table, useSearch } from "../parts";
import type { Board, RankedKernel } from "../records";
import { saved } from "../saved";
import { matches } from "../search";
import { Source } from "../source";
import { boardTitle, isNamedTenant } from "../tenants";
import { useParameter } from "../view";

interface Answer {
  boards: Board[];
  left_out: number;
}

function authorOf(kernel: RankedKernel) {
  const policy = [kernel.policy.kind, kernel.policy.settings["model"]].filter(Boolean).join(" ");
  return (
    <>
      {kernel.run === 0 ? "direct submission" : saved ? `run ${kernel.run} (${kernel.run_name})` : <a href={`#/runs/${kernel.run}`}>{kernel.run_name}</a>}
      {policy && `, ${policy}`}
      {isNamedTenant(kernel.tenant) && `, tenant ${kernel.tenant}`}
      {kernel.evaluation.host_code === "direct" && ", host code direct"}
    </>
  );
}

const kKernels: Column<RankedKernel>[] = [
  { head: "Speed-up", number: true, sortKey: (kernel) => kernel.speedup, cell: (kernel) => speedup(kernel.speedup) },
  { head: "95 % interval", number: true, cell: (kernel) => ratioInterval(kernel.speedup_low, kernel.speedup_high) },
  { head: "Submitted by", cell: authorOf },
  { head: "Confirmed", sortKey: (kernel) => kernel.confirmed_at_ms, cell: (kernel) => moment(kernel.confirmed_at_ms) },
];

// Two tenants can submit the same source.
const keyOfKernel = (kernel: RankedKernel) => `${kernel.tenant} ${kernel.candidate}`;

const kEmpty = (
  <>
    No kernel is confirmed yet. When a run exhausts its budget, the best candidate of each task is evaluated again and listed here. To submit a
    kernel directly, run <code>warpsmith eval --depth confirm --coordinator …</code>
  </>
);

interface BestOfBoard {
  task: string;
  title: string;
  kernel: RankedKernel;
  index: number;
}

const kBoardColumns: Column<BestOfBoard>[] = [
  { head: "Task", sortKey: ({ task }) => task, cell: ({ task }) => <a href={`#/leaderboards/${task}`}>{task}</a> },
  { head: "Device and toolkit", wraps: true, sortKey: ({ title }) => title, cell: ({ title }) => title },
  ...kKernels.map(({ head, number, sortKey, cell }): Column<BestOfBoard> => ({ head, number, sortKey: sortKey && (({ kernel }) => sortKey(kernel)), cell: ({ kernel }) => cell(kernel) })),
];

const tableOf = (rows: BestOfBoard[]) => [
  ["task", "device", "speedup", "speedup_low", "speedup_high", "run", "run_name", "policy", "tenant", "confirmed_at"],
  ...rows.map(({ task, title, kernel: one }) => [
    task, title, one.speedup, one.speedup_low, one.speedup_high, one.run || null, one.run_name, one.policy.kind, one.tenant, new Date(one.confirmed_at_ms).toISOString(),
  ]),
];

export function Leaderboards() {
  const look = usePolled<Answer>("v1/leaderboard", 10);
  const [search, order] = [useSearch(), useParameter("order")];
  const boards = (look.value?.boards ?? []).filter((board) => board.kernels.length > 0);
  const all = boards.map((board, index): BestOfBoard => ({ task: board.task.id, title: boardTitle(board, boards), kernel: board.kernels[0]!, index }));
  const found = all.filter(({ task, title, kernel }) => matches(search, [task, title, kernel.run_name, kernel.policy.kind, kernel.policy.settings["model"] ?? "", kernel.tenant]));
  const rows = sortedRows(found, kBoardColumns, "task");
  const leftOut = look.value?.left_out ?? 0;
  const tools = rows.length > 0 && <button onClick={() => download("leaderboard.csv", csvOf(tableOf(sortedRows(rows, kBoardColumns, order))))}>Download as CSV</button>;
  return (
    <Page title="Leaderboards" tools={tools}>
      {look.problem && <ProblemNote problem={look.problem} />}
      {all.length > 0 && (
        <Search label="Find a task, device or author">
          {count(rows.length)} of {plural(all.length, "leaderboard")}
        </Search>
      )}
      {leftOut > 0 && (
        <p class="note">
          The list, its order and its download omit the {plural(leftOut, "leaderboard")} that changed least recently.{" "}
          {search.trim() && !saved ? <a href={`#/leaderboards/${encodeURIComponent(search.trim())}`}>Open the task {search}</a> : "Search for a task's whole name to open it."}
        </p>
      )}
      <Table
        caption="Fastest confirmed kernel per task"
        columns={kBoardColumns}
        rows={rows}
        keyOf={({ index }) => index}
        sortable
        empty={emptyText(look, all.length > 0 ? "No leaderboard matches." : kEmpty)}
      />
      <p class="soft">Speed-ups are over eager PyTorch, as the geometric mean of a task's timed cases. Each device and toolkit has its own ranking. Kernels whose 95 % intervals overlap share a rank.</p>
    </Page>
  );
}

const fileNameOf = (board: Board, { candidate }: RankedKernel) => `${board.task.id.split("/").at(-1)}.${languageOf(candidate) === "python" ? "py" : "cu"}`;

const Reference = ({ board }: { board: Board }) => (
  <details>
    <summary>Reference implementation</summary>
    <Source text={board.task.reference} />
  </details>
);

export function TaskBoard({ task }: { task: string }) {
  const look = usePolled<Answer>(`v1/leaderboard?task=${encodeURIComponent(task)}`, 30);
  const boards = look.value?.boards ?? [];
  // Tasks of one name can differ, for example between tenants. Each board then shows its own.
  const isOneTask = boards.every(({ task }) => task.reference === boards[0]!.task.reference && task.description === boards[0]!.task.description);
  return (
    <Page title={task} tools={<a href="#/leaderboards">All tasks</a>}>
      {look.problem && <ProblemNote problem={look.problem} />}
      {isOneTask && boards[0]?.task.description && <p>{boards[0].task.description}</p>}
      {boards.length === 0 && <p class="empty">{emptyText(look, kEmpty)}</p>}
      {boards.map((board, place) => (
        <section key={place}>
          <Table
            caption={boardTitle(board, boards)}
            columns={[{ head: "Rank", number: true, cell: (kernel) => kernel.rank }, ...kKernels, { head: "Record", cell: (kernel) => kernel.record && "fastest when submitted" }]}
            rows={board.kernels}
            keyOf={keyOfKernel}
            empty={kEmpty}
          />
          {board.kernels.filter((kernel) => kernel.record).length > 1 && (
            <Table
              caption={`Record history on ${boardTitle(board, boards)}`}
              columns={kKernels}
              rows={board.kernels.filter((kernel) => kernel.record).sort((a, b) => a.confirmed_at_ms - b.confirmed_at_ms)}
              keyOf={keyOfKernel}
              empty=""
            />
          )}
          {board.kernels.map((kernel, i) => (
            <details key={i}>
              <summary>
                Measurements and source: rank {kernel.rank}, {speedup(kernel.speedup)}
              </summary>
              <Evidence of={kernel.evaluation} />
              <button onClick={() => download(fileNameOf(board, kernel), kernel.candidate)}>Download the kernel</button>
              <Source text={kernel.candidate} />
            </details>
          ))}
          {!isOneTask && board.task.description && <p>{board.task.description}</p>}
          {!isOneTask && <Reference board={board} />}
        </section>
      ))}
      {isOneTask && boards[0] && <Reference board={boards[0]} />}
    </Page>
  );
}
