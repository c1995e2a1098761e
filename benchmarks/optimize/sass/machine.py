"""The registers and memories of the sampled threads. A value is an array with one item per thread.

Floating-point buffers hold the magnitudes of standard normal numbers, which are valid operands of
roots and logarithms. Masks are random. Integer buffers hold zeros, which are valid indices.
"""

import collections
import functools
import math
import struct
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

import numpy as np
from numpy.typing import NDArray

from sass.listing import Operand, Unsupported

Values = NDArray[Any]
WARP = 32
BUFFER_BITS = 40  # The buffer of argument i starts at the address (i + 1) << BUFFER_BITS.
_DATA_BYTES = 16 * 65521  # The data repeats with this period, which no row length shares.
_SHARED_BYTES = 1 << 18
_LOCAL_BYTES = 1 << 14
# These are offsets in constant bank 0. Only a kernel with cluster barriers reads the flag.
_STACK_POINTER_AT, _CLUSTER_FLAG_AT, _PARAMETERS_AT = 0x28, 0x140, 0x210


@dataclass(frozen=True)
class Call:
    """A launch. A buffer argument is the name of its dtype, and a scalar is its bytes."""

    grid: Sequence[int]
    block: Sequence[int]
    arguments: Sequence[str | bytes]


@functools.cache
def buffer_data(dtype: str) -> Values:
    """Returns one period of a buffer's bytes."""
    random = np.random.default_rng(0)
    numbers = np.abs(random.standard_normal(_DATA_BYTES, np.float32))
    data: Values = np.zeros(_DATA_BYTES, np.uint8)
    if dtype == "bool" or dtype.startswith("float8"):
        data = random.integers(0, 2 if dtype == "bool" else 64, _DATA_BYTES, np.uint8)
    elif dtype == "bfloat16":
        data = (numbers.view(np.uint32) >> 16).astype(np.uint16)
    elif dtype.startswith("float"):
        data = numbers.astype(dtype)
    return data.view(np.uint8)[:_DATA_BYTES]


def _constant_bank(call: Call) -> Values:
    bank = bytearray(_PARAMETERS_AT)
    struct.pack_into("<6I", bank, 0, *call.block, *call.grid)
    struct.pack_into("<I", bank, _STACK_POINTER_AT, _LOCAL_BYTES)
    struct.pack_into("<I", bank, _CLUSTER_FLAG_AT, 1)
    for i, argument in enumerate(call.arguments):
        value = struct.pack("<Q", i + 1 << BUFFER_BITS) if isinstance(argument, str) else argument
        bank += bytes(-len(bank) % len(value)) + value
    return np.frombuffer(bank + bytes(64 - len(bank) % 16), np.uint8)


