"""Reads the source tree and the description files."""

import tomllib
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
DESCRIPTIONS = "tools/reference_pages/descriptions"
PRODUCT_FOLDERS = (
    "common",
    "coordinator",
    "devices",
    "engine",
    "evaluator",
    "gateway",
    "generator",
    "learner",
    "policy",
    "puller",
    "python/src",
    "tools/synthesis",
    "tools/warpsmith",
    "worker",
)


def read(path: str) -> str:
    """Returns the text of a file, given its path from the repository's root."""
    return (ROOT / path).read_text(encoding="utf-8")


def read_toml(path: str) -> dict[str, Any]:
    return tomllib.loads(read(path))


def product_sources(
    suffixes: Sequence[str], folders: Sequence[str] = PRODUCT_FOLDERS
) -> Iterator[str]:
    """Yields the text of each source file in the folders, except tests and their support code."""
    for folder in folders:
        for path in sorted((ROOT / folder).rglob("*")):
            parts = path.relative_to(ROOT).parts
            is_test = path.stem.endswith("_test") or any(p.startswith("test") for p in parts)
            if path.suffix in suffixes and not is_test:
                yield path.read_text(encoding="utf-8")
