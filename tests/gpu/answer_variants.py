"""Derives repeated and wrong `ModelNew` answers from the correct ones in answers/.

The file answers/1_21.py solves problem 21 of KernelBench's level 1, which is called "1/21" here.
Each answer has one kernel whose name ends in `_kernel`, and which stores with `y[i] = value;`.
"""

from pathlib import Path

FOLDER = Path(__file__).resolve().parent / "answers"
PROBLEMS = ("1/21", "2/1", "2/12")
# Every problem's own output has more elements than this, and its small cases have fewer.
LARGE_INDEX = 1 << 22
_STORE = "y[i] = value;"


def path(problem: str) -> Path:
    return FOLDER / f"{problem.replace('/', '_')}.py"


def _replaced(problem: str, old: str, new: str) -> str:
    source = path(problem).read_text()
    if old not in source:
        raise ValueError(f"{path(problem)} must contain `{old}`")
    return source.replace(old, new)


def correct(problem: str, number: int = 0) -> str:
    """Each number gives other host and device code, so that no cache saves its compilation."""
    return _replaced(problem, "_kernel", f"_kernel_{number}")


def wrong(problem: str, from_index: int = 0) -> str:
    """Returns an answer whose output elements are wrong from this flat index on."""
    error = "fabsf(value) + 1.0f"  # It exceeds the tolerance for every value.
    return _replaced(problem, _STORE, f"y[i] = i < {from_index} ? value : value + {error};")
