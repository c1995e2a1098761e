"""The instructions that access memory, or exchange values within a warp."""

import numpy as np

from sass.integers import Rule
from sass.listing import Instruction, Operand
from sass.machine import WARP, Machine, Values

_SIZES = {"U8": 1, "S8": 1, "U16": 2, "S16": 2, "64": 8, "128": 16}
_SPACES = {"G": "global", "S": "shared", "L": "local", "C": "constant", "D": "generic"}
_REDUCTIONS = {"MAX": np.maximum, "MIN": np.minimum, "SUM": np.add, "OR": np.bitwise_or}


def _size(instruction: Instruction) -> int:
    return next((_SIZES[one] for one in instruction.modifiers if one in _SIZES), 4)


def _load(machine: Machine, instruction: Instruction) -> None:
    destination, address = instruction.operands[:2]
    size = _size(instruction)
    words = machine.load(_SPACES[instruction.opcode[-1]], address, size)
    if {"S8", "S16"}.intersection(instruction.modifiers):
        words = [words[0].astype(f"i{size}").astype(np.uint32)]
    for name, values in zip(destination.following, words, strict=False):
        machine.assign(name, values)


def _store(machine: Machine, instruction: Instruction) -> None:
    address, source = instruction.operands
    size = _size(instruction)
    words = [machine.bits(source, word) for word in range(-(-size // 4))]
    machine.store(_SPACES[instruction.opcode[-1]], address, size, words)


def _copy(machine: Machine, instruction: Instruction) -> None:
    to, source = instruction.operands[:2]
    size = _size(instruction)
    machine.store("shared", to, size, machine.load("global", source, size))


def _matrix_rows(machine: Machine, instruction: Instruction) -> list[Values]:
    """Returns, per register, the two positions of a thread's halves among the addressed rows."""
    lane = machine.thread % WARP
    pair = lane % 4 * 2 + np.array([[0], [1]])
    row, column = (pair, lane // 4) if "MT88" in instruction.modifiers else (lane // 4, pair)
    count = int(instruction.modifiers[-1]) if instruction.modifiers[-1] in "24" else 1
    return [(machine.thread - lane + 8 * i + row) * 8 + column for i in range(count)]


def _move_matrices(machine: Machine, instruction: Instruction) -> None:
    loads = instruction.opcode == "LDSM"
    registers, address = instruction.operands[:: 1 if loads else -1]
    positions = _matrix_rows(machine, instruction)
    rows = np.stack(machine.load("shared", address, 16), axis=1)
    halves = rows.view(np.uint16).reshape(-1)
    for name, (low, high) in zip(registers.following, positions, strict=False):
        if loads:
            machine.assign(name, halves[high].astype(np.uint32) << 16 | halves[low])
        else:
            halves[low], halves[high] = machine.registers[name], machine.registers[name] >> 16
    if not loads:
        machine.active = _active(machine) & (machine.thread % WARP < 8 * len(positions))
        machine.store("shared", address, 16, list(rows.T))


def _active(machine: Machine) -> Values:
    return machine.launched if machine.active is None else machine.active


def _shuffle(machine: Machine, instruction: Instruction) -> None:
    is_inside, destination, source, *rest = instruction.operands
    step, control = (machine.bits(one).astype(np.int64) for one in rest)
    lane, step, segment = machine.thread % WARP, step % WARP, control >> 8 & 31
    limit = lane & segment | control & 31 & ~segment
    mode = instruction.modifiers[0]
    if mode == "IDX":
        other = lane & segment | step & ~segment
    else:
        other = {"UP": lane - step, "DOWN": lane + step, "BFLY": lane ^ step}[mode]
    inside = other >= limit if mode == "UP" else other <= limit
    machine.write(destination, machine.bits(source)[machine.thread + (other - lane) * inside])
    machine.write(is_inside, inside)


def _ballot(votes: Values) -> Values:
    return np.packbits(votes, bitorder="little").view(np.uint32).repeat(WARP)


def _vote(machine: Machine, instruction: Instruction) -> None:
    *ballots, result, source = instruction.operands
    voters = _ballot(_active(machine))
    votes = _ballot(machine.predicate(source)) & voters
    for ballot in ballots:
        machine.write(ballot, votes)
    results = {"ANY": votes != 0, "ALL": votes == voters}
    machine.write(result, results[instruction.modifiers[0]])


def _reduce(machine: Machine, instruction: Instruction) -> None:
    destination: Operand = instruction.operands[0]
    values = machine.bits(instruction.operands[1])
    values = values.view(np.int32) if "S32" in instruction.modifiers else values
    name = instruction.modifiers[0]
    limits = np.iinfo(values.dtype)
    identity = {"MAX": limits.min, "MIN": limits.max}.get(name, 0)
    warps = np.where(_active(machine), values, identity).reshape(-1, WARP)
    machine.write(destination, _REDUCTIONS[name].reduce(warps, axis=1).repeat(WARP))


RULES: dict[str, Rule] = {
    **dict.fromkeys(["LD", "LDG", "LDS", "LDL", "LDC"], _load),
    **dict.fromkeys(["STG", "STS", "STL"], _store),
    **dict.fromkeys(["LDSM", "STSM"], _move_matrices),
    **dict.fromkeys(["VOTE", "VOTEU"], _vote),
    "LDGSTS": _copy,
    "SHFL": _shuffle,
    "REDUX": _reduce,
}
