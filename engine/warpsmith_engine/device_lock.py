"""The shared side of the lock that keeps training and sampling off a GPU during an evaluation.

common/runtime/device_lock.h describes the protocol.
"""

import contextlib
import fcntl
import os
from collections.abc import Iterator
from pathlib import Path

import torch


@contextlib.contextmanager
def _locked(path: Path, mode: int) -> Iterator[None]:
    descriptor = os.open(path, os.O_RDONLY | os.O_CREAT, 0o666)
    try:
        fcntl.flock(descriptor, mode)
        yield
    finally:
        os.close(descriptor)


@contextlib.contextmanager
def shared_lock(folder: Path, uuid: str) -> Iterator[None]:
    with contextlib.ExitStack() as held:
        with _locked(folder / f"{uuid}.gate", fcntl.LOCK_EX):
            held.enter_context(_locked(folder / f"{uuid}.lock", fcntl.LOCK_SH))
        yield


@contextlib.contextmanager
def using(device: torch.device, release_cache: bool = False) -> Iterator[None]:
    """Holds the GPU's lock until the body's kernels have finished. A CPU needs no lock.

    With `release_cache`, PyTorch's unused memory then becomes available to the GPU's other users.
    """
    folder = os.environ.get("WARPSMITH_DEVICE_LOCKS")
    if not folder or device.type != "cuda":
        yield
        return
    with shared_lock(Path(folder), f"GPU-{torch.cuda.get_device_properties(device).uuid}"):
        try:
            yield
        finally:
            torch.cuda.synchronize(device)
            if release_cache:
                torch.cuda.empty_cache()
