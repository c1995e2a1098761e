"""Controls Inductor's settings, its order of nodes and its caches."""

import itertools
from collections.abc import Callable, Mapping, Sequence
from typing import Any
from unittest import mock

import torch
import torch._functorch.aot_autograd
import torch._inductor.config
import torch._inductor.exc

from warpsmith import pytorch_releases

InductorError = torch._inductor.exc.InductorError
inductor_config = torch._inductor.config


def sort_topologically(graph: Any, ordered: Sequence[Any]) -> None:
    """Moves each node behind its operands, and keeps the order of the nodes in `ordered`."""
    from torch._dynamo.graph_deduplication import _stable_topological_sort

    after: dict[Any, Any] = {node: [] for node in graph.nodes}
    after |= {later: [earlier] for earlier, later in itertools.pairwise(ordered)}
    _stable_topological_sort(graph, after)


def run_in_order(graph: Any, ordered: Sequence[Any]) -> None:
    """Makes Inductor's scheduler keep the order of these nodes. It must be a graph's last pass."""
    from torch._inductor.fx_passes.control_dependencies import preserve_node_ordering

    after: dict[Any, Any] = {}
    for earlier, later in itertools.pairwise(ordered):
        is_tuple = isinstance(earlier.meta["val"], (tuple, list))
        after[later] = list(earlier.users) if is_tuple else [earlier]
    preserve_node_ordering(graph, {node: nodes for node, nodes in after.items() if nodes})


def without_autograd_cache() -> Any:
    """An environment variable would override the settings that disable AOTAutograd's cache."""
    pytorch_releases.require("2.11", "2.16")
    return mock.patch.multiple(
        torch._functorch.aot_autograd,
        should_use_local_autograd_cache=lambda: False,
        should_use_remote_autograd_cache=lambda: False,
    )


def writes_cpp_wrapper() -> bool:
    """Returns whether the graph that Inductor is compiling will be called from C++."""
    from torch._inductor import config

    return bool(config.cpp_wrapper)


def call_without_dispatcher(operator: Any, implementation: Callable[..., Any]) -> None:
    """Makes Inductor's Python code call an operator's implementation, which is much cheaper."""
    if not pytorch_releases.is_within("2.11", "2.16"):
        return
    from torch._inductor.codegen import custom_extern_kernel_codegen as registry

    name, operator.implementation = f"torch.ops.{operator}", implementation

    def write(node: Any, write_line: Callable[[str], None]) -> None:
        write_line(f"{node.get_name()} = {name}.implementation({', '.join(node.codegen_args())})")

    registry.CUSTOM_EXTERN_KERNEL_CODEGEN[name] = registry.CustomCodegen(python=write)


def inductor_settings(mode: str | None, options: Mapping[str, Any]) -> dict[str, Any]:
    """Returns Inductor's settings for torch.compile's arguments, which PyTorch checks here."""
    return dict(torch._TorchCompileInductorWrapper(mode, dict(options), None).config)
