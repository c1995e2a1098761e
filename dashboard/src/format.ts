// Numbers and times for people. What is not known is a dash.

const kNone = "–";
const grouped = new Intl.NumberFormat("en");

type Figure = number | null | undefined;
const known = (value: Figure): value is number => typeof value === "number" && Number.isFinite(value);

export const count = (value: Figure) => (known(value) ? grouped.format(Math.round(value)) : kNone);
export const fixed = (value: Figure, digits: number) => (known(value) ? value.toFixed(digits) : kNone);

// 0.004 and 123456 are as exact as 1.234.
export const figure = (value: Figure, digits = 4) =>
  known(value) ? Number(value.toPrecision(digits)).toString().replace("e+", "e") : kNone;

// Values below 0.001 get an exponent, so that they fit beside an axis.
export const compact = (value: number) =>
  value !== 0 && Math.abs(value) < 1e-3 ? Number(value.toPrecision(3)).toExponential() : figure(value);

// Rounding never turns some into none, or most into all.
export function percent(part: Figure, whole: number = 1) {
  if (!known(part) || !(whole > 0)) return kNone;
  if (part > 0 && part < 0.005 * whole) return "< 1 %";
  return part < whole && part >= 0.995 * whole ? "> 99 %" : `${((100 * part) / whole).toFixed(0)} %`;
}

// Returns a percentage with one decimal and without its unit. It rounds as `percent` does.
export function percentage(value: Figure) {
  if (known(value) && value > 1e-9 && value < 0.05) return "< 0.1";
  return known(value) && value < 100 - 1e-9 && value >= 99.95 ? "> 99.9" : fixed(value, 1);
}

// A ratio has two decimals, or two significant digits if it is so small that they would be zeros.
export const ratio = (value: Figure) => (known(value) && value > 0 && value < 0.1 ? figure(value, 2) : fixed(value, known(value) && value >= 10 ? 1 : 2));

// 0: it was not measured.
export const speedup = (value: Figure) => (known(value) && value > 0 ? `${ratio(value)}×` : kNone);

export const ratioInterval = (low: Figure, high: Figure) => `${ratio(low)} to ${ratio(high)}`;

export const plural = (value: number, noun: string) => `${count(value)} ${noun}${value === 1 ? "" : "s"}`;

export const sentence = (text: string) => `${text.charAt(0).toUpperCase()}${text.slice(1)}.`;

export function duration(seconds: Figure) {
  if (!known(seconds)) return kNone;
  if (seconds < 1) return `${Math.round(1000 * seconds)} ms`;
  if (seconds < 60) return `${seconds.toFixed(0)} s`;
  const minutes = Math.floor(seconds / 60);
  if (minutes < 60) return `${minutes} min`;
  if (minutes < 48 * 60) return `${Math.floor(minutes / 60)} h ${minutes % 60} min`;
  return `${Math.floor(minutes / 60 / 24)} days`;
}

export function bytes(value: Figure) {
  if (!known(value) || value <= 0) return kNone;
  const power = Math.min(4, Math.floor(Math.log2(value) / 10));
  return `${(value / 1024 ** power).toFixed(power && value / 1024 ** power < 10 ? 1 : 0)} ${["B", "KiB", "MiB", "GiB", "TiB"][power]}`;
}

const two = (value: number) => String(value).padStart(2, "0");

// Local time: "2026-12-23 04:21".
export function moment(ms: Figure) {
  if (!known(ms) || ms <= 0) return kNone;
  const at = new Date(ms);
  return `${at.getFullYear()}-${two(at.getMonth() + 1)}-${two(at.getDate())} ${two(at.getHours())}:${two(at.getMinutes())}`;
}

export const clock = (ms: number) => {
  const at = new Date(ms);
  return `${two(at.getHours())}:${two(at.getMinutes())}:${two(at.getSeconds())}`;
};

export const dims = (of: Record<string, number>) =>
  Object.entries(of)
    .map(([name, size]) => `${name}=${size}`)
    .join(" ");

export const words = (name: string) => name.replaceAll("_", " ");
