"""Builds generator-decisions.md, and checks its descriptions against the calls of `Choices`."""

import fnmatch
import re
from collections.abc import Collection

from .page import Page, code, code_list
from .sources import DESCRIPTIONS, product_sources, read_toml

DECISIONS = f"{DESCRIPTIONS}/decisions.toml"


def build() -> Page:
    page = Page(
        "generator-decisions.md",
        "Generator decisions",
        "The schedules and rewrites that the kernel generator chooses from",
        code(DECISIONS),
    )
    data = read_toml(DECISIONS)
    entries = []
    for section in data["section"]:
        entries += section["decisions"]
        rows = [
            [
                code_list(entry["scopes"]),
                code_list(entry["parameters"]),
                page.described(code_list(entry["parameters"]), entry["text"], DECISIONS),
                entry.get("default", ""),
            ]
            for entry in section["decisions"]
        ]
        page.add(f"## {section['title']}", section["introduction"])
        page.add_table(["Scope", "Parameters", "Meaning", "Default"], rows)
    _check(
        page,
        {scope for entry in entries for scope in entry["scopes"]},
        {parameter for entry in entries for parameter in entry["parameters"]},
    )
    return page


def _check(page: Page, scopes: Collection[str], parameters: Collection[str]) -> None:
    """Compares scopes and parameters separately, because the code joins them only at run time."""
    source = "\n".join(product_sources((".cc",), ["generator/fusion"]))
    scopes_in_code = {
        scope
        for arguments in re.findall(r"NextScope\(([^)]*)\)", source)
        for scope in re.findall(r'(?<!== )"(\w+)"', arguments)
    }
    parameters_in_code: set[str] = set()
    for scope, parameter in re.findall(r'\.Pick\w*\([^;]*?"(\w*|\{\})\.([\w{}]+)"', source):
        if scope.isidentifier():
            scopes_in_code.add(scope)
        # A formatted name such as `tile_{}` stands for all parameters that match it.
        matches = fnmatch.filter(parameters, parameter.replace("{}", "?"))
        parameters_in_code.update(matches or [parameter])
    page.compare("scope", scopes_in_code, scopes, DECISIONS)
    page.compare("parameter", parameters_in_code, parameters, DECISIONS)
