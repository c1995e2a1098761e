"""The ranks of one engine and their collectives.

A rank that fails alone would leave the others waiting in a collective. Every collective is
therefore preceded by a vote. A failed rank votes with its error, and all ranks then raise it.
"""

import datetime
import math
import os
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, TypeVar

import torch
import torch.distributed as dist

from warpsmith_engine.train import progress
from warpsmith_engine.train.errors import EngineError, OutOfMemoryError, classify

T = TypeVar("T")

# Idle ranks wait for the next command inside a collective. The learner detects a stall.
_TIMEOUT = datetime.timedelta(days=365)
_RENDEZVOUS_TIMEOUT = datetime.timedelta(minutes=30)


class Group:
    """With `distributed`, joins the process group that torchrun's environment describes.

    `host` names this rank's host in errors. It is empty on the launcher's host. With
    `rendezvous_file`, the ranks exchange their addresses there instead of in torchrun's store.
    """

    def __init__(
        self,
        device: torch.device,
        distributed: bool = False,
        host: str = "",
        rendezvous_file: str | None = None,
    ) -> None:
        self._host = host
        self.device = device
        self.rank = 0
        self.size = 1
        self.ranks_per_host = 1
        if device.type == "cuda":
            torch.cuda.set_device(device)
        if distributed:
            backend = "nccl" if device.type == "cuda" else "gloo"
            if rendezvous_file:
                store = dist.FileStore(rendezvous_file, -1)  # type: ignore[attr-defined]
                store.set_timeout(_RENDEZVOUS_TIMEOUT)
                rank, size = int(os.environ["RANK"]), int(os.environ["WORLD_SIZE"])
                dist.init_process_group(backend, store=store, rank=rank, world_size=size)
            else:
                dist.init_process_group(backend)
            self._control = dist.new_group(backend="gloo", timeout=_TIMEOUT)
            self.rank = dist.get_rank()
            self.size = dist.get_world_size()
            self.ranks_per_host = int(os.environ["LOCAL_WORLD_SIZE"])

    def broadcast(self, value: T) -> T:
        """Returns rank 0's value. It does not vote, so it belongs between commands."""
        values = [value]
        if self.size > 1:
            dist.broadcast_object_list(values, src=0, group=self._control)
        return values[0]

    def send(self, record: bytearray, rank: int) -> None:
        """Sends bytes to one rank. It does not vote, so that rank must call `receive`."""
        dist.send(torch.frombuffer(record, dtype=torch.uint8), rank, group=self._control)

    def receive(self, record: bytearray) -> None:
        """Fills `record` with the next bytes that rank 0 sends to this rank."""
        dist.recv(torch.frombuffer(record, dtype=torch.uint8), 0, group=self._control)

    def gather(self, value: T) -> list[T]:
        """Returns the values of all ranks, in rank order."""
        self.vote()
        return self._gather(value)

    def sum(self, tensor: torch.Tensor) -> None:
        """Replaces a tensor on this rank's device by its sum over all ranks."""
        if self.size > 1:
            self.vote()
            dist.all_reduce(tensor)

    def broadcast_tensor(self, tensor: torch.Tensor) -> None:
        """Overwrites a tensor on the CPU with rank 0's."""
        if self.size > 1:
            self.vote()
            dist.broadcast(tensor, src=0, group=self._control)

    def new_host_group(self) -> dist.ProcessGroup | None:
        """Returns a process group for another thread's CPU collectives, or None for one rank."""
        if self.size == 1:
            return None
        ranks: dist.ProcessGroup = dist.new_group(backend="gloo", timeout=_TIMEOUT)
        return ranks

    def first_row(self, rows: int) -> int:
        """Returns where this rank's `own_rows` of a tensor with so many rows begin."""
        return min(self.rank * math.ceil(rows / self.size), rows)

    def own_rows(self, whole: torch.Tensor) -> torch.Tensor:
        """Returns this rank's slice as FSDP cuts it. The last ranks may get fewer rows or none."""
        return whole[self.first_row(len(whole)) :][: math.ceil(len(whole) / self.size)]

    def gather_rows(self, own: torch.Tensor, rows: int) -> torch.Tensor:
        """Joins the ranks' `own_rows` on every rank's device."""
        if self.size == 1:
            return own
        padded = own.new_zeros(math.ceil(rows / self.size), *own.shape[1:])
        padded[: len(own)] = own
        whole = own.new_empty(self.size * len(padded), *own.shape[1:])
        self.vote()
        dist.all_gather_into_tensor(whole, padded)
        return whole[:rows]

    def vote(self, error: EngineError | None = None) -> None:
        """Raises the same error on every rank if any rank passes one."""
        failed = torch.tensor([int(error is not None)])
        if self.size > 1:
            dist.all_reduce(failed, group=self._control)
        progress.mark()
        if failed.item():
            errors = [each for each in self._gather(error) if each is not None]
            # Running out of memory is retried, so any other error takes precedence.
            first = min(errors, key=lambda each: isinstance(each, OutOfMemoryError))
            agreed = type(first)(str(first))
            agreed.agreed = True
            raise agreed

    @contextmanager
    def together(self) -> Iterator[None]:
        """Makes the block succeed on all ranks or raise the same EngineError on all ranks."""
        try:
            yield
        except Exception as error:
            if isinstance(error, EngineError) and error.agreed:
                raise
            failure = classify(error)
            self.vote(type(failure)(f"on host {self._host}: {failure}") if self._host else failure)
        else:
            self.vote()

    def _gather(self, value: T) -> list[T]:
        values: list[Any] = [value] * self.size
        if self.size > 1:
            dist.all_gather_object(values, value, group=self._control)
        return values
