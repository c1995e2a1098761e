"""The engine's errors and their HTTP statuses."""

import errno
import logging

import torch

from warpsmith_engine.errors import InputError


class EngineError(Exception):
    """A failed command. `agreed` is true once every rank has raised the same error."""

    status = 500
    agreed = False


class BadRequestError(EngineError):
    status = 400


class ConflictError(EngineError):
    status = 409


class NoSpaceError(EngineError):
    status = 507


class OutOfMemoryError(NoSpaceError):
    """An allocation failed, so smaller micro-batches may succeed."""


class SamplerGapError(BadRequestError):
    """The sampler's log-probabilities do not match the engine's."""


def classify(error: Exception) -> EngineError:
    """Returns the engine error for any exception, and logs the traceback of unexpected ones."""
    if isinstance(error, EngineError):
        return error
    for each in (error, error.__cause__):
        # PyTorch's CPU allocator raises a plain RuntimeError.
        if isinstance(each, torch.OutOfMemoryError | MemoryError) or (
            isinstance(each, RuntimeError) and "DefaultCPUAllocator" in str(each)
        ):
            return OutOfMemoryError(f"out of memory: {each}")
    if isinstance(error, InputError):
        return BadRequestError(str(error))
    if isinstance(error, OSError) and error.errno in (errno.ENOSPC, errno.EDQUOT):
        return NoSpaceError(f"the disk is full: {error}")
    logging.getLogger(__name__).error("a command failed", exc_info=error)
    return EngineError(f"{type(error).__name__}: {error}")