def _gather(memory: Values, offsets: Values, size: int) -> list[Values]:
    unit = min(size, 4)
    items, first = memory.view(f"u{unit}"), offsets // unit
    return [items[first + i].astype(np.uint32) for i in range(size // unit)]


class Machine:
    """Holds the threads of the blocks with the given linear indices, padded to whole warps."""

    def __init__(self, call: Call, blocks: Sequence[int]) -> None:
        threads = math.prod(call.block)
        padded = -(-threads // WARP) * WARP
        self.size = padded * len(blocks)
        self.thread = np.arange(self.size)
        self.launched = self.thread % padded < threads
        self.active: Values | None = None  # These threads execute an instruction. None means all.
        self._sample = self.thread // padded
        zeros = np.zeros(self.size, np.uint32)
        self.registers: dict[str, Values] = collections.defaultdict(lambda: zeros)
        self.registers.update(PT=zeros + 1, UPT=zeros + 1)
        self.special = {"SRZ": zeros, "SR_CgaCtaId": zeros, "SR_SWINHI": zeros}
        self.special["SR_LANEID"] = (self.thread % WARP).astype(np.uint32)
        for name, linear, shape in (
            ("SR_TID", self.thread % padded % threads, call.block),
            ("SR_CTAID", np.array(blocks)[self._sample], call.grid),
        ):
            for axis, values in zip("XYZ", np.unravel_index(linear, shape, order="F"), strict=True):
                self.special[f"{name}.{axis}"] = values.astype(np.uint32)
        self._arguments = call.arguments
        self._numbers: dict[tuple[str, str], Values] = {}
        self._memories = {
            "constant": _constant_bank(call),
            "shared": np.zeros(len(blocks) * _SHARED_BYTES, np.uint8),
            "local": np.zeros(self.size * _LOCAL_BYTES, np.uint8),
        }

    def _number(self, text: str, dtype: str) -> Values:
        if (text, dtype) not in self._numbers:
            value = int(text, 16) if "0x" in text else float(text.replace("QNAN", "NAN"))
            self._numbers[text, dtype] = np.full(self.size, value).astype(dtype)
        return self._numbers[text, dtype]

    def bits(self, operand: Operand, word: int = 0) -> Values:
        """Returns 32 bits of an operand, and ignores its prefix."""
        if operand.following:
            return self.registers[operand.following[word]]
        if operand.kind == "number":
            wide = self._number(operand.name, "int64")
            return (wide >> 32 if word else wide).astype(np.uint32)
        if operand.kind == "constant":
            return self.load("constant", operand, 4 + 4 * word)[word]
        if operand.name in self.special:
            return self.special[operand.name]
        raise Unsupported(f"the operand {operand.name}")

    def unsigned(self, operand: Operand) -> Values:
        bits = self.bits(operand)
        return -bits if operand.prefix == "-" else ~bits if operand.prefix == "~" else bits

    def wide(self, operand: Operand) -> Values:
        low, high = (self.bits(operand, word).astype(np.uint64) for word in (0, 1))
        return high << 32 | low

    def real(self, operand: Operand, dtype: str = "float32") -> Values:
        if operand.kind == "number":
            return self._number(operand.name, dtype)
        bits = self.bits(operand) if dtype == "float32" else self.wide(operand)
        return with_sign(operand, bits.view(dtype))

    def predicate(self, operand: Operand) -> Values:
        values = self.registers[operand.name]
        return np.asarray(values == 0 if operand.prefix else values != 0)

    def assign(self, name: str, values: Values) -> None:
        if name[-1] not in "ZT":
            old = self.registers[name]
            self.registers[name] = (
                values if self.active is None else np.where(self.active, values, old)
            )

    def write(self, operand: Operand, values: Values, words: int = 1) -> None:
        """Writes the bits of floating-point values, and the low words of integers."""
        if values.dtype.kind == "f":
            words = values.itemsize // 4
            values = values.view(f"u{values.itemsize}")
        self.assign(operand.name, values.astype(np.uint32, copy=False))
        if words == 2:
            self.assign(operand.following[1], (values >> 32).astype(np.uint32))

    def address(self, space: str, operand: Operand) -> Values:
        """Returns each active thread's address, and 0 for the other threads."""
        total = np.zeros(self.size, np.int64)
        for term in operand.terms:
            if term.kind == "number":
                total = total + int(term.name, 16)
            elif "64" in term.suffixes or (space == "global" and term.kind == "UR"):
                total = total + self.wide(term).view(np.int64)
            else:
                total = total + self.bits(term).view(np.int32)
        return total if self.active is None else total * self.active

    def _offsets(self, space: str, operand: Operand) -> Values:
        address = self.address(space, operand)
        if space == "shared":
            return np.asarray(self._sample * _SHARED_BYTES + address % _SHARED_BYTES)
        if space == "local":
            return np.asarray(self.thread * _LOCAL_BYTES + address % _LOCAL_BYTES)
        if operand.name != "c[0x0]":
            raise Unsupported(f"the constant bank {operand.name}")
        return address

    def load(self, space: str, operand: Operand, size: int) -> list[Values]:
        """Returns the words of an access of `size` bytes."""
        if space == "generic":  # The window of shared memory lies below all buffers.
            space = "global" if self.address(space, operand).max() >> BUFFER_BITS else "shared"
        if space != "global":
            return _gather(self._memories[space], self._offsets(space, operand), size)
        address = self.address(space, operand)
        number = int(address.max()) >> BUFFER_BITS
        dtype = self._arguments[number - 1] if 0 < number <= len(self._arguments) else None
        if not isinstance(dtype, str) or (address % size).any():
            raise Unsupported("a load that is misaligned or outside the arguments' buffers")
        return _gather(buffer_data(dtype), address % (1 << BUFFER_BITS) % _DATA_BYTES, size)

    def store(self, space: str, operand: Operand, size: int, words: Sequence[Values]) -> None:
        if space == "global":
            return
        unit = min(size, 4)
        chosen = slice(None) if self.active is None else self.active
        first = self._offsets(space, operand)[chosen] // unit
        for i, values in enumerate(words):
            self._memories[space].view(f"u{unit}")[first + i] = values[chosen]


def with_sign(operand: Operand, values: Values) -> Values:
    """Applies an operand's absolute value and negation."""
    values = np.abs(values) if operand.absolute else values
    return -values if operand.prefix == "-" else values
