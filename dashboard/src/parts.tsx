// What several pages are made of.
import { type ComponentChildren, Fragment } from "preact";
import { useEffect, useRef } from "preact/hooks";
import { slugOf } from "./address";
import { hasToken, overdueReads, type Problem, setToken } from "./api";
import { count, percent } from "./format";
import { kOutcomes } from "./learning";
import type { Trouble } from "./fleet";
import { directionOf, nextOrder, type Sortable, sortedRows } from "./ordering";
import { useStore } from "./store";
import { changeView, useCountParameter, useParameter } from "./view";

export function Page({ title, tools, children }: { title: string; tools?: ComponentChildren; children: ComponentChildren }) {
  useEffect(() => {
    document.title = `${title} · Warpsmith`;
  }, [title]);
  return (
    <main id="main">
      <div class="head">
        <h1 tabIndex={-1}>{title}</h1>
        {tools}
      </div>
      {children}
    </main>
  );
}

export function Figures({ of }: { of: [name: string, value: ComponentChildren, note?: ComponentChildren][] }) {
  return (
    <dl class="figures">
      {of.map(([name, value, note]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>
            {value}
            {note && <small>{note}</small>}
          </dd>
        </div>
      ))}
    </dl>
  );
}

export const Loading = () => <>{useStore(overdueReads) > 0 ? "The gateway has not responded yet. The page keeps waiting." : "Loading …"}</>;

// Returns the text of a list without rows. Only a response shows that the list is empty, and a problem has its own note.
export function emptyText({ value, problem }: { value?: unknown; problem?: Problem }, text: ComponentChildren): ComponentChildren {
  if (problem) return null;
  return value ? text : <Loading />;
}

export interface Column<Row> extends Sortable<Row> {
  number?: boolean;
  wraps?: boolean; // Its cells hold long text, which breaks into lines before the table scrolls.
  shown?: (row: Row) => unknown; // The column is omitted unless this is true for some row.
  cell: (row: Row) => ComponentChildren;
}

const kRows = 100; // of a long table that are shown at once

// `empty`: what to say, and to do, where there are no rows.
export function Table<Row>(props: {
  caption: string;
  columns: Column<Row>[];
  rows: Row[];
  keyOf: (row: Row) => string | number;
  empty: ComponentChildren;
  marked?: (row: Row) => boolean;
  note?: (row: Row) => string; // It stands below its row, across all columns.
  sortable?: boolean; // The address has one order, so a page has at most one sortable table.
}) {
  const { caption, keyOf, empty, marked, note, sortable } = props;
  const order = useParameter("order");
  const rows = sortable ? sortedRows(props.rows, props.columns, order) : props.rows;
  const columns = props.columns.filter(({ shown }) => !shown || rows.some(shown));
  const lengthParameter = `rows-${slugOf(caption)}`;
  const most = useCountParameter(lengthParameter) || kRows;
  if (rows.length === 0)
    return (
      <section>
        <h2>{caption}</h2>
        {empty && <p class="empty">{empty}</p>}
      </section>
    );
  return (
    <div class="wide" role="group" aria-label={caption} tabIndex={0}>
      <table>
        <caption>{caption}</caption>
        <thead>
          <tr>
            {columns.map(({ head, number, sortKey }) => (
              <th key={head} scope="col" class={number ? "n" : ""} aria-sort={sortable && sortKey ? directionOf(head, order) : undefined}>
                {sortable && sortKey ? (
                  <button class="sort" onClick={() => changeView({ order: nextOrder(head, order) })}>
                    {head}
                  </button>
                ) : (
                  head
                )}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.slice(0, most).map((row) => (
            <Fragment key={keyOf(row)}>
              <tr class={marked?.(row) ? "marked" : ""}>
                {columns.map((column) => (
                  <td key={column.head} class={column.number ? "n" : column.wraps ? "wraps" : ""}>
                    {column.cell(row)}
                  </td>
                ))}
              </tr>
              {note?.(row) && (
                <tr class="row-note">
                  <td colSpan={columns.length}>
                    <div>{withCode(note(row))}</div>
                  </td>
                </tr>
              )}
            </Fragment>
          ))}
        </tbody>
      </table>
      {rows.length > most && (
        <p>
          <button onClick={() => changeView({ [lengthParameter]: most + kRows })}>Show more</button> {count(rows.length - most)} more rows
        </p>
      )}
    </div>
  );
}

export const useSearch = (): string => useParameter("find");

// A search field for long lists. `useSearch` returns its text, and `children` describe the matches.
export function Search({ label, children }: { label: string; children: ComponentChildren }) {
  return (
    <div class="tools filter">
      <label>
        {label} <input type="search" value={useSearch()} onInput={(event) => changeView({ find: event.currentTarget.value })} />
      </label>
      <span class="soft">{children}</span>
    </div>
  );
}

// What stands between backticks is to be typed.
export const withCode = (text: string) => text.split("`").map((part, i) => (i % 2 ? <code key={i}>{part}</code> : part));

const kTroubles = 20; // that are told at once

export function Troubles({ of }: { of: Trouble[] }) {
  if (of.length === 0) return null;
  return (
    <section class="troubles">
      <h2>Needs attention</h2>
      <ul>
        {of.slice(0, kTroubles).map(({ what, why, remedy, link }) => (
          <li key={what + why}>
            <strong>{link ? <a href={link}>{what}</a> : what}</strong>: {withCode(why)}
            {remedy && <span class="soft">. {withCode(remedy[0]!.toUpperCase() + remedy.slice(1))}</span>}
          </li>
        ))}
        {of.length > kTroubles && <li>and {count(of.length - kTroubles)} more</li>}
      </ul>
    </section>
  );
}

export function Progress({ done, all, name }: { done: number; all: number; name: string }) {
  return (
    <span class="progress">
      <progress value={Math.min(done, all)} max={all || 1} aria-label={name} />
      {percent(done, all)}
    </span>
  );
}

// How many ended how, as parts of one bar.
export function Mix({ of }: { of: number[] }) {
  const all = of.reduce((a, b) => a + b, 0);
  const said = kOutcomes.flatMap(({ name }, kind) => (of[kind] ? [`${count(of[kind])} ${name}`] : [])).join(", ");
  return (
    <span class="mix" role="img" aria-label={said} title={said}>
      {of.map((part, kind) => part > 0 && <i key={kind} class={`series-${kOutcomes[kind]!.series}`} style={{ width: `${(100 * part) / all}%` }} />)}
    </span>
  );
}

export const MixLegend = () => (
  <p class="legend soft">
    {kOutcomes.map(({ name, series }) => (
      <span key={name}>
        <i class={`series-${series}`} /> {name}
      </span>
    ))}
  </p>
);

export function ProblemNote({ problem }: { problem: Problem }) {
  return (
    <div role="alert" class="problem">
      <strong>{problem.message}</strong>
      <p>{problem.detail}</p>
    </div>
  );
}

export function TokenForm() {
  const field = useRef<HTMLInputElement>(null);
  return (
    <form
      class="token"
      onSubmit={(event) => {
        event.preventDefault();
        setToken(field.current!.value.trim());
      }}
    >
      <label>
        Access token <input ref={field} type="password" autocomplete="off" required />
      </label>
      <button>Sign in</button>
      {hasToken() && (
        <button type="button" onClick={() => setToken("")}>
          Sign out
        </button>
      )}
      <p class="soft">Ask the gateway's operator for a token. The browser keeps it until this tab is closed.</p>
    </form>
  );
}
