"""Runs one candidate on any inputs that its task accepts."""

from __future__ import annotations

import functools
import warnings
from collections.abc import Callable, Mapping, Sequence
from typing import Any

import torch

from warpsmith.execution import compiler_options
from warpsmith.execution.first_call import ComparedOnce, Function
from warpsmith.execution.host import HostKernels
from warpsmith.execution.native_plan import direct_call
from warpsmith.execution.plan import ALIGNMENT, CompiledKernels, ResolvedPlan, plain_mode
from warpsmith.execution.recorded_plan import RecordedPlan, triton_modules
from warpsmith.execution.triton_file import uses_triton
from warpsmith.execution.verified_calls import VerifiedCalls
from warpsmith.plans.arithmetic import values
from warpsmith.plans.comment import plan_of
from warpsmith.plans.inputs import bind_inputs, dims_of

_MAX_CACHED_PLANS = 256


def _aligned(tensor: Any) -> Any:
    """Returns a contiguous tensor whose address allows vector loads."""
    if tensor.data_ptr() % ALIGNMENT:
        return tensor.clone(memory_format=torch.contiguous_format)
    return tensor.contiguous()


def _number(text: str) -> int | float:
    if text in ("True", "False"):
        return text == "True"
    return int(text) if text.lstrip("-").isdigit() else float(text)


