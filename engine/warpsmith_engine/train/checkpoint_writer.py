"""Writes a checkpoint in a thread on every rank, while the ranks go on training."""

import gc
from concurrent import futures
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path

from warpsmith_engine.train import resources
from warpsmith_engine.train.checkpoint import Metadata
from warpsmith_engine.train.errors import ConflictError, EngineError, classify
from warpsmith_engine.train.group import Group
from warpsmith_engine.train.shard_folder import FILE_BYTES, Rows, write_shards
from warpsmith_engine.train.staging import new_group_folder

# A rank holds a file about this many times while it serializes the file.
_COPIES_OF_A_FILE = 3


class CheckpointWriter:
    """Every rank calls each method. A write does not depend on the model that it came from."""

    def __init__(self, group: Group) -> None:
        self._group = group
        self._ranks = group.new_host_group()
        self._thread = futures.ThreadPoolExecutor(1, "checkpoint")
        self._write: futures.Future[EngineError | None] | None = None

    def start(self, path: Path, metadata: Metadata, rows: dict[str, Rows], copy: bool) -> None:
        """Starts a write after the previous one has ended. The caller may then change the tensors.

        With `copy`, the rows are copied to host memory if they fit. Otherwise they are written
        before this method returns.
        """
        group = self._group
        self._wait()
        needed = sum(each.tensor.nbytes for each in rows.values()) + _COPIES_OF_A_FILE * FILE_BYTES
        copy = all(group.gather(copy and needed <= resources.free_host_memory(group)))
        if copy:
            rows = {
                name: replace(each, tensor=each.tensor.to("cpu", copy=True))
                for name, each in rows.items()
            }
        with ExitStack() as stack:
            folder = stack.enter_context(new_group_folder(path, group))
            staged = stack.pop_all()

        def write() -> EngineError | None:
            try:
                with staged:
                    write_shards(folder, rows, metadata.to_json(), self._ranks)
            except Exception as error:
                # The original's traceback would keep the copies alive.
                failure = classify(error)
                return type(failure)(str(failure))
            return None

        self._write = self._thread.submit(write)
        if not copy:
            self._wait()

    def has_ended(self, wait: bool) -> bool:
        """Returns whether the last checkpoint is durable, or raises the error of its write."""
        if self._write is None:
            raise ConflictError("no checkpoint is being written; call /save first")
        if not all(self._group.gather(wait or self._write.done())):
            return False
        if failure := self._write.result():
            raise failure
        return True

    def _wait(self) -> None:
        if self._write is not None and self._write.result() is not None:
            # The frames of a failed write form reference cycles that hold its copies.
            gc.collect()
