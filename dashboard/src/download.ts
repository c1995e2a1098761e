// Files that the page offers for download.

// A spreadsheet would execute a text that starts like a formula, so such a text gets a leading apostrophe.
function csvField(value: string | number | null): string {
  if (typeof value !== "string") return String(value ?? "");
  return `"${value.replace(/^[=+\-@\t\r]/, "'$&").replaceAll('"', '""')}"`;
}

export const csvOf = (rows: (string | number | null)[][]): string => rows.map((row) => `${row.map(csvField).join()}\r\n`).join("");

export function download(name: string, text: string) {
  const href = URL.createObjectURL(new Blob([text], { type: "application/octet-stream" }));
  Object.assign(document.createElement("a"), { href, download: name }).click();
  URL.revokeObjectURL(href);
}
