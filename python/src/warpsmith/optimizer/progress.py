"""Shows an optimization's progress on standard error."""

from __future__ import annotations

import math
import shutil
import sys
import time

_LOG_INTERVAL_S = 10


class Progress:
    def __init__(self, enabled: bool = True) -> None:
        self._enabled = enabled
        self._terminal = enabled and sys.stderr.isatty()
        self._updated = -math.inf

    def say(self, text: str) -> None:
        """Prints a line that stays."""
        self._updated = -math.inf
        if self._enabled:
            print("\r\x1b[K" * self._terminal + text, file=sys.stderr, flush=True)

    def update(self, text: str) -> None:
        """Redraws the last line of a terminal. A log gets at most one line per interval."""
        if self._terminal:
            line = text[: shutil.get_terminal_size().columns - 1]
            print(f"\r\x1b[K{line}", end="", file=sys.stderr, flush=True)
        elif time.monotonic() >= self._updated + _LOG_INTERVAL_S:
            self.say(text)
            self._updated = time.monotonic()
