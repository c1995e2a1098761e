"""Bounds the size of a report's best kernels, which take about 10 KB per task in full."""

from typing import Any

Json = dict[str, Any]
MAX_LISTED_TASKS = 100
OMITTED_SOURCE = "// This source is not in the report."
# The dashboard reads these members for its task table, headline and roofline table.
MEASUREMENT_MEMBERS = ("baseline", "comparison", "candidate_us", "bytes", "flops")
DEVICE_MEMBERS = ("peak_bandwidth_bytes_per_s", "peak_flops_per_s")


def standing(row: Json) -> tuple[bool, float]:
    """Returns the sort key of a best kernel. Confirmed speed-ups rank above screened ones."""
    confirmation = row.get("confirmation")
    correct = (confirmation or row["evaluation"])["outcome"].get("correct")
    return (bool(confirmation), correct["speedup"] or 0.0) if correct else (False, 0.0)


def listed_rows(rows: list[Json]) -> list[Json]:
    """Returns all rows of a small run in their order, or the fastest rows of a large run."""
    if len(rows) <= MAX_LISTED_TASKS:
        return rows
    return sorted(rows, key=standing, reverse=True)[:MAX_LISTED_TASKS]


def _trim_evaluation(evaluation: Json) -> Json:
    correct = evaluation["outcome"].get("correct")
    if not correct:
        return {"outcome": {name: {} for name in evaluation["outcome"]}}
    measurements = [
        {name: measurement.get(name) for name in MEASUREMENT_MEMBERS}
        for measurement in correct["measurements"]
    ]
    return {
        "outcome": {"correct": {"speedup": correct["speedup"], "measurements": measurements}},
        "device": {name: evaluation["device"].get(name) for name in DEVICE_MEMBERS},
    }


def trim_run(run: Json) -> Json:
    """Returns the run with only the figures of each task that the summary does not list."""
    listed = {row["task"] for row in listed_rows(run["best"])}
    # An episode's page compares its candidates with the task's starter.
    with_episode = {
        step["judged"]["evaluation"]["task"]
        for episode in run.get("episodes", [])
        for step in episode["steps"]
        if "judged" in step
    }

    def trim(row: Json) -> Json:
        confirmation = row.get("confirmation")
        return row | {
            "candidate": row["candidate"] and OMITTED_SOURCE,
            "starter": row.get("starter", "") if row["task"] in with_episode else "",
            "evaluation": _trim_evaluation(row["evaluation"]),
            "confirmation": confirmation and _trim_evaluation(confirmation),
        }

    return run | {"best": [row if row["task"] in listed else trim(row) for row in run["best"]]}
