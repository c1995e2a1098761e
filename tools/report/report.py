#!/usr/bin/env python3
"""One HTML file about runs: a summary with its pictures, and behind it the web page of each run (one_file.py).

    report.py -o report.html run-1.json [run-2.json ...]

Each file is what `warpsmith report` fetched: {"status", "evaluations", "steps", "best", "episodes"}. Runs of one name and
policy are taken for repetitions with other seeds, and drawn as one. Figures of different device kinds are never
compared. Exit status: as `warpsmith report`.
"""
import argparse
import base64
import collections
import contextlib
import errno
import html
import io
import itertools
import json
import math
import os
import sys

import one_file

INPUT, MISSING, EXHAUSTED = 2, 3, 5

os.environ.setdefault("MPLBACKEND", "Agg")
try:
    import matplotlib.pyplot as plt
    import numpy as np
except ImportError as lacking:
    print(f"report: {sys.executable} has no {lacking.name}: run tools/setup, or name a Python that has it "
          "with WARPSMITH_PYTHON", file=sys.stderr)
    sys.exit(MISSING)
plt.rcParams["text.parse_math"] = False  # a run's name is a name, whatever is in it

COLORS = ["#1b6ca8", "#c25b12", "#2f8f5b", "#7a4fa3", "#a33a4f", "#5f6b73"]
OUTCOMES = {  # in the order of how far a candidate came
    "correct": "#2f8f5b", "wrong_output": "#e0a030", "nondeterministic": "#c9b458",
    "timeout": "#b07d62", "device_fault": "#c25b12", "launch_error": "#a33a4f",
    "resource_error": "#7a4fa3", "compile_error": "#5666a8", "rejected": "#555555",
    "violation": "#111111", "infrastructure": "#cccccc"}
BOOTSTRAPS = 4000
PARTS = 12  # of a run, in its curves
FEW_RUNS = 3  # below it nothing is known of how much a seed matters
STYLE = """
body{font:16px/1.5 system-ui,sans-serif;max-width:62rem;margin:2rem auto;padding:0 1rem;color:#222}
h1{font-size:1.6rem}h2{font-size:1.2rem;margin-top:2.2rem}img{max-width:100%}
.wide{overflow-x:auto}table{border-collapse:collapse;margin:1rem 0;white-space:nowrap}td,th{padding:.25rem .8rem;border-bottom:1px solid #ddd;
text-align:left}td.n,th.n{text-align:right;font-variant-numeric:tabular-nums}
.verdict{padding:1rem;background:#f3f6f8;border-left:4px solid #1b6ca8}
pre{background:#f7f7f7;padding:1rem;overflow-x:auto;font-size:.85rem}summary{cursor:pointer}
.note,.soft{color:#555;font-size:.9rem}
"""


def numbers(value):
    """The same, with what was no finite number, and came as null, as nan."""
    if isinstance(value, dict):
        return {key: numbers(v) for key, v in value.items()}
    if isinstance(value, list):
        return [numbers(v) for v in value]
    return math.nan if value is None else value


class Run:
    def __init__(self, data):
        data = numbers(data)
        self.status = data["status"]
        self.steps = data["steps"]
        self.best = data["best"]
        self.points = data["evaluations"]
        self.rewarded = [p for p in self.points if p["outcome"] != "infrastructure"]

    @property
    def device(self):
        return self.status["device"]

    @property
    def learns(self):
        return self.status["policy"] != "random"

    @property
    def title(self):
        s = self.status
        return f"run {s['run']} ({s['name']}, policy {s['policy']}, device {s['device']})"


def bootstrap(draw, seed=1):
    """The 95 % interval of draw(generator) over many resamplings."""
    generator = np.random.default_rng(seed)
    values = np.array([draw(generator) for _ in range(BOOTSTRAPS)])
    return float(np.quantile(values, 0.025)), float(np.quantile(values, 0.975))


def late_rewards(run, share):
    """Rewards of the last `share` of a run's evaluations, by task."""
    late = run.rewarded[int(len(run.rewarded) * (1 - share)):]
    by_task = {}
    for point in late:
        by_task.setdefault(point["task"], []).append(point["reward"])
    return {task: np.array(rewards) for task, rewards in by_task.items()}


