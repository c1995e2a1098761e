"""Intercepts ATen operators, and either defers each one or records it as a step.

Every tensor is on PyTorch's `meta` device, which computes sizes and strides only. Its `Memory` says
whether the solution put it on the GPU. The tracer runs in inference mode, where operators such as
`conv2d` arrive whole, so a runner picks the same kernels as eager PyTorch.
"""

from __future__ import annotations

import contextlib
import functools
import itertools
import random
from collections.abc import Callable, Iterator, Sequence
from typing import Any, NoReturn

import torch
from torch._decomp import decomposition_table
from torch.utils._python_dispatch import TorchDispatchMode

from warpsmith.recorder import history, library_calls, math_mode
from warpsmith.recorder.history import Memory, View, Write, aten, found, mapped
from warpsmith.recorder.runtime import Runtime, current_line
from warpsmith.recorder.steps import ALLOWED, Steps, name_of

KERNELBENCH_SEED = 42
_META = torch.device("meta")
_COMPOSITE = torch._C.DispatchKey.CompositeImplicitAutograd
_NEEDS_VALUES = {torch.Tag.data_dependent_output, torch.Tag.dynamic_output_shape}
_RECURRENCES = {aten.lstm.input, aten.gru.input, aten.rnn_tanh.input, aten.rnn_relu.input}
_PLAIN_DRAWS = {aten.uniform_.default, aten.normal_.default}
_PRODUCTS_INTO = {op.out: op.default for op in (aten.mm, aten.bmm, aten.addmm, aten.baddbmm)}


def _factories(name: str) -> list[Any]:
    names = (name, f"{name}_like", f"new_{name}")
    return [getattr(aten, known).default for known in names if hasattr(aten, known)]


def _fill(value: Any) -> tuple[Any, ...]:
    return aten.fill_.Scalar, value


# Each of these operators is an allocation and at most one write. Spelling equal contents in one way
# lets `weights` compare them, and lets `steps` find memsets and copies.
_INITIAL_WRITES: dict[Any, Callable[[dict[str, Any]], tuple[Any, ...]]] = {
    operator: write
    for operators, write in [
        ([aten.empty.memory_format, aten.empty_like.default, aten.new_empty.default], lambda a: ()),
        ([*_factories("empty_strided"), aten.empty_permuted.default], lambda a: ()),
        (_factories("zeros"), lambda a: _fill(0)),
        (_factories("ones"), lambda a: _fill(1)),
        (_factories("full"), lambda a: _fill(a["fill_value"])),
        ([aten.scalar_tensor.default], lambda a: _fill(a["s"])),
        (_factories("rand"), lambda a: (aten.uniform_.default,)),
        (_factories("randn"), lambda a: (aten.normal_.default,)),
        ([aten.clone.default, aten._to_copy.default], lambda a: (aten.copy_.default, a["self"])),
    ]
    for operator in operators
}


@contextlib.contextmanager
def untraced() -> Iterator[None]:
    """Lets the recorder's own code use real tensors while the solution's modes are active."""
    with torch._C.DisableTorchFunction(), torch._C._DisableTorchDispatch():
        yield


@functools.cache
def _defaults(operator: Any) -> dict[str, Any]:
    return {parameter.name: parameter.default_value for parameter in operator._schema.arguments}


def _by_name(operator: Any, args: Sequence[Any], kwargs: dict[str, Any]) -> dict[str, Any]:
    defaults = _defaults(operator)
    return {**defaults, **dict(zip(defaults, args, strict=False)), **kwargs}


@functools.cache
def _written_names(operator: Any) -> list[str]:
    return [p.name for p in operator._schema.arguments if p.alias_info and p.alias_info.is_write]


@functools.cache
def _is_composite(operator: Any) -> bool:
    return bool(torch._C._dispatch_has_kernel_for_dispatch_key(operator.name(), _COMPOSITE))


def _layout(tensor: Any) -> tuple[Any, ...]:
    return tensor.dtype, tensor.shape, tensor.stride()


def _recurrence_results(a: dict[str, Any]) -> tuple[Any, ...]:
    """Returns the results of an RNN without running its time steps, which takes minutes."""
    states = list(found(a["hx"], torch.Tensor))
    torch.nn.functional.linear(a["input"], a["params"][0])  # This checks the input's width.
    steps_first = a["input"].transpose(0, 1) if a["batch_first"] else a["input"]
    width = states[0].shape[-1] * (2 if a["bidirectional"] else 1)
    output = steps_first.new_empty([*steps_first.shape[:2], width])
    output = output.transpose(0, 1) if a["batch_first"] else output
    return output, *(state.new_empty(state.shape) for state in states)


