"""The floating-point instructions and the conversions."""

import functools
import operator
from collections.abc import Callable, Sequence

import numpy as np

from sass.integers import COMPARISONS, Rule, combine, set_predicates
from sass.listing import Instruction, Operand
from sass.machine import Machine, Values, with_sign

_SCALES = {"D8": 1 / 8, "D4": 1 / 4, "D2": 1 / 2, "M2": 2, "M4": 4, "M8": 8}
_TO_INTEGER = {"TRUNC": np.trunc, "FLOOR": np.floor, "CEIL": np.ceil}
_INTEGERS = {
    f"{sign}{8 * size}": f"{kind}{size}" for sign, kind in ("Si", "Uu") for size in (1, 2, 4, 8)
}
_FUNCTIONS: dict[str, Callable[[Values], Values]] = {
    "RCP": np.reciprocal,
    "RSQ": lambda x: 1 / np.sqrt(x),
    "SQRT": np.sqrt,
    "EX2": np.exp2,
    "LG2": np.log2,
    "TANH": np.tanh,
    # A multiplication before these two converts radians to turns.
    "SIN": lambda x: np.sin(2 * np.pi * x),
    "COS": lambda x: np.cos(2 * np.pi * x),
}


def _rounded(exact: Values, modifiers: Sequence[str]) -> Values:
    nearest = exact.astype(np.float32)
    if "RP" in modifiers:
        return np.where(nearest < exact, np.nextafter(nearest, np.inf), nearest)
    if "RM" in modifiers:
        return np.where(nearest > exact, np.nextafter(nearest, -np.inf), nearest)
    if "RZ" in modifiers:
        return np.where(abs(nearest) > abs(exact), np.nextafter(nearest, 0), nearest)
    return np.fmin(np.fmax(nearest, 0), 1) if "SAT" in modifiers else nearest


def _from_half(bits: Values, bfloat: bool) -> Values:
    if bfloat:
        return (bits << 16).view(np.float32)
    return bits.astype(np.uint16).view(np.float16).astype(np.float32)


def _to_half(values: Values, bfloat: bool) -> Values:
    if not bfloat:
        return values.astype(np.float16).view(np.uint16).astype(np.uint32)
    bits = values.astype(np.float32).view(np.uint32)
    return np.asarray(bits + 0x7FFF + (bits >> 16 & 1) >> 16)


def _is_bfloat(instruction: Instruction) -> bool:
    return any(one.startswith("BF16") for one in instruction.modifiers)


def _halves(machine: Machine, instruction: Instruction, sources: Sequence[Operand]) -> list[Values]:
    """Returns each source's high and low halves in two rows. An immediate has two operands."""
    rows = []
    for one in sources:
        if one.kind == "number":
            rows.append(machine.real(one))
            continue
        for shift in (0 if "H0_H0" in one.suffixes else 16, 16 if "H1_H1" in one.suffixes else 0):
            half = _from_half(machine.bits(one) >> shift, _is_bfloat(instruction))
            rows.append(with_sign(one, half))
    return [np.stack(rows[i : i + 2]) for i in range(0, len(rows), 2)]


def _write_halves(machine: Machine, instruction: Instruction, values: Values) -> None:
    high, low = _to_half(values, _is_bfloat(instruction))
    machine.write(instruction.operands[0], high << 16 | low)


def _arithmetic(function: Callable[..., Values]) -> Rule:
    def rule(machine: Machine, instruction: Instruction) -> None:
        destination, *sources = instruction.operands
        if instruction.opcode[0] == "D":
            machine.write(destination, function(*(machine.real(one, "float64") for one in sources)))
        elif instruction.opcode[0] == "F":
            exact = function(*(machine.real(one).astype(np.float64) for one in sources))
            for scale in _SCALES.keys() & instruction.modifiers:
                exact = exact * _SCALES[scale]
            machine.write(destination, _rounded(exact, instruction.modifiers))
        elif "F32" in instruction.modifiers:
            machine.write(destination, function(*_halves(machine, instruction, sources))[1])
        else:
            _write_halves(machine, instruction, function(*_halves(machine, instruction, sources)))

    return rule


def _holds(name: str, a: Values, b: Values) -> Values:
    unordered = np.isnan(a) | np.isnan(b)
    if name in ("NAN", "NUM"):
        return np.asarray(unordered == (name == "NAN"))
    if name in ("MIN", "MAX"):
        return np.asarray((a < b if name == "MIN" else a > b) | np.isnan(b))
    return np.where(unordered, name.endswith("U"), COMPARISONS[name[:2]](a, b))


def _compare(machine: Machine, instruction: Instruction) -> None:
    dtype = "float64" if instruction.opcode == "DSETP" else "float32"
    a, b = (machine.real(one, dtype) for one in instruction.operands[2:4])
    name = instruction.modifiers[0]
    holds = _holds(name, a, b)
    second = np.isnan(a) & np.isnan(b) if name in ("MIN", "MAX") else ~holds
    set_predicates(machine, instruction, holds, second)


def _compare_halves(machine: Machine, instruction: Instruction) -> None:
    name = next(one for one in instruction.modifiers if not one.startswith("BF16"))
    high, low = _holds(name, *_halves(machine, instruction, instruction.operands[2:-1]))
    values = [combine(machine, instruction, one, instruction.operands[-1]) for one in (low, high)]
    for destination, value in zip(instruction.operands, values, strict=False):
        machine.write(destination, value)


