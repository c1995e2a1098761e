"""Keeps the results of compilations and of instruction counts between runs of the traffic model."""

import gzip
import hashlib
import importlib.metadata
import json
import os
from collections.abc import Callable
from pathlib import Path
from typing import TypeVar, cast

T = TypeVar("T")


class ResultCache:
    def __init__(self, folder: Path) -> None:
        self.folder = folder.resolve()
        self.folder.mkdir(parents=True, exist_ok=True)
        self._versions = [importlib.metadata.version(name) for name in ("torch", "triton")]

    def get(self, compute: Callable[[], T], *inputs: object) -> T:
        """Returns `compute()`, which must survive JSON and depend only on the inputs.

        An input that is a path stands for the file's content, and any other for its `repr`.
        """
        contents = [one.read_bytes() if isinstance(one, Path) else one for one in inputs]
        digest = hashlib.sha256(repr([self._versions, contents]).encode()).hexdigest()
        file = self.folder / f"{digest}.json.gz"
        if not file.exists():
            partial = file.with_suffix(f".{os.getpid()}")
            partial.write_bytes(gzip.compress(json.dumps(compute()).encode(), compresslevel=1))
            partial.replace(file)
        return cast(T, json.loads(gzip.decompress(file.read_bytes())))
