// The order of a table's rows, as its address names it: `reward` ascends, and `-reward` descends.
import { slugOf } from "./address";

export type SortKey = number | string | null | undefined;

export interface Sortable<Row> {
  head: string;
  sortKey?: (row: Row) => SortKey;
}

const { compare } = new Intl.Collator("en", { numeric: true });

export function directionOf(head: string, order: string): "ascending" | "descending" | undefined {
  if (order === slugOf(head)) return "ascending";
  return order === `-${slugOf(head)}` ? "descending" : undefined;
}

// A click on a column's head ascends, then descends, and then restores the table's own order.
export function nextOrder(head: string, order: string): string {
  const direction = directionOf(head, order);
  if (!direction) return slugOf(head);
  return direction === "ascending" ? `-${slugOf(head)}` : "";
}

// The sort is stable, and rows without a value come last in both directions. An unknown order changes nothing.
export function sortedRows<Row>(rows: Row[], columns: Sortable<Row>[], order: string): Row[] {
  const keyOf = columns.find(({ head }) => directionOf(head, order))?.sortKey;
  if (!keyOf) return rows;
  const sign = order.startsWith("-") ? -1 : 1;
  const keyed = rows.map((row) => ({ row, key: keyOf(row) }));
  keyed.sort(({ key: a }, { key: b }) => {
    if (a == null || b == null) return Number(a == null) - Number(b == null);
    return sign * (typeof a === "number" && typeof b === "number" ? a - b : compare(String(a), String(b)));
  });
  return keyed.map(({ row }) => row);
}
