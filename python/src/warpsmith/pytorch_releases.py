"""Restricts each patch of PyTorch's internals to the releases on which it was tested.

A patch names its first and its last release, such as "2.11" and "2.16". Outside that range,
`require` refuses a feature that could be wrong without its patch, whereas `is_within` and `patch`
skip a patch that is only a convenience or a speed-up.

To support a release, declare it in python/pyproject.toml, add it to the patches, and run
python/tests/full/test_declared_releases.py. Importing this module does not load PyTorch.
"""

import contextlib
from typing import Any
from unittest import mock


def _installed() -> str:
    import torch

    return ".".join(torch.__version__.split(".")[:2])


def is_within(first: str, last: str) -> bool:
    low, own, high = (tuple(map(int, one.split("."))) for one in (first, _installed(), last))
    return low <= own <= high


def require(first: str, last: str) -> None:
    """Raises RuntimeError unless PyTorch is within these releases."""
    if not is_within(first, last):
        raise RuntimeError(
            f"this Warpsmith feature patches PyTorch, and is untested on PyTorch {_installed()}; "
            f"install PyTorch {' to '.join(sorted({first, last}))}"
        )


def patch(owner: Any, name: str, replacement: Any, first: str, last: str) -> Any:
    """Returns a context that replaces an attribute on these releases, and only on them."""
    if is_within(first, last):
        return mock.patch.object(owner, name, replacement)
    return contextlib.nullcontext()
