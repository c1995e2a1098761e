"""Counts the bytes, arithmetic and instructions of Inductor's code for an H200, without a GPU.

The counter follows Inductor's code generator, by the rules of generator/fusion/traffic.h. Each
loop of a reduction kernel is a pass. A persistent reduction has one pass. A Triton kernel runs in
the configuration that is fastest by the model, as if the autotuner had chosen it.
"""

import collections
import contextlib
import dataclasses
import math
import os
import sys
import tempfile
import warnings
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any
from unittest import mock

import instructions
import torch
import triton_kernels
from result_cache import ResultCache
from roofline import Launch
from torch._inductor import config, ir
from torch._inductor.codegen.triton import TritonKernel
from torch._inductor.utils import Placeholder
from torch._inductor.virtualized import V

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "tests" / "gpu"))
import mock_gpu
import same_kernels

_NO_ARITHMETIC = {
    *("load", "store", "store_reduction", "constant", "index_expr", "indirect_indexing"),
    *("masked", "output", "check_bounds", "to_dtype"),
}


def _bytes(tensor: Any) -> int:
    """Returns the size of a buffer or view. An expanded axis counts once."""
    sizes = zip(tensor.get_size(), tensor.get_stride(), strict=True)
    return int(math.prod(size for size, stride in sizes if stride) * tensor.get_dtype().itemsize)


class _KernelAccesses:
    """The distinct loads and stores of one Triton kernel, with their numbers of elements."""

    def __init__(self) -> None:
        self.passes = 0
        self.loads: dict[tuple[int, str], dict[Any, int]] = collections.defaultdict(dict)
        self.stores: dict[tuple[int, str], dict[Any, int]] = collections.defaultdict(dict)


def _elements(kernel: Any, index: Any) -> int:
    """Returns the number of iterations among which an index can differ."""
    lengths: dict[str, int] = collections.defaultdict(lambda: 1)
    for symbol in index.free_symbols:
        if entry := kernel.range_tree_nodes.get(symbol):
            lengths[entry.prefix] *= int(entry.length)
        elif loaded := kernel.cse.varname_map.get(symbol.name):
            for prefix, count in kernel.numels.items():
                if f"{prefix.upper()}BLOCK" in map(str, loaded.shape):
                    lengths[prefix] *= int(count)
    return math.prod(min(length, int(kernel.numels[prefix])) for prefix, length in lengths.items())


def _moved_bytes(accesses: dict[tuple[int, str], dict[Any, int]], removed: set[str]) -> int:
    total = 0
    for (_, name), counts in accesses.items():
        if name not in removed:
            buffer = V.graph.get_buffer(V.graph.scheduler.mutation_real_name.get(name, name))
            total += min(_bytes(buffer), sum(counts.values()) * buffer.get_dtype().itemsize)
    return total


def _arithmetic(kernel: Any) -> int:
    return sum(
        count * int(math.prod(math.prod(sizes) for sizes in node.get_ranges()))
        for node in kernel.features.scheduler_nodes()
        for operation, count in node._body.op_counts.items()
        if operation not in _NO_ARITHMETIC
    )


def _kernel_launches(kernel: Any, name: str, accesses: _KernelAccesses) -> list[Launch]:
    removed = {*V.graph.removed_buffers, *kernel.removed_buffers}
    read, written = (_moved_bytes(own, removed) for own in (accesses.loads, accesses.stores))
    workspace = sum(int(one.count) * one.dtype.itemsize for one in kernel.args.workspace_args)
    launches = [Launch(name, read, written + workspace, _arithmetic(kernel))]
    # A mix-order reduction leaves partial results in its workspace, and ATen adds them up.
    results = getattr(kernel, "saved_partial_accumulate", [])
    for result in results:
        partial = workspace / len(results)
        total = _bytes(V.graph.get_buffer(result.buffer_name))
        launches.append(Launch("aten.sum", partial, total, partial / 4))
    return launches


def _product_flops(node: Any) -> int:
    """Inductor's own estimate misses the calls that its passes have rewritten."""
    call, name = node.node, str(node.node.op_overload)
    if "convolution" in name:
        given, weight = (one.get_size() for one in call.inputs[:2])
        multiplied = given if call.kwargs.get("transposed") else call.get_size()
        return int(2 * math.prod(multiplied) * math.prod(weight[1:]))
    if name.split(".")[1:2] in (["mm"], ["bmm"], ["addmm"], ["baddbmm"]):
        return int(2 * math.prod(call.get_size()) * call.inputs[-2].get_size()[-1])
    if "attention" in name:
        query, key, value = (one.get_size() for one in call.inputs[:3])
        return int(2 * math.prod(query[:-1]) * key[-2] * (query[-1] + value[-1]))
    return int(node.estimate_flops() or 0)


def _library_launch(node: Any) -> Launch:
    call = node.node
    operands = {(one.get_name(), _bytes(one)) for one in call.inputs if isinstance(one, ir.IRNode)}
    results = call.outputs if isinstance(call.layout, ir.MultiOutputLayout) else [call]
    if isinstance(call.layout, ir.NoneLayout):
        results = call.inputs[:1]  # The call updates its first operand.
    written = sum(_bytes(one) for one in results if isinstance(one, ir.IRNode))
    return Launch(
        str(call.op_overload or call.python_kernel_name),
        sum(size for _, size in operands),
        written,
        product_flops=_product_flops(node),
        product_dtype=str(call.inputs[0].get_dtype()).removeprefix("torch.") if operands else "",
    )


