"""The integer and predicate instructions. Those of the uniform datapath have the same rules."""

import functools
import operator
from collections.abc import Callable, Sequence

import numpy as np

from sass.listing import Instruction, Operand
from sass.machine import Machine, Values

Rule = Callable[[Machine, Instruction], None]
COMPARISONS = {name: getattr(operator, name.lower()) for name in "LT LE GT GE EQ NE".split()}
_LOW = 0xFFFFFFFF


def _split(instruction: Instruction) -> tuple[Operand, list[Operand], list[Operand], list[Operand]]:
    """Returns the destination, the carries out, the sources and the carries in."""
    destination, *rest = instruction.operands
    sources = [one for one in rest if not one.is_predicate]
    first = next(i for i, one in enumerate(rest) if not one.is_predicate)
    return destination, rest[:first], sources, rest[first + len(sources) :]


def _term(operand: Operand, bits: Values) -> Values:
    """A negation is a complement plus one, so that it carries as the hardware's does."""
    wide = bits.astype(np.int64)
    return _LOW - wide + (operand.prefix == "-") if operand.prefix else wide


def _finish_sum(machine: Machine, instruction: Instruction, terms: Sequence[Values]) -> None:
    destination, carries_out, _, carries_in = _split(instruction)
    total = functools.reduce(operator.add, [*terms, *map(machine.predicate, carries_in)])
    machine.write(destination, total)
    for i, carry in enumerate(carries_out):
        machine.write(carry, total >> 32 > i)


def _add(machine: Machine, instruction: Instruction) -> None:
    sources = _split(instruction)[2]
    _finish_sum(machine, instruction, [_term(one, machine.bits(one)) for one in sources])


def _typed(machine: Machine, instruction: Instruction, operand: Operand) -> Values:
    bits = machine.unsigned(operand)
    return bits if "U32" in instruction.modifiers else bits.view(np.int32)


def _multiply_add(machine: Machine, instruction: Instruction) -> None:
    destination, carries_out, (a, b, c), carries_in = _split(instruction)
    if not {"WIDE", "HI"}.intersection(instruction.modifiers):
        low = (machine.unsigned(a) * machine.unsigned(b)).astype(np.int64)
        return _finish_sum(machine, instruction, [low, _term(c, machine.bits(c))])
    x, y = (_typed(machine, instruction, one).astype(np.int64) for one in (a, b))
    product, addend = (x * y).view(np.uint64), machine.wide(c)
    total = product + (-addend if c.prefix == "-" else ~addend if c.prefix else addend)
    for carry in carries_in:
        total = total + machine.predicate(carry)
    if "HI" in instruction.modifiers:
        machine.write(destination, total >> 32)
    else:
        machine.write(destination, total, words=2)
    for carry in carries_out:
        machine.write(carry, total < product)
    return None


def _shift_add(machine: Machine, instruction: Instruction) -> None:
    a, b, *high, shift = _split(instruction)[2]
    low = machine.bits(a)
    wide = (low.view(np.int32) if "SX32" in instruction.modifiers else low).astype(np.int64)
    if high:
        wide = wide | machine.bits(high[0]).astype(np.int64) << 32
    wide = wide << machine.bits(shift)
    shifted = (wide >> 32 if "HI" in instruction.modifiers else wide) & _LOW
    _finish_sum(machine, instruction, [_term(a, shifted), _term(b, machine.bits(b))])


def _funnel_shift(machine: Machine, instruction: Instruction) -> None:
    low, count, high = (machine.bits(one).astype(np.uint64) for one in instruction.operands[1:])
    modifiers = set(instruction.modifiers)
    width = 64 if modifiers & {"U64", "S64"} else 32
    count = count % width if "W" in modifiers else np.minimum(count, width)
    wide = high << 32 | low
    if "L" in modifiers:
        wide = wide << count
    elif modifiers & {"S32", "S64"}:
        wide = wide.view(np.int64) >> count.view(np.int64)
    else:
        wide = wide >> count
    machine.write(instruction.operands[0], wide >> 32 if "HI" in modifiers else wide)


def _look_up(table: Operand, a: Values, b: Values, c: Values) -> Values:
    result = np.zeros_like(a)
    for row in range(8):
        if int(table.name, 16) >> row & 1:
            result |= (a if row & 4 else ~a) & (b if row & 2 else ~b) & (c if row & 1 else ~c)
    return result


def _logic(machine: Machine, instruction: Instruction) -> None:
    *nonzero, destination, a, b, c, table, other = instruction.operands
    result = _look_up(table, machine.bits(a), machine.bits(b), machine.bits(c))
    machine.write(destination, result)
    for one in nonzero:
        machine.write(one, (result != 0) | machine.predicate(other))


def _predicate_logic(machine: Machine, instruction: Instruction) -> None:
    sources = [
        machine.predicate(one) if one.is_predicate else machine.bits(one) >> 31 != 0
        for one in instruction.operands[2:5]
    ]
    for destination, table in zip(instruction.operands[:2], instruction.operands[5:], strict=True):
        machine.write(destination, _look_up(table, *sources))


