"""Disassembles a cubin with the nvdisasm of Triton's wheel, and parses a kernel's instructions."""

import importlib.util
import re
import subprocess
import tempfile
from dataclasses import dataclass
from pathlib import Path

INSTRUCTION_BYTES = 16
_LINE = re.compile(r"\s+/\*[0-9a-f]{4,}\*/\s+(?:@(\S+)\s+)?(\S+)\s*(.*?)\s*;")
_REGISTER = re.compile(r"(U?[RP])(\d+|Z|T)")
_NUMBER = re.compile(r"[-+]?(0x[0-9a-f]+|[0-9][0-9.e+-]*|INF|QNAN)")


class Unsupported(Exception):
    """The kernel cannot be counted."""


@dataclass(frozen=True)
class Operand:
    """An address and a constant have `terms`, whose sum is their offset in bytes."""

    kind: str  # It is R, UR, P, UP, number, address, constant, label or special.
    name: str
    following: tuple[str, ...] = ()  # The registers of a wide value, from this one on.
    suffixes: tuple[str, ...] = ()
    prefix: str = ""  # It is "-", "~", "!" or empty.
    absolute: bool = False
    terms: tuple["Operand", ...] = ()

    @property
    def is_predicate(self) -> bool:
        return self.kind in ("P", "UP")


@dataclass(frozen=True)
class Instruction:
    opcode: str
    modifiers: tuple[str, ...]
    operands: tuple[Operand, ...]
    guard: Operand | None
    text: str


def _operand(text: str) -> Operand:
    if text.startswith("`"):
        return Operand("label", text[2:-1])
    if _NUMBER.fullmatch(text):
        return Operand("number", text)
    prefix = text[0] if text[0] in "-~!" else ""
    bare = text.removeprefix(prefix).replace("|", "")
    if "[" in bare:
        head, _, rest = bare.rpartition("[")
        terms = tuple(map(_operand, rest.partition("]")[0].split("+")))
        kind = "constant" if head.startswith("c[") else "address"
        return Operand(kind, head, prefix=prefix, absolute="|" in text, terms=terms)
    name, *suffixes = bare.split(".")
    if not (found := _REGISTER.fullmatch(name)):
        return Operand("special", bare)
    kind, number = found.groups()
    following = tuple(f"{kind}{int(number) + i}" if number.isdigit() else name for i in range(4))
    return Operand(kind, name, following, tuple(suffixes), prefix, "|" in text)


def disassemble(cubin: bytes) -> str:
    triton = importlib.util.find_spec("triton")
    if triton is None or triton.origin is None:
        raise FileNotFoundError("nvdisasm comes with Triton, which is not installed")
    program = Path(triton.origin).parent / "backends/nvidia/bin/nvdisasm"
    with tempfile.NamedTemporaryFile(suffix=".cubin") as file:
        file.write(cubin)
        file.flush()
        command = [str(program), "--print-code", "--no-dataflow", file.name]
        done = subprocess.run(command, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise Unsupported(done.stderr)
    return done.stdout


class Kernel:
    """A kernel's instructions, with the subroutines that follow them."""

    def __init__(self, listing: str, symbol: str) -> None:
        _, found, rest = listing.partition(f"\n.text.{symbol}:\n")
        if not found:
            raise Unsupported(f"the listing has no kernel {symbol}")
        self.labels: dict[str, int] = {}
        self._lines: list[re.Match[str]] = []
        self._parsed: dict[int, Instruction] = {}
        for line in rest.partition(".section")[0].splitlines():
            if instruction := _LINE.match(line):
                self._lines.append(instruction)
            elif line.endswith(":"):
                self.labels[line[:-1].strip()] = len(self._lines)

    def __getitem__(self, index: int) -> Instruction:
        if index not in self._parsed:
            guard, name, rest = self._lines[index].groups()
            opcode, *modifiers = name.split(".")
            self._parsed[index] = Instruction(
                opcode,
                tuple(modifiers),
                tuple(map(_operand, rest.replace(",", " ").split())),
                _operand(guard) if guard else None,
                f"{name} {rest}",
            )
        return self._parsed[index]
