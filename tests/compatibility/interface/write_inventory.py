#!/usr/bin/env python3
"""Writes the inventory of a new release from this source tree and the programs built from it."""

import argparse
from pathlib import Path

import command_lines
import declarations
import inventory
import outputs
import python_api

from cluster import ROOT


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument(
        "binaries", type=Path, help="folder of the programs, e.g. build/release/bin"
    )
    parser.add_argument("release", type=Path, help="folder of the release's golden files")
    arguments = parser.parse_args()
    binaries, path = arguments.binaries.resolve(), arguments.release / "interface.txt"
    if not (binaries / "warpsmith").is_file():
        parser.error(f"{binaries} has no `warpsmith`. Build the target `installed` first.")
    if path.exists():
        parser.error(f"{path} exists. The inventory of a release is never regenerated.")
    items = (
        command_lines.collect(binaries / "warpsmith")
        | declarations.without_undocumented_scripts(ROOT, declarations.collect(ROOT))
        | python_api.collect(ROOT)
        | outputs.collect(binaries)
    )
    pages = [ROOT / "README.md", ROOT / "python/README.md", *(ROOT / "docs").rglob("*.md")]
    items = inventory.only_documented(items, "\n".join(page.read_text() for page in pages))
    path.parent.mkdir(parents=True, exist_ok=True)
    inventory.write(path, items, f"The public interface of release {arguments.release.name}.")
    print(f"Wrote {len(items)} items to {path}.")


if __name__ == "__main__":
    main()