def combine(machine: Machine, instruction: Instruction, holds: Values, other: Operand) -> Values:
    """Combines a comparison's result with the predicate `other`."""
    given = machine.predicate(other)
    if "AND" in instruction.modifiers:
        return np.asarray(holds & given)
    return np.asarray(holds | given if "OR" in instruction.modifiers else holds ^ given)


def set_predicates(machine: Machine, instruction: Instruction, *results: Values) -> None:
    values = [combine(machine, instruction, one, instruction.operands[4]) for one in results]
    for destination, value in zip(instruction.operands, values, strict=False):
        machine.write(destination, value)


def _compare(machine: Machine, instruction: Instruction) -> None:
    a, b = (_typed(machine, instruction, one) for one in instruction.operands[2:4])
    holds = COMPARISONS[instruction.modifiers[0]](a, b)
    if "EX" in instruction.modifiers:
        holds = np.where(a == b, machine.predicate(instruction.operands[5]), holds)
    set_predicates(machine, instruction, holds, ~holds)


def _extremum(machine: Machine, instruction: Instruction) -> None:
    destination, *sources, least = instruction.operands
    values = [_typed(machine, instruction, one) for one in sources]
    if instruction.opcode == "VIADDMNMX":
        values = [values[0] + values[1], values[2]]
    low, high = functools.reduce(np.minimum, values), functools.reduce(np.maximum, values)
    result = np.where(machine.predicate(least), low, high)
    machine.write(destination, np.maximum(result, 0) if "RELU" in instruction.modifiers else result)


def _select(machine: Machine, instruction: Instruction) -> None:
    destination, a, b, first = instruction.operands
    machine.write(destination, np.where(machine.predicate(first), machine.bits(a), machine.bits(b)))


def _reverse_bits(value: Values) -> Values:
    result: Values = np.zeros_like(value)
    for i in range(32):
        result |= (value >> i & 1) << 31 - i
    return result


def _permute(low: Values, selectors: Values, high: Values) -> Values:
    wide = high.astype(np.uint64) << 32 | low
    result: Values = np.zeros_like(wide)
    for i in range(4):
        selector = selectors >> 4 * i
        byte = wide >> 8 * (selector & 7) & 0xFF
        result |= np.where(selector & 8, (byte >> 7) * 0xFF, byte) << 8 * i
    return result


def _extend(machine: Machine, instruction: Instruction) -> None:
    destination, value, width = instruction.operands
    typed = _typed(machine, instruction, value)
    unused = (32 - np.minimum(machine.bits(width), 32)).astype(typed.dtype)
    machine.write(destination, typed << unused >> unused)


def _find_leading_one(machine: Machine, instruction: Instruction) -> None:
    position = np.frexp(machine.unsigned(instruction.operands[-1]))[1] - 1
    if "SH" in instruction.modifiers:
        position = np.where(position < 0, position, 31 - position)
    machine.write(instruction.operands[0], position)


def _first_bit(suffixes: Sequence[str]) -> int:
    return next((8 * i for i in range(4) if f"B{i}" in suffixes), 0)


def _save_predicates(machine: Machine, instruction: Instruction) -> None:
    destination, _, rest, chosen = instruction.operands
    first = _first_bit(instruction.modifiers)
    mask = (machine.bits(chosen) & 0xFF) << first
    bits = sum(machine.registers[f"P{i}"] << first + i for i in range(7))
    machine.write(destination, machine.bits(rest) & ~mask | bits & mask)


def _restore_predicates(machine: Machine, instruction: Instruction) -> None:
    _, source, chosen = instruction.operands
    for i in range(7):
        if int(chosen.name, 16) >> i & 1:
            machine.assign(f"P{i}", machine.bits(source) >> _first_bit(source.suffixes) + i & 1)


def _of_sources(function: Callable[..., Values], words: int = 1) -> Rule:
    def rule(machine: Machine, instruction: Instruction) -> None:
        destination, *sources = instruction.operands
        machine.write(destination, function(*map(machine.unsigned, sources)), words)

    return rule


RULES: dict[str, Rule] = {
    **dict.fromkeys(["MOV", "S2R", "S2UR", "R2UR"], _of_sources(lambda value: value)),
    **dict.fromkeys(["IADD3", "VIADD"], _add),
    **dict.fromkeys(["VIMNMX", "VIMNMX3", "VIADDMNMX"], _extremum),
    "CS2R": _of_sources(lambda value: value.astype(np.uint64), words=2),
    "IMAD": _multiply_add,
    "LEA": _shift_add,
    "SHF": _funnel_shift,
    "LOP3": _logic,
    "PLOP3": _predicate_logic,
    "ISETP": _compare,
    "SEL": _select,
    "PRMT": _of_sources(_permute),
    "IABS": _of_sources(lambda value: np.abs(value.view(np.int32))),
    "POPC": _of_sources(np.bitwise_count),
    "BREV": _of_sources(_reverse_bits),
    "SGXT": _extend,
    "FLO": _find_leading_one,
    "P2R": _save_predicates,
    "R2P": _restore_predicates,
}
