"""Gives memory its address, and turns writes into the steps of schema/recording.capnp."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from typing import Any

import torch

from warpsmith.recorder import history, library_calls
from warpsmith.recorder.allocator import Allocator
from warpsmith.recorder.history import Memory, View, Write, aten
from warpsmith.recorder.runtime import Runtime, current_line

# A larger constant is computed by operators, because uploads are limited to 1 MiB per case.
MAX_UPLOAD_BYTES = 128 << 10
# A constant that takes more memory to compute is left to operators too, if a runner has them.
MAX_EVALUATED_BYTES = 256 << 20

_LIST = Path(__file__).parents[1] / "texts" / "aten_operators.txt"


def _names(text: str) -> set[str]:
    lines = (line for line in text.splitlines() if not line.startswith(("#", "[")))
    return {name for line in lines for name in line.split()}


ALLOWED = _names(_LIST.read_text()) | library_calls.CUDNN_OPERATORS
MOVEMENT = _names(_LIST.read_text().partition("[movement]")[2].partition("\n[")[0])

# These are PyTorch's numbers, which the C++ stand-in also uses.
DTYPES = {
    0: torch.uint8,
    1: torch.int8,
    2: torch.int16,
    3: torch.int32,
    4: torch.int64,
    5: torch.float16,
    6: torch.float32,
    7: torch.float64,
    11: torch.bool,
    15: torch.bfloat16,
    23: torch.float8_e5m2,
    24: torch.float8_e4m3fn,
    27: torch.uint16,
    28: torch.uint32,
    29: torch.uint64,
}
MEMORY_FORMATS = {
    0: torch.contiguous_format,
    1: torch.preserve_format,
    2: torch.channels_last,
    3: torch.channels_last_3d,
}
NUMBERS = {value: n for table in (DTYPES, MEMORY_FORMATS) for n, value in table.items()}
NUMBERS[torch.strided] = 0

Addresses = Callable[[Memory], int]


def name_of(operator: Any) -> str:
    """Returns the name that the allow-list uses, such as "relu" or "add.Tensor"."""
    return str(operator.name()).removeprefix("aten::")


def _start(view: View, addresses: Addresses) -> int:
    return addresses(view.memory) + view.offset * int(view.dtype.itemsize)


class Steps:
    """Appends steps to a runtime. Call it with the tracer's modes disabled."""

    def __init__(self, runtime: Runtime) -> None:
        self._runtime = runtime
        self.allocator = Allocator(runtime)
        self.evaluated_bytes = 0  # The constants that were uploaded took this much to compute.

    def address(self, view: View) -> int:
        """Returns the address of a view's first element, after its memory's deferred writes."""
        return _start(view, self._place)

    def describe(self, view: View) -> dict[str, Any]:
        """Returns a RecordedTensor."""
        return self._tensor(view, self._place)

    def run(self, write: Write) -> None:
        """Appends the step of a write that is not deferred."""
        self._emit(write, self._place)

    def make_private(self, memory: Memory, keep_content: bool) -> None:
        """Moves memory that may be one of the task's inputs to a new allocation."""
        whole = memory.whole()
        source = self._place(memory) if keep_content else 0
        memory.address = self._allocate(memory)
        memory.is_input = memory.copy_on_write = False
        if keep_content and whole.size:
            step = {"kind": "copy", "line": current_line(), "bytes": whole.size, "source": source}
            self._runtime.append({**step, "destination": memory.address}, None)

    def _place(self, memory: Memory) -> int:
        if memory.address is None:
            memory.address = self._replay(memory)
            self.allocator.place(memory, memory.address)
        return memory.address

    def _replay(self, memory: Memory) -> int:
        whole = memory.whole()
        writes = history.needed_writes([whole])
        if draw := history.first_draw(writes):
            where = f"line {draw.line}" if draw.line else "the problem"
            self._runtime.reject(
                f"this uses random numbers from {where} that match no weight of Model. Create "
                "parameters as Model does, with its names, order and initialization, and draw "
                "nothing in `forward`",
                "mistake",
            )
        is_fill = len(writes) == 1 and writes[0].operator is aten.fill_.Scalar
        is_small = memory.size <= MAX_UPLOAD_BYTES
        evaluated = history.evaluated_bytes(writes)
        if evaluated > MAX_EVALUATED_BYTES and all(name_of(w.operator) in ALLOWED for w in writes):
            is_small = False
        if writes and is_small and not is_fill and not history.reads_input(writes):
            self.evaluated_bytes += evaluated
            address = self._allocate(memory)
            self._upload(address, history.bytes_of(history.evaluate([whole])[0]), writes[-1])
            return address

        # Intermediate results get memory of their own, because `forward` may have changed theirs.
        private: dict[Memory, int] = {}

        def place(other: Memory) -> int:
            if other.is_input:
                return self._place(other)
            if other not in private:
                private[other] = self._allocate(other)
            return private[other]

        last = {view.memory: write.serial for write in writes for view in write.results}
        for write in writes:
            source, target = write.copied_view(), write.results[0].memory
            if source and max(last[target], last.get(source.memory, 0)) <= write.serial:
                private[target] = _start(source, place)
            else:
                self._emit(write, place)
        return place(memory)

    def _allocate(self, memory: Memory) -> int:
        dtype = self._dtype(memory.dtype)
        return self._runtime.allocate(max(memory.size, memory.dtype.itemsize), dtype)

    def _upload(self, address: int, data: bytes, last: Write) -> None:
        step = {"line": last.line, "destination": address, "bytes": len(data)}
        if len(set(data)) == 1:
            self._runtime.append({**step, "kind": "memset", "data": data[:1].hex()}, last.point)
        elif data:
            self._runtime.append({**step, "kind": "upload", "data": data.hex()}, last.point)

    def _emit(self, write: Write, addresses: Addresses) -> None:
        if not any(view.size for view in write.results) or self._transfer(write, addresses):
            return
        name = name_of(write.operator)
        if name not in ALLOWED:
            self._runtime.reject(f"the PyTorch operator `{name}` is not supported")
        arguments = write.arguments
        if "device" in arguments:  # A runner would take None for the CPU.
            arguments = {**arguments, "device": torch.device("cuda")}
        values, math = list(arguments.values()), write.math
        if name in library_calls.CUDNN_OPERATORS:
            name, values, math = library_calls.cudnn_step(name, write)
        step = {"kind": "operator_call", "line": write.line, "operator_name": name}
        step |= {"math": math} if math else {}
        operands = [self._operand(value, addresses) for value in values]
        results = [self._tensor(view, addresses) for view in write.results]
        self._runtime.append({**step, "operands": operands, "results": results}, write.point)

    def _transfer(self, write: Write, addresses: Addresses) -> bool:
        """Appends a memset, a copy or an upload, and returns whether the write is one."""
        target, source = write.results[0], write.arguments.get("src")
        step: dict[str, Any] = {"line": write.line, "bytes": target.size}
        if write.operator is aten.fill_.Scalar and target.is_dense():
            element = history.bytes_of(torch.full((), write.arguments["value"], dtype=target.dtype))
            if len(set(element)) > 1:
                return False
            step |= {"kind": "memset", "data": element[:1].hex()}
        elif write.operator is not aten.copy_.default:
            return False
        elif isinstance(source, torch.Tensor):
            step |= {"kind": "upload", "data": history.bytes_of(source).hex()}
        elif isinstance(source, View) and history.same_layout(source, target):
            step |= {"kind": "copy", "source": _start(source, addresses)}
        else:
            return False
        self._runtime.append({**step, "destination": _start(target, addresses)}, write.point)
        return True

    def _dtype(self, dtype: Any) -> str:
        if dtype not in NUMBERS:
            self._runtime.reject(f"tensors of {dtype} are not supported")
        return str(dtype).removeprefix("torch.")

    def _tensor(self, view: View | None, addresses: Addresses) -> dict[str, Any]:
        if view is None:
            return {"shape": [-1]}  # This stands for None in a list of indices.
        return {
            "address": _start(view, addresses),
            "dtype": self._dtype(view.dtype),
            "shape": view.shape,
            "strides": view.strides,
        }

    def _operand(self, value: Any, addresses: Addresses) -> dict[str, Any]:
        if value is None:
            return {"kind": "none"}
        if isinstance(value, torch.device):
            return {"kind": "device"}
        if isinstance(value, str):
            return {"kind": "text", "text": value}
        items, plural = (value, "s") if isinstance(value, list) else ([value], "")
        if any(isinstance(item, View) for item in items):
            tensors = [self._tensor(item, addresses) for item in items]
            return {"kind": "tensor" + plural, "tensors": tensors}
        if any(isinstance(item, float) for item in items):
            return {"kind": "real" + plural, "reals": [repr(float(item)) for item in items]}
        if not all(isinstance(item, int) or item in NUMBERS for item in items):
            self._runtime.reject(f"an operator's argument {value} is not supported")
        kind = "boolean" if items and isinstance(items[0], bool) else "integer"
        integers = [int(item) if isinstance(item, int) else NUMBERS[item] for item in items]
        return {"kind": kind + plural, "integers": integers}