def reward_difference(learned, random, share=1 / 3):
    """Mean over the common tasks of (learned - random) mean reward in the last part of the budgets, runs of equal
    weight, with an interval by resampling runs and evaluations within each task. None: too little to compare."""
    sides = [[late_rewards(run, share) for run in runs] for runs in (learned, random)]
    tasks = sorted(t for t in sides[0][0] if all(len(run.get(t, [])) >= 2 for side in sides for run in side))
    if not tasks:
        return None

    def resampled(generator):
        a, b = (np.mean([[generator.choice(side[i][t], len(side[i][t])).mean() for t in tasks]
                         for i in generator.integers(len(side), size=len(side))]) for side in sides)
        return a - b

    a, b = (float(np.mean([[run[t].mean() for t in tasks] for run in side])) for side in sides)
    return {"value": a - b, "interval": bootstrap(resampled), "tasks": len(tasks), "learned": a, "random": b}


def confirmation_of(row):
    """The evaluation that judged a best kernel again once its run had ended. None: there is none yet."""
    confirmation = row.get("confirmation")
    return confirmation if isinstance(confirmation, dict) else None


def best_speedups(run):
    """By task, of the best kernels: as judged again; None where a machine's trouble left that out."""
    found = {}
    for row in run.best:
        if row["candidate"] and (confirmation := confirmation_of(row)):
            outcome = confirmation["outcome"]
            found[row["task"]] = (None if "infrastructure" in outcome else
                                  outcome["correct"]["speedup"] if "correct" in outcome else 1.0)
    return found


def best_ratio(learned, random):
    """Geometric mean over tasks and runs of (best speed-up found by learned / by random), with an interval by
    resampling tasks. A task where one found nothing correct counts with speed-up 1 for it: the baseline itself.
    Figures of the confirmations, where all runs have them; screened ones favour who was lucky more often."""
    def screened(run):
        found = {}
        for p in run.points:
            if p["outcome"] == "correct" and p["speedup"] > 0:
                found[p["task"]] = max(found.get(p["task"], 0), p["speedup"])
        return found

    sides = [[best_speedups(run) for run in runs] for runs in (learned, random)]
    confirmed = all(best for side in sides for best in side)
    if not confirmed:
        sides = [[screened(run) for run in runs] for runs in (learned, random)]
    every = [best for side in sides for best in side]
    tasks = sorted(t for t in set().union(*every) if all(best.get(t, 1.0) for best in every))
    if len(tasks) < 2:
        return None
    a, b = (np.mean([[math.log(best.get(t, 1.0)) for t in tasks] for best in side], axis=0) for side in sides)
    logs = a - b
    low, high = bootstrap(lambda g: g.choice(logs, len(logs)).mean())
    return {"value": math.exp(logs.mean()), "interval": (math.exp(low), math.exp(high)),
            "tasks": len(tasks), "confirmed": confirmed}


def counted(runs):
    return f"{len(runs)} run{'s' if len(runs) > 1 else ''}"


def verdict(learned, random):
    """What was compared, and what came of it, in plain words. Both are runs that differ in their seeds alone."""
    if learned[0].device != random[0].device:
        return (f"<p>{e(learned[0].title)} and {e(random[0].title)} ran on different kinds of device: their "
                "figures are not compared.</p>")
    reward = reward_difference(learned, random)
    if reward is None:
        return "<p>There are too few evaluations of common tasks to compare the policies.</p>"
    low, high = reward["interval"]
    word = "more" if low > 0 else "less" if high < 0 else "neither more nor less"
    texts = [
        f"On device {e(learned[0].device)}, the kernels of policy {e(learned[0].status['policy'])} in the last third of its "
        f"evaluations earned <b>{word}</b> reward than those of random search in its last third: "
        f"{reward['learned']:.3f} against {reward['random']:.3f} on average over {reward['tasks']} tasks "
        f"(difference {reward['value']:+.3f}, 95 % interval {low:+.3f} to {high:+.3f}; {counted(learned)} against "
        f"{counted(random)})."]
    ratio = best_ratio(learned, random)
    if ratio:
        low, high = ratio["interval"]
        word = "faster" if low > 1 else "slower" if high < 1 else "neither faster nor slower"
        texts.append(
            f"Its best kernels are <b>{word}</b> than those of random search: {ratio['value']:.3f} times as fast "
            f"({'confirmed' if ratio['confirmed'] else 'as screened'}; {ratio['tasks']} tasks, 95 % interval "
            f"{low:.3f} to {high:.3f}).")
    if min(len(learned), len(random)) < FEW_RUNS:
        texts.append("With so few runs, another seed may give a different result.")
    budgets = sorted({run.status["budget_evaluations"] for run in learned + random})
    if len(budgets) > 1:
        texts.append(f"The budgets differ ({budgets[0]} to {budgets[-1]} evaluations), so the comparison is not fair.")
    return f"<p class=verdict>{' '.join(texts)}</p>"


