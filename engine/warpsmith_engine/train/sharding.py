"""Shards the frozen decoder layers over the ranks with FSDP2.

The adapter is small and stays replicated, so its gradients need one all-reduce per update instead
of a reduce-scatter per layer and micro-batch. The embeddings and the head are replicated too: FSDP
would keep them gathered during every pass anyway.
"""

from typing import Any

import torch
from torch.distributed.device_mesh import DeviceMesh
from torch.distributed.fsdp import fully_shard
from torch.distributed.fsdp._fully_shard._fsdp_collectives import DefaultAllGather

from warpsmith_engine.train.group import Group


class _VotingAllGather(DefaultAllGather):
    """Votes before each all-gather, so that a failure on one rank interrupts the pass on all."""

    def __init__(self, group: Group) -> None:
        self._group = group

    def __call__(self, *args: Any, **kwargs: Any) -> Any:
        self._group.vote()
        return super().__call__(*args, **kwargs)


def shard(decoder: torch.nn.Module, layers: list[torch.nn.Module], group: Group) -> None:
    world = torch.distributed.group.WORLD
    assert world is not None
    mesh = DeviceMesh.from_group(world, group.device.type)
    frozen = {each for layer in layers for each in layer.parameters() if not each.requires_grad}
    replicated = set(decoder.parameters()) - frozen
    for module in (*layers, decoder):
        sharded = fully_shard(module, mesh=mesh, ignored_params=replicated)
        sharded.set_custom_all_gather(_VotingAllGather(group))
