"""Keeps the rounding of a conversion to a narrower float that the module converts back.

Inductor removes such a round trip, so fake quantization would not quantize, and `x - x.half()`
would be zero. An operator that Inductor cannot look into makes it store the narrow values.
"""

from __future__ import annotations

from typing import Any

import torch

from warpsmith.backend.internals import fake_values

_CONVERSIONS = ("to", "type", "type_as", "half", "bfloat16", "float", "double")

_library = torch.library.Library("warpsmith", "FRAGMENT")
_library.define("rounded(Tensor tensor) -> Tensor")
_library.impl("rounded", torch.clone, "CompositeExplicitAutograd")
torch.library.register_fake("warpsmith::rounded", torch.empty_like, lib=_library)
torch.library.register_autograd("warpsmith::rounded", lambda _, gradient: gradient, lib=_library)


def _float_bytes(node: Any) -> int:
    """Returns 0 unless the node's value is a floating-point tensor without a subclass."""
    value = node.meta.get("example_value")
    is_float = fake_values.is_plain_fake(value) and value.is_floating_point()
    return int(value.element_size()) if is_float else 0


def _is_conversion(node: Any) -> bool:
    return bool(node.op == "call_method" and node.target in _CONVERSIONS)


def _is_widened(conversion: Any) -> bool:
    """Returns whether a conversion's result is converted back, or is combined with its source.

    Operations on that result alone, such as views, may come in between.
    """
    width, pending = _float_bytes(conversion), [conversion]
    while pending:
        node = pending.pop()
        for user in node.users:
            operands = list(filter(_float_bytes, user.all_input_nodes))
            if _is_conversion(user) and user.args[0] is node and _float_bytes(user) > width:
                return True
            if user.op != "output" and not _is_conversion(user) and conversion.args[0] in operands:
                return True
            if operands == [node] and _float_bytes(user) == width:
                pending.append(user)
    return False


def keep_rounding(module: Any) -> None:
    """Changes a Dynamo graph and its subgraphs in place."""
    for part in module.modules():
        if not isinstance(part, torch.fx.GraphModule):
            continue
        for node in list(filter(_is_conversion, part.graph.nodes)):
            if 0 < _float_bytes(node) < _float_bytes(node.args[0]) and _is_widened(node):
                with part.graph.inserting_after(node):
                    rounded = part.graph.call_function(torch.ops.warpsmith.rounded.default)
                node.replace_all_uses_with(rounded)
                rounded.args = (node,)
                part.recompile()
