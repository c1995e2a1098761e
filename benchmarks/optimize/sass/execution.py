"""Runs the sampled blocks of a launch in lockstep, and counts the instructions of their warps."""

import math

import numpy as np

from sass import floats, integers, transfers
from sass.listing import INSTRUCTION_BYTES, Instruction, Kernel, Unsupported
from sass.machine import WARP, Call, Machine, Values

_RULES = integers.RULES | floats.RULES | transfers.RULES
_RULES |= {f"U{opcode}": rule for opcode, rule in _RULES.items()}
_WITHOUT_EFFECT = {"NOP", "YIELD", "DEPBAR", "LDGDEPBAR", "MEMBAR", "ERRBAR", "CCTL", "REDG"}
_WITHOUT_EFFECT |= {"CGAERRBAR", "UCGABAR_ARV"}
_CONTROL = {"BRA", "CALL", "RET", "EXIT", "BSYNC", "WARPSYNC", "BAR", "UCGABAR_WAIT"}
_SAMPLED_THREADS = 1024
_LEAST_BLOCKS, _MOST_BLOCKS = 2, 16
_MOST_STEPS = 2_000_000


def sample(call: Call) -> list[int]:
    """Returns one block from each of several equal parts of the grid.

    The positions within the parts differ, so that they do not share a period with the grid.
    """
    blocks = math.prod(call.grid)
    wanted = min(max(_SAMPLED_THREADS // math.prod(call.block), _LEAST_BLOCKS), _MOST_BLOCKS)
    if blocks <= wanted:
        return list(range(blocks))
    golden = (math.sqrt(5) - 1) / 2
    return [int((i + (i + 1) * golden % 1) * blocks / wanted) for i in range(wanted)]


def _join(groups: dict[int, Values], position: int, threads: Values) -> None:
    if threads.any():
        groups[position] = groups[position] | threads if position in groups else threads


class _Execution:
    """Threads at the same instruction form a group. The group at the lowest address runs next."""

    def __init__(self, kernel: Kernel, machine: Machine) -> None:
        self._kernel, self._machine = kernel, machine
        self._ready = {0: machine.launched}
        self._reconverging: dict[int, Values] = {}
        self._at_barrier: dict[int, Values] = {}
        self._depth = np.zeros(machine.size, np.int64)  # It counts each thread's open BSSYs.
        self._steps = 0

    def run(self) -> int:
        issued = 0
        while self._ready or self._release():
            first = min(self._ready)
            threads = self._ready.pop(first)
            warps = int(threads.reshape(-1, WARP).any(axis=1).sum())
            issued += warps * self._run_group(first, threads)
            if self._steps > _MOST_STEPS:
                raise Unsupported(f"a block runs more than {_MOST_STEPS} instructions")
        return issued

    def _release(self) -> bool:
        """Resumes the innermost reconvergence point, or else the barriers."""
        if self._reconverging:
            depths = {at: self._depth[own].max() for at, own in self._reconverging.items()}
            position = min(depths, key=lambda at: (-depths[at], at))
            threads = self._reconverging.pop(position)
            if self._kernel[position].opcode == "BSYNC":
                self._depth -= threads
            self._ready[position + 1] = threads
        else:
            self._ready, self._at_barrier = self._at_barrier, {}
        return bool(self._ready)

    def _run_group(self, first: int, threads: Values) -> int:
        """Runs up to a control instruction or another group, and returns the number of steps."""
        machine, position = self._machine, first
        unguarded = None if threads.all() else threads
        while True:
            instruction = self._kernel[position]
            guard = instruction.guard
            chosen = threads & machine.predicate(guard) if guard else threads
            position += 1
            if instruction.opcode in _CONTROL:
                left = self._transfer_control(instruction, position - 1, chosen)
                _join(self._ready, position, threads & ~left)
                break
            if not guard or chosen.any():
                machine.active = chosen if guard else unguarded
                self._execute(instruction, chosen)
            if position in self._ready:
                _join(self._ready, position, threads)
                break
        self._steps += position - first
        return position - first

    def _execute(self, instruction: Instruction, threads: Values) -> None:
        if instruction.opcode == "BSSY":
            self._depth += threads
        elif instruction.opcode == "BREAK":
            self._depth -= self._with_conditions(instruction, threads)
        elif instruction.opcode not in _WITHOUT_EFFECT:
            try:
                _RULES[instruction.opcode](self._machine, instruction)
            except (KeyError, ValueError, IndexError, Unsupported) as error:
                raise Unsupported(f"cannot execute {instruction.text}: {error}") from error

    def _with_conditions(self, instruction: Instruction, threads: Values) -> Values:
        for operand in instruction.operands:
            if operand.is_predicate:
                threads = threads & self._machine.predicate(operand)
        return threads

    def _transfer_control(self, instruction: Instruction, position: int, threads: Values) -> Values:
        """Returns the threads that do not continue with the next instruction."""
        opcode = instruction.opcode
        # BRA.DIV leads to a slow path for shuffles in a diverged warp.
        if "DIV" in instruction.modifiers or not threads.any():
            return np.zeros_like(threads)
        threads = self._with_conditions(instruction, threads)
        if opcode in ("BRA", "CALL") and instruction.operands[-1].name in self._kernel.labels:
            _join(self._ready, self._kernel.labels[instruction.operands[-1].name], threads)
        elif opcode == "RET":
            targets = self._machine.bits(instruction.operands[0]) // INSTRUCTION_BYTES
            for target in np.unique(targets[threads]):
                _join(self._ready, int(target), threads & (targets == target))
        elif opcode in ("BSYNC", "WARPSYNC"):
            _join(self._reconverging, position, threads)
        elif opcode == "UCGABAR_WAIT" or (opcode == "BAR" and "SYNC" in instruction.modifiers):
            _join(self._at_barrier, position + 1, threads)
        elif opcode != "EXIT":
            raise Unsupported(f"cannot execute {instruction.text}")
        return threads


def run(kernel: Kernel, machine: Machine) -> int:
    """Returns the number of instructions that the machine's warps issue."""
    with np.errstate(all="ignore"):
        return _Execution(kernel, machine).run()


def count_instructions(kernel: Kernel, call: Call) -> float:
    """Returns an estimate of the instructions that all warps of a launch issue."""
    blocks = sample(call)
    return run(kernel, Machine(call, blocks)) / len(blocks) * math.prod(call.grid)
