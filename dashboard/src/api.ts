// Questions to the gateway, and what is followed while somebody looks.
import { useEffect, useRef, useState } from "preact/hooks";
import { forgetDrafts } from "./drafts";
import { saved, savedAnswer, savedBoards, savedLeaderboard } from "./saved";
import { Store } from "./store";

export class Problem extends Error {
  constructor(
    readonly status: number, // 0: no answer at all
    title: string,
    readonly detail: string,
  ) {
    super(title);
  }
}

const kSilence = () => new Problem(0, "The gateway is unreachable", "Check that it is running and that this machine can connect to it.");

// A token lives as long as its tab, and goes nowhere but into the header of requests.
const kToken = "warpsmith.token";
export const hasToken = () => sessionStorage.getItem(kToken) !== null;
export function setToken(token: string) {
  if (token) sessionStorage.setItem(kToken, token);
  else sessionStorage.removeItem(kToken);
  if (!token) forgetDrafts();
  location.reload();
}

async function request(path: string, how: RequestInit, more: Record<string, string> = {}): Promise<Response> {
  const token = sessionStorage.getItem(kToken);
  const headers = { ...more, ...(token && { Authorization: `Bearer ${token}` }) };
  const response = await fetch(path, { ...how, headers }).catch(() => {
    throw kSilence();
  });
  if (response.ok) return response;
  const answer = await response.json().catch(() => ({}));
  throw new Problem(response.status, answer.title ?? `HTTP ${response.status}`, answer.detail ?? response.statusText);
}

const kOverdueMs = 5000;
const kGiveUpSeconds = 120;

// This counts the reads that have waited longer than kOverdueMs.
export const overdueReads = new Store(0);

// Runs a read, and aborts it if it hangs. The caller's loop then repeats it.
async function watched<T>(signal: AbortSignal, read: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const hung = new AbortController();
  let overdue = 0;
  const timers = [
    setTimeout(() => overdueReads.set(overdueReads.get() + ++overdue), kOverdueMs),
    setTimeout(() => hung.abort(), 1000 * kGiveUpSeconds),
  ];
  try {
    return await read(AbortSignal.any([signal, hung.signal]));
  } catch (error) {
    if (hung.signal.aborted) throw new Problem(0, "The gateway does not respond", `A request got no response in ${kGiveUpSeconds} s. The page sends it again.`);
    throw error;
  } finally {
    timers.forEach(clearTimeout);
    if (overdue) overdueReads.set(overdueReads.get() - 1);
  }
}

// A connection can also break within the body.
const jsonOf = (response: Response) =>
  response.json().catch(() => {
    throw kSilence();
  });

export async function ask<T>(path: string, signal: AbortSignal): Promise<T> {
  if (!saved) return watched(signal, async (signal) => jsonOf(await request(path, { signal })));
  const answer = savedBoards ? savedLeaderboard(savedBoards, path) : savedAnswer(saved, path);
  if (answer) return answer as T;
  throw new Problem(404, "This episode is not in the report", "A report holds the newest episodes and those of the best kernels. The live dashboard has all of them.");
}

// Returns the response's JSON, and throws a Problem for an error status.
export const send = async (method: string, path: string, body?: object, headers: Record<string, string> = {}): Promise<unknown> =>
  jsonOf(await request(path, { method, body: body && JSON.stringify(body) }, { ...headers, ...(body && { "Content-Type": "application/json" }) }));

// Returns whether a request that failed may still have had its effect.
export const mayHaveArrived = ({ status }: Problem) => status === 0 || status >= 500;

// Texts in it may hold line separators, which JSON leaves as they are.
export function readEvent(event: string) {
  const [, kind = "", data = "null"] = /^event: (.*)\ndata: (.*)$/s.exec(event) ?? [];
  return { kind, data: JSON.parse(data) };
}

// What `path` answers, and again whenever it has changed, until the stream ends. It is never silent for long.
async function follow<T>(path: string, signal: AbortSignal, hear: (value?: T, problem?: Problem) => void) {
  const response = await watched(signal, (signal) => request(path, { signal }, { Accept: "text/event-stream" }));
  const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader();
  for (let rest = ""; ; ) {
    const silent = setTimeout(() => void reader.cancel(), 40_000);
    const { done, value } = await reader.read().catch(() => {
      throw kSilence();
    });
    clearTimeout(silent);
    if (done) return;
    const events = (rest + value).split("\n\n");
    rest = events.pop()!;
    for (const event of events) {
      const { kind, data } = readEvent(event);
      if (kind === "answer") hear(data);
      if (kind === "problem") hear(undefined, new Problem(data.status, data.title, data.detail));
    }
  }
}

