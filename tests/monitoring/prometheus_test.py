#!/usr/bin/env python3
"""A real Prometheus scrapes a real run: it answers every query of every panel and alert, and no alert is raised.

    prometheus_test.py WARPSMITH FOLDER

prometheus and promtool are looked for, or put, in FOLDER.
"""
import contextlib
import json
import pathlib
import re
import signal
import subprocess
import sys
import tempfile
import urllib.parse
import urllib.request

from files_test import FILES, ROOT, alerts, panels
from programs import program

sys.path.insert(0, str(ROOT / "tests/support"))
from cluster_up import cluster_up  # noqa: E402
from processes import await_, die_with_parent, free_port  # noqa: E402

WARPSMITH, PROGRAMS = pathlib.Path(sys.argv[1]).resolve(), sys.argv[2]
# Nothing to see on a machine without GPUs where nothing is wrong.
MAY_BE_EMPTY = re.compile(r"clockd|> 0|level!=")


def get(address, path, **parameters):
    question = "?" + urllib.parse.urlencode(parameters) if parameters else ""
    with urllib.request.urlopen(f"{address}{path}{question}") as reply:
        return reply.read().decode()


def test(folder):
    house, children, stack = folder / "house", [], contextlib.ExitStack()
    promtool, prometheus = program("promtool", PROGRAMS), program("prometheus", PROGRAMS)

    def start(name, words):
        with open(folder / f"{name}.log", "w", encoding="utf-8") as log:
            children.append(subprocess.Popen(words, cwd=folder, stdout=log, stderr=log, preexec_fn=die_with_parent))

    house.mkdir()
    targets = {name: f"127.0.0.1:{free_port()}" for name in ("coordinator", "worker", "learner")}
    for name, address in targets.items():
        (house / f"{name}.toml").write_text(f'metrics = "{address}"\n')
    try:
        up = stack.enter_context(cluster_up(WARPSMITH, folder, "--device=simulated", directory=house,
                                            log=folder / "up.log", variables={"WARPSMITH_LOG_FORMAT": "json"}))
        targets["gateway"] = up.url.removeprefix("http://")
        for name, address in targets.items():
            await_(f"the {name} to be ready", lambda at=address: "ok" in ready(at))
            subprocess.run([promtool, "check", "metrics"], input=get(f"http://{address}", "/metrics"),
                           text=True, check=True)
        settings = {"global": {"scrape_interval": "1s", "evaluation_interval": "5s"},
                    "rule_files": [str(FILES / "alerts.yaml")],
                    "scrape_configs": [{"job_name": "warpsmith", "static_configs": [{"targets": list(targets.values())}]}]}
        (folder / "prometheus.yml").write_text(json.dumps(settings))  # JSON is YAML
        server = f"127.0.0.1:{free_port()}"
        start("prometheus", [prometheus, "--config.file=prometheus.yml", f"--web.listen-address={server}"])

        (folder / "run.yaml").write_text(
            f"run: monitored\nsuites: [{ROOT}/suites/starter.yaml]\npolicy: {{kind: grammar}}\n"
            "algorithm: {advantage: trloo, turns: 2, group: 4, batch_episodes: 16, staleness: 2}\n"
            "reward: hybrid\nbudget: {evaluations: 100000}\ndevice: auto\nseed: 1\n")
        start("run", [WARPSMITH, "run", "run.yaml", "--coordinator", up.address])

        def query(text):
            for variable, value in (("$__rate_interval", "30s"), ("$run", ".*"), ("$instance", ".*")):
                text = text.replace(variable, value)
            return json.loads(get(f"http://{server}", "/api/v1/query", query=text))["data"]["result"]

        await_("trained weights", lambda: answers(query, "warpsmith_learner_mean_reward"))
        for title, queries in panels():
            if title.startswith("Warpsmith: language model"):  # tests/k8s/test_training_pods.py has data for these.
                continue
            for text in queries:
                if not MAY_BE_EMPTY.search(text):
                    await_(f"{title}: {text}", lambda asked=text: query(asked), 60)  # a rate needs two scrapes
                query(text)
        for text in alerts().values():
            query(text)
        groups = json.loads(get(f"http://{server}", "/api/v1/rules"))["data"]["groups"]
        rules = {rule["name"]: rule for group in groups for rule in group["rules"]}
        assert {rule["health"] for rule in rules.values()} == {"ok"}, rules
        raised = [name for name, rule in rules.items() if rule["state"] == "firing"]
        assert not raised, raised
        for name in ("coordinator", "worker-0", "learner", "gateway"):
            for line in (house / f"logs/{name}.log").read_text().splitlines():
                assert json.loads(line)["event"], line
    except BaseException:
        for log in sorted([*folder.glob("*.log"), *house.glob("logs/*.log")]):
            print(f"== {log.name}\n{log.read_text(errors='replace')[-2000:]}")
        raise
    finally:
        for child in reversed(children):
            child.send_signal(signal.SIGINT)
        for child in children:
            child.wait(60)
        stack.close()


def ready(address):
    try:
        return get(f"http://{address}", "/readyz") and "ok"
    except OSError:
        return ""


def answers(query, text):
    try:
        return query(text)
    except OSError:
        return None


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as scratch:
        test(pathlib.Path(scratch))