# ---- pictures


def picture(figure, says):
    """`says`: the same in words, for who does not see it."""
    buffer = io.BytesIO()
    figure.savefig(buffer, format="png", dpi=110, bbox_inches="tight")
    plt.close(figure)
    return f'<img alt="{e(says)}" src="data:image/png;base64,{base64.b64encode(buffer.getvalue()).decode()}">'


def devices(runs):
    return ", ".join(sorted({run.device for run in runs}))


def repetitions(runs):
    """Lists of runs that differ in their seeds alone, as far as their names tell."""
    found = {}
    for run in runs:
        found.setdefault((run.status["name"], run.status["policy"], run.device), []).append(run)
    return list(found.values())


def label_of(runs):
    return f"{runs[0].status['policy']} ({'run' if len(runs) == 1 else 'runs'} " \
           f"{', '.join(str(run.status['run']) for run in runs)})"


def course(run, value, task=None):
    """The means of value(point) over equal parts of a run, of one task or of all."""
    found = [value(p) for p in run.rewarded if task in (None, p["task"])]
    if len(found) < 2:
        return np.full(PARTS, math.nan)
    return np.array([np.mean(part) if len(part) else math.nan for part in np.array_split(found, PARTS)])


def draw_course(axes, groups, value, task=None):
    """A line for each group, and a band from the least to the most of its runs. In words: from where to where."""
    says = []
    at = (np.arange(PARTS) + 0.5) * 100 / PARTS
    for runs, color in zip(groups, itertools.cycle(COLORS)):
        courses = np.array([course(run, value, task) for run in runs])
        known = ~np.isnan(courses).all(axis=0)
        if not known.any():
            continue
        x, courses = at[known], courses[:, known]
        mean = np.nanmean(courses, axis=0)
        axes.plot(x, mean, color=color, label=label_of(runs))
        if len(runs) > 1:
            axes.fill_between(x, np.nanmin(courses, axis=0), np.nanmax(courses, axis=0), color=color, alpha=0.2)
        says.append(f"{label_of(runs)} from {mean[0]:.2f} to {mean[-1]:.2f}")
    axes.grid(alpha=0.3)
    return ", ".join(says)


def draw_learning(groups):
    figure, (left, right) = plt.subplots(1, 2, figsize=(11, 4))
    rewards = draw_course(left, groups, lambda p: p["reward"])
    correct = draw_course(right, groups, lambda p: 100 * (p["outcome"] == "correct"))
    left.set_ylabel("mean reward")
    right.set_ylabel("correct candidates, %")
    right.set_ylim(0, 100)
    for axes in (left, right):
        axes.set_xlabel("% of the evaluations")
        if axes.get_legend_handles_labels()[0]:
            axes.legend()
    figure.suptitle(f"learning on device {devices(sum(groups, []))}")
    return picture(figure, f"Over the course of the runs, mean reward: {rewards}. Correct candidates in %: {correct}.")


