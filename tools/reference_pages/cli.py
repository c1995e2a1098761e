"""Generates docs/reference/ and the dashboard's record types from the programs and the sources.

Exit status: 0 success; 1 a page is out of date, or an item lacks a description or has an obsolete
one; 2 bad input; 3 the programs are missing or fail.
"""

import argparse
import shlex
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path

from . import (
    alerts,
    commands,
    decisions,
    file_formats,
    http_routes,
    log_events,
    metrics,
    prelude,
    record_types,
    settings,
)
from .page import FOLDER, Page
from .programs import ProgramError, Programs
from .sources import ROOT

FINDINGS, MISSING = 1, 3


def build_pages(programs: Programs) -> list[Page]:
    """Returns the index, followed by the pages that it lists."""
    pages = [
        commands.build(programs),
        file_formats.build("suite"),
        file_formats.build("run"),
        settings.build(programs),
        http_routes.build(programs),
        prelude.build(),
        decisions.build(),
        metrics.build(),
        alerts.build(),
        log_events.build(),
    ]
    index = Page("README.md", "Reference", "", "the list of its pages")
    index.add_table(["Page", "Contents"], ([f"[{p.title}]({p.name})", p.summary] for p in pages))
    index.add(
        "The first line of each page names its source. To change a page, edit that source, build,\n"
        "and run `tools/reference`."
    )
    return [index, *pages]


def outdated(pages: Sequence[Page], folder: Path) -> list[str]:
    """Returns the names of the pages that differ, are missing, or are no longer generated."""
    wanted = {page.name: page.text() for page in pages}
    present = {path.name: path.read_text(encoding="utf-8") for path in folder.glob("*.md")}
    return sorted(name for name in {*wanted, *present} if wanted.get(name) != present.get(name))


def write(pages: Sequence[Page], folder: Path) -> None:
    folder.mkdir(parents=True, exist_ok=True)
    texts = {page.name: page.text() for page in pages}
    for name in outdated(pages, folder):
        if name in texts:
            (folder / name).write_text(texts[name], encoding="utf-8")
        else:
            (folder / name).unlink()
        print(f"reference: {'wrote' if name in texts else 'removed'} {FOLDER}/{name}")


def main() -> int:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument(
        "--bin",
        type=Path,
        default=ROOT / "build" / "release" / "bin",
        metavar="DIR",
        help="folder of the built programs (default: build/release/bin)",
    )
    parser.add_argument(
        "--check", action="store_true", help="write nothing, and fail if a page is out of date"
    )
    arguments = parser.parse_args()
    programs = Programs(arguments.bin.resolve())
    if not (programs.folder / "warpsmith").is_file():
        message = f"{programs.folder} has no `warpsmith`. Build first, or name a folder with --bin."
        print(f"reference: {message}", file=sys.stderr)
        return MISSING
    try:
        pages, types = build_pages(programs), record_types.text(programs.openapi())
    except (OSError, ProgramError, subprocess.TimeoutExpired) as error:
        print(f"reference: {error}", file=sys.stderr)
        return MISSING

    problems = [problem for page in pages for problem in page.problems]
    types_file = ROOT / record_types.PATH
    has_types = types_file.exists() and types_file.read_text(encoding="utf-8") == types
    if arguments.check:
        problems += [] if has_types else [f"{record_types.PATH} is out of date."]
        problems += [f"{FOLDER}/{name} is out of date." for name in outdated(pages, ROOT / FOLDER)]
    else:
        write(pages, ROOT / FOLDER)
        if not has_types:
            types_file.write_text(types, encoding="utf-8")
            print(f"reference: wrote {record_types.PATH}")
    if problems:
        command = f"tools/reference --bin {shlex.quote(str(arguments.bin))}"
        advice = f"Correct any source named above, then run `{command}` and commit its files."
        print(*problems, advice, sep="\n", file=sys.stderr)
    return FINDINGS if problems else 0