def _compare_to_number(machine: Machine, instruction: Instruction) -> None:
    destination, a, b, other = instruction.operands
    holds = _holds(instruction.modifiers[1], machine.real(a), machine.real(b))
    machine.write(destination, combine(machine, instruction, holds, other).astype(np.float32))


def _extremum(machine: Machine, instruction: Instruction) -> None:
    destination, *sources, least = instruction.operands
    paired = instruction.opcode == "HMNMX2"
    a, b = _halves(machine, instruction, sources) if paired else map(machine.real, sources)
    low, high = (np.minimum, np.maximum) if "NAN" in instruction.modifiers else (np.fmin, np.fmax)
    write = functools.partial(_write_halves, machine, instruction)
    result = np.where(machine.predicate(least), low(a, b), high(a, b))
    return write(result) if paired else machine.write(destination, result)


def _select(machine: Machine, instruction: Instruction) -> None:
    destination, a, b, first = instruction.operands
    machine.write(destination, np.where(machine.predicate(first), machine.real(a), machine.real(b)))


def _check_division(machine: Machine, instruction: Instruction) -> None:
    """The slow path is assumed for zero, infinite and NaN operands, and for extreme exponents."""
    destination, *sources = instruction.operands
    a, b = (abs(np.log2(abs(machine.real(one)))) for one in sources)
    machine.write(destination, ~(a + b < 120))


def _special_function(machine: Machine, instruction: Instruction) -> None:
    destination, source = instruction.operands
    name = instruction.modifiers[0]
    function = _FUNCTIONS[name.removesuffix("64H")]
    if not name.endswith("64H"):
        machine.write(destination, function(machine.real(source)))
    elif source.kind == "number":
        machine.write(destination, function(machine.real(source, "float64")).view(np.uint64) >> 32)
    else:
        wide = (machine.bits(source).astype(np.uint64) << 32).view(np.float64)
        machine.write(destination, function(with_sign(source, wide)).view(np.uint64) >> 32)


def _integer_type(instruction: Instruction) -> str:
    return next((_INTEGERS[one] for one in instruction.modifiers if one in _INTEGERS), "i4")


def _from_integer(machine: Machine, instruction: Instruction) -> None:
    destination, source = instruction.operands
    dtype = _integer_type(instruction)
    bits = machine.wide(source) if dtype[1] == "8" else machine.bits(source)
    for suffix in source.suffixes:
        bits = bits >> {"B1": 8, "B2": 16, "B3": 24, "H1": 16}.get(suffix, 0)
    _write_as(machine, instruction, bits.astype(dtype).astype(np.float64))


def _write_as(machine: Machine, instruction: Instruction, exact: Values) -> None:
    """Writes the floating-point type that the instruction names first."""
    destination = instruction.operands[0]
    name = next((one for one in instruction.modifiers if one in ("F16", "BF16", "F32", "F64")), "")
    if name.endswith("16"):
        machine.write(destination, _to_half(exact, name == "BF16"))
    else:
        machine.write(
            destination, exact if name == "F64" else _rounded(exact, instruction.modifiers)
        )


def _convert(machine: Machine, instruction: Instruction) -> None:
    is_wide = "F64" in instruction.modifiers[1:]
    value = machine.real(instruction.operands[1], "float64" if is_wide else "float32")
    _write_as(machine, instruction, value.astype(np.float64))


def _round(machine: Machine, instruction: Instruction) -> None:
    destination, source = instruction.operands
    value = machine.real(source, "float64" if "F64" in instruction.modifiers else "float32")
    whole = next((_TO_INTEGER[one] for one in instruction.modifiers if one in _TO_INTEGER), np.rint)
    if instruction.opcode == "FRND":
        return machine.write(destination, whole(value))
    dtype = _integer_type(instruction)
    limits = np.iinfo(np.dtype(dtype))
    clamped = np.clip(np.nan_to_num(whole(value).astype(np.float64)), limits.min, limits.max)
    return machine.write(destination, clamped.astype(dtype), 2 if dtype[1] == "8" else 1)


def _arbitrary(machine: Machine, instruction: Instruction) -> None:
    """Gives results that are valid numbers in every floating-point type."""
    words = 4 if instruction.opcode == "HMMA" else 1
    for name in instruction.operands[0].following[:words]:
        machine.assign(name, np.full(machine.size, 0x3E3E3E3E, np.uint32))


def _pack(machine: Machine, instruction: Instruction) -> None:
    if instruction.modifiers[0] not in ("F16", "BF16") or "PACK_AB" not in instruction.modifiers:
        return _arbitrary(machine, instruction)
    values = np.stack([machine.real(one) for one in instruction.operands[1:3]])
    return _write_halves(machine, instruction, values)


RULES: dict[str, Rule] = {
    **dict.fromkeys(["FADD", "DADD", "HADD2"], _arithmetic(operator.add)),
    **dict.fromkeys(["FMUL", "DMUL", "HMUL2"], _arithmetic(operator.mul)),
    **dict.fromkeys(["FFMA", "DFMA", "HFMA2"], _arithmetic(lambda a, b, c: a * b + c)),
    **dict.fromkeys(["FSETP", "DSETP"], _compare),
    **dict.fromkeys(["FMNMX", "HMNMX2"], _extremum),
    **dict.fromkeys(["I2F", "I2FP"], _from_integer),
    **dict.fromkeys(["F2I", "FRND"], _round),
    **dict.fromkeys(["HMMA", "F2IP"], _arbitrary),
    "HSETP2": _compare_halves,
    "FSET": _compare_to_number,
    "FSEL": _select,
    "FCHK": _check_division,
    "MUFU": _special_function,
    "F2F": _convert,
    "F2FP": _pack,
}
