"""Gives a solution's module its weights as a benchmark's runner does.

The runners of kernelbench.com and CUDA Agent move the module to the device, and then call
`load_state_dict` with the reference's state. A solution may repack its weights in either call.
"""

from __future__ import annotations

import contextlib
import inspect
from collections.abc import Callable
from typing import Any

from warpsmith.importer.instance import state_of
from warpsmith.importer.protocols import Protocol


def _is_custom(function: Any) -> bool:
    function = getattr(function, "hook", function)  # PyTorch wraps a pre-hook.
    return not str(getattr(function, "__module__", "")).startswith("torch.")


def _overrides(module: Any, *names: str) -> bool:
    return any(_is_custom(getattr(part, name)) for part in module.modules() for name in names)


def _has_load_hooks(module: Any) -> bool:
    return any(
        _is_custom(hook)
        for part in module.modules()
        for hooks in (part._load_state_dict_pre_hooks, part._load_state_dict_post_hooks)
        for hook in hooks.values()
    )


def mapped_state_dict(model: Any, convert: Callable[[str, Any], Any]) -> dict[str, Any]:
    """Returns the state dictionary with `convert(path, tensor)` in place of each tensor.

    Tied weights have several keys, but only the path that `state_of` gives them.
    """
    paths = {id(tensor): path for path, tensor in state_of(model).items()}
    state: dict[str, Any] = model.state_dict(keep_vars=True)
    for key, value in state.items():
        if id(value) in paths:
            state[key] = convert(paths[id(value)], value.detach())
    return state


def load_weights(module: Any, state_dict: Callable[[], dict[str, Any]], protocol: Protocol) -> None:
    """Loads the reference's state as the protocol does.

    Our own rules load it only if the solution customizes that. The caller has already bound the
    weights of any other solution, whatever their names are.
    """
    if protocol.loads_weights:
        module.load_state_dict(state_dict())
    if protocol.loads_weights or protocol.seeds_weights:
        return
    if not _overrides(module, "load_state_dict", "_load_from_state_dict"):
        if not _has_load_hooks(module):
            return
    options = {}
    with contextlib.suppress(TypeError):
        inspect.signature(module.load_state_dict).bind({}, strict=False)
        options["strict"] = False
    module.load_state_dict(state_dict(), **options)


def deliver_weights(
    module: Any, device: Any, state_dict: Callable[[], dict[str, Any]], protocol: Protocol
) -> None:
    """Also calls `to` if the solution customizes it. The module's tensors are on the device."""
    if _overrides(module, "to", "_apply"):
        module.to(device)
    load_weights(module, state_dict, protocol)
