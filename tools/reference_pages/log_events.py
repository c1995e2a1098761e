"""Builds log-events.md, and checks its descriptions against the logging calls in the sources."""

import re

from .page import Page, code, code_list
from .sources import DESCRIPTIONS, product_sources, read_toml

EVENTS = f"{DESCRIPTIONS}/log_events.toml"
# The event is a string literal in the arguments before the braces of the fields. Pure cores log
# through Log, Say, Warn and LogLine.
CALL = re.compile(
    r"\b(?:(?:Log(?:Debug|Info|Warn|Error|List|Job|Weights)?|Say|Warn)\(|LogLine\{)([^;{]*)"
)


def build() -> Page:
    page = Page("log-events.md", "Log events", "Each log event and what to do", code(EVENTS))
    data = read_toml(EVENTS)
    page.add(data["introduction"])
    described = []
    for title, entries in data["section"].items():
        rows = []
        for names, text in entries.items():
            described += names.split()
            rows.append([code_list(names.split()), page.described(names, text, EVENTS)])
        page.add(f"## {title}")
        page.add_table(["Event", "Meaning and action"], rows)
    logged = {
        event
        for source in product_sources((".cc", ".h"))
        for arguments in CALL.findall(source)
        for event in re.findall(r'"([a-z_]+)"', arguments)
    }
    page.compare("log event", logged, described, EVENTS)
    return page