// Calls what `start` gives while somebody sees the page, and again after the seconds that it answers. When `key` changes
// it starts anew.
function useRepeated(key: string, start: () => (signal: AbortSignal) => Promise<number>) {
  useEffect(() => {
    const once = start();
    let timer = 0;
    let last: AbortController | undefined;
    const go = async () => {
      const now = (last = new AbortController());
      const seconds = await once(now.signal);
      if (!now.signal.aborted) timer = window.setTimeout(go, 1000 * seconds);
    };
    const stop = () => {
      last?.abort();
      clearTimeout(timer);
    };
    const look = () => {
      stop();
      if (!document.hidden) void go();
    };
    document.addEventListener("visibilitychange", look);
    look();
    return () => {
      document.removeEventListener("visibilitychange", look);
      stop();
    };
  }, [key]);
}

// Returns the seconds until the next read. A slow read is repeated less often, but at least once a minute.
const pauseAfter = (beganMs: number, seconds: number) => Math.max(seconds, Math.min(60, (performance.now() - beganMs) / 50));

export interface Look<T> {
  value?: T;
  at: number; // when `value` came, ms
  problem?: Problem; // of the newest question
}

// `live`: as a stream. A browser has six connections to a gateway for all its windows, so only the frame's is one.
function useLook<T>(path: string, live: boolean, seconds: number, read = ask<T>): Look<T> {
  const [look, setLook] = useState<Look<T> & { path: string }>({ at: 0, path });
  useRepeated(path, () => async (signal) => {
    const hear = (value?: T, problem?: Problem) => {
      if (signal.aborted) return;
      setLook((last) => ({ ...(value ? { value, at: Date.now() } : last.path === path ? last : { at: 0 }), problem, path }));
    };
    const began = performance.now();
    try {
      if (live) await follow<T>(path, signal, hear);
      else hear(await read(path, signal));
    } catch (problem) {
      hear(undefined, problem as Problem);
    }
    // More seldom where answers take long.
    return live ? seconds : pauseAfter(began, seconds);
  });
  return look.path === path ? look : { at: 0 };
}

export const useLive = <T>(path: string) => useLook<T>(path, true, 2);
// `read` replaces the single request, and may depend only on `path`.
export const usePolled = <T>(path: string, seconds: number, read = ask<T>) => useLook<T>(path, false, seconds, read);

// Fetches each path in turn, and again only while `isCurrent` rejects its answer. `index` is the path's index in `paths`.
export function useAnswers<T>(paths: string[], isCurrent: (answer: T, index: number) => boolean, seconds = 3) {
  const [answers, setAnswers] = useState(new Map<string, T>());
  const [problem, setProblem] = useState<Problem>();
  const latest = useRef({ answers, isCurrent });
  latest.current = { answers, isCurrent };
  useRepeated(paths.join(" "), () => async (signal) => {
    const began = performance.now();
    let failure: Problem | undefined;
    for (const [index, path] of paths.entries()) {
      const known = latest.current.answers.get(path);
      if (known && latest.current.isCurrent(known, index)) continue;
      try {
        const answer = await ask<T>(path, signal);
        if (!signal.aborted) setAnswers((all) => new Map(all).set(path, answer));
      } catch (error) {
        failure = error as Problem;
      }
    }
    if (!signal.aborted) setProblem(failure);
    return pauseAfter(began, seconds);
  });
  return { answers, problem };
}

export interface Growing<Kept> {
  kept: Kept; // the same object each time, with more in it
  whole: boolean; // it has all that there was when it was asked
  problem?: Problem;
}

// What a growing list is kept in.
export interface Keeper<Item> {
  readonly length: number;
  add(items: Item[]): void;
}

export class List<Item> implements Keeper<Item> {
  readonly items: Item[] = [];
  get length() {
    return this.items.length;
  }
  add(items: Item[]) {
    for (const item of items) this.items.push(item);
  }
}

// A list that only grows: asks for what comes after what it has, `count` at once, until there is no more; then again,
// the more seldom the longer nothing has come.
export function useGrowing<Answer, Item, Kept extends Keeper<Item>>(
  path: string,
  make: () => Kept,
  itemsOf: (answer: Answer) => Item[],
  count = 0,
): Growing<Kept> {
  const [list, setList] = useState<Growing<Kept> & { path: string }>(() => ({ path, kept: make(), whole: false }));
  useRepeated(path, () => {
    const kept = make();
    let wait = 2;
    return async (signal) => {
      const had = kept.length;
      let problem: Problem | undefined;
      for (let whole = false; !whole && !problem && !signal.aborted; ) {
        try {
          const fresh = itemsOf(await ask<Answer>(`${path}?first=${kept.length}${count ? `&count=${count}` : ""}`, signal));
          if (signal.aborted) break;
          kept.add(fresh);
          whole = fresh.length === 0 || fresh.length < count;
        } catch (error) {
          problem = error as Problem;
        }
        if (!signal.aborted) setList({ path, kept, whole, problem });
      }
      wait = kept.length > had ? 2 : Math.min(30, 2 * wait);
      return wait;
    };
  });
  return list.path === path ? list : { kept: make(), whole: false };
}