def _triton_kernel(kernel: Any, name: str) -> dict[str, Any]:
    source = next(key for key, own in V.graph.wrapper_code.src_to_kernel.items() if own == name)
    for placeholder in (Placeholder.DESCRIPTIVE_NAME, Placeholder.KERNEL_NAME):
        source = source.replace(str(placeholder), name)
    sizes = {f"{prefix}numel": int(count) for prefix, count in kernel.numels.items()}
    return {"source": source, "symbol": name, "sizes": sizes}


@contextlib.contextmanager
def _recording(launches: list[Launch], sources: dict[str, Any]) -> Iterator[None]:
    kernels: dict[Any, _KernelAccesses] = collections.defaultdict(_KernelAccesses)

    def on_access(kind: str) -> Callable[..., None]:
        def record(kernel: Any, name: str, index: Any, *_: Any, **__: Any) -> None:
            own = kernels[kernel]
            # A value that is invariant in the loop stays in a register between passes.
            repeats = kernel.inside_reduction and any(
                symbol.name.startswith(("r", "tmp")) for symbol in index.free_symbols
            )
            key = (own.passes if repeats else 0, name)
            getattr(own, kind)[key][index] = _elements(kernel, index)

        return record

    def on_flush(kernel: Any) -> None:
        kernels[kernel].passes += any(tree.is_loop for tree in kernel.range_trees)

    def on_call(kernel: Any, name: str, *_: Any, **__: Any) -> None:
        launches.extend(_kernel_launches(kernel, name, kernels[kernel]))
        sources[name] = _triton_kernel(kernel, name)

    def on_graph(graph: Any) -> list[str]:
        launches.extend(
            _library_launch(node)
            for node in graph.scheduler.nodes
            if node.is_extern() and not isinstance(node.node, ir.MultiOutput)
        )
        return []

    def before(method: str, hook: Callable[..., None]) -> Any:
        original = getattr(TritonKernel, method)

        def hooked(*arguments: Any, **options: Any) -> Any:
            hook(*arguments, **options)
            return original(*arguments, **options)

        return mock.patch.object(TritonKernel, method, hooked)

    with (
        before("load", on_access("loads")),
        before("store", on_access("stores")),
        before("store_reduction", on_access("stores")),
        before("codegen_body", on_flush),
        before("call_kernel", on_call),
        mock.patch.object(same_kernels, "_describe", on_graph),
    ):
        yield


def _attention(
    query: Any,
    key: Any,
    value: Any,
    attn_mask: Any = None,
    dropout_p: float = 0,
    is_causal: bool = False,
    *,
    scale: float | None = None,
    enable_gqa: bool = False,
) -> Any:
    """Calls the fused attention that PyTorch selects only if it finds a real GPU."""
    aten, operands, settings = torch.ops.aten, (query, key, value), (dropout_p, is_causal)
    if query.dim() == 4 and query.dtype != torch.float64:
        if query.dtype.itemsize == 2 and attn_mask is None and query.size(-1) <= 256:
            return aten._scaled_dot_product_flash_attention(*operands, *settings, scale=scale)[0]
        if not enable_gqa:
            return aten._scaled_dot_product_efficient_attention(
                *operands, attn_mask, False, *settings, scale=scale
            )[0]
    return aten.scaled_dot_product_attention(
        *operands, attn_mask, *settings, scale=scale, enable_gqa=enable_gqa
    )


def _with_fused_attention(record: Callable[..., Any]) -> Callable[..., Any]:
    def record_fused(*arguments: Any) -> Any:
        module, tensors = record(*arguments)
        for node in module.graph.nodes:
            if node.target is torch.ops.aten.scaled_dot_product_attention.default:
                node.target = _attention
        module.recompile()
        return module, tensors

    return record_fused


def _autotuned(cache: ResultCache, launch: Launch, kernel: Any, order: dict[str, Any]) -> Launch:
    tried = []
    for cubin, call in triton_kernels.configurations(cache, kernel):
        issued = instructions.count(cache, cubin, call)
        tried.append(dataclasses.replace(launch, instructions=issued))
        if tried[-1].bound(order) != "issue":
            break  # No other configuration can be faster.
    return min(tried, key=lambda one: one.seconds(order))


@contextlib.contextmanager
def counter(cache: ResultCache) -> Iterator[Callable[[dict[str, Any]], list[Launch]]]:
    """Yields a function that counts the launches of a baseline. It takes the package's order."""
    compiler = same_kernels.load_compiler()
    compiler.record = _with_fused_attention(compiler.record)
    scripts = [Path(__file__), Path(mock_gpu.__file__), same_kernels.SCRIPT]

    def generate(order: dict[str, Any]) -> list[tuple[dict[str, Any], Any]]:
        launches: list[Launch] = []
        sources: dict[str, Any] = {}
        with _recording(launches, sources), warnings.catch_warnings():
            warnings.simplefilter("ignore", FutureWarning)  # torch.export warns in every call.
            same_kernels.baseline_kernels(compiler, order)
        return [(dataclasses.asdict(one), sources.get(one.name)) for one in launches]

    def count(order: dict[str, Any]) -> list[Launch]:
        return [
            _autotuned(cache, Launch(**counts), kernel, order) if kernel else Launch(**counts)
            for counts, kernel in cache.get(lambda: generate(order), order, *scripts)
        ]

    with (
        tempfile.TemporaryDirectory() as scratch,
        mock.patch.dict(os.environ, TORCHINDUCTOR_CACHE_DIR=scratch, TRITON_CACHE_DIR=scratch),
        # Inductor pads a product only if that was faster on the GPU.
        config.patch(compile_threads=1, use_static_cuda_launcher=False, shape_padding=False),
        mock_gpu.like_an_h200(),
    ):
        yield count
