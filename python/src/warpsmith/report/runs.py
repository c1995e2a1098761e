"""One HTML file about runs: a summary, and the dashboard that draws its charts and each run's page (one_file.py).

    python -m warpsmith.report.runs -o report.html run-1.json [run-2.json ...]

Each file is what `warpsmith report` fetched: {"status", "evaluations", "steps", "best", "episodes"}, and for a
validated run "validations" and "validation_examples". Runs whose "spec" differs only in the seed are
repetitions, and are drawn as one. Figures of different device kinds are never compared. Exit status: as `warpsmith report`.
"""
import argparse
import gc
import html
import json
import math
import sys

from warpsmith.report import one_file
from warpsmith.report.listing import listed_rows, standing
from warpsmith.report.result import device_text, missing_result, validation_result
from warpsmith.report.validation import validation_table

try:
    import numpy as np

    from warpsmith.report.resampling import resampled_group_means
except ImportError as lacking:
    print(f"report: {sys.executable} has no {lacking.name}: run tools/setup, or name a Python that has it "
          "with WARPSMITH_PYTHON", file=sys.stderr)
    sys.exit(one_file.MISSING)

BOOTSTRAPS = 4000
NO_BUDGET = 10**9  # A run with only a budget of steps has this many evaluations.
FEW_RUNS = 3  # below it nothing is known of how much a seed matters
STYLE = """
body{font:16px/1.5 system-ui,sans-serif;max-width:62rem;margin:2rem auto;padding:0 1rem;color:#222}
h1{font-size:1.6rem}h2{font-size:1.2rem;margin-top:2.2rem}
.wide{overflow-x:auto}table{border-collapse:collapse;margin:1rem 0;white-space:nowrap}td,th{padding:.25rem .8rem;border-bottom:1px solid #ddd;
text-align:left}td.n,th.n{text-align:right;font-variant-numeric:tabular-nums}
.verdict{padding:1rem;background:#f3f6f8;border-left:4px solid #1b6ca8}
pre{background:#f7f7f7;padding:1rem;overflow-x:auto;font-size:.85rem}summary{cursor:pointer}
.result{font-size:1.25rem}.below{display:block}.note,.soft,.footnote,.below{color:#555;font-size:.9rem}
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
        self.listed = numbers(listed_rows(data["best"]))
        self.standings = [standing(row) for row in data["best"]]
        self.status = numbers(data["status"])
        self.best = data["best"]
        self.validations = numbers(data.get("validations", []))
        self.spec = data.get("spec") or {}
        self.points = [numbers(p) if None in p.values() else p for p in data["evaluations"]]
        self.rewarded = [p for p in self.points if p["outcome"] != "infrastructure"]

    @property
    def device(self):
        return self.status["device"]

    @property
    def device_names(self):
        return sorted({row["evaluation"]["device"]["name"] for row in self.listed if row["candidate"]} - {""})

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
    return central_interval([draw(generator) for _ in range(BOOTSTRAPS)])


def central_interval(values):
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

    generator = np.random.default_rng(1)
    draws = [resampled_group_means([[run[t] for t in tasks] for run in side], BOOTSTRAPS, generator) for side in sides]
    a, b = (float(np.mean([[run[t].mean() for t in tasks] for run in side])) for side in sides)
    return {"value": a - b, "interval": central_interval(draws[0] - draws[1]), "tasks": len(tasks), "learned": a,
            "random": b}


def confirmation_of(row):
    """The evaluation that judged a best kernel again once its run had ended. None: there is none yet."""
    confirmation = row.get("confirmation")
    return confirmation if isinstance(confirmation, dict) else None


def is_confirmed(run):
    """Returns whether the best kernel of every task has been evaluated again. The figures of only some tasks would mislead."""
    kernels = [row for row in run.best if row["candidate"]]
    return bool(kernels) and all(confirmation_of(row) for row in kernels)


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
    confirmed = all(is_confirmed(run) for run in learned + random)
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


def numbered(runs):
    return f"run{'s' if len(runs) > 1 else ''} {', '.join(str(run.status['run']) for run in runs)}"


def verdict(learned, random):
    """What was compared, and what came of it, in plain words. Both are runs that differ in their seeds alone."""
    if learned[0].device != random[0].device:
        return (f"<p>{e(learned[0].title)} and {e(random[0].title)} ran on different kinds of device: their "
                "figures are not compared.</p>")
    if len({run.spec.get("reward_formula") or run.spec.get("reward") for run in learned + random}) > 1:
        return (f"<p>{e(learned[0].title)} and {e(random[0].title)} have different reward functions, so they "
                "are not compared.</p>")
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
    budgets = sorted({len(run.points) if run.status.get("budget_steps") else run.status["budget_evaluations"]
                      for run in learned + random})
    if len(budgets) > 1:
        texts.append(f"The budgets differ ({budgets[0]} to {budgets[-1]} evaluations), so the comparison is not fair.")
    texts.append(f"This compares {numbered(learned)} with {numbered(random)}.")
    return f"<p class=verdict>{' '.join(texts)}</p>"


def devices(runs):
    return ", ".join(sorted({run.device for run in runs}))


def experiment(run):
    """Returns a text that is equal for runs whose stored settings differ only in their seeds."""
    settings = {name: value for name, value in run.spec.items() if name not in ("seed", "digest")}
    # This list names `seed` if the run file has none.
    settings["unset_sampling"] = [name for name in settings.get("unset_sampling", []) if name != "seed"]
    return json.dumps([run.status["name"], run.status["policy"], run.device, settings], sort_keys=True)


def repetitions(runs):
    """Lists of runs that differ in their seeds alone."""
    found = {}
    for run in runs:
        found.setdefault(experiment(run), []).append(run)
    return list(found.values())


# ---- page


def e(text):
    return html.escape(str(text))


def over_eager(measurements):
    """Returns the measurements behind a kernel's speed-up."""
    return [m for m in measurements if m.get("baseline", "eager") == "eager"] or measurements


