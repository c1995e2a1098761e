// Shows the episodes of a run that the learner did not train on, and the items that could not be used.
import { type DiscardSum, discardsByLength, discardsByTask, totalOf } from "./discards";
import { count, percent, words } from "./format";
import { Table } from "./parts";
import type { DiscardCount, SetAsideItems } from "./records";

function DiscardTable({ caption, head, sums }: { caption: string; head: string; sums: DiscardSum[] }) {
  const all = sums.reduce((total, sum) => total + totalOf(sum), 0);
  return (
    <Table
      caption={caption}
      columns={[
        { head, wraps: true, cell: ({ label }) => label },
        { head: "Stale", number: true, cell: ({ stale }) => count(stale) },
        { head: "Dropped", number: true, cell: ({ dropped }) => count(dropped) },
        { head: "Share of discards", number: true, cell: (sum) => percent(totalOf(sum), all) },
      ]}
      rows={sums}
      keyOf={({ label }) => label}
      empty=""
    />
  );
}

export function DiscardTables({ rows = [] }: { rows?: DiscardCount[] }) {
  if (rows.length === 0) return null;
  return (
    <div>
      <div class="beside">
        <DiscardTable caption="Discarded episodes by task" head="Task" sums={discardsByTask(rows)} />
        <DiscardTable caption="Discarded episodes by reply length" head="Reply tokens" sums={discardsByLength(rows)} />
      </div>
      <p class="footnote">
        A stale episode was sampled with weights that were too old. A dropped episode had no reward or no peer in its group, or dynamic sampling replaced its group.
      </p>
    </div>
  );
}

export function SetAsideTable({ rows = [] }: { rows?: SetAsideItems[] }) {
  if (rows.length === 0) return null;
  return (
    <div>
      <Table
        caption="Set aside"
        columns={[
          { head: "Reason", cell: ({ reason }) => words(reason) },
          { head: "Count", number: true, cell: (row) => count(row.count) },
          { head: "First tasks", wraps: true, cell: ({ tasks }) => tasks.join(", "), shown: ({ tasks }) => tasks.length },
          { head: "Example", wraps: true, cell: ({ example }) => example },
        ]}
        rows={rows}
        keyOf={({ reason }) => reason}
        empty=""
      />
      <p class="footnote">A task counts once, a reply once per try, and a row of conversations once per epoch.</p>
    </div>
  );
}
