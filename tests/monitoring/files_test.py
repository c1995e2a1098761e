#!/usr/bin/env python3
"""Alerts, their pages and their tests belong together, and everything speaks of metrics that there are."""
import json
import pathlib
import re

import yaml

ROOT = pathlib.Path(__file__).resolve().parents[2]
FILES = ROOT / "helm/warpsmith/files"


def alerts():
    groups = yaml.safe_load((FILES / "alerts.yaml").read_text(encoding="utf-8"))["groups"]
    return {rule["alert"]: rule["expr"] for group in groups for rule in group["rules"]}


def panels():
    """Title of each, and its queries."""
    boards = [json.loads(file.read_text(encoding="utf-8")) for file in sorted((FILES / "dashboards").glob("*.json"))]
    return [(f"{board['title']}: {panel['title']}", [target["expr"] for target in panel["targets"]])
            for board in boards for panel in board["panels"]]


def main():
    sections = (ROOT / "docs/reference/alerts.md").read_text(encoding="utf-8").split("\n## ")[1:]
    pages = dict(section.split("\n", 1) for section in sections)
    tests = yaml.safe_load((ROOT / "tests/monitoring/alerts_test.yaml").read_text(encoding="utf-8"))["tests"]
    assert set(alerts()) == set(pages) == {test["name"] for test in tests}, "an alert lacks its page or its test"
    metrics = (ROOT / "docs/reference/metrics.md").read_text(encoding="utf-8")
    known = set(re.findall(r"(?m)^\| `(warpsmith_\w+)` \|", metrics))
    texts = {**alerts(), **{f"runbook of {name}": text for name, text in pages.items()},
             **{title: " ".join(queries) for title, queries in panels()}}
    for name, text in texts.items():
        used = {re.sub("_(bucket|sum|count)$", "", metric) for metric in re.findall(r"\bwarpsmith_\w+", text)}
        assert used <= known, f"{name}: docs/reference/metrics.md has no {used - known}"


if __name__ == "__main__":
    main()
