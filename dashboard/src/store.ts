// A value that outlives the components that show it.
import { useLayoutEffect, useState } from "preact/hooks";

export class Store<T> {
  private readonly listeners = new Set<() => void>();

  constructor(private value: T) {}

  get(): T {
    return this.value;
  }

  set(value: T) {
    this.value = value;
    for (const listener of this.listeners) listener();
  }

  // Returns the function that ends the subscription.
  subscribe(listener: () => void): () => void {
    this.listeners.add(listener);
    return () => void this.listeners.delete(listener);
  }
}

// Returns the current value, and renders the component again after each change.
export function useStore<T>(store: Store<T>): T {
  const [, show] = useState(() => store.get());
  useLayoutEffect(() => {
    const read = () => show(() => store.get());
    read();
    return store.subscribe(read);
  }, [store]);
  return store.get();
}