def draw_tasks(groups):
    """A panel for each task: its mean reward over the course of the runs. Empty: nothing was judged."""
    tasks = sorted({p["task"] for runs in groups for run in runs for p in run.rewarded})
    if not tasks:
        return ""
    columns = 4
    rows = math.ceil(len(tasks) / columns)
    figure, panels = plt.subplots(rows, columns, figsize=(11, 0.6 + 2 * rows), sharex=True, sharey=True, squeeze=False)
    says = []
    for axes, task in itertools.zip_longest(panels.flat, tasks):
        if task is None:
            axes.set_visible(False)
            continue
        says.append(f"{task}: {draw_course(axes, groups, lambda p: p['reward'], task)}")
        axes.set_title(task, fontsize=9)
    figure.supylabel("mean reward", fontsize=10)
    figure.supxlabel("% of the task's evaluations", fontsize=10)
    figure.tight_layout()
    return picture(figure, f"Mean reward of each task over the course of the runs. {'; '.join(says)}.")


def draw_outcomes(run):
    """The mix of outcomes over the course of a run, in up to 16 equal parts."""
    figure, axes = plt.subplots(figsize=(11, 3.2))
    parts = np.array_split(np.arange(len(run.points)), max(1, min(16, len(run.points))))
    bottom = np.zeros(len(parts))
    for outcome, color in OUTCOMES.items():
        counts = np.array([sum(run.points[i]["outcome"] == outcome for i in part) / max(1, len(part))
                           for part in parts])
        if counts.any():
            axes.bar(range(len(parts)), 100 * counts, bottom=bottom, color=color, label=outcome, width=0.95)
            bottom += 100 * counts
    axes.set_xticks(range(len(parts)), [str(part[-1] + 1) if len(part) else "" for part in parts])
    axes.set_xlabel("evaluations")
    axes.set_ylabel("%")
    axes.set_title(f"outcomes of {run.title}")
    axes.legend(loc="center left", bbox_to_anchor=(1, 0.5))
    ends = collections.Counter(p["outcome"] for p in run.points).most_common()
    return picture(figure, f"Outcomes of {run.title} over its course. In all: "
                   + ", ".join(f"{count} {outcome}" for outcome, count in ends))


def draw_steps(run):
    figure, axes = plt.subplots(1, 3, figsize=(11, 2.8))
    steps = [s["step"] for s in run.steps]
    for panel, (key, title) in zip(axes, [("entropy", "entropy, nats per action"),
                                          ("approx_kl", "approximate KL"),
                                          ("mean_staleness", "staleness, steps")]):
        panel.plot(steps, [s[key] for s in run.steps], color=COLORS[0])
        panel.set_title(title, fontsize=10)
        panel.set_xlabel("learner step")
        panel.grid(alpha=0.3)
    figure.tight_layout()
    return picture(figure, f"Entropy, approximate KL and staleness over {len(steps)} steps of the learner; the entropy "
                   f"went from {run.steps[0]['entropy']:.2f} to {run.steps[-1]['entropy']:.2f} nats per action.")


def achieved(run):
    """(task, share of the memory's peak, share of the tensor cores' peak) of each best candidate, by the least
    work that any kernel must do; nan where the task counts no operations. Nothing where peaks are unknown."""
    found = []
    for row in run.best:
        evaluation = row["evaluation"]
        correct = evaluation["outcome"].get("correct", {"measurements": []})
        peaks = [evaluation.get("device", {}).get(f"peak_{what}_per_s") or 0 for what in ("bandwidth_bytes", "flops")]
        if not row["candidate"] or not correct["measurements"] or not all(peaks):
            continue
        m = max(correct["measurements"], key=lambda m: m["candidate_us"])
        if not m["candidate_us"] > 0 or not m.get("bytes", 0) > 0:  # of a release that did not say it
            continue
        seconds = m["candidate_us"] * 1e-6
        found.append((row["task"], m["bytes"] / seconds / peaks[0],
                      m["flops"] / seconds / peaks[1] if m["flops"] > 0 else math.nan))
    return found


def draw_roofline(run):
    """Empty where no peak is known, as on a CPU."""
    found = achieved(run)
    if not found:
        return ""
    figure, axes = plt.subplots(figsize=(11, 1 + 0.45 * len(found)))
    at = np.arange(len(found))
    for offset, color, label, column in [(-0.2, COLORS[0], "memory bandwidth (minimum traffic)", 1),
                                         (0.2, COLORS[1], "tensor-core throughput", 2)]:
        axes.barh(at + offset, [100 * row[column] for row in found], height=0.38, color=color, label=label)
    axes.axvline(100, color="#222222", linewidth=1)
    axes.set_yticks(at, [row[0] for row in found])
    axes.invert_yaxis()
    axes.set_xlabel("% of the device's peak")
    axes.set_title(f"roofline utilization of the best kernels of {run.title}")
    axes.grid(alpha=0.3, axis="x")
    axes.legend()
    return picture(figure, "Fraction of peak memory bandwidth that the best kernels reach: "
                   + ", ".join(f"{task} {100 * memory:.0f} %" for task, memory, _ in found))


