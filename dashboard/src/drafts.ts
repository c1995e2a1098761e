// What a user has typed into a form. A tab stores it, so that it survives navigation, a reload and a sign-in.
import { Store } from "./store";
import { readStored, writeStored } from "./tab_storage";

const kPrefix = "warpsmith.draft ";

export class DraftStore<T extends object> extends Store<T> {
  private readonly key: string;

  // One origin can serve several gateways under different paths.
  constructor(name: string, initial: T) {
    const key = `${kPrefix}${name} ${location.pathname}`;
    super({ ...initial, ...readStored<T>(key) });
    this.key = key;
  }

  change(changes: Partial<T>) {
    this.set({ ...this.get(), ...changes });
    writeStored(this.key, this.get());
  }
}

// The next user of the tab must not see the drafts of one who has signed out.
export function forgetDrafts() {
  for (const key of Object.keys(sessionStorage)) if (key.startsWith(kPrefix)) sessionStorage.removeItem(key);
}
