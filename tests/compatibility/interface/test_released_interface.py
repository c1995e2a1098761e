"""Every item in the inventory of every release still exists and is compatible."""

import command_lines
import declarations
import inventory
import outputs
import pytest
import python_api

from cluster import ROOT

GOLDEN = ROOT / "tests" / "compatibility"
LINES = (GOLDEN / "releases").read_text().splitlines()
RELEASES = [line.split()[0] for line in LINES if line and not line.startswith("#")]


def released(release: str) -> inventory.Inventory:
    return inventory.read(GOLDEN / release / "interface.txt")


@pytest.fixture(scope="module")
def current(binaries, observed) -> inventory.Inventory:
    document, samples, routes = observed
    names = {name for release in RELEASES for name in released(release)}
    return (
        command_lines.accepted(binaries / "warpsmith", names)
        | declarations.collect(ROOT)
        | python_api.collect(ROOT, all_imports=True)
        | outputs.describe(document, samples)
        | routes
    )


@pytest.mark.parametrize("release", RELEASES)
def test_keeps_every_released_item(release, current):
    breaks = inventory.breaks(released(release), current)
    advice = f"Programs written for release {release} would break. Restore these items:"
    assert not breaks, "\n".join([advice, *breaks])
