"""The table of a run's validation rounds in its report."""

from collections.abc import Mapping, Sequence
from typing import Any

MAX_LISTED_ROUNDS = 20


def _row(scores: Mapping[str, Any], best: int) -> str:
    figures = ["-"] * 4
    if scores["evaluations"] > 0:
        figures = [
            f"{100 * scores['correct_rate']:.0f} %",
            f"{100 * scores['fast_p']:.0f} %",
            f"{scores['speedup']:.3f}x" if scores["timed_evaluations"] > 0 else "-",
            f"{scores['mean_reward']:.3f}",
        ]
    counts = [scores["evaluations"], scores["masked_evaluations"]]
    cells = "".join(
        f"<td class=n>{one}</td>" for one in [scores["version"]["step"], *figures, *counts]
    )
    return f"<tr>{cells}<td>{'best' if scores['number'] == best else ''}</td></tr>"


def validation_table(rounds: Sequence[Mapping[str, Any]]) -> str:
    """Returns HTML for the `validations` of a history, or "" if there are none.

    Of many rounds, it lists only the first, the best and the last.
    """
    if not rounds:
        return ""
    best = rounds[-1]["best_round"]
    text = "Validation on held-out tasks, which the run never trained on."
    if len(rounds) > MAX_LISTED_ROUNDS:
        text += f" The run's page lists all {len(rounds)} rounds."
        listed = (rounds[0]["number"], best, rounds[-1]["number"])
        rounds = [scores for scores in rounds if scores["number"] in listed]
    fast = f"fast_{rounds[0]['fast_threshold']:g}"
    names = ["step", "correct", fast, "speed-up", "reward", "evaluations", "masked"]
    head = "".join(f"<th class=n>{name}</th>" for name in names) + "<th>checkpoint</th>"
    rows = "".join(_row(scores, best) for scores in rounds)
    table = f"<table><tr>{head}</tr>{rows}</table>"
    return f"<p class=soft>{text}</p><div class=wide tabindex=0>{table}</div>"
