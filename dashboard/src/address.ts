// The parts of an address behind its `#`. What somebody mistyped stays as it is, and names no page.
export const partsOf = (hash: string) => hash.replace(/^#?\/?|\?.*/g, "").split("/").map(decoded);

function decoded(part: string) {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}
