// Values that last as long as their browser tab. A browser can deny the storage to an offline report, and the storage can be full.

// `crypto.randomUUID` exists only on HTTPS and on localhost.
export const randomKey = (): string => Array.from(crypto.getRandomValues(new Uint32Array(4)), (word) => word.toString(16).padStart(8, "0")).join("");

// Returns null if there is no readable value.
export function readStored<T>(key: string): T | null {
  try {
    return JSON.parse(sessionStorage.getItem(key) ?? "null");
  } catch {
    return null;
  }
}

export function writeStored(key: string, value: unknown) {
  try {
    sessionStorage.removeItem(key); // An older value must not outlast a new one that does not fit.
    sessionStorage.setItem(key, JSON.stringify(value));
  } catch {
    // The caller keeps the value in memory until the next reload.
  }
}
