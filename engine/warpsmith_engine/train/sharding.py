"""Shards a model over the ranks with FSDP2.

A vote precedes each of FSDP's collectives, so that a failure on one rank interrupts the pass on
all ranks.
"""

from typing import Any

import torch
from torch.distributed.device_mesh import DeviceMesh
from torch.distributed.fsdp import MixedPrecisionPolicy, fully_shard
from torch.distributed.fsdp._fully_shard._fsdp_collectives import (
    DefaultAllGather,
    DefaultReduceScatter,
)

from warpsmith_engine.train.group import Group
from warpsmith_engine.train.layout import decoder_layers


class _VotingAllGather(DefaultAllGather):
    def __init__(self, group: Group) -> None:
        self._group = group

    def __call__(self, *args: Any, **kwargs: Any) -> Any:
        self._group.vote()
        return super().__call__(*args, **kwargs)


class _VotingReduceScatter(DefaultReduceScatter):
    def __init__(self, group: Group) -> None:
        self._group = group

    def __call__(self, *args: Any, **kwargs: Any) -> Any:
        self._group.vote()
        return super().__call__(*args, **kwargs)


def shard_frozen_layers(
    decoder: torch.nn.Module, frozen: set[torch.nn.Parameter], group: Group
) -> None:
    """Shards the `frozen` parameters of the decoder layers.

    Adapters are small and stay replicated, so their gradients need one all-reduce per update
    instead of a reduce-scatter per layer and micro-batch. The embeddings and the head are
    replicated too: FSDP would keep them gathered during every pass anyway.
    """
    layers, mesh = decoder_layers(decoder), _mesh(group)
    in_layers = {each for layer in layers for each in layer.parameters()}
    replicated = set(decoder.parameters()) - (frozen & in_layers)
    for module in (*layers, decoder):
        sharded = fully_shard(module, mesh=mesh, ignored_params=replicated)
        sharded.set_custom_all_gather(_VotingAllGather(group))


def shard_all(model: torch.nn.Module, group: Group) -> None:
    """Shards every parameter by rows. Gradients are summed over the ranks in float32.

    Parameters outside the decoder layers stay gathered from the forward to the backward pass.
    """
    mesh, precision = _mesh(group), MixedPrecisionPolicy(reduce_dtype=torch.float32)
    for module in (*decoder_layers(model), model):
        sharded = fully_shard(
            module, mesh=mesh, mp_policy=precision, reshard_after_forward=module is not model
        )
        sharded.set_custom_all_gather(_VotingAllGather(group))
        sharded.set_custom_reduce_scatter(_VotingReduceScatter(group))
        # The loss is already divided by the token count of the whole batch.
        sharded.set_gradient_divide_factor(1.0)
        sharded.set_force_sum_reduction_for_comms(True)


def _mesh(group: Group) -> DeviceMesh:
    world = torch.distributed.group.WORLD
    assert world is not None
    return DeviceMesh.from_group(world, group.device.type)
