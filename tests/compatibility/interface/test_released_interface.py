"""Every item in the inventory of the last release still exists and is compatible."""

import command_lines
import declarations
import inventory
import outputs
import pytest
import python_api

from cluster import ROOT

GOLDEN = ROOT / "tests" / "compatibility"
LINES = (GOLDEN / "releases").read_text().splitlines()
RELEASE = LINES[-1].split()[0]
RELEASED = inventory.read(GOLDEN / RELEASE / "interface.txt")


@pytest.fixture(scope="module")
def current(binaries, observed) -> inventory.Inventory:
    document, samples, routes = observed
    return (
        command_lines.accepted(binaries / "warpsmith", RELEASED)
        | declarations.collect(ROOT)
        | python_api.collect(ROOT, all_imports=True)
        | outputs.describe(document, samples)
        | routes
    )


def test_keeps_every_released_item(current):
    breaks = inventory.breaks(RELEASED, current)
    advice = f"Programs written for release {RELEASE} would break. Restore these items:"
    assert not breaks, "\n".join([advice, *breaks])