class Executor:
    """The `Computation` of a candidate. Its tensors are the task's inputs, in their order.

    `settings` names dimensions, scalars and omitted inputs, as in "rows=8,eps=1e-05,bias=None".
    A candidate with host code needs its recorded `program` in the evaluation's record.
    With `verified`, `run` and `prepared` use the reference for every other call.
    """

    def __init__(self, champion: Mapping[str, Any], verified: VerifiedCalls | None = None) -> None:
        self._verified, self._has_warned = verified, False
        self._task, self._program = champion["task"], champion["evaluation"].get("program")
        self._candidate = self._program["source"] if self._program else champion["candidate"]
        has_host_code = self._program or uses_triton(champion["evaluation"])
        self.plan = {} if has_host_code else plan_of(self._candidate)
        kernels = champion["evaluation"]["kernels"]
        self._parameters = {kernel["name"]: kernel["parameters"] for kernel in kernels}
        self._dtypes = {
            spec["name"]: getattr(torch, spec["dtype"]) for spec in self._task["inputs"]
        }
        # A CUDA graph reads this plan's uploads, so the plan must outlive the cache `_prepared`.
        self._recorded = RecordedPlan(self._program) if self._program else None
        self._compiled: dict[Any, CompiledKernels] = {}
        self._prepared: dict[Any, Callable[[Sequence[Any]], list[Any]]] = {}

    def compiled(self, device: Any) -> CompiledKernels:
        """Returns the kernels for a device. Raises RuntimeError or OSError if they do not build."""
        if device not in self._compiled:
            names = self._program["kernels"] if self._program else list(self._parameters)
            options = compiler_options.options_of(self._candidate, self.plan)
            source = compiler_options.with_macros(self._candidate, options)
            if device.type == "cpu":
                self._compiled[device] = HostKernels(source, names)
            elif device.type == "cuda":
                from warpsmith.execution.cuda import CudaKernels

                flags = compiler_options.nvrtc_flags(options)
                with torch.cuda.device(device):
                    kernels = CudaKernels(source, names, device.index, flags)
                    for name, module in triton_modules(self._program or {}).items():
                        kernels.load(bytes.fromhex(module["cubin"]), {name: module["symbol"]})
                self._compiled[device] = kernels
            else:
                raise TypeError(f"the inputs are on {device}; kernels run on CUDA and on the CPU")
        return self._compiled[device]

    def _by_name(self, tensors: Sequence[Any], settings: str) -> tuple[dict[str, Any], Any]:
        """Returns the inputs and the given numbers. Raises TypeError for a dtype or a device."""
        texts = dict(setting.split("=") for setting in settings.split(",") if setting)
        inputs: dict[str, Any] = dict.fromkeys(self._dtypes)
        device = tensors[0].device
        for name, tensor in zip([n for n in inputs if n not in texts], tensors, strict=True):
            if tensor.dtype != self._dtypes[name] or tensor.device != device:
                found = f"{name} is {tensor.dtype} on {tensor.device}"
                raise TypeError(f"{found}; pass {self._dtypes[name]} on {device}")
            inputs[name] = tensor
        return inputs, {name: _number(text) for name, text in texts.items() if name not in inputs}

    def _with_scalars(self, numbers: Mapping[str, Any]) -> dict[str, Any]:
        known = dict(numbers)
        for scalar in self._task["scalars"]:
            name, text = scalar["name"], scalar["expression"]
            if name not in known:
                known[name] = values(text, known)[0] if text else scalar["value"]
            known[name] = float(known[name]) if "float" in scalar["dtype"] else int(known[name])
        return known

    def _numbers(self, inputs: Mapping[str, Any], given: Mapping[str, Any]) -> dict[str, Any]:
        """Returns the dimensions and scalars. The inputs may be fake tensors."""
        shapes = {name: tuple(map(int, t.shape)) for name, t in inputs.items() if t is not None}
        return self._with_scalars(dims_of(self._task, shapes, **given))

    def prepare(
        self, tensors: Sequence[Any], settings: str
    ) -> Callable[[Sequence[Any]], list[Any]]:
        """Returns a function that runs the candidate, with little overhead.

        The function does not check that its tensors have the shapes, dtypes and device of these.
        If the task names strides, they must be equal too.
        """
        inputs, given = self._by_name(tensors, settings)
        device = tensors[0].device
        kernels = self.compiled(device)
        laid_out, dims = bind_inputs(self._task, inputs, **given)
        numbers = self._with_scalars(dims) | kernels.facts()
        plan = self._recorded or ResolvedPlan(self._task, self.plan, self._parameters, numbers)
        names = [name for name, tensor in inputs.items() if tensor is not None]
        omitted = dict.fromkeys(inputs.keys() - names)
        has_strides = any(spec.get("strides") for spec in self._task["inputs"])
        is_bound = has_strides and all(laid_out[name] is inputs[name] for name in names)
        gpu = device.index if device.type == "cuda" else None

        def run(tensors: Sequence[Any]) -> list[Any]:
            bound = dict(zip(names, tensors, strict=True), **omitted)
            for tensor in tensors:
                has_layout = is_bound if has_strides else tensor.is_contiguous()
                if not has_layout or tensor.data_ptr() % ALIGNMENT:
                    bound = bind_layout(bound)
                    break
            if gpu is None or gpu == torch.cuda.current_device():
                return plan.run(kernels, bound, device)
            with torch.cuda.device(gpu):
                return plan.run(kernels, bound, device)

        def bind_layout(inputs: dict[str, Any]) -> dict[str, Any]:
            if has_strides:
                return bind_inputs(self._task, inputs, **given)[0]
            return {
                name: tensor if tensor is None else _aligned(tensor)
                for name, tensor in inputs.items()
            }

        is_plain = not (omitted or has_strides)
        if is_plain and isinstance(plan, ResolvedPlan):
            return direct_call(plan, kernels, names, device, run)
        return run

    def run(self, tensors: Sequence[Any], settings: str) -> list[Any]:
        return self.prepared(tensors, settings)(tensors)

    def prepared(
        self, tensors: Sequence[Any], settings: str
    ) -> Callable[[Sequence[Any]], list[Any]]:
        """Is `prepare` with a cache, and with the check of the call's sizes and scalars."""
        key = (
            settings,
            torch.get_num_threads(),
            *((t.shape, t.stride(), t.dtype, t.device) for t in tensors),
        )
        prepared = self._prepared.get(key)
        if prepared is None:
            if len(self._prepared) >= _MAX_CACHED_PLANS:
                self._prepared.clear()
            prepared = self._checked(tensors, settings)
            self._prepared[key] = prepared
        return prepared

    def _checked(self, tensors: Sequence[Any], settings: str) -> Function:
        """Returns a function that runs the kernel where it may, and the reference elsewhere."""
        if self._verified is None:
            return self.prepare(tensors, settings)
        inputs, given = self._by_name(tensors, settings)
        numbers = self._with_scalars(bind_inputs(self._task, inputs, **given)[1])
        difference = self._verified.difference(numbers)
        if difference is not None:
            return self._fallback(settings, difference)
        kernel = self.prepare(tensors, settings)
        if self._verified.has_case(numbers):
            return kernel
        reference = functools.partial(self._plain_reference, settings=settings)
        return ComparedOnce(kernel, reference, self._task["outputs"], self.subject(tensors))

    def subject(self, tensors: Sequence[Any]) -> str:
        """Names the kernel and a call's shapes."""
        shapes = ", ".join(str(list(tensor.shape)) for tensor in tensors)
        return f"at the shapes {shapes}, the kernel of {self._task['id']}"

    def _plain_reference(self, tensors: Sequence[Any], settings: str) -> list[Any]:
        with plain_mode(tensors[0].device):
            results = self.reference(tensors, settings)
        # Like a kernel's outputs, these must be contiguous and must not be views of inputs.
        return [one.clone(memory_format=torch.contiguous_format) for one in results]

    def _fallback(self, settings: str, difference: str) -> Function:
        """Returns a function that runs the reference. Raises ValueError if there is none."""
        problem = f"the kernel of {self._task['id']} is not verified for this call: {difference}"
        remedy = "add the call as a case of the task, and evaluate the kernel again"
        if self._task.get("python_reference"):
            raise ValueError(f"{problem}; the task has no reference to run instead, so {remedy}")

        def run(tensors: Sequence[Any]) -> list[Any]:
            try:
                results = self._plain_reference(tensors, settings)
            except torch.jit.Error as error:  # An assertion of the reference has failed.
                raise ValueError(f"{problem}; the reference refuses it too, so {remedy}") from error
            if not self._has_warned:
                self._has_warned = True
                warnings.warn(f"{problem}; such calls run the task's reference", stacklevel=1)
            return results

        return run

    def empty_outputs(self, tensors: Sequence[Any], settings: str) -> list[Any]:
        numbers = self._numbers(*self._by_name(tensors, settings))
        return [
            tensors[0].new_empty(values(out["shape"], numbers), dtype=getattr(torch, out["dtype"]))
            for out in self._task["outputs"]
        ]

    @functools.cached_property
    def _reference(self) -> Any:
        from warpsmith.importer import check

        return check.compiled(self._task["reference"])

    def reference(self, tensors: Sequence[Any], settings: str) -> list[Any]:
        inputs, given = self._by_name(tensors, settings)
        known = self._numbers(inputs, given)
        updated = {spec["name"] for spec in self._task["outputs"]}
        for name, tensor in inputs.items():
            if tensor is not None:
                tensor = tensor.clone().contiguous() if name in updated else tensor.contiguous()
            known[name] = tensor
        if missing := [a.name for a in self._reference.schema.arguments if a.name not in known]:
            raise TypeError(f"the reference needs the size {missing[0]}; pass it by name")
        types: dict[str, Any] = {"float": float, "bool": bool}
        arguments = [
            types.get(str(argument.type), lambda same: same)(known[argument.name])
            for argument in self._reference.schema.arguments
        ]
        with torch.jit.optimized_execution(False):
            result = self._reference(*arguments)
        return list(result) if isinstance(result, (tuple, list)) else [result]
