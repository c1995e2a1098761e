"""Chooses the best kernels that a report's summary lists.

`warpsmith report` has trimmed all but the fastest rows of a large run to their figures
(common/client/report_rows.h).
"""

from typing import Any

Json = dict[str, Any]


def standing(row: Json) -> tuple[bool, float]:
    """Returns the sort key of a best kernel. Confirmed speed-ups rank above screened ones."""
    confirmation = row.get("confirmation")
    correct = (confirmation or row["evaluation"])["outcome"].get("correct")
    return (bool(confirmation), correct["speedup"] or 0.0) if correct else (False, 0.0)


def listed_rows(rows: list[Json]) -> list[Json]:
    """Returns all rows of a small run in their order, or the fastest rows of a large run."""
    whole = [row for row in rows if not row.get("trimmed")]
    return rows if len(whole) == len(rows) else sorted(whole, key=standing, reverse=True)
