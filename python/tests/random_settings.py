"""Trains random modules under DDP, checkpointing and autocast, while the back end searches.

As a program, this file is one of two ranks. Its arguments are the rank, a folder and the seed.
"""

import contextlib
import copy
import itertools
import json
import pathlib
import random
import sys
import warnings
from dataclasses import dataclass
from unittest import mock

import torch
import torch.distributed as dist
from random_modules import TIES, RandomModule, RandomScalarUser
from torch import nn
from torch.utils._pytree import tree_leaves
from torch.utils.checkpoint import checkpoint

from warpsmith.backend import kernel_calls
from warpsmith.backend.internals import dynamo, inductor
from warpsmith.optimizer import search_process

RANKS = 2
# DDP's optimizer cuts a graph at each bucket of gradients.
BUCKET_BYTES = 128
CALLS = 3


@dataclass(frozen=True)
class Setting:
    """With `compiles_block`, only the block inside the checkpoint is compiled."""

    ddp: bool
    checkpoint: str
    autocast: str
    changing_scalar: bool
    compiles_block: bool
    inductor: bool

    @classmethod
    def drawn(cls, seed):
        draw = random.Random(f"setting {seed}")
        return cls(
            ddp=draw.random() < 0.4,
            checkpoint=draw.choice(["", "reentrant", "non-reentrant"]),
            autocast=draw.choice(["", "", "plain", "nested"]),
            changing_scalar=draw.random() < 0.3,
            compiles_block=draw.random() < 0.5,
            inductor=draw.random() < 0.4,
        )


class Block(nn.Module):
    def __init__(self, seed, setting):
        super().__init__()
        make = RandomScalarUser if setting.changing_scalar else RandomModule
        # Under autocast, other rounding would break a tie differently and move a whole gradient.
        modules = map(make, itertools.count(1000 * seed))
        self.inner = next(m for m in modules if not (setting.autocast and TIES.keys() & m.names))
        width = self.inner.example().shape[-1]
        self.first, self.second = nn.Linear(width, width), nn.Linear(width, width)
        self.is_nested = setting.autocast == "nested"

    def forward(self, x, *scalars):
        hidden = self.first(x)
        if self.is_nested:
            with torch.autocast("cpu", enabled=False):
                hidden = self.second(hidden.float()).cos() * x
        else:
            hidden = self.second(hidden.tanh() * 2) + x
        return tuple(tree_leaves(self.inner(hidden, *scalars)))


class Model(nn.Module):
    def __init__(self, seed, setting):
        super().__init__()
        self.block, self.checkpoint = Block(seed, setting), setting.checkpoint
        # DDP needs a gradient for every parameter that can have one.
        inner = self.block.inner
        outputs = self.block(inner.example(), *inner.set_scalar(inner.values[0]))
        sum(y.sum() for y in outputs).backward()
        for parameter in self.parameters():
            parameter.requires_grad_(parameter.grad is not None)
        self.zero_grad()

    def forward(self, x, *scalars):
        if not self.checkpoint:
            return self.block(x, *scalars)
        return checkpoint(self.block, x, *scalars, use_reentrant=self.checkpoint == "reentrant")


def results(start, x, setting, compile):
    """Returns the outputs, gradients and buffers after each of several training steps."""
    call = model = copy.deepcopy(start)
    if setting.compiles_block:
        model.block.forward = compile(model.block.forward)
    if setting.ddp:
        call = nn.parallel.DistributedDataParallel(model, bucket_cap_mb=BUCKET_BYTES / 2**20)
    if not setting.compiles_block:
        call = compile(call)
    found, inner = {}, model.block.inner
    torch.manual_seed(0)
    for index, value in enumerate(itertools.islice(itertools.cycle(inner.values), CALLS)):
        model.zero_grad()
        given = x.clone().requires_grad_()
        with torch.autocast("cpu", torch.bfloat16, enabled=bool(setting.autocast)):
            outputs = call(given, *inner.set_scalar(value))
        weights = [torch.arange(y.numel()).view(y.shape).cos().to(y.dtype) for y in outputs]
        torch.autograd.backward(outputs, weights)
        trained = [given, *(one for one in model.parameters() if one.requires_grad)]
        kinds = {"outputs": outputs, "gradients": [one.grad for one in trained]}
        for kind, tensors in (kinds | {"buffers": list(model.buffers())}).items():
            flat = [tensor.detach().flatten().double() for tensor in tensors]
            found[f"the {kind} of call {index}"] = torch.cat(flat)
    return found


def differences(seed, store, rank=0):
    setting = Setting.drawn(seed)
    start = Model(seed, setting)
    x = start.block.inner.example() + rank / 4
    options = {"store": store, "evaluations": 1, "keep_slower": True, "compile": setting.inductor}
    expected = results(start, x, setting, lambda same: same)
    accepted = {name: [want] for name, want in expected.items()}
    if setting.checkpoint and not setting.compiles_block:
        # An eager checkpoint updates buffers again when it recomputes, and a compiled one does not.
        plain = copy.deepcopy(start)
        plain.checkpoint = ""
        for name, want in results(plain, x, setting, lambda same: same).items():
            accepted[name] += [want] if "buffers" in name else []
    torch.compiler.reset()
    before = kernel_calls()
    with (
        dynamo.isolated(),
        inductor.inductor_config.patch(fallback_random=True),
        mock.patch.object(dist, "_DEFAULT_FIRST_BUCKET_BYTES", BUCKET_BYTES),
        warnings.catch_warnings(),
    ):
        warnings.filterwarnings("error", "Warpsmith's search failed")
        found = results(
            start, x, setting, lambda f: torch.compile(f, backend="warpsmith", options=options)
        )
    title = f"seed {seed}, {start.block.inner.names}, {setting}"
    if kernel_calls() == before:
        yield f"{title}: no kernel ran"
    for name, wanted in accepted.items():
        error = min(float((found[name] - want).norm() / want.norm()) for want in wanted)
        if not error <= (0.05 if setting.autocast else 1e-3):
            yield f"{title}: {name} have a relative error of {error:.2g}"


@contextlib.contextmanager
def recording_searches():
    """Yields a list of the regions for which this process's searches have found a kernel."""
    searched, search = [], search_process._search

    def recording(request, values):
        regions = {found.region for graph in request.graphs for _, found in graph.places}
        missing = [one for one in regions if not request.store.find(one, {}, "cpu")]
        search(request, values)
        searched.extend(one.id for one in missing if request.store.find(one, {}, "cpu"))

    with mock.patch.object(search_process, "_search", recording):
        yield searched


def run_rank(rank, folder, seed):
    torch.set_num_threads(1)
    dist.init_process_group("gloo", f"file://{folder}/group", rank=rank, world_size=RANKS)
    with recording_searches() as searched:
        wrong = list(differences(seed, folder / "store", rank))
    (folder / f"{rank}.json").write_text(json.dumps({"wrong": wrong, "searched": searched}))
    dist.destroy_process_group()


if __name__ == "__main__":
    run_rank(int(sys.argv[1]), pathlib.Path(sys.argv[2]), int(sys.argv[3]))
