"""Restricts each patch of PyTorch's internals to the releases on which it was tested.

A patch names its releases, such as "2.11". On any other, `require` refuses a feature that could be
wrong without its patch, whereas `is_one_of` and `patch` skip a patch that is only a convenience or
a speed-up.

To support a release, declare it in python/pyproject.toml, add it to the patches, and run
python/tests/full/test_declared_releases.py. Importing this module does not load PyTorch.
"""

import contextlib
from typing import Any
from unittest import mock


def _installed() -> str:
    import torch

    return ".".join(torch.__version__.split(".")[:2])


def is_one_of(*releases: str) -> bool:
    return _installed() in releases


def require(*releases: str) -> None:
    """Raises RuntimeError unless PyTorch is one of these releases."""
    if not is_one_of(*releases):
        raise RuntimeError(
            f"this Warpsmith feature patches PyTorch, and is untested on PyTorch {_installed()}; "
            f"install PyTorch {' or '.join(releases)}"
        )


def patch(owner: Any, name: str, replacement: Any, *releases: str) -> Any:
    """Returns a context that replaces an attribute on these releases, and only on them."""
    if is_one_of(*releases):
        return mock.patch.object(owner, name, replacement)
    return contextlib.nullcontext()