class EagerMode(TorchDispatchMode):  # type: ignore[misc]
    """A dispatch mode for a process that need not import TorchDynamo."""

    @classmethod
    def _should_skip_dynamo(cls) -> bool:
        return False  # The default imports TorchDynamo, which takes seconds.


class Tracer(EagerMode):
    """While `constructing` is set, writes are deferred even if they depend on weights.

    `on_write` is called after each deferred write. With `allows_draws`, `forward` may call `rand`
    and `randn`. `call` is the number of the current call of `forward`, counted from 0.
    """

    def __init__(self, runtime: Runtime) -> None:
        super().__init__()
        self.runtime, self.steps = runtime, Steps(runtime)
        self.constructing = True
        self.allows_draws = False
        self.call = 0
        self._draws_of_first_call = random.Random(KERNELBENCH_SEED)
        self.on_write: Callable[[Write], None] = lambda write: None
        self.memories: dict[int, Memory] = {}  # These are in the order of their creation.
        self.operators = 0  # This counts the calls of ATen operators.
        self._offered: dict[int, int] = {}  # These are indices of readable inputs, by address.
        self._serials = itertools.count(1)
        self._stream = (KERNELBENCH_SEED, 0, 0)  # This holds the seed, the draws and their bytes.
        self._inherited_device = True
        self._layouts: dict[str, Any] = {}

    @property
    def work(self) -> int:
        """Returns the operators so far. Each MiB that constants were computed in counts as one."""
        return self.operators + (self.steps.evaluated_bytes >> 20)

    def seed(self, seed: int = KERNELBENCH_SEED) -> None:
        self._stream = (seed, 0, 0)

    def input(self, address: int, dtype: Any, shape: Sequence[int], strides: Sequence[int]) -> Any:
        """Returns a tensor over a buffer of the task. Empty `strides` mean contiguous."""
        with untraced():
            tensor = torch.empty(shape, dtype=dtype, device=_META)
            if strides:
                tensor = torch.empty_strided(shape, strides, dtype=dtype, device=_META)
            memory = self._register(tensor, on_device=True)
        memory.address, memory.is_input = address, True
        return tensor

    def offer(self, tensor: Any, index: int, value: float) -> None:
        """Lets host code read the one-element input number `index`, which then holds `value`."""
        with untraced():
            memory = self.view(tensor).memory
            memory.value = torch.full([1], value, dtype=tensor.dtype).untyped_storage()
        self._offered[memory.address or 0] = index

    def on_device(self, tensor: Any) -> bool:
        with untraced():
            memory = self.memories.get(tensor.untyped_storage()._cdata)
        return memory is not None and memory.on_device

    def view(self, tensor: Any) -> View:
        """Returns the current state of a tensor."""
        with untraced():
            tensor = self._adopt(tensor)
            memory = self.memories[tensor.untyped_storage()._cdata]
            if memory.exposed is not None:
                self._snapshot(memory)
            layout = tuple(tensor.shape), tensor.stride(), tensor.storage_offset()
            return View(memory, len(memory.writes), tensor.dtype, *layout)

    def value(self, tensor: Any, use: str) -> Any:
        """Returns a real CPU tensor, or rejects the solution if `use` needs unknown values."""
        with untraced():
            view = self.view(tensor)
            inputs = self._offered_inputs([view])
            if inputs is None:
                self._reject_host_use(use)
            for index in inputs:
                self.runtime.read_input(index)
            return history.evaluate([view])[0]

    def is_constant(self, views: list[View]) -> bool:
        if any(view.memory.address is not None for view in views):
            return False
        writes = history.needed_writes(views)
        return not history.reads_input(writes) and not history.first_draw(writes)

    def pointer(self, tensor: Any) -> int:
        """Returns `data_ptr()`. Only the pointer of a CPU tensor can be dereferenced."""
        with untraced():
            view = self.view(tensor)
            if not view.size:
                return 0
            if view.memory.on_device:
                return self.steps.address(view)
            if view.memory.exposed is None:
                real = self.value(tensor, "the pointer of a CPU tensor")
                view.memory.exposed = real.untyped_storage()
            return int(view.on(view.memory.exposed).data_ptr())

    def __torch_dispatch__(
        self, operator: Any, types: Any, args: Sequence[Any] = (), kwargs: Any = None
    ) -> Any:
        self.operators += 1
        with torch._C.DisableTorchFunction():
            arguments = mapped(_by_name(operator, args, kwargs or {}), torch.Tensor, self._adopt)
            return self._dispatch(operator, arguments)

    def _dispatch(self, operator: Any, a: dict[str, Any]) -> Any:
        if operator.overloadpacket in (aten.to, aten.type_as):
            return self._convert(a)
        if operator in _INITIAL_WRITES:
            result = self._infer(operator, a)
            self._register(result, self._placement(a))
            if write := _INITIAL_WRITES[operator](a):
                self._dispatch(write[0], _by_name(write[0], (result, *write[1:]), {}))
            return result
        if operator is aten.zero_.default:
            return self._dispatch(aten.fill_.Scalar, {"self": a["self"], "value": 0})
        if operator in _PLAIN_DRAWS and self.allows_draws and not self.constructing:
            return self._dispatch(
                aten.fill_.Scalar, {"self": a["self"], "value": self._idle_draw()}
            )
        if operator in history.OVERWRITING:
            if operator is aten.copy_.default:
                torch._C._infer_size(a["self"].shape, a["src"].shape)
            self._write(operator, a, [a["self"]])
            return a["self"]
        if name_of(operator) in library_calls.FUSED:
            with self:
                a = library_calls.fused_operands(a)
        if operator in _PRODUCTS_INTO and self._write_product(_PRODUCTS_INTO[operator], a):
            return a["out"]
        allowed = name_of(operator) in ALLOWED
        if not allowed and _is_composite(operator):
            return self._decompose(operator, functools.partial(operator._op_dk, _COMPOSITE), a)
        if _NEEDS_VALUES & set(operator.tags) and (not allowed or self._has_mask(a)):
            use = f"`{name_of(operator).replace('_local_scalar_dense', 'item')}`"
            real = mapped(a, torch.Tensor, lambda tensor: self.value(tensor, use))
            return mapped(history.call(operator, real), torch.Tensor, self._adopt)
        if operator.is_view or torch.Tag.inplace_view in operator.tags:
            return self._infer(operator, a)
        if not allowed and not self._draws(operator) and not self._is_deferred(a):
            if (result := self._rewrite(operator, a)) is not NotImplemented:
                return result
        return self._compute(operator, a)

    def _idle_draw(self) -> float:
        """Returns the value of each element of a draw. It is 0 in the task's reference.

        The first call gets other values, so a draw that changes an output makes that call wrong.
        """
        return 0.0 if self.call else self._draws_of_first_call.uniform(0.5, 1)

    def _compute(self, operator: Any, a: dict[str, Any]) -> Any:
        if a.get("dropout_p") or (operator in _RECURRENCES and a["train"] and a["dropout"]):
            self.runtime.reject(
                "dropout draws random numbers, so no output can be verified", "mistake"
            )
        if "running_mean" in a and (a.get("training") or a.get("use_input_stats")):
            a = {**a, "running_mean": None, "running_var": None}  # The results do not read them.
        result = self._infer(operator, a)
        written = list(found([a[name] for name in _written_names(operator)], torch.Tensor))
        fresh = [t for t in found(result, torch.Tensor) if not self._is_known(t)]
        for tensor in fresh:
            self._register(tensor, self._placement(a))
        if fresh or written:
            self._write(operator, a, written or list(found(result, torch.Tensor)))
        return result

    def _write_product(self, operator: Any, a: dict[str, Any]) -> bool:
        """Records a product that writes its `out` without a copy, and returns whether it can."""
        out, operands = a["out"], {name: value for name, value in a.items() if name != "out"}
        matrices = list(found(operands, torch.Tensor))[-2:]
        overlaps = any(self.view(matrix).memory is self.view(out).memory for matrix in matrices)
        fits = _layout(self._infer(operator, operands))[:2] == _layout(out)[:2]
        if overlaps or not fits or self._is_deferred(operands):
            return False
        self._write(operator, operands, [out])
        return True

    def _rewrite(self, operator: Any, a: dict[str, Any]) -> Any:
        """Expresses an operator that is not allowed by others, or returns NotImplemented."""
        written = _written_names(operator)
        packet = getattr(aten, operator.overloadpacket.__name__.removesuffix("_"), None)
        if len(written) == 1 and packet is not None:
            given = {name: value for name, value in a.items() if name not in ("out", "result")}
            for overload in (getattr(packet, name) for name in packet.overloads()):
                if name_of(overload) in ALLOWED and _defaults(overload).keys() >= given.keys():
                    with self, contextlib.suppress(TypeError, RuntimeError):
                        result = history.call(overload, {**_defaults(overload), **given})
                        return a[written[0]].resize_(result.shape).copy_(result)
        # PyTorch's other decompositions end in `prims` operators, which no runner executes.
        decomposition = decomposition_table.get(operator)
        if getattr(decomposition, "__module__", "") == "torch._decomp.decompositions":
            return self._decompose(operator, decomposition, a)
        return NotImplemented

    def _decompose(self, operator: Any, function: Any, a: dict[str, Any]) -> Any:
        outer, self._inherited_device = self._inherited_device, self._placement(a)
        try:
            with self:
                return history.call(operator, a, function)
        finally:
            self._inherited_device = outer

    def _convert(self, a: dict[str, Any]) -> Any:
        """Implements `to` and `type_as`, which PyTorch would skip between two meta tensors."""
        tensor, other = a["self"], a.get("other")
        dtype = other.dtype if other is not None else a.get("dtype") or tensor.dtype
        on_device = self._placement(a if other is None else {"self": other})
        layout = a.get("memory_format") or torch.preserve_format
        result = tensor.to(dtype=dtype, memory_format=layout)
        if result is tensor:
            if on_device == self.on_device(tensor) and not a.get("copy"):
                return tensor
            result = torch.empty_like(tensor)
        if not on_device and self.view(tensor).memory.is_unknown:
            self.value(tensor, "a copy to the CPU")
        self._register(result, on_device)
        self._write(
            aten.copy_.default, {"self": result, "src": tensor, "non_blocking": False}, [result]
        )
        return result

    def _infer(self, operator: Any, a: dict[str, Any]) -> Any:
        """Returns meta tensors for the results. PyTorch computes most of them slowly."""
        a = mapped(a, torch.device, lambda _: _META)
        if "device" in a:
            a |= {"device": _META, "pin_memory": None} if "pin_memory" in a else {"device": _META}
        if operator in _RECURRENCES:
            return _recurrence_results(a)
        return library_calls.with_gpu_layout(name_of(operator), a, self._meta_results(operator, a))

    def _meta_results(self, operator: Any, a: dict[str, Any]) -> Any:
        if name_of(operator) in library_calls.CUDNN_OPERATORS:
            return library_calls.infer_cudnn_result(name_of(operator), a)
        key = repr((operator, torch.get_default_dtype(), mapped(a, torch.Tensor, _layout)))
        if key in self._layouts:
            dtype, shape, strides = self._layouts[key]
            return torch.empty_strided(shape, strides, dtype=dtype, device=_META)
        result = history.call(operator, a)
        if isinstance(result, torch.Tensor) and not self._is_known(result):
            self._layouts[key] = _layout(result)
        return result

    def _write(self, operator: Any, a: dict[str, Any], results: list[Any]) -> None:
        views = [self.view(tensor) for tensor in results]
        write = Write(operator, mapped(a, torch.Tensor, self.view), views, current_line())
        dtypes = {view.dtype for view in write.reads()}
        write.math = math_mode.of_operator(name_of(operator), dtypes, self.runtime.reject)
        for view in views:
            view.memory.constant_argument = False
        if self._draws(operator):
            write.draw = seed, count, size = self._stream
            self._stream = (seed, count + 1, size + views[0].size)
        if self._is_deferred(a) or self._is_scalar_work(write):
            self._defer(write)
            self.on_write(write)
            for view in views:
                self._refresh(view)
            self._finish_upload(write)
            return
        if write.draw:
            self.runtime.reject(
                f"`{name_of(operator)}` draws random numbers, so no output can be verified",
                "mistake",
            )
        self._check_devices(write)
        for view in views:
            if view.memory.copy_on_write or not view.memory.on_device:
                self.steps.make_private(view.memory, keep_content=not write.replaces_content())
        self.steps.run(write)
        self._finish_upload(write)
        for view in views:
            self._offered.pop(view.memory.address or 0, None)

    def _check_devices(self, write: Write) -> None:
        """Raises PyTorch's error for mixed devices, and rejects CPU work on unknown values.

        A module may keep state in a plain attribute, which starts on the CPU and which its first
        call moves to the device. That call's copies of it become copies within the device, which
        they are in all later calls.
        """
        operands = [view for view in found(write.arguments, View) if view.shape]
        on_cpu = [view for view in write.results if not view.memory.on_device]
        if write.operator is aten.copy_.default:
            if on_cpu and (self.call or not on_cpu[0].memory.is_state):
                self._reject_host_use("a copy to the CPU")
        elif on_cpu and not any(view.memory.on_device for view in operands):
            self._reject_host_use(f"`{name_of(write.operator)}` on the CPU")
        elif any(
            not view.memory.on_device
            for view in (write.results if write.operator is aten.index.Tensor else operands)
        ):
            raise RuntimeError(
                "Expected all tensors to be on the same device, but found at least two devices, "
                "cuda:0 and cpu!"
            )

    def _reject_host_use(self, use: str) -> NoReturn:
        self.runtime.reject(
            f"{use} needs a tensor's values on the host. Host code runs before the inputs exist "
            "and can read only one-element weights, so keep the value in a tensor and read it in "
            "a kernel"
        )

    def _finish_upload(self, write: Write) -> None:
        """PyTorch synchronizes the current stream after a blocking copy from the CPU."""
        if write.operator is not aten.copy_.default or write.arguments["non_blocking"]:
            return
        uploads = write.results[0].memory.on_device and not write.arguments["src"].memory.on_device
        if uploads and not self.runtime.is_capturing():
            self.runtime.cuda("cudaStreamSynchronize", self.runtime.current_stream())

    def _defer(self, write: Write) -> None:
        write.serial, write.point = next(self._serials), self.runtime.point()
        write.compute_digests()
        for memory in {view.memory for view in write.results}:
            memory.writes.append(write)

    def _is_deferred(self, a: dict[str, Any]) -> bool:
        views = [self.view(tensor) for tensor in found(a, torch.Tensor)]
        if any(view.memory.is_unknown for view in views):
            return False
        if not any(view.memory.on_device for view in views):
            return True
        if self.runtime.is_capturing():  # Each replay of a CUDA graph repeats its writes.
            return False
        return self.constructing or not history.reads_input(history.needed_writes(views))

    def _is_scalar_work(self, write: Write) -> bool:
        """Returns whether the write makes one element of weights that host code may read."""
        if not self._offered or write.draw or self.runtime.is_capturing():
            return False
        for view in write.results:
            if view.memory.address is not None or view.memory.size != view.dtype.itemsize:
                return False
        return self._offered_inputs(write.reads()) is not None

    def _offered_inputs(self, views: list[View]) -> set[int] | None:
        """Returns the readable inputs that the views depend on, or None if a value is unknown."""
        placed = [view.memory for view in views if view.memory.is_unknown]
        if any(memory.address not in self._offered for memory in placed):
            return None
        writes = history.needed_writes(views)
        inputs = history.inputs_read(writes) + [memory for memory in placed if memory.is_input]
        if history.first_draw(writes) or any(m.address not in self._offered for m in inputs):
            return None
        return {self._offered[memory.address or 0] for memory in inputs}

    def _placement(self, a: dict[str, Any]) -> bool:
        """Returns whether an operator's results are on the GPU."""
        device, tensors = a.get("device"), list(found(a, torch.Tensor))
        if device is not None and device != _META:
            return bool(device.type != "cpu")
        if tensors:
            return any(map(self.on_device, tensors))
        return device is not None and self._inherited_device

    def _is_known(self, tensor: Any) -> bool:
        return tensor.untyped_storage()._cdata in self.memories

    def _register(self, tensor: Any, on_device: bool) -> Memory:
        storage = tensor.untyped_storage()
        if storage._cdata not in self.memories:
            self.memories[storage._cdata] = Memory(
                storage, tensor.dtype, on_device, is_state=self.constructing
            )
            if on_device:
                self.steps.allocator.allocate(self.memories[storage._cdata])
        return self.memories[storage._cdata]

    def _adopt(self, tensor: Any) -> Any:
        """Returns a traced tensor for one that was made elsewhere, as `torch.tensor` does."""
        if tensor.is_meta:
            if not self._is_known(tensor):
                self._register(tensor, on_device=False)
            return tensor
        literal = tensor.clone(memory_format=torch.contiguous_format)
        traced = torch.empty_like(literal, device=_META)
        self._define(self.view(traced), literal)
        return traced

    def _define(self, view: View, literal: Any) -> None:
        arguments = {"self": view, "src": literal, "non_blocking": False}
        self._defer(Write(aten.copy_.default, arguments, [view], current_line()))

    def _snapshot(self, memory: Memory) -> None:
        """Picks up what the solution has written through a CPU tensor's pointer."""
        whole = memory.whole()
        self._define(whole, whole.on(memory.exposed).clone())

    def _refresh(self, view: View) -> None:
        """Shows an operator's write to a solution that holds the CPU tensor's pointer."""
        if view.memory.exposed is not None:
            whole = view.memory.whole()
            whole.on(view.memory.exposed).copy_(history.evaluate([whole])[0])

    @staticmethod
    def _draws(operator: Any) -> bool:
        return (
            torch.Tag.nondeterministic_seeded in operator.tags and name_of(operator) not in ALLOWED
        )

    @staticmethod
    def _has_mask(a: dict[str, Any]) -> bool:
        return any(
            t.dtype in (torch.bool, torch.uint8) for t in found(a.get("indices"), torch.Tensor)
        )
