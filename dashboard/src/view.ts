// The page's address. It holds each view's filter, order and page, so that a link, a reload and the Back button restore the view.
import { type Parameters, parameterOf, withParameters } from "./address";
import { Store, useStore } from "./store";

export const address = new Store(globalThis.location?.hash ?? "");

// Changes the current view. It adds no history entry, so Back leads to the previous page.
export function changeView(changes: Parameters) {
  const hash = withParameters(address.get(), changes);
  history.replaceState(history.state, "", hash);
  address.set(hash);
}

// Returns an empty text for a parameter that is absent.
export const useParameter = (name: string): string => parameterOf(useStore(address), name) ?? "";

// Returns 0 for a parameter that is absent or no positive integer.
export function useCountParameter(name: string): number {
  const value = Number(useParameter(name));
  return Number.isSafeInteger(value) && value > 0 ? value : 0;
}

// Returns the cursors of the pages that precede the current one, and the function that changes them.
export function useCursors(name: string): [cursors: string[], change: (cursors: string[]) => void] {
  return [useParameter(name).split(",").filter(Boolean), (cursors) => changeView({ [name]: cursors.join() })];
}
