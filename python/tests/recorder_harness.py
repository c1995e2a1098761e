"""Drives the fork server as the worker does, and runs its recordings on real CPU tensors."""

import json
import os
import re
import socket
import subprocess
import sys
from pathlib import Path

import torch

from warpsmith.importer.binding import Binding, Source
from warpsmith.importer.instance import state_of
from warpsmith.importer.problem import Problem
from warpsmith.recorder.steps import DTYPES, MEMORY_FORMATS

PROGRAMS = Path(os.environ["WARPSMITH_BIN"])
SHARE = PROGRAMS.parent / "share" / "warpsmith"
STRIDE = 1 << 32
INPUTS, SCRATCH = 1 << 44, 1 << 45
DEVICE = {
    "kind": "host",
    "name": "test",
    "architecture": "x86_64",
    "sm_count": 2,
    "warp_size": 32,
    "max_threads_per_block": 1024,
    "max_shared_bytes": 49152,
    "memory_bytes": 1 << 30,
    "l2_bytes": 1 << 20,
}


class Server:
    def __init__(self, folder):
        self.folder = folder
        self._control, theirs = socket.socketpair(type=socket.SOCK_SEQPACKET)
        command = [sys.executable, "-m", "warpsmith.recorder", PROGRAMS, SHARE]
        redirect = f'exec "$@" 3<&{theirs.fileno()} {theirs.fileno()}<&-'
        self._process = subprocess.Popen(
            ["bash", "-c", redirect, "server", *command],
            pass_fds=[theirs.fileno()],
            env={**os.environ, "OMP_NUM_THREADS": "1", "OPENBLAS_NUM_THREADS": "1"},
        )
        theirs.close()
        assert self._control.recv(16) == b"ready"

    def close(self):
        self._control.close()
        assert self._process.wait() == 0

    def ask(self, message):
        """Returns the first status packet, the reply or None, and the last status packet."""
        data, their_data = socket.socketpair()
        status, their_status = socket.socketpair(type=socket.SOCK_SEQPACKET)
        with data, status:
            with their_data, their_status:
                descriptors = [their_data.fileno(), their_status.fileno()]
                socket.send_fds(self._control, [bytes(self.folder)], descriptors)
            data.sendall(json.dumps(message).encode() + b"\n")
            first = status.recv(8192).decode()
            line = data.makefile().readline()
            status.shutdown(socket.SHUT_WR)
            return first, json.loads(line) if line else None, status.recv(64).decode()

    def compile(self, sections):
        """Builds the library from C++ sections without kernels, with the worker's options."""
        listed = Path(__file__).parents[2] / "evaluator/recorder/toolchain/host_flags.inc"
        flags = re.findall(r'^WARPSMITH_FLAG\("(.*)"\)', listed.read_text(), re.MULTILINE)
        share = SHARE / "recorder"
        flags += [f"-I{share}/include", f"-I{share}/torch", "-include", "warpsmith_extension.h"]
        output = self.folder / "extensions.so"
        command = ["g++", *flags, "-shared", "-x", "c++", "-", "-o", output]
        subprocess.run(command, input=sections, text=True, check=True)


class Case:
    """A problem with random values for its arguments and for each floating-point weight."""

    def __init__(self, problem, sizes=None):
        self.problem, self.sizes = problem, sizes or {}
        self.model, arguments = Problem(problem).instantiate(self.sizes)
        self.arguments = dict(zip("xyz", arguments, strict=False))
        state = state_of(self.model)
        self.weights = {
            name: tensor.data.uniform_(0.5, 1.5) if tensor.dim() < 2 else tensor.data
            for name, tensor in state.items()
            if tensor.is_floating_point()
        }
        self.inputs = self.arguments | self.weights

    def expected(self):
        with torch.no_grad():
            return self.model(*(value.clone() for value in self.arguments.values()))

    def message(self, solution, compiled=True):
        arguments, state = (
            {n: Source(n) for n in names} for names in (self.arguments, self.weights)
        )
        binding = Binding({n: n for n in self.sizes}, False, False, arguments, state, ["out"])
        buffers = [
            {
                "spec": {"name": name, "shape": list(tensor.shape), "strides": []},
                "address": INPUTS + i * STRIDE,
                "bytes": tensor.nbytes,
            }
            for i, (name, tensor) in enumerate(self.inputs.items())
        ]
        request = {"buffers": buffers, "scalars": [], "dims": self.sizes, "device": DEVICE}
        request |= {"scratch_address": SCRATCH, "scratch_stride": STRIDE}
        return {
            "problem": self.problem,
            "binding": binding.to_json(),
            "main_file": "solution.py",
            "files": {"solution.py": solution},
            "request": request,
            "compiled": compiled,
        }

    def run(self, recording):
        """Returns the results of a recording without launches. Scratch memory starts as NaN."""
        assert not recording.get("problem") and not recording.get("error"), recording
        memory = {
            INPUTS + i * STRIDE: tensor.contiguous().view(-1).view(torch.uint8).clone()
            for i, tensor in enumerate(self.inputs.values())
        }
        for i, allocation in enumerate(recording.get("allocations", [])):
            memory[SCRATCH + i * STRIDE] = torch.full([allocation["bytes"]], 255, dtype=torch.uint8)
        machine = _Machine(memory)
        for step in recording.get("steps", []):
            getattr(machine, step["kind"])(step)
        return [machine.tensor(result) for result in recording["results"]]


class _Machine:
    def __init__(self, memory):
        self._memory = memory

    def _bytes(self, address, count=None):
        return self._memory[address - address % STRIDE][address % STRIDE :][:count]

    def tensor(self, view):
        if view["shape"] == [-1]:
            return None
        elements = self._bytes(view["address"]).view(getattr(torch, view["dtype"]))
        return elements.as_strided(view["shape"], view["strides"])

    def memset(self, step):
        self._bytes(step["destination"], step["bytes"]).fill_(int(step["data"], 16))

    def upload(self, step):
        data = torch.tensor(list(bytes.fromhex(step["data"])))
        self._bytes(step["destination"], step["bytes"]).copy_(data)

    def copy(self, step):
        source = self._bytes(step["source"], step["bytes"])
        self._bytes(step["destination"], step["bytes"]).copy_(source)

    def operator_call(self, step):
        name, _, overload = step["operator_name"].partition(".")
        operator = getattr(getattr(torch.ops.aten, name), overload or "default")
        pairs = list(zip(operator._schema.arguments, step["operands"], strict=True))
        args = [self._operand(*pair) for pair in pairs if not pair[0].kwarg_only]
        kwargs = {pair[0].name: self._operand(*pair) for pair in pairs if pair[0].kwarg_only}
        results = operator(*args, **kwargs)
        results = [results] if isinstance(results, torch.Tensor) else results
        for view, result in zip(step["results"], results, strict=True):
            assert list(result.shape) == view["shape"]
            self.tensor(view).copy_(result)

    def _operand(self, parameter, operand):
        kind = operand["kind"]
        if kind in ("none", "device", "text"):
            return {"none": None, "device": "cpu", "text": operand.get("text")}[kind]
        items = [
            *map(self.tensor, operand.get("tensors", [])),
            *map(float, operand.get("reals", [])),
            *map(bool if kind.startswith("boolean") else int, operand.get("integers", [])),
        ]
        if kind.endswith("s"):
            return items
        tables = {"ScalarType": DTYPES, "MemoryFormat": MEMORY_FORMATS, "Layout": [torch.strided]}
        table = next((t for name, t in tables.items() if name in str(parameter.real_type)), None)
        return table[items[0]] if table else items[0]
