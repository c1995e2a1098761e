"""Builds metrics.md from the table of all metrics and from their labels."""

import re

from .page import Page, code
from .sources import DESCRIPTIONS, read, read_toml

TABLE = "common/metrics/all_metrics.cc"
DETAILS = f"{DESCRIPTIONS}/metrics.toml"
# common/metrics/metrics_test.cc fails if this pattern misses a row of the compiled table.
ROW = re.compile(r'\{"(warpsmith_\w+)",\s*k(\w+),((?:\s*"[^"]*")+)\}')


def build() -> Page:
    page = Page(
        "metrics.md", "Metrics", "Prometheus metrics and probes", f"`{TABLE}` and `{DETAILS}`"
    )
    metrics = {
        name: (kind.lower(), "".join(re.findall(r'"([^"]*)"', literals)))
        for name, kind, literals in ROW.findall(read(TABLE))
    }
    data = read_toml(DETAILS)
    sections = data["section"]
    page.compare("metric", metrics, [n for names in sections.values() for n in names], DETAILS)
    page.add(data["introduction"])
    for title, entries in sections.items():
        rows = []
        for name, entry in entries.items():
            if name in metrics:
                kind, text = metrics[name]
                meaning = f"{page.described(name, text, TABLE)} {entry.get('note', '')}"
                rows.append([code(name), kind, entry.get("labels", ""), meaning])
        page.add(f"## {title}")
        page.add_table(["Name", "Type", "Labels", "Meaning"], rows)
    return page
