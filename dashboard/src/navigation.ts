// Follows changes of the address. A new page starts at its top, and a page of the history returns to its scroll position.
import { randomKey, readStored, writeStored } from "./tab_storage";
import { address } from "./view";

const kPositions = "warpsmith.scroll";
const kMaxPositions = 100;
const kSettledMs = 2000; // A restored page whose height has not changed for this long has loaded.
const kUserInput = ["wheel", "touchstart", "pointerdown", "keydown"];

export const focusHeading = () => document.querySelector<HTMLElement>("h1")?.focus({ preventScroll: true });

// Returns the key of the current history entry, which gets one at its first visit.
function entryKey(): string {
  if (typeof history.state !== "string") history.replaceState(randomKey(), "");
  return history.state as string;
}

// A page loads in parts, so this scrolls again after each change of its height, until the user takes over. Returns the function that stops it.
function restoreScroll(top: number): () => void {
  const stopped = new AbortController();
  let timer = 0;
  const stop = () => {
    stopped.abort();
    heights.disconnect();
    clearTimeout(timer);
  };
  const heights = new ResizeObserver(() => {
    scrollTo(0, top);
    clearTimeout(timer);
    if (Math.abs(scrollY - top) < 1) timer = window.setTimeout(stop, kSettledMs);
  });
  for (const input of kUserInput) addEventListener(input, stop, { signal: stopped.signal, passive: true });
  scrollTo(0, top);
  if (top > 0) heights.observe(document.body);
  return stop;
}

export function followAddress() {
  history.scrollRestoration = "manual";
  const positions = new Map(readStored<[string, number][]>(kPositions));
  let entry = entryKey();
  let stop = restoreScroll(positions.get(entry) ?? 0);
  addEventListener("hashchange", () => {
    stop();
    positions.set(entry, scrollY);
    entry = entryKey();
    address.set(location.hash);
    stop = restoreScroll(positions.get(entry) ?? 0);
    requestAnimationFrame(focusHeading);
  });
  addEventListener("pagehide", () => writeStored(kPositions, [...positions.set(entry, scrollY)].slice(-kMaxPositions)));
}
