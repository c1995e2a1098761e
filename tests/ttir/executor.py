"""Launches Triton kernels on CPU tensors, through the recorder's front end and the executor."""

import ctypes
import os

import numpy as np
import torch

from warpsmith.recorder.triton_ir import Frontend

SEEDS = range(int(os.environ.get("TTIR_ROUNDS", "1")))

_LIBRARY = ctypes.CDLL(os.environ["TTIR_BINDING"])
_LIBRARY.warpsmith_ttir_run.restype = _LIBRARY.warpsmith_ttir_screen.restype = ctypes.c_char_p
_HOST = Frontend({"kind": "host"})
_GPU = Frontend({"kind": "cuda", "architecture": "sm_90a"})


class Argument(ctypes.Structure):
    _fields_ = (("buffer", ctypes.c_int32), ("offset", ctypes.c_int64), ("bits", ctypes.c_uint64))


class Buffer(ctypes.Structure):
    _fields_ = (("data", ctypes.c_void_p), ("bytes", ctypes.c_uint64), ("writable", ctypes.c_bool))


class ExecutorError(Exception):
    pass


def launch(kernel, grid, *args, threads=1, reverse=False, preempt=False, **kwargs):
    emitted = _HOST.emit(kernel, args, kwargs)
    buffers, arguments = {}, []
    for kind, value in emitted.arguments:
        if kind != "pointer":
            arguments.append(
                Argument(-1, 0, int.from_bytes(np.array(value, kind).tobytes(), "little"))
            )
            continue
        storage = value.untyped_storage()
        buffers[storage.data_ptr()] = Buffer(storage.data_ptr(), storage.nbytes(), True)
        index = list(buffers).index(storage.data_ptr())
        arguments.append(Argument(index, value.data_ptr() - storage.data_ptr(), 0))
    grid = grid(emitted.bound) if callable(grid) else grid
    error = _LIBRARY.warpsmith_ttir_run(
        emitted.kernel["ir"].encode(),
        (ctypes.c_uint32 * 3)(*(*grid, 1, 1)[:3]),
        (Argument * len(arguments))(*arguments),
        len(arguments),
        (Buffer * len(buffers))(*buffers.values()),
        len(buffers),
        threads,
        reverse,
        preempt,
    )
    if error:
        raise ExecutorError(error.decode())


def screen_for_gpu(kernel, *args, **kwargs):
    """Returns the screen's objection to the IR that a GPU's compiler would get."""
    text = _GPU.emit(kernel, args, kwargs).kernel["ir"]
    return _LIBRARY.warpsmith_ttir_screen(text.encode()).decode()


def assert_same(actual, expected, note=""):
    """Requires equal values, and NaN in the same places."""
    torch.testing.assert_close(
        actual.double(), expected.double(), rtol=0, atol=0, equal_nan=True, msg=lambda m: m + note
    )
