"""Runs Triton's front end, which evaluates a kernel's Python and emits its IR as text.

It needs no GPU, driver, file or subprocess. The code relies on internals of Triton 3.6.
"""

from __future__ import annotations

import dataclasses
import re
import traceback
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from triton._C.libtriton import ir
from triton.backends.compiler import GPUTarget
from triton.compiler import ASTSource, make_backend
from triton.compiler.code_generator import CodeGenerator
from triton.compiler.errors import CompilationError
from triton.runtime.jit import compute_cache_key, create_function_from_signature

from warpsmith.recorder.runtime import SOLUTION_DIRECTORY, current_line, located

_TMA_CAPABILITY = 90  # The host device has this generation's types, such as float8.
_TF32_DOT = re.compile(r"tt\.dot [^:\n]*inputPrecision = tf32\b[^:\n]*: tensor<[\dx]+f32>")
_DEVICE_DESCRIPTOR = "= tt.make_tensor_descriptor "
_INTEGERS = {
    f"{sign[0]}{bits}": f"{sign}{bits}" for sign in ("int", "uint") for bits in (8, 16, 32, 64)
}
_FLOATS = {"fp16": "float16", "bf16": "bfloat16", "fp32": "float32", "fp64": "float64"}
_PARAMETER_TYPES = {**_INTEGERS, **_FLOATS, "i1": "bool", "u1": "bool"}


def printable(text: str) -> str:
    """Returns the text as a recording may hold it in a name."""
    return re.sub(r"[^ -~]", "?", text)[:200]


class FrontendError(Exception):
    """Triton rejects a kernel. The message names the author's line, and the cause is Triton's."""


@dataclasses.dataclass(frozen=True)
class Emitted:
    kernel: dict[str, Any]  # This is a TritonKernel of schema/plan.capnp.
    arguments: list[tuple[str, Any]]  # These are the ParameterType and the value of each parameter.
    bound: dict[str, Any]  # A grid function gets these arguments.
    cooperative: bool
    needs_allocator: bool  # The launch takes scratch memory from `triton.set_allocator`.


def _innermost_place(error: BaseException) -> tuple[int, str]:
    """Returns the author's innermost line in a chain of errors, and that line with a caret."""
    place = current_line(), ""
    cause: BaseException | None = error
    while isinstance(cause, CompilationError):
        node, source = cause.node, cause.src
        selves = [frame.f_locals.get("self") for frame, _ in traceback.walk_tb(cause.__traceback__)]
        for generator in (one for one in selves if isinstance(one, CodeGenerator)):
            is_authors = generator.file_name.startswith(SOLUTION_DIRECTORY)
            if is_authors and generator.jit_fn.src == source and hasattr(node, "lineno"):
                text = source.split("\n")[node.lineno - 1]
                place = generator.begin_line + node.lineno, f"\n{text}\n{' ' * node.col_offset}^"
        cause = cause.__cause__
    return place


def _explain(error: BaseException) -> str:
    line, excerpt = _innermost_place(error)
    while isinstance(error, CompilationError) and error.__cause__:
        error = error.__cause__
    is_wrapper = type(error) is CompilationError
    message = getattr(error, "error_message", None) or (
        "" if isinstance(error, CompilationError) else str(error)
    )
    words = message if is_wrapper else f"{type(error).__name__}: {message}".removesuffix(": ")
    return located(words[:1200] + excerpt, line)


class Frontend:
    """Specializes kernels for one device, which is a DeviceFacts record."""

    def __init__(self, device: Mapping[str, Any]) -> None:
        self._for_gpu = device["kind"] == "cuda"
        digits = "".join(filter(str.isdigit, device.get("architecture", "")))
        self.target = GPUTarget("cuda", int(digits) if self._for_gpu else _TMA_CAPABILITY, 32)
        self._has_tma = self._for_gpu and self.target.arch >= _TMA_CAPABILITY
        self._backend = make_backend(self.target)
        # Each entry holds its function, so that no other one gets its id.
        self._functions: dict[int, tuple[Any, Any, dict[str, tuple[Any, ...]]]] = {}

    def emit(self, function: Any, args: Sequence[Any], kwargs: Mapping[str, Any]) -> Emitted:
        """Binds the arguments of a launch, and returns the kernel that is specialized on them."""
        if id(function) not in self._functions:
            bind = create_function_from_signature(
                function.signature, function.params, self._backend
            )
            self._functions[id(function)] = function, bind, {}
        _, bind, known = self._functions[id(function)]
        bound, specialization, given = bind(*args, **kwargs)
        key = compute_cache_key({}, specialization, given)
        kinds = tuple(kind for kind, _ in specialization)
        arguments = list(self._parameters(kinds, tuple(bound.values())))
        if key not in known:
            options, *source = function._pack_args(
                self._backend, kwargs, bound, specialization, given
            )
            text, needs_allocator = self._lower(function, source, options)
            kernel = {
                "name": printable(function.__name__),
                "ir": text,
                "parameters": [kind for kind, _ in arguments],
                "warps": options.num_warps,
                "ctas": options.num_ctas,
                "stages": options.num_stages,
                "max_registers": options.maxnreg or 0,
                "fuse_floats": bool(options.enable_fp_fusion),
                "tf32": bool(_TF32_DOT.search(text)),
            }
            known[key] = kernel, bool(options.launch_cooperative_grid), needs_allocator
        kernel, cooperative, needs_allocator = known[key]
        return Emitted(kernel, arguments, bound, cooperative, needs_allocator)

    def _lower(self, function: Any, source: list[Any], options: Any) -> tuple[str, bool]:
        """Returns the kernel's IR, and whether its launch needs an allocator.

        With TMA, each descriptor that a kernel makes and uses lives in scratch memory. The host
        device stands for a GPU with TMA.
        """
        backend, context = self._backend, ir.context()
        ir.load_dialects(context)
        backend.load_dialects(context)
        generators = backend.get_codegen_implementation(options), backend.get_module_map()

        def generate() -> Any:
            return ASTSource(function, *source).make_ir(self.target, options, *generators, context)

        try:
            module = generate()
            text = str(module)
            needs_allocator = _DEVICE_DESCRIPTOR in text and _DEVICE_DESCRIPTOR in str(
                backend.make_ttir(generate(), {}, options, self.target.arch)
            )
            if not self._for_gpu:
                # These passes inline calls, and turn block pointers and descriptors into pointers.
                text = str(backend.make_ttir(module, {}, options, _TMA_CAPABILITY - 10))
        except Exception as error:
            raise FrontendError(_explain(error)) from error
        return text, needs_allocator

    def _parameters(self, kind: Any, value: Any) -> Iterator[tuple[str, Any]]:
        """Flattens an argument as Triton's launcher does."""
        if isinstance(kind, tuple):
            for pair in zip(kind, value, strict=True):
                yield from self._parameters(*pair)
        elif kind.startswith("tensordesc"):
            if self._has_tma:
                yield "aggregate", value
            else:
                yield "pointer", value.base
                yield from (("int64", size) for size in (*value.shape, *value.strides))
                yield "bool", value.padding == "nan"
            yield from (("int32", size) for size in value.shape)
            yield from (("int64", stride) for stride in value.strides)
        elif kind != "constexpr":
            yield "pointer" if kind.startswith("*") else _PARAMETER_TYPES[kind], value
