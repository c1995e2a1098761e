// Returns whether each word of `query` occurs in one of the fields. Case is ignored.
export function matches(query: string, fields: (string | number)[]): boolean {
  const text = fields.join(" ").toLowerCase();
  return query.toLowerCase().split(/\s+/).every((word) => text.includes(word));
}
