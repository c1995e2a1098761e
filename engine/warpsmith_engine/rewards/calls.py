"""Imports a reward function, and calls it on groups, whether it is synchronous or not."""

import asyncio
import importlib
import importlib.util
import inspect
import sys
from collections.abc import Callable, Iterable
from pathlib import Path
from types import ModuleType
from typing import TypeVar

from warpsmith_engine.rewards import Group

T = TypeVar("T")

_MAX_CONCURRENT_GROUPS = 16


def load_function(name: str) -> Callable[..., object]:
    """Returns the function FILE.py:NAME or MODULE:NAME."""
    place, _, attribute = name.rpartition(":")
    module = _import_file(Path(place)) if place.endswith(".py") else importlib.import_module(place)
    function: Callable[..., object] | None = getattr(module, attribute, None)
    if function is None:
        raise ImportError(f"{place} has no function {attribute}")
    return function


def _import_file(path: Path) -> ModuleType:
    """Imports the file as `import` would, so that pickle and process pools find its functions.

    A file whose name `import` cannot reach, such as math.py, gets another, which only a forked
    process can find.
    """
    sys.path.insert(0, str(path.parent))  # The file may import its neighbours.
    is_reachable = path.stem not in sys.modules and "." not in path.stem
    name = path.stem if is_reachable else "warpsmith_reward_function"
    spec = importlib.util.spec_from_file_location(name, path)
    assert spec and spec.loader, "a file that ends in .py has a loader"
    module = sys.modules[name] = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


class Calls:
    """Create it before the import, which may bind clients and semaphores to the event loop.

    After an exception, `current` is the group that caused it.
    """

    def __init__(self) -> None:
        self.current: Group | None = None
        self._loop = asyncio.new_event_loop()
        asyncio.set_event_loop(self._loop)

    def map(
        self,
        function: Callable[[Group], object],
        groups: Iterable[Group],
        finish: Callable[[object, Group], T],
    ) -> list[T]:
        """Returns `finish(function(group), group)` for each group, in order.

        Awaitable results run concurrently on one event loop. The function itself is called outside
        that loop, so a synchronous one may use `asyncio.run`.
        """
        results: dict[int, T] = {}
        pending: dict[asyncio.Future[object], tuple[int, Group]] = {}

        def wait_until_at_most(count: int) -> None:
            while len(pending) > count:
                first = asyncio.wait(pending, return_when=asyncio.FIRST_COMPLETED)
                for future in self._loop.run_until_complete(first)[0]:
                    place, self.current = pending.pop(future)
                    results[place] = finish(future.result(), self.current)

        for index, group in enumerate(groups):
            self.current = group
            result = function(group)
            if inspect.isawaitable(result):
                pending[asyncio.ensure_future(result, loop=self._loop)] = index, group
                wait_until_at_most(_MAX_CONCURRENT_GROUPS - 1)
            else:
                results[index] = finish(result, group)
        wait_until_at_most(0)
        return [results[index] for index in sorted(results)]