def interval(measurements):
    """Geometric means of the ends over all cases, as the speed-up is of their middles."""
    cases = over_eager(measurements)
    low, high = (math.prod(m[end] for m in cases) ** (1 / len(cases)) for end in ("speedup_low", "speedup_high"))
    return f"{low:.3f}&ndash;{high:.3f}"


def timed(evaluation):
    """Its figures; None: not correct, or not timed."""
    found = evaluation["outcome"].get("correct")
    return found if found and found["measurements"] else None


def best_table(run):
    rows, sources = [], []
    # All times of the table come from confirmations, or all from screenings, so that they can be compared.
    times = "confirmed" if any(confirmation_of(row) for row in run.listed) else "screened"
    for row in run.listed:
        outcomes = {o["outcome"]: o["count"] for o in row["outcomes"]}
        judged = sum(n for name, n in outcomes.items() if name != "infrastructure")
        correct = outcomes.get("correct", 0)
        cells = [f"<td>{e(row['task'])}</td>", f"<td class=n>{correct}/{judged}</td>"]
        screened, confirmation = row["evaluation"], confirmation_of(row)
        if row["candidate"] and timed(screened):
            confirmed = confirmation and timed(confirmation)
            evaluation, found = (confirmation, confirmed) if confirmed else (screened, timed(screened))
            m = over_eager(found["measurements"])[0]
            dims = ", ".join(f"{k}={v}" for k, v in m["timed_case"]["dims"].items())
            if confirmed:
                cells += [f"<td class=n>{found['speedup']:.3f}x</td>", f"<td class=n>{interval(found['measurements'])}</td>"]
            else:
                why = next(iter(confirmation["outcome"])).replace("_", " ") if confirmation else "not yet"
                cells += [f"<td class=n>{e(why)}</td>", "<td></td>"]
            cells.append(f"<td class=n>{timed(screened)['speedup']:.3f}x</td>")
            if confirmed or times == "screened":
                cells += [f"<td>{e(dims)}</td>", f"<td class=n>{m['candidate_us']:.2f}</td>",
                          f"<td class=n>{m['baseline_us']:.2f}</td>", f"<td>{e(m['comparison'])}</td>"]
            else:
                cells += ["<td></td>"] * 4
            cells.append(f"<td>{e(evaluation['device']['name'])} ({e(evaluation['device']['kind'])})</td>")
        else:
            cells += ["<td class=n>none</td>"] + ["<td></td>"] * 7
        rows.append(f"<tr>{''.join(cells)}</tr>")
        if row["candidate"]:
            ops = ", ".join(screened.get("ops", []))
            library = f" (library steps: {ops})" if ops else ""
            sources.append(f"<details><summary>{e(row['task'] + library)}</summary><pre tabindex=0>{e(row['candidate'])}</pre>"
                           "</details>")
    head = "".join(f"<th class={c}>{t}</th>" for t, c in [
        ("task", "t"), ("correct", "n"), ("confirmed speed-up", "n"), ("interval", "n"), ("screened speed-up", "n"),
        ("first case", "t"), (f"its {times} µs", "n"), ("eager's µs", "n"), ("its comparison", "t"), ("device", "t")])
    return f"<div class=wide tabindex=0><table><tr>{head}</tr>{''.join(rows)}</table></div>{''.join(sources)}"


