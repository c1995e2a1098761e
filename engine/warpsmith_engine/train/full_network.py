"""The policy of full training.

The model holds its weights in the compute dtype, exactly as a server does. The optimizer updates
float32 master weights, which also accumulate the gradients. Each rank holds a slice of both.
"""

from collections.abc import Callable
from functools import partial
from typing import Any

import torch
from torch.distributed.tensor import DTensor
from transformers import PreTrainedModel

from warpsmith_engine.train.errors import BadRequestError
from warpsmith_engine.train.group import Group
from warpsmith_engine.train.layout import Layout, Role
from warpsmith_engine.train.network import Network
from warpsmith_engine.train.protocol import Load


class _Root(torch.nn.Module):
    """FSDP's root module. It gathers the head even for a pass that runs only the decoder."""

    def __init__(self, base: PreTrainedModel) -> None:
        super().__init__()
        self.base = base

    def forward(self, run: Callable[[PreTrainedModel], Any]) -> Any:
        return run(self.base)


class FullNetwork(Network):
    sharded = True

    def __init__(
        self, base: PreTrainedModel, request: Load, layout: Layout, dtype: torch.dtype, group: Group
    ) -> None:
        super().__init__(request, layout, dtype, group)
        if {name: tuple(each.shape) for name, each in base.named_parameters()} != layout.shapes:
            raise BadRequestError(
                f"the weights of {request.base} do not match its configuration; check "
                "tie_word_embeddings in config.json"
            )
        self.trainable["policy"] = {}
        self._build(base)
        # The check needs the device, because an optional kernel package may accept no CPU tensor.
        with group.together(), torch.no_grad():
            self._model(partial(self.head.verify, device=group.device))
        self.refresh()
        self._start_packing(base, "policy")

    @torch.no_grad()
    def refresh(self) -> None:
        if self._group.size > 1:
            # FSDP keeps the embeddings and the head gathered after a forward pass.
            self._model.reshard()
        for name, parameter in self._model.base.named_parameters():
            master, local = self.trainable["policy"][name], _local(parameter)
            local.copy_(master)
            if local.dtype == master.dtype:
                # A float32 model needs no second copy of its weights.
                master.data = local.detach()

    def _place(self, base: PreTrainedModel) -> torch.nn.Module:
        model = _Root(base.requires_grad_(True))
        if self._group.size > 1:
            from warpsmith_engine.train.sharding import shard_all

            shard_all(model, self._group)
        model.to(self._group.device)
        masters = self.trainable["policy"]
        for name, parameter in base.named_parameters():
            if name not in masters:
                masters[name] = torch.nn.Parameter(_local(parameter.detach()).float())
            parameter.register_post_accumulate_grad_hook(partial(_move_gradient, masters[name]))
        return model

    def _decode(self, role: Role, ids: torch.Tensor, **packing: Any) -> torch.Tensor:
        assert role == "policy"
        hidden: torch.Tensor = self._model(
            lambda base: base.base_model(input_ids=ids, use_cache=False, **packing)[0]
        )
        return hidden


def _local(tensor: torch.Tensor) -> torch.Tensor:
    return tensor.to_local() if isinstance(tensor, DTensor) else tensor


def _move_gradient(master: torch.Tensor, parameter: torch.Tensor) -> None:
    assert parameter.grad is not None
    gradient, parameter.grad = _local(parameter.grad), None
    if master.grad is None:
        master.grad = gradient.float()
    else:
        master.grad += gradient
