"""Prepares a benchmark's process. A script imports this module before any package.

The import restarts the script in the project's Python environment, if that exists, and makes the
checkout's packages and the tests' support modules importable.
"""

import argparse
import os
import resource
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
VENV = Path(os.environ.get("WARPSMITH_VENV", ROOT / ".venv"))

if VENV.is_dir() and Path(sys.prefix).resolve() != VENV.resolve():
    os.execv(VENV / "bin" / "python3", [str(VENV / "bin" / "python3"), *sys.argv])
sys.path[:0] = [str(ROOT / folder) for folder in ("python/src", "engine", "tests/support")]


def parser_for(help_text: str, with_bin: bool = False) -> argparse.ArgumentParser:
    """Returns a parser that keeps the line breaks of the help text."""
    parser = argparse.ArgumentParser(
        description=help_text, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    if with_bin:
        default = ROOT / "build/release/bin"
        parser.add_argument("--bin", type=Path, default=default, help="the programs")
    return parser


def children_cpu_s() -> float:
    """Returns the CPU time of all child processes that have ended."""
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime
