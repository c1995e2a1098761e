"""Wraps the private interfaces of PyTorch's compiler that Warpsmith uses.

A new release of PyTorch should need changes only here, in `compilation`, in `python_numbers` and
in `aten_graphs`. python/tests/full/test_newest_pytorch.py runs the back end on the newest one.
"""

from __future__ import annotations

import contextlib
import functools
import itertools
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any
from unittest import mock

import torch
import torch._dynamo
import torch._functorch.aot_autograd
import torch._functorch.config
import torch._inductor.config
import torch._inductor.exc
from torch._dynamo import pgo
from torch._dynamo.symbolic_convert import InstructionTranslator, TensorifyState
from torch._guards import CompileContext, TracingContext
from torch._subclasses.fake_tensor import FakeTensor, FakeTensorMode
from torch.fx.experimental import symbolic_shapes
from torch.fx.experimental.proxy_tensor import make_fx
from torch.utils import _pytree as pytree
from torch.utils._python_dispatch import TorchDispatchMode

from warpsmith.execution.custom_op import is_transformed

InductorError = torch._inductor.exc.InductorError
# A back end raises this to make Dynamo trace again.
RestartAnalysis = torch._dynamo.exc.RestartAnalysis
inductor_config = torch._inductor.config

_RECOMPILE_LIMIT = 64
_compiled_frames: list[set[Any]] = []


def is_operator(target: Any) -> bool:
    return isinstance(target, torch._ops.OpOverload)


def operator_named(name: str) -> Any:
    """Returns an operator such as `aten.add.Tensor`. It may be one of Inductor's primitives."""
    from torch._inductor import inductor_prims  # noqa: F401

    return functools.reduce(getattr, name.split("."), torch.ops)


def is_factory(operator: Any) -> bool:
    """Returns whether an operator needs a device, because it has no tensor argument."""
    return not any("Tensor" in str(parameter.type) for parameter in operator._schema.arguments)


def is_mutating(target: Any) -> bool:
    return not is_operator(target) or bool(target._schema.is_mutable)


def _accepts_size(kind: Any) -> bool:
    inner = kind.containedTypes()
    return any(map(_accepts_size, inner)) or kind.kind() in (
        "SymIntType",
        "NumberType",
        "TensorType",
    )


def arguments_by_name(
    operator: Any, args: Sequence[Any], kwargs: Mapping[str, Any]
) -> dict[str, Any]:
    """Returns all arguments of a call in the order of the schema, including the defaults."""
    defaults = {given.name: given.default_value for given in operator._schema.arguments}
    return {**defaults, **dict(zip(defaults, args, strict=False)), **kwargs}


@functools.cache
def size_parameters(operator: Any) -> dict[str, bool]:
    """Returns for each parameter of an operator whether it accepts a symbolic integer."""
    return {given.name: _accepts_size(given.real_type) for given in operator._schema.arguments}


def has_hint(size: Any) -> bool:
    """Returns False for a size that depends on the values in a tensor."""
    return isinstance(size, int) or size.node.hint is not None


def hint(size: Any) -> int:
    """Returns a size's value in the call that is being compiled, without adding a guard."""
    return size if isinstance(size, int) else int(size.node.hint)


def number_of(value: Any) -> Any:
    """Returns a number's value in the call that is being compiled, or else None."""
    if isinstance(value, (torch.SymInt, torch.SymFloat, torch.SymBool)):
        return value.node.pytype(value.node.hint) if has_hint(value) else None
    return value if isinstance(value, (int, float)) else None


def expression(size: Any) -> Any:
    """Returns an integer, or the SymPy expression of a symbolic size."""
    if isinstance(size, int):
        return size
    return int(size.node.expr) if size.node.expr.is_number else size.node.expr


def may_guard(size: Any) -> bool:
    """Returns whether a guard on a symbolic size is harmless.

    Dynamo rejects a guard within a range that the user has declared, and it stops compiling a
    function after a few guard failures.
    """
    compile_id = CompileContext.current_compile_id()
    count = compile_id and compile_id.frame_compile_id
    if count is None or 2 * count >= torch._dynamo.config.recompile_limit:
        return False
    return not any(
        isinstance(constraint, symbolic_shapes.StrictMinMaxConstraint)
        for tracked in size.node.shape_env.tracked_fakes or ()
        for constraint in getattr(tracked.symbolic_context, "constraint_sizes", None) or ()
    )


def evaluate_fake(target: Any, args: Sequence[Any], like: Any) -> Any:
    """Calls an operator on fake tensors. `like` is a fake tensor of the same graph."""
    with like.fake_mode, torch._dispatch.python.enable_python_dispatcher():
        return target(*args)


def is_plain_fake(value: Any) -> bool:
    """Returns whether a value of a graph stands for an ordinary tensor."""
    return isinstance(value, FakeTensor)


def making_fakes() -> Any:
    """Returns a context in which new tensors are fake."""
    return FakeTensorMode()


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
    try:
        from torch._inductor.codegen import custom_extern_kernel_codegen as registry
    except ImportError:  # An older PyTorch has no such registry.
        return
    name, operator.implementation = f"torch.ops.{operator}", implementation

    def write(node: Any, write_line: Callable[[str], None]) -> None:
        write_line(f"{node.get_name()} = {name}.implementation({', '.join(node.codegen_args())})")

    registry.CUSTOM_EXTERN_KERNEL_CODEGEN[name] = registry.CustomCodegen(python=write)


def inductor_settings(mode: str | None, options: Mapping[str, Any]) -> dict[str, Any]:
    """Returns Inductor's settings for torch.compile's arguments, which PyTorch checks here."""
    return dict(torch._TorchCompileInductorWrapper(mode, dict(options), None).config)


def _unwrapped(backend: Any) -> Any:
    while hasattr(backend, "_torchdynamo_orig_backend"):
        backend = backend._torchdynamo_orig_backend
    return backend


def name_of_backend(backend: Any) -> str | None:
    return getattr(_unwrapped(backend), "compiler_name", None)


def settings_if_inductor(backend: Any) -> dict[str, Any] | None:
    """Returns the settings of a back end that is Inductor, and None for any other."""
    backend = _unwrapped(backend)
    return dict(backend.config) if isinstance(backend, torch._TorchCompileInductorWrapper) else None


def replace_backend(replace: Callable[[Any], Any]) -> None:
    """Changes the back end of the graph that Dynamo is tracing."""
    output = InstructionTranslator.current_tx().output
    output.compiler_fn = replace(output.compiler_fn)


def trace_functional(function: Callable[..., Any], inputs: Sequence[Any], device: Any) -> Any:
    """Returns the ATen graph for contiguous tensors of each (shape, dtype), or None on failure.

    Its only mutations are final copies into its inputs.
    """
    with torch._guards.tracing(None), FakeTensorMode(allow_non_fake_inputs=True), torch.no_grad():
        tensors = [torch.empty(shape, dtype=dtype, device=device) for shape, dtype in inputs]
        try:
            return make_fx(torch.func.functionalize(lambda *given: function(*given)))(*tensors)
        except RuntimeError:
            return None


class _RandomnessDetector(TorchDispatchMode):  # type: ignore[misc]
    supports_higher_order_operators = True
    is_random = False

    def __torch_dispatch__(self, target: Any, types: Any, args: Any, kwargs: Any = None) -> Any:
        if is_operator(target) and torch.Tag.nondeterministic_seeded in target.tags:
            # Attention has this tag even without dropout.
            self.is_random |= arguments_by_name(target, args, kwargs or {}).get("dropout_p") != 0
        return target(*args, **(kwargs or {}))


class _StateObserver(TorchDispatchMode):  # type: ignore[misc]
    supports_higher_order_operators = True

    def __init__(self, watch: Callable[[Any], None]) -> None:
        super().__init__()
        self._watch = watch

    def __torch_dispatch__(self, target: Any, types: Any, args: Any, kwargs: Any = None) -> Any:
        if is_operator(target):
            given = arguments_by_name(target, args, kwargs or {})
            for parameter in target._schema.arguments:
                # A batch norm's schema does not declare that it updates its statistics.
                is_written = parameter.is_write or parameter.name.startswith("running_")
                for value in pytree.tree_leaves(given[parameter.name]):
                    self._observe(value, is_written)
        return target(*args, **(kwargs or {}))

    def _observe(self, value: Any, is_written: bool) -> None:
        if isinstance(value, torch.Generator):
            self._watch(value)
        elif type(value) in (torch.Tensor, torch.nn.Parameter) and not value.is_meta:
            if value.requires_grad:
                self._watch(value)
            if is_written and value.layout == torch.strided:
                self._watch(value.untyped_storage())


@contextlib.contextmanager
def observing_state(watch: Callable[[Any], None]) -> Iterator[None]:
    """Passes state to `watch` before an eager operator can change it.

    The state is a storage, a generator, or a tensor that may get a gradient.
    """
    # Dynamo would skip forever each compiled function that it meets under a dispatch mode.
    with torch.compiler.set_stance("force_eager"), _StateObserver(watch):
        yield


def side_effects(module: Any, inputs: Sequence[Any]) -> tuple[bool, list[Any]]:
    """Returns whether a Dynamo graph draws random numbers, and the inputs that it overwrites.

    The graph runs on fake tensors. If it cannot finish there, the result covers the part that ran.
    """
    mode, detector = FakeTensorMode(allow_non_fake_inputs=True), _RandomnessDetector()
    versions: dict[int, int] = {}

    def fake_of(given: Any) -> Any:
        if not torch.is_tensor(given):
            return hint(given)
        # Dynamo passes a float that varies as a tensor, and the graph needs its value.
        is_number = given.dim() == 0 and given.is_cpu
        real = given.detach().clone() if is_number else given.detach()
        return mode.fake_tensor_converter.from_real_tensor(mode, real, make_constant=is_number)

    with torch._guards.tracing(None), torch.no_grad(), contextlib.suppress(Exception):
        fakes = list(map(fake_of, inputs))
        versions = {i: version_of(fake) for i, fake in enumerate(fakes) if torch.is_tensor(fake)}
        with mode, detector:
            module.forward(*fakes)
    return detector.is_random, [inputs[i] for i in versions if versions[i] != version_of(fakes[i])]


def note_frame() -> None:
    """Records the function that Dynamo is compiling, for `isolated`."""
    if _compiled_frames:
        _compiled_frames[-1].add(TracingContext.get_traced_code()[0])


@contextlib.contextmanager
def isolated() -> Iterator[None]:
    """Keeps the compilations within the context from affecting earlier and later ones.

    Dynamo counts recompilations and remembers the sizes that it has seen for each function. It also
    remembers the names of the floats that had to be constants.
    """
    sizes_seen, pgo._CODE_STATE = pgo._CODE_STATE, pgo.defaultdict(pgo.CodeState)
    _compiled_frames.append(set())
    try:
        with mock.patch.object(TensorifyState, "force_specializations", set()):
            yield
    finally:
        pgo._CODE_STATE = sizes_seen
        for code in _compiled_frames.pop():
            torch._dynamo.reset_code(code)


def compile_function(
    function: Callable[..., Any],
    backend: Any,
    on_guards: Callable[[Mapping[str, Any]], None],
    dynamic: bool | None = None,
) -> Callable[..., Any]:
    """Returns `torch.compile(function)`, which also notices hooks that are added later.

    After each compilation, `on_guards` receives the guarded values by their Python expression.
    """

    def keep_all(guards: Sequence[Any]) -> list[bool]:
        on_guards({guard.name: guard.value for guard in guards if guard.has_value})
        return [True] * len(guards)

    options = {"guard_filter_fn": keep_all}
    compiled = torch.compile(function, backend=backend, dynamic=dynamic, options=options)
    config = torch._dynamo.config
    limit = max(config.recompile_limit, _RECOMPILE_LIMIT)
    # `config.patch` would cost several microseconds in every call.
    patch = config._make_closure_patcher(skip_nnmodule_hook_guards=False, recompile_limit=limit)

    def call(*args: Any, **kwargs: Any) -> Any:
        revert = patch()
        try:
            return compiled(*args, **kwargs)
        finally:
            revert()

    return call


def keeping_saved_tensors() -> Any:
    """Returns a context in which a backward graph is compiled to leave its inputs intact."""
    return torch._functorch.config.patch(donated_buffer=False)


def allow_retained_graph(node: Any) -> None:
    """Lets a node from `keeping_saved_tensors` run twice. PyTorch takes None for a donation."""
    metadata = node._forward_cls.metadata
    metadata.bw_donated_idxs = metadata.bw_donated_idxs or []


def origin_of(tensor: Any) -> tuple[Any, int]:
    """Returns the autograd node and its output that a tensor is, or that was copied into it."""
    node = tensor.grad_fn
    if type(node).__name__ == "CopyBackwards":
        return node.next_functions[1]  # type: ignore[no-any-return]
    return node, tensor.output_nr


def is_compiled_after(node: Any, earlier: Any) -> bool:
    """Returns whether an autograd node is a compiled graph's, and newer than `earlier`."""
    is_compiled = hasattr(getattr(node, "_forward_cls", None), "_aot_id")
    return is_compiled and node._sequence_nr() > earlier._sequence_nr()


def running_node() -> Any:
    return torch._C._current_autograd_node()


def is_graph_retained() -> bool:
    """Returns the `retain_graph` of the running backward pass."""
    return bool(torch._C._autograd._get_current_graph_task_keep_graph())


def is_transformed_gradient(tensor: Any) -> bool:
    """Returns whether a gradient is batched or has a tangent, which compiled code cannot read."""
    is_batched = torch._C._functorch.is_legacy_batchedtensor(tensor)
    return is_batched or torch.autograd.forward_ad.unpack_dual(tensor).tangent is not None


def base_of(tensor: Any) -> Any:
    return tensor if tensor._base is None else tensor._base


def version_of(tensor: Any) -> int:
    """Returns a number that every in-place update changes. An inference tensor has none."""
    return 0 if tensor.is_inference() else int(tensor._version)


def mark_dynamic(tensor: Any, axis: int) -> None:
    """Makes Dynamo trace an axis symbolically if it can. The mark is in `vars(tensor)`."""
    torch._dynamo.maybe_mark_dynamic(tensor, axis)


def active_transform() -> str | None:
    """Returns the name of a tracer or transform under which Dynamo cannot run, or None."""
    if is_transformed():
        return "a torch.func transform or forward-mode differentiation"
    if torch._C._is_tracing() or torch.fx._symbolic_trace.is_fx_symbolic_tracing():
        return "a TorchScript or FX trace"
    return "a dispatch mode" if torch._C._len_torch_dispatch_stack() else None
