"""Compares a kernel with PyTorch once, at sizes that no verification has run.

A kernel may have a path for some sizes that neither the listed nor the secret cases take.
"""

from __future__ import annotations

import warnings
from collections.abc import Callable, Mapping, Sequence
from typing import Any

import torch

from warpsmith.importer.weights import close

Function = Callable[[Sequence[Any]], list[Any]]

# The evaluator has applied the task's tolerance against fp64. Here both sides have rounding errors.
_ELEMENT_TOLERANCES, _RMS_TOLERANCES = 10, 2
# An index or a quantized value may differ where two floats tie.
_MAX_INEXACT_SHARE = 0.02


def agrees(want: Any, got: Any, rule: Mapping[str, Any]) -> bool:
    """Returns whether two results for the task's output `rule` differ only by rounding errors."""
    want, got = want.double(), got.double()
    if rule.get("compare", "value") != "value":
        different = ~torch.isclose(want, got, 0, 0, equal_nan=True)
        return bool(different.sum() <= _MAX_INEXACT_SHARE * want.numel())
    finite = want.isfinite()
    is_near = (got - want)[finite].norm() <= _RMS_TOLERANCES * rule["rtol"] * want[finite].norm()
    return bool(is_near) and close(want, got, _ELEMENT_TOLERANCES * rule["rtol"])


def _is_uniform(tensor: Any) -> bool:
    values = tensor.double()
    return values.numel() > 1 and bool(values.min() == values.max())


class ComparedOnce:
    """Runs `reference` until a call has shown that `kernel` agrees with it, and then `kernel`.

    After a mismatch it warns, and keeps running `reference`. `subject` names the kernel and sizes.
    """

    def __init__(
        self,
        kernel: Function,
        reference: Function,
        rules: Sequence[Mapping[str, Any]],
        subject: str,
    ) -> None:
        self._kernel, self._reference = kernel, reference
        self._rules, self._subject = rules, subject
        self._chosen: Function | None = None

    def __call__(self, tensors: Sequence[Any]) -> list[Any]:
        return (self._chosen or self._compare)(tensors)

    def _compare(self, tensors: Sequence[Any]) -> list[Any]:
        expected = self._reference(tensors)
        # A comparison waits for the device, which the capture of a CUDA graph forbids.
        if tensors[0].is_cuda and torch.cuda.is_current_stream_capturing():
            return expected
        # A warm-up call on zeros or on uninitialized memory would prove nothing.
        largest = max(tensors, key=torch.numel)
        if _is_uniform(largest) or any(one.double().isnan().any() for one in expected):
            return expected
        results = self._kernel(tensors)
        if all(map(agrees, expected, results, self._rules)):
            self._chosen = self._kernel
            return results
        self._chosen = self._reference
        warnings.warn(
            f"{self._subject} differs from PyTorch, which such calls now run", stacklevel=1
        )
        return expected
