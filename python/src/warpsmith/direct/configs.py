"""Makes Triton's autotuners run one given configuration, so that the oracle can verify each."""

from __future__ import annotations

import functools
import math
from dataclasses import dataclass
from typing import Any

from warpsmith.direct.refusal import Refusal


@dataclass
class _Selection:
    number: int = 0  # It counts from 1. With 0, the autotuners choose.
    exists: bool = False  # An autotuner of the current case has that many configurations.


_selection = _Selection()


@functools.cache
def _restrict_autotuners() -> None:
    try:
        from triton.runtime.autotuner import Autotuner
    except ImportError:  # The solution uses another library's autotuner.
        return
    prune = Autotuner.prune_configs

    def prune_to_selection(tuner: Any, kwargs: dict[str, Any]) -> Any:
        configs = list(prune(tuner, kwargs))
        if not 0 < _selection.number <= len(configs):
            return configs
        _selection.exists = True
        config = configs[_selection.number - 1]
        # Triton gives an infinite time to a configuration that it skips.
        times = tuner._bench(*tuner.nargs.values(), config=config, **kwargs)
        return configs if math.isinf(times[0]) else [config]

    Autotuner.prune_configs = prune_to_selection


def select(number: int) -> None:
    """Call it before a case executes its solution. An autotuner without that number chooses."""
    _selection.number, _selection.exists = number, False
    if number:
        _restrict_autotuners()


def require_selected() -> None:
    """Ends the oracle's walk once no autotuner of the warm-up has the selected configuration."""
    if _selection.number and not _selection.exists:
        raise Refusal("no_such_config", "no autotuner has this configuration")