# ---- page


def e(text):
    return html.escape(str(text))


def interval(measurements):
    """Geometric means of the ends over all cases, as the speed-up is of their middles."""
    first = measurements[0].get("baseline")
    cases = [m for m in measurements if m.get("baseline") == first]
    low, high = (math.prod(m[end] for m in cases) ** (1 / len(cases)) for end in ("speedup_low", "speedup_high"))
    return f"{low:.3f}&ndash;{high:.3f}"


def timed(evaluation):
    """Its figures; None: not correct, or not timed."""
    found = evaluation["outcome"].get("correct")
    return found if found and found["measurements"] else None


def best_table(run):
    rows, sources = [], []
    for row in run.best:
        outcomes = {o["outcome"]: o["count"] for o in row["outcomes"]}
        judged = sum(n for name, n in outcomes.items() if name != "infrastructure")
        correct = outcomes.get("correct", 0)
        cells = [f"<td>{e(row['task'])}</td>", f"<td class=n>{correct}/{judged}</td>"]
        screened, confirmation = row["evaluation"], confirmation_of(row)
        if row["candidate"] and timed(screened):
            confirmed = confirmation and timed(confirmation)
            evaluation, found = (confirmation, confirmed) if confirmed else (screened, timed(screened))
            m = found["measurements"][0]
            dims = ", ".join(f"{k}={v}" for k, v in m["timed_case"]["dims"].items())
            if confirmed:
                cells += [f"<td class=n>{found['speedup']:.3f}x</td>", f"<td class=n>{interval(found['measurements'])}</td>"]
            else:
                why = next(iter(confirmation["outcome"])).replace("_", " ") if confirmation else "not yet"
                cells += [f"<td class=n>{e(why)}</td>", "<td></td>"]
            cells += [f"<td class=n>{timed(screened)['speedup']:.3f}x</td>",
                      f"<td class=n>{m['candidate_us']:.2f}</td>", f"<td class=n>{m['baseline_us']:.2f}</td>",
                      f"<td>{e(m['comparison'])}</td>", f"<td>{e(dims)}</td>",
                      f"<td>{e(evaluation['device']['name'])} ({e(evaluation['device']['kind'])})</td>"]
        else:
            cells += ["<td class=n>none</td>"] + ["<td></td>"] * 7
        rows.append(f"<tr>{''.join(cells)}</tr>")
        if row["candidate"]:
            ops = ", ".join(screened.get("ops", []))
            library = f" (library steps: {ops})" if ops else ""
            sources.append(f"<details><summary>{e(row['task'] + library)}</summary><pre tabindex=0>{e(row['candidate'])}</pre>"
                           "</details>")
    head = "".join(f"<th class={c}>{t}</th>" for t, c in [
        ("task", "t"), ("correct", "n"), ("speed-up", "n"), ("interval", "n"), ("screened", "n"),
        ("candidate µs", "n"), ("baseline µs", "n"), ("comparison", "t"), ("case", "t"), ("device", "t")])
    return f"<div class=wide tabindex=0><table><tr>{head}</tr>{''.join(rows)}</table></div>{''.join(sources)}"


def headline(run):
    """Returns the highest confirmed speed-up, or else the highest screened one, with its label."""
    confirmed = [(found["speedup"], row["task"]) for row in run.best
                 if confirmation_of(row) and (found := timed(confirmation_of(row)))]
    screened = [(found["speedup"], row["task"]) for row in run.best
                if row["candidate"] and (found := timed(row["evaluation"]))]
    if not confirmed and not screened:
        return "none"
    speedup, task = max(confirmed or screened)
    return f"{speedup:.3f}x {'confirmed' if confirmed else 'screened'} on {task}"


