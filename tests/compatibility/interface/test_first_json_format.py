"""On the store of release 0.1, the commands print the values that release 0.1 printed."""

import json

import pytest

from cluster import ROOT, golden_cluster

GOLDEN = json.loads((ROOT / "tests/compatibility/0.1/json_output.json").read_text())


@pytest.fixture(scope="module")
def cluster(binaries):
    with golden_cluster(binaries, "0.1") as running:
        yield running


def restricted(found, golden):
    """Returns `found` without the members that were added after the golden value was written."""
    if not isinstance(golden, dict):
        return found
    return {name: restricted(found[name], golden[name]) for name in golden}


def test_format_1_restores_the_run_status(cluster):
    golden = GOLDEN["status"]
    alone = cluster.record("status", "1", "--json", json_format="1")
    runs = cluster.record("status", "--json", json_format="1")["runs"]
    [listed] = (run for run in runs if run["run"] == 1)
    assert restricted(alone, golden) == restricted(listed, golden) == golden


def test_format_1_restores_the_evaluation_record(cluster):
    for found, golden in zip(cluster.exported("1", "1"), GOLDEN["best"], strict=True):
        # The wording of `describe` is for people and may change.
        assert restricted(found, golden) | {"describe": golden["describe"]} == golden


@pytest.mark.parametrize("json_format", ["", "2"])
def test_default_format_has_the_restored_members(cluster, json_format):
    for found, golden in zip(cluster.exported("1", json_format), GOLDEN["best"], strict=True):
        assert list(found["outcome"]) == [golden["outcome"]]
        for name in ("measurements", "stages_ms"):
            assert json.dumps(found[name]) == json.dumps(golden[name])


def test_explain_reads_both_formats(cluster):
    old, new = (cluster.exported("1", json_format)[0] for json_format in ("1", "2"))
    for record in (old, new):
        (cluster.folder / "record.json").write_text(json.dumps(record))
        assert cluster.record("explain", "record.json", "--json")["outcome"] == new["outcome"]
