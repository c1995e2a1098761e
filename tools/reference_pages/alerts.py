"""Builds alerts.md from the Prometheus rules and the runbook comment above each rule."""

import re

import yaml

from .page import Page, code
from .sources import read

RULES = "helm/warpsmith/files/alerts.yaml"
# A runbook is a comment, because Alertmanager would copy an annotation into every notification.
RUNBOOK = re.compile(r"((?:^ *#.*\n)*) *- alert: (\w+)", re.MULTILINE)
INTRODUCTION = f"""
[alerts.yaml](../../{RULES}) defines the Prometheus rules.
Each section gives an alert's condition and its runbook. See also [Metrics](metrics.md) and
[Log events](log-events.md).
"""


def build() -> Page:
    page = Page("alerts.md", "Alerts", "Each alert with its condition and runbook", code(RULES))
    text = read(RULES)
    runbooks = {name: re.sub(r"(?m)^ *# ?", "", lines) for lines, name in RUNBOOK.findall(text)}
    page.add(INTRODUCTION)
    for group in yaml.safe_load(text)["groups"]:
        for rule in group["rules"]:
            name = rule["alert"]
            duration = f" for {rule['for']}" if "for" in rule else ""
            page.add(
                f"## {name}",
                f"Severity: {rule['labels']['severity']}. Condition: `{rule['expr']}`{duration}.",
                page.described(name, runbooks.get(name, ""), RULES),
            )
    return page