def summary(run):
    s = run.status
    judged = max(1, len(run.rewarded))
    correct = sum(p["outcome"] == "correct" for p in run.rewarded)
    seconds = (s["ended_at_ms"] - s["started_at_ms"]) / 1000 if s["ended_at_ms"] else None
    took = f", {seconds:.0f} s" if seconds else ""
    return (f"<tr><td class=n>{s['run']}</td><td>{e(s['name'])}</td><td>{e(s['policy'])}</td>"
            f"<td>{e(s['device'])}</td><td>{e(s['state'])}{took}</td><td>{e(headline(run))}</td>"
            f"<td class=n>{len(run.points)}/{s['budget_evaluations']}</td>"
            f"<td class=n>{100 * correct / judged:.0f} %</td>"
            f"<td class=n>{len(run.points) - len(run.rewarded)}</td></tr>")


def page(runs, web_page):
    """`web_page`: of one_file.head; without it the summary is all."""
    body = [f"<p>Device: <b>{e(devices(runs))}</b>. Results from one kind of device do not carry over to "
            "another.</p>"]
    groups = repetitions(runs)
    learned = [group for group in groups if group[0].learns]
    randoms = [group for group in groups if not group[0].learns]
    if learned and randoms:
        body += [verdict(group, randoms[0]) for group in learned]
    elif learned:
        body.append("<p class=verdict>No random run is shown, so this report cannot show whether learning "
                    "helped: add one of equal budget to compare.</p>")
    head = "".join(f"<th class={c}>{t}</th>" for t, c in [
        ("run", "n"), ("name", "t"), ("policy", "t"), ("device", "t"), ("state", "t"), ("best speed-up", "t"),
        ("evaluations", "n"), ("correct", "n"), ("masked", "n")])
    body.append(f"<div class=wide tabindex=0><table><tr>{head}</tr>{''.join(summary(run) for run in runs)}</table></div>")
    body += ["<h2>Learning curves</h2><p class=soft>A line is the mean of runs that differ in their seeds alone, a band "
             "spans their minimum and maximum.</p>", draw_learning(groups), draw_tasks(groups)]
    for run in runs:
        body.append(f"<h2>{e(run.title)}</h2>")
        if web_page:
            body.append(f"<p><a href='#/runs/{run.status['run']}'>Its evaluations and episodes, turn by turn</a></p>")
        if run.points:
            body.append(draw_outcomes(run))
        if run.steps:
            body.append(draw_steps(run))
        body += ["<p class=soft>The best correct kernel of each task. Its speed-up was measured from scratch "
                 "once the run had ended; <i>screened</i> is the best of many short timings, which selected it and is "
                 "biased upward.</p>", best_table(run), draw_roofline(run)]
        if run.status.get("problem"):
            body.append(f"<p class=note>{e(run.status['problem'])}</p>")
    return ("<!doctype html><html lang=en><meta charset=utf-8><meta name=viewport content='width=device-width'>"
            f"<title>Warpsmith report</title>{web_page or f'<style>{STYLE}</style>'}"
            f"<body><main><h1>Warpsmith report</h1><div id=summary>{''.join(body)}</div></main></body></html>\n")


def save(text, output):
    """The exit status."""
    fresh = f"{output}.tmp-{os.getpid()}"  # the page of yesterday stays until today's is whole
    try:
        with open(fresh, "w", encoding="utf-8") as file:
            file.write(text)
        os.replace(fresh, output)
    except OSError as error:
        with contextlib.suppress(OSError):
            os.unlink(fresh)
        print(f"report: {output} cannot be written: {error.strerror}", file=sys.stderr)
        return EXHAUSTED if error.errno in (errno.ENOSPC, errno.EDQUOT, errno.EFBIG) else INPUT
    return 0


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("-o", "--output", required=True)
    parser.add_argument("runs", nargs="+")
    args = parser.parse_args()
    runs = []
    for path in args.runs:
        with open(path, encoding="utf-8") as file:
            runs.append(json.load(file))
    return save(page([Run(run) for run in runs], one_file.head(runs)), args.output)


if __name__ == "__main__":
    sys.exit(main())