def coverage(run):
    """Returns a paragraph about all tasks if the table lists only some of them."""
    if len(run.listed) == len(run.best):
        return ""
    confirmed = [speedup for again, speedup in run.standings if again and speedup > 0]
    text = (f"Of {len(run.best):,} evaluated tasks, {sum(speedup > 0 for _, speedup in run.standings):,} have a "
            f"correct kernel and {len(confirmed):,} have a confirmed one.")
    if confirmed:
        low, median, high = np.quantile(confirmed, [0.1, 0.5, 0.9])
        text += (f" The confirmed speed-up is above 1 for {sum(speedup > 1 for speedup in confirmed):,} tasks. Its median "
                 f"is {median:.3f}x, and its 10th and 90th percentiles are {low:.3f}x and {high:.3f}x.")
    return (f"<p>{text} The table lists the {len(run.listed)} fastest. The run's page has every task, and "
            f"<code>warpsmith best {run.status['run']} --export DIR</code> writes every kernel.</p>")


def fastest(evaluations):
    """Returns the highest speed-up of (task, evaluation) pairs with its task."""
    speedups = [(found["speedup"] or 0, task) for task, evaluation in evaluations if (found := timed(evaluation))]
    return "{:.3f}x on {}".format(*max(speedups)) if speedups else "none"


def best_screened(run):
    return fastest((row["task"], row["evaluation"]) for row in run.best if row["candidate"])


def best_confirmed(run):
    kernels = [row for row in run.best if row["candidate"]]
    again = [(row["task"], found) for row in kernels if (found := confirmation_of(row))]
    verdicts = sum("infrastructure" not in found["outcome"] for _, found in again)
    covered = f"{verdicts} of {len(kernels)} tasks evaluated again"
    if verdicts == len(kernels):
        return fastest(again)
    return f"{fastest(again)}, {covered}" if verdicts and is_confirmed(run) else covered


def correct_rate(run):
    """Rounding never turns some into none, or most into all."""
    correct, judged = sum(p["outcome"] == "correct" for p in run.rewarded), len(run.rewarded)
    if judged == 0:
        return "-"
    if 0 < correct < judged and not 0.005 < correct / judged < 0.995:
        return "< 1 %" if 2 * correct < judged else "> 99 %"
    return f"{100 * correct / judged:.0f} %"


def budget(status):
    """Returns the limits that end the run, each with its unit."""
    counts_conversations = isinstance(status.get("conversations_trained"), int)
    limits = [(status["budget_evaluations"], "conversations" if counts_conversations else "evaluations"),
              (status.get("budget_steps", 0), "steps")]
    return " or ".join(f"{limit:,} {unit}" for limit, unit in limits if 0 < limit < NO_BUDGET)


def summary(run):
    s = run.status
    seconds = (s["ended_at_ms"] - s["started_at_ms"]) / 1000 if s["ended_at_ms"] else None
    took = f", {seconds:.0f} s" if seconds else ""
    # The status also counts the evaluations of episodes that were given up.
    masked = s.get("infrastructure_evaluations", len(run.points) - len(run.rewarded))
    return (f"<tr><td class=n>{s['run']}</td><td>{e(s['name'])}</td><td>{e(s['policy'])}</td>"
            f"<td>{e(s['device'])}</td><td>{e(s['state'])}{took}</td>"
            f"<td>{e(best_screened(run))}</td><td>{e(best_confirmed(run))}</td><td>{budget(s)}</td>"
            f"<td class=n>{len(run.points):,}</td><td class=n>{e(correct_rate(run))}</td><td class=n>{masked:,}</td></tr>")


