"""The page must say what the figures say: made-up runs whose truth is known."""
import json
import os
import pathlib
import random
import re
import subprocess
import sys
import tempfile
import unittest

import numpy as np

from warpsmith.report import one_file, resampling
from warpsmith.report import runs as report

REPORT = [sys.executable, "-m", "warpsmith.report.runs"]


def made_up(number, policy, mean, device="host", evaluations=240, budget=240, seed=1):
    """A run whose rewards scatter around `mean` in its last part."""
    generator = random.Random(seed * 1000 + number)
    points = []
    for i in range(evaluations):
        good = generator.random() < 0.7
        level = mean if i > evaluations / 2 else 0.3
        points.append({"task": f"starter/t{i % 4}", "outcome": "correct" if good else "wrong_output",
                       "speedup": 1 + max(0, level) if good else 0,
                       "reward": generator.gauss(level, 0.5), "step": i // 40, "turn": i % 2})
    points[0]["outcome"] = "infrastructure"
    measurement = {"timed_case": {"dims": {"rows": 3}}, "speedup_low": 1.2, "speedup_high": 1.4, "candidate_us": 10.0,
                   "baseline_us": 13.0, "comparison": "faster"}
    best = [{"task": "starter/t0", "outcomes": [{"outcome": "correct", "count": 40}, {"outcome": "wrong_output", "count": 20},
                                                   {"outcome": "infrastructure", "count": 1}],
             "candidate": "/* warpsmith */ <kernel> & more",
             "evaluation": {"outcome": {"correct": {"speedup": 1.3, "measurements": [measurement]}},
                            "device": {"name": "a machine", "kind": device}}},
            {"task": "starter/t1", "outcomes": [], "candidate": "",
             "evaluation": {"outcome": {"unrecognized": 65535}}}]
    steps = [{"step": i, "entropy": 2 - i / 9, "approx_kl": 0.01, "mean_staleness": 1} for i in range(6)]
    return {"status": {"run": number, "name": policy, "policy": policy, "state": "complete",
                       "device": device, "budget_evaluations": budget, "started_at_ms": 0,
                       "ended_at_ms": 60000},
            "evaluations": points, "steps": steps if policy != "random" else [], "best": best}


def judged_again(run, outcome, tasks=("t0",)):
    """The same run once its best kernels have a confirmation."""
    row = run["best"][0]
    device = {"name": "another machine", "kind": run["status"]["device"]}
    run["best"] = [{**row, "task": f"starter/{task}", "confirmation": {"outcome": outcome, "device": device}}
                   for task in tasks] + run["best"][1:]
    return run


def faster(speedup):
    return {"correct": {"speedup": speedup, "measurements": [
        {"timed_case": {"dims": {"rows": 3}}, "speedup_low": speedup - 0.1, "speedup_high": speedup + 0.1,
         "candidate_us": 10.0, "baseline_us": 12.0, "comparison": "faster"}]}}


def said(learned, control):
    return report.verdict(*([report.Run(run) for run in (side if isinstance(side, list) else [side])]
                            for side in (learned, control)))


class Validation(unittest.TestCase):
    def test_many_rounds_are_reduced_to_the_first_the_best_and_the_last(self):
        rounds = [{"number": i + 1, "tasks": 4, "version": {"step": 10 * i}, "evaluations": 8, "masked_evaluations": 0,
                   "timed_evaluations": i, "correct_rate": 0.75, "fast_p": 0.25, "fast_threshold": 1.0,
                   "speedup": 1.5, "mean_reward": 0.5, "best_round": min(i + 1, 4)} for i in range(30)]
        page = report.page([report.Run({**made_up(1, "grammar", 1.0), "validations": rounds})], None)
        self.assertIn("all 30 rounds", page)
        table = re.search(r"<table>.*?</table>", page)[0]
        rows = [" ".join(re.sub(r"<[^>]*>", " ", row).split()) for row in table.split("<tr>")[1:]]
        self.assertEqual(rows, [
            "step speed-up over eager correct fast_1 over eager reward evaluations masked checkpoint",
            "0 - 75.0 % 25.0 % 0.500 8 0", "30 1.50× 75.0 % 25.0 % 0.500 8 0 best", "290 1.50× 75.0 % 25.0 % 0.500 8 0"])


class Headline(unittest.TestCase):
    def test_screened_and_confirmed_speedups_have_their_own_columns(self):
        run = made_up(1, "grammar", 1.0)
        self.assertIn("<td>1.300x on starter/t0</td><td>0 of 1 tasks evaluated again</td>", report.summary(report.Run(run)))
        row = report.summary(report.Run(judged_again(run, faster(1.1))))
        self.assertIn("<td>1.300x on starter/t0</td><td>1.100x on starter/t0</td>", row)

    def test_the_confirmations_of_only_some_tasks_give_no_figure(self):
        tasks = ("t0", "t1", "t2")
        partly = judged_again(made_up(1, "grammar", 1.0), faster(0.67), tasks)
        partly["best"][1]["confirmation"] = None
        self.assertIn("<td>2 of 3 tasks evaluated again</td>", report.summary(report.Run(partly)))
        self.assertIn("as screened", said(partly, judged_again(made_up(2, "random", 0.3), faster(1.2), tasks)))
        self.assertEqual(report.best_table(report.Run(partly)).count("10.00"), 2, "a screening's time stands among confirmed ones")

    def test_a_correct_rate_needs_a_verdict_and_is_not_rounded_to_all(self):
        run = made_up(1, "grammar", 1.0, evaluations=1000)
        for point in run["evaluations"][2:]:
            point["outcome"] = "correct"
        run["evaluations"][1]["outcome"] = "timeout"
        self.assertEqual(report.correct_rate(report.Run(run)), "> 99 %")
        self.assertEqual(report.correct_rate(report.Run({**run, "evaluations": run["evaluations"][:1]})), "-")


class Verdict(unittest.TestCase):
    def test_what_was_compared_stands_beside_what_came_of_it(self):
        text = said(made_up(1, "grammar", 1.0), made_up(2, "random", 0.3))
        self.assertIn("earned <b>more</b> reward than those of random search", text)
        self.assertIn("1 run against 1 run", text)
        self.assertIn("<b>less</b> reward", said(made_up(1, "grammar", -0.5), made_up(2, "random", 0.3)))

    def test_more_reward_is_no_word_for_slower_kernels(self):
        tasks = ("t0", "t1", "t2")
        text = said(judged_again(made_up(1, "grammar", 1.0), faster(1.1), tasks),
                    judged_again(made_up(2, "random", 0.3), faster(1.2), tasks))
        self.assertIn("<b>slower</b> than those of random search: 0.917 times", text)

    def test_only_several_seeds_say_what_a_seed_matters(self):
        def seeds(count, policy, mean, spread):
            return [made_up(i, policy, mean + spread * (i % 3 - 1), seed=i) for i in range(count)]

        self.assertIn("another seed may", said(seeds(2, "grammar", 1.0, 0), seeds(3, "random", 0.3, 0)))
        text = said(seeds(3, "grammar", 1.0, 0), seeds(3, "random", 0.3, 0))
        self.assertNotIn("another seed may", text)
        self.assertIn("<b>more</b> reward", text)
        self.assertIn("<b>neither more nor less</b>", said(seeds(3, "grammar", 0.5, 2), seeds(3, "random", 0.3, 2)))

    def test_only_runs_that_differ_in_their_seeds_alone_are_averaged(self):
        def trained(number, rate):
            spec = {"seed": number, "digest": str(number), "algorithm": {"learning_rate": rate}}
            return made_up(number, "grammar", 1) | {"spec": spec}

        runs = [trained(1, 0.01), trained(2, 0.0001), trained(3, 0.01), made_up(4, "random", 0)]
        text = report.page([report.Run(run) for run in runs], None)
        self.assertIn("data-repetitions='[[0, 2], [1], [3]]'", text)
        self.assertIn("This compares runs 1, 3 with run 4.", text)
        self.assertIn("This compares run 2 with run 4.", text)

    def test_equal_policies_are_rarely_told_apart(self):
        told = sum("neither more nor less" not in said(made_up(1, "grammar", 0.3, seed=s),
                                               made_up(2, "random", 0.3, seed=s)) for s in range(12))
        self.assertLessEqual(told, 3)  # 5 % each by design

    def test_devices_are_not_compared(self):
        text = said(made_up(1, "grammar", 9, device="cuda"), made_up(2, "random", 0))
        self.assertIn("not compared", text)
        self.assertNotIn("reward", text)

    def test_rewards_of_different_functions_are_not_compared(self):
        learned = {**made_up(1, "grammar", 9), "spec": {"reward": "speedup"}}
        self.assertIn("not compared", said(learned, {**made_up(2, "random", 0), "spec": {"reward": "hybrid"}}))

    def test_unequal_budgets_are_named(self):
        self.assertIn("budgets differ", said(made_up(1, "grammar", 1, budget=480), made_up(2, "random", 0)))

    def test_best_kernels_are_compared_by_their_confirmations_where_both_have_them(self):
        lucky, control = made_up(1, "grammar", 9), made_up(2, "random", 0)
        self.assertIn("as screened", said(lucky, control))
        tasks = ("t0", "t1", "t2")
        judged_again(lucky, faster(1.2), tasks)
        self.assertIn("as screened", said(lucky, control))
        judged_again(control, faster(1.2), tasks)
        self.assertIn("neither faster nor slower</b> than those of random search: 1.000 times as fast (confirmed;", said(lucky, control))
        control = judged_again(made_up(2, "random", 0), {"infrastructure": {}}, tasks)
        self.assertNotIn("times as fast", said(lucky, control), "nothing is left to compare")

    def test_little_data_says_so(self):
        self.assertIn("too few", said(made_up(1, "grammar", 1, evaluations=2), made_up(2, "random", 0)))


class Page(unittest.TestCase):
    def draw(self, *runs):
        with tempfile.TemporaryDirectory() as folder:
            folder = pathlib.Path(folder)
            paths = []
            for i, run in enumerate(runs):
                paths.append(folder / f"{i}.json")
                paths[-1].write_text(json.dumps(run))
            done = subprocess.run([*REPORT, "-o", folder / "out.html", *paths],
                                  capture_output=True, text=True)
            self.assertEqual(done.returncode, 0, done.stderr)
            return (folder / "out.html").read_text()

    def test_holds_chart_placeholders_tables_and_escaped_source(self):
        text = self.draw(made_up(1, "grammar", 1.0), made_up(2, "random", 0.3))
        self.assertEqual(re.findall(r"data-charts=(\w+)", text), ["all", "0", "1"])
        self.assertIn("There are no charts, because the dashboard is not built", text)
        self.assertIn("&lt;kernel&gt; &amp; more", text)
        self.assertNotIn("<kernel>", text)
        self.assertIn("1.300x", text)
        self.assertIn("a machine (host)", text)
        self.assertNotIn("http://", text)  # nothing is fetched when it is opened
        self.assertEqual(text.count("<table>"), text.count("<div class=wide tabindex=0><table>"), "a table that widens the page")

    def test_a_best_kernel_has_the_speedup_of_its_confirmation_of(self):
        text = self.draw(judged_again(made_up(1, "grammar", 1.0), faster(1.21)))
        self.assertRegex(text, "1.210x</td>.*1.300x</td>.*another machine")
        text = self.draw(judged_again(made_up(1, "grammar", 1.0), {"wrong_output": {}}))
        self.assertRegex(text, "wrong output</td>.*1.300x</td>")

    def test_names_are_text_whatever_is_in_them(self):
        for name in ("<script>alert(1)</script>", "$\\frac{", "\x1b[2J", "\u202e"):
            hostile = made_up(1, "grammar", 1.0)
            hostile["status"]["name"] = name
            hostile["best"][0]["task"] = f"{name}/t0"
            hostile["best"][0]["candidate"] = "</pre><script>alert(1)</script>"
            hostile["best"][0]["evaluation"]["device"]["name"] = name
            self.assertNotIn("<script", self.draw(hostile))

    def test_numbers_that_were_not_finite_are_drawn_as_gaps(self):
        run = judged_again(made_up(1, "grammar", 1.0), faster(1.2))
        for step in run["steps"]:
            step["approx_kl"] = None
        run["evaluations"][5]["reward"] = run["evaluations"][6]["speedup"] = None
        run["best"][0]["confirmation"]["outcome"]["correct"]["measurements"][0]["speedup_high"] = None
        self.assertIn("nan", self.draw(run, made_up(2, "random", 0.3)))

    def test_a_large_run_lists_its_fastest_kernels_and_summarizes_all(self):
        run = judged_again(made_up(1, "grammar", 1.0), faster(1), [f"big{i}" for i in range(600)])
        for i, row in enumerate(run["best"][:600]):
            row["confirmation"]["outcome"] = faster(0.701 + i / 1000)
        run["best"][599]["confirmation"]["outcome"] = {"wrong_output": {}}
        for row in run["best"][:499] + run["best"][599:]:
            row["trimmed"] = True
        text = self.draw(run)
        self.assertEqual(re.findall(r"<td>starter/big(\d+)</td>", text), [str(i) for i in range(598, 498, -1)])
        self.assertIn("Of 601 evaluated tasks, 599 have a correct kernel and 599 have a confirmed one", text)
        self.assertIn("median is 1.000x", text)

    def test_a_page_that_cannot_be_written_leaves_the_old_one(self):
        with tempfile.TemporaryDirectory() as folder:
            run = pathlib.Path(folder) / "run.json"
            run.write_text(json.dumps(made_up(1, "grammar", 1.0)))
            (pathlib.Path(folder) / "old").mkdir()
            for output, words in [(f"{folder}/none/out.html", "No such file"), (f"{folder}/old", "directory")]:
                done = subprocess.run([*REPORT, "-o", output, run],
                                      capture_output=True, text=True)
                self.assertEqual(done.returncode, one_file.INPUT, done.stderr)
                self.assertIn(words, done.stderr)
                self.assertEqual(len(done.stderr.splitlines()), 1, done.stderr)
            self.assertEqual(sorted(p.name for p in pathlib.Path(folder).iterdir()), ["old", "run.json"])

    def test_an_empty_run_is_drawn(self):
        empty = made_up(3, "grammar", 0, evaluations=1)
        empty["evaluations"], empty["steps"], empty["best"] = [], [], []
        self.assertIn("No random run", self.draw(empty))


class OneFile(unittest.TestCase):
    def test_neither_a_kernel_nor_the_script_ends_its_element(self):
        runs = [{"candidate": "<!--</SCRIPT><script>alert(1)</script>"}]
        with tempfile.TemporaryDirectory() as folder:
            assets = pathlib.Path(folder)
            self.assertIsNone(one_file.head(runs, assets))
            (assets / "index.js").write_text('say("</script>", 1<2)')
            data, script = re.findall("<script[^>]*>(.*?)</script>", one_file.head(runs, assets), re.I)
        self.assertEqual(json.loads(data), runs)
        self.assertNotIn("<", data)
        self.assertEqual(script, r'say("\x3c/script>", 1<2)')

    def test_the_files_of_runs_are_embedded_as_their_values_would_be(self):
        runs = [{"candidate": "<!--</SCRIPT>µ" * 100_000}, {"candidate": "</title>"}]
        with tempfile.TemporaryDirectory() as folder:
            *paths, output = (pathlib.Path(folder, name) for name in ("1.json", "2.json", "out.html"))
            for path, run in zip(paths, runs):
                path.write_text(json.dumps(run, ensure_ascii=False), encoding="utf-8")
            self.assertEqual(one_file.save(one_file.document("report", "", "summary"), output, paths), 0)
            [data] = re.findall("id=saved>(.*?)</script>.*summary", output.read_text("utf-8"), re.I)
        self.assertEqual(json.loads(data), runs)
        self.assertNotIn("<", data)


class Resampling(unittest.TestCase):
    def test_exact_and_normal_draws_have_the_mean_and_variance_of_the_stratified_bootstrap(self):
        generator = np.random.default_rng(1)
        for tasks in (20, resampling.MAX_RESAMPLED_REWARDS):
            by_task = [generator.normal(task % 5, 1 + task % 2, 2 + task % 7) for task in range(tasks)]
            draws = resampling.resampled_means(by_task, 20000, generator)
            deviation = sum(rewards.var() / len(rewards) for rewards in by_task) ** 0.5 / tasks
            self.assertAlmostEqual(draws.std() / deviation, 1, delta=0.03)
            self.assertAlmostEqual(draws.mean(), np.mean([rewards.mean() for rewards in by_task]), delta=deviation / 20)


class Leaderboard(unittest.TestCase):
    def test_embeds_the_boards_in_the_dashboard_or_reports_that_it_is_missing(self):
        boards = [{"task": {"id": "a/b"}, "kernels": [{"candidate": "</script><script>alert(1)</script>"}]}]
        with tempfile.TemporaryDirectory() as folder:
            share = pathlib.Path(folder)
            (share / "b.json").write_text(json.dumps({"boards": boards}))

            def write():
                return subprocess.run([sys.executable, "-m", "warpsmith.report.leaderboard", "-o", share / "out.html",
                                       share / "b.json"], env={**os.environ, "WARPSMITH_SHARE": folder},
                                      capture_output=True, text=True)

            done = write()
            self.assertEqual(done.returncode, one_file.MISSING)
            self.assertIn("run tools/setup", done.stderr)
            (share / "dashboard/assets").mkdir(parents=True)
            (share / "dashboard/assets/index.js").write_text("start()")
            self.assertEqual(write().returncode, 0)
            saved = re.search("id=saved-boards>(.*?)</script>", (share / "out.html").read_text())
        self.assertEqual(json.loads(saved[1]), boards)
