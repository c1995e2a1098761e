// What a run's evaluations show together.
import type { Point } from "./record_parts";
import type { BestRow } from "./records";

// How far a candidate came, the farthest first. `series` selects a colour of the stylesheet's palette.
export const kOutcomes: { name: string; of: string[]; series: number }[] = [
  { name: "correct", of: ["correct"], series: 2 },
  { name: "wrong output", of: ["wrong_output", "nondeterministic"], series: 4 },
  { name: "runtime error", of: ["timeout", "device_fault", "launch_error", "resource_error"], series: 3 },
  { name: "compile error or rejected", of: ["compile_error", "rejected"], series: 6 },
  { name: "violation", of: ["violation"], series: 1 },
  { name: "infrastructure failure", of: ["infrastructure"], series: 7 },
];

export interface TaskSummary {
  task: string;
  evaluations: number;
  judged: number; // These evaluations were no infrastructure failures.
  mix: number[]; // how many ended as each of kOutcomes says
}

export function summaryOf({ task, outcomes }: Pick<BestRow, "task" | "outcomes">): TaskSummary {
  const mix = kOutcomes.map(({ of }) => outcomes.reduce((sum, { outcome, count }) => sum + (of.includes(outcome) ? count : 0), 0));
  const evaluations = outcomes.reduce((sum, { count }) => sum + count, 0);
  return { task, evaluations, judged: evaluations - (outcomes.find(({ outcome }) => outcome === "infrastructure")?.count ?? 0), mix };
}

// Texts as small numbers, in the order in which they came.
class Words {
  readonly all: string[] = [];
  private readonly places = new Map<string, number>();

  of(word: string): number {
    let place = this.places.get(word);
    if (place === undefined) {
      this.places.set(word, (place = this.all.length));
      this.all.push(word);
    }
    return place;
  }
}

// Rewards of neighbouring evaluations.
class Curve {
  sums: number[] = [];
  counts: number[] = [];

  add(part: number, reward: number) {
    while (this.sums.length <= part) {
      this.sums.push(0);
      this.counts.push(0);
    }
    this.sums[part]! += reward;
    this.counts[part]! += 1;
  }
  halve() {
    const pairs = (list: number[]) => list.flatMap((value, i) => (i % 2 ? [] : [value + (list[i + 1] ?? 0)]));
    this.sums = pairs(this.sums);
    this.counts = pairs(this.counts);
  }
  // null: none was rewarded. Each mean covers `joined` parts.
  means(parts: number, joined: number): (number | null)[] {
    const total = (list: number[], part: number) => list.slice(part * joined, (part + 1) * joined).reduce((sum, value) => sum + value, 0);
    return Array.from({ length: parts }, (_, part) => (total(this.counts, part) ? total(this.sums, part) / total(this.counts, part) : null));
  }
}

const kMostPoints = 64;

// All evaluations of a run, in their order: a million fit into a browser. What is shown of them is kept up while they are
// added, so that nothing is ever reckoned over all of them.
export class History {
  readonly tasks = new Words();
  readonly outcomes = new Words();
  private readonly columns = {
    task: [] as number[],
    outcome: [] as number[],
    speedup: [] as (number | null)[],
    reward: [] as (number | null)[],
    step: [] as number[],
    turn: [] as number[],
    group: [] as number[],
    episode: [] as number[],
  };
  size = 8; // evaluations that each point of a curve stands for
  private readonly all = new Curve();
  private readonly curves = new Map<string, Curve>();

  get length() {
    return this.columns.task.length;
  }

  add(points: Point[]) {
    const { columns } = this;
    for (const point of points) {
      const place = this.length;
      columns.task.push(this.tasks.of(point.task));
      columns.outcome.push(this.outcomes.of(point.outcome));
      columns.speedup.push(point.speedup);
      columns.reward.push(point.reward);
      columns.step.push(point.step);
      columns.turn.push(point.turn);
      columns.group.push(point.group);
      columns.episode.push(point.episode);
      if (place >= kMostPoints * this.size) {
        this.size *= 2;
        for (const curve of [this.all, ...this.curves.values()]) curve.halve();
      }
      if (point.outcome === "infrastructure" || point.reward === null) continue;
      let curve = this.curves.get(point.task);
      if (!curve) this.curves.set(point.task, (curve = new Curve()));
      const part = Math.floor(place / this.size);
      curve.add(part, point.reward);
      this.all.add(part, point.reward);
    }
  }

  at(place: number): Point | undefined {
    const { columns } = this;
    if (place < 0 || place >= this.length) return undefined;
    return {
      task: this.tasks.all[columns.task[place]!]!,
      outcome: this.outcomes.all[columns.outcome[place]!]!,
      speedup: columns.speedup[place]!,
      reward: columns.reward[place]!,
      step: columns.step[place]!,
      turn: columns.turn[place]!,
      group: columns.group[place]!,
      episode: columns.episode[place]!,
    };
  }

  // Returns a task's evaluation with this number, which counts from 1, once it has been loaded.
  ofTask(task: string, number: number): Point | undefined {
    const wanted = this.tasks.all.indexOf(task);
    let seen = 0;
    return this.at(this.columns.task.findIndex((one) => one === wanted && ++seen === number));
  }

  // A page of those that match, the newest first; "" matches all. Only the first `end` evaluations count.
  newest(task: string, outcome: string, page: number, size: number, end = this.length): { places: number[]; matching: number } {
    const { columns } = this;
    if (!task && !outcome) {
      const last = end - 1 - page * size;
      return { places: Array.from({ length: Math.max(0, Math.min(size, last + 1)) }, (_, i) => last - i), matching: end };
    }
    const wanted = [task ? this.tasks.all.indexOf(task) : -1, outcome ? this.outcomes.all.indexOf(outcome) : -1];
    const places: number[] = [];
    let matching = 0;
    for (let place = end; place-- > 0; ) {
      if ((task && columns.task[place] !== wanted[0]) || (outcome && columns.outcome[place] !== wanted[1])) continue;
      if (Math.floor(matching++ / size) === page) places.push(place);
    }
    return { places, matching };
  }

  // Mean rewards of neighbouring evaluations. What has been drawn stays as it is while more come, until the points are
  // too many and each takes in its neighbour. A last point of few is left out: it would say more of chance than of the
  // run. `x`: the last evaluation of each. `size` is this history's or that of a longer one, which is a multiple of it.
  means(size = this.size) {
    const parts = Math.max(Math.min(1, this.length), Math.round(this.length / size));
    const joined = size / this.size;
    return {
      x: Array.from({ length: parts }, (_, part) => Math.min(this.length, (part + 1) * size)),
      all: this.all.means(parts, joined),
      tasks: new Map([...this.curves].sort(([a], [b]) => a.localeCompare(b)).map(([task, curve]) => [task, curve.means(parts, joined)])),
    };
  }
}
