// The parts of an address behind its `#`. What somebody mistyped stays as it is, and names no page.
export const partsOf = (hash: string) => hash.replace(/^#?\/?|\?.*/g, "").split("/").map(decoded);

// Returns a parameter of the query behind the `#`, or null if it is absent.
export const parameterOf = (hash: string, name: string): string | null => new URLSearchParams(hash.split("?")[1]).get(name);

export type Parameters = Record<string, string | number>;

// The gateway does not decode `+` as a space, as URLSearchParams would write it.
const encoded = (entries: [string, string | number][]) =>
  entries.map(([name, value], index) => `${index ? "&" : "?"}${encodeURIComponent(name)}=${encodeURIComponent(value).replaceAll("%2C", ",")}`).join("");

// Returns the query without empty values.
export const queryOf = (values: Parameters): string => encoded(Object.entries(values).filter(([, value]) => value !== ""));

// Returns `hash` with these parameters changed and all others kept. A change to an empty value removes its parameter.
export function withParameters(hash: string, changes: Parameters): string {
  const [path, query] = hash.split("?");
  const all = { ...Object.fromEntries(new URLSearchParams(query)), ...changes };
  return (path || "#/") + encoded(Object.entries(all).filter(([name]) => changes[name] !== ""));
}

// Returns a title as the name or the value of a parameter, such as `speed-up` for "Speed-up".
export const slugOf = (title: string): string => (title.toLowerCase().match(/[a-z0-9]+/g) ?? []).join("-");

function decoded(part: string) {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}