def results(runs):
    """Returns the opening paragraphs: each run's result on unseen tasks, and its comparison with a random control."""
    groups = repetitions(runs)
    learned = [group for group in groups if group[0].learns]
    randoms = [group for group in groups if not group[0].learns]
    body = [validation_result(run.status, run.spec, run.validations, device_text(run.device, run.device_names),
                              run.title if len(runs) > 1 else "") for run in runs if run.validations]
    body += [verdict(group, control) for group in learned for control in randoms]
    return body + [missing_result(run.status, bool(randoms)) for run in runs if run.learns and not run.validations]


def validation_section(runs, charts_note):
    """Returns the validation charts, then each validated run's table of rounds and its examples."""
    validated = [(index, run) for index, run in enumerate(runs) if run.validations]
    if not validated:
        return []
    body = ["<h2>Validation</h2>", f"<div data-charts=validation>{charts_note}</div>"]
    for _, run in validated:
        body += [f"<h3>{e(run.title)}</h3>" if len(runs) > 1 else "", validation_table(run.validations)]
    return body + [f"<div data-examples={index}></div>" for index, _ in validated]


def page(runs, web_page):
    """`web_page`: of one_file.head; without it the summary is all."""
    missing = "The charts need JavaScript." if web_page else f"There are no charts, because {one_file.NOT_BUILT}."
    charts_note = f"<p class=note>{missing}</p>"
    body = results(runs)
    body.append(f"<p class=soft>Device: <b>{e(devices(runs))}</b>. Results from one kind of device do not carry over to "
                "another.</p>")
    body += validation_section(runs, charts_note)
    body.append("<h2>Training tasks</h2>" if any(run.validations for run in runs) else "<h2>Runs</h2>")
    head = "".join(f"<th class={c}>{t}</th>" for t, c in [
        ("run", "n"), ("name", "t"), ("policy", "t"), ("device", "t"), ("state", "t"), ("best screened speed-up", "t"),
        ("best confirmed speed-up", "t"), ("budget", "t"), ("evaluations", "n"), ("correct", "n"), ("masked", "n")])
    body.append(f"<div class=wide tabindex=0><table><tr>{head}</tr>{''.join(summary(run) for run in runs)}</table></div>")
    groups = [[runs.index(run) for run in group] for group in repetitions(runs)]
    body.append(f"<div data-charts=all data-repetitions='{json.dumps(groups)}'>{charts_note}</div>")
    for index, run in enumerate(runs):
        body.append(f"<h2>{e(run.title)}</h2>")
        if web_page:
            body.append(f"<p><a href='#/runs/{run.status['run']}'>Its evaluations and episodes, turn by turn</a></p>")
        body.append(f"<div data-charts={index}></div>")
        best = ["<p class=soft>The best correct kernel of each task. Speed-ups are over eager PyTorch, as the geometric "
                "mean of all timed cases. <i>Confirmed</i> was measured from scratch "
                "once the run had ended; <i>screened</i> is the best of many short timings, which selected it and is "
                "biased upward.</p>", coverage(run), best_table(run)]
        # The best kernels are the result of a run only if it has none on unseen tasks.
        folded = ["<details><summary>Best kernels of the training tasks</summary>", *best, "</details>"]
        body += folded if run.validations else best
        if run.status.get("problem"):
            body.append(f"<p class=note>{e(run.status['problem'])}</p>")
    return one_file.document("Warpsmith report", web_page or f"<style>{STYLE}</style>",
                             f"<div id=summary>{''.join(body)}</div>")


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("-o", "--output", required=True)
    parser.add_argument("runs", nargs="+")
    args = parser.parse_args()
    gc.disable()  # The data has no cycles, and scanning its millions of objects takes longer than parsing it.
    runs = []
    for path in args.runs:
        with open(path, encoding="utf-8") as file:
            runs.append(Run(json.load(file)))
    web_page = one_file.head(None)
    status = one_file.save(page(runs, web_page), args.output, args.runs if web_page else ())
    if status == 0 and not web_page:
        print(f"report: the page has no charts, because {one_file.NOT_BUILT}", file=sys.stderr)
    return status


if __name__ == "__main__":
    sys.exit(main())
