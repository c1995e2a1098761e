"""LoRA adapters that are chosen per token, without changing the model's own weights."""

import json
import math
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Any

import torch
from safetensors import SafetensorError
from safetensors.torch import load
from torch import Tensor, nn
from torch.nn.functional import linear
from transformers import PreTrainedModel
from transformers.pytorch_utils import Conv1D

from warpsmith_engine.errors import InputError
from warpsmith_engine.expert_lora import Routing, is_experts, run_experts, stored_layers
from warpsmith_engine.peft_folder import CONFIG_FILE, WEIGHTS_FILE, lora_size
from warpsmith_engine.serve.row_layers import RowLayers
from warpsmith_engine.token_rows import RowUpdate

# Up to this size, a batch with one adapter runs on a merged copy of the weights. That takes one
# operation per layer instead of four, and a small model's time is mostly overhead per operation.
_MERGE_PARAMETERS = 4_000_000


@dataclass(frozen=True, eq=False)
class Adapter:
    """For each adapted layer, A [rank, in] and B [out, rank]. B includes the adapter's scale.

    The factors of routed experts have the expert as a further first axis.
    """

    path: str
    rank: int
    factors: dict[str, tuple[Tensor, Tensor]]
    rows: dict[str, RowUpdate] = field(default_factory=dict)


class _LoraLinear:
    """Computes x W' + ((x A') * mask) B', where A and B stack the adapters of the batch."""

    def __init__(self, weight: Tensor, bias: Tensor | None) -> None:
        self.weight = weight
        self.mask: Tensor | None = None
        self._bias = bias
        self._active = weight
        self._factors: tuple[Tensor, Tensor] | None = None

    def use(self, factors: tuple[Tensor, Tensor] | None, merge: bool) -> None:
        """Sets A and B. With `merge`, they apply to every token regardless of the mask."""
        self._active, self._factors = self.weight, factors
        if merge and factors is not None:
            down, up = factors
            self._active, self._factors = torch.addmm(self.weight, up, down), None

    def forward(self, inputs: Tensor) -> Tensor:
        outputs = linear(inputs, self._active, self._bias)
        if self._factors is None:
            return outputs
        down, up = self._factors
        hidden = linear(inputs, down)
        if self.mask is not None:
            hidden.mul_(self.mask)
        outputs.view(-1, len(up)).addmm_(hidden.view(-1, len(down)), up.T)
        return outputs


class _ExpertProjection:
    """The gate, up or down projection of all experts. `weight` is [expert, out, in]."""

    def __init__(self, weight: Tensor) -> None:
        self.weight = weight
        self.mask: Tensor | None = None
        self.factors: tuple[Tensor, Tensor] | None = None

    def use(self, factors: tuple[Tensor, Tensor] | None, _merge: bool) -> None:
        self.factors = factors

    def update(self, rows: Tensor, routing: Routing) -> Tensor:
        if self.factors is None:
            return rows.new_zeros(len(rows), self.weight.shape[1])
        return routing.low_rank(rows, *self.factors, self.mask)


class _LoraExperts:
    """Runs a layer's routed experts. Without an adapter, they keep their own forward pass."""

    def __init__(self, experts: Any) -> None:
        weights = (*experts.gate_up_proj.chunk(2, dim=1), experts.down_proj)
        self.projections = [_ExpertProjection(each) for each in weights]
        self._plain, self._adapted = experts.forward, partial(run_experts, experts, self._update)

    def forward(self, *args: Any, **kwargs: Any) -> Any:
        adapted = any(each.factors is not None for each in self.projections)
        return (self._adapted if adapted else self._plain)(*args, **kwargs)

    def _update(self, name: str, rows: Tensor, routing: Routing) -> Tensor:
        gate, up, down = self.projections
        if name == "down_proj":
            return down.update(rows, routing)
        return torch.cat([gate.update(rows, routing), up.update(rows, routing)], dim=1)


class LoraLayers:
    """Takes over the linear layers and routed experts of a model, except for its output head."""

    def __init__(self, model: PreTrainedModel) -> None:
        self._dtype, self._device = model.dtype, model.device
        self._layers: dict[str, _LoraLinear | _ExpertProjection] = {}
        # In bfloat16, merging would round away a small update.
        self._may_merge = (
            model.dtype == torch.float32 and model.num_parameters() <= _MERGE_PARAMETERS
        )
        self._distinct: set[Adapter | None] = set()
        self._stacked: list[Adapter] = []
        self._selected: list[Adapter | None] = []
        self._mask_buffer = torch.empty(0, 0)
        # This object is replaced whenever the factors or the mask move in memory.
        self.placement = object()
        self.rows = RowLayers(model)
        head = model.get_output_embeddings()
        for name, module in model.named_modules():
            # A subclass of Linear may compute something else, as the routers of some MoEs do.
            if type(module) in (nn.Linear, Conv1D) and module is not head:
                weight = module.weight.T if isinstance(module, Conv1D) else module.weight
                self._layers[name] = layer = _LoraLinear(weight, module.bias)
                module.forward = layer.forward
            elif is_experts(name, module) and module.is_concatenated and not module.is_transposed:
                experts = _LoraExperts(module)
                module.forward = experts.forward
                stored, layers = stored_layers(name, model.config.model_type)
                for each, projection in zip(layers, experts.projections, strict=True):
                    self._layers[f"{stored}.*.{each}"] = projection

    def load(self, path: str) -> Adapter:
        """Reads a PEFT folder into device memory. Raises InputError unless it fits the model."""
        try:
            config = json.loads((Path(path) / CONFIG_FILE).read_text())
            rank, scale = lora_size(config)
            # The file is read, not mapped, so the caller may overwrite it afterwards.
            tensors = load((Path(path) / WEIGHTS_FILE).read_bytes())
            rows = self.rows.take(tensors, config)
            return Adapter(path, rank, self._match(tensors, rank, scale), rows)
        except (OSError, ValueError, SafetensorError) as error:
            raise InputError(
                f"cannot load the adapter in '{path}': {error}; name a folder with "
                "adapter_config.json and adapter_model.safetensors of a plain LoRA adapter for "
                "this model"
            ) from error

    def select(self, adapters: list[Adapter | None]) -> None:
        """Applies `adapters[i]` to token i of the next forward pass. None is the base model."""
        if adapters == self._selected:
            return
        distinct = set(adapters)
        if distinct != self._distinct:
            used = [adapter for adapter in dict.fromkeys(adapters) if adapter is not None]
            merge = self._may_merge and len(distinct) == 1
            # If stacking runs out of memory halfway, the next call must start again.
            self._distinct, self._selected = set(), []
            self.placement, self._mask_buffer = object(), torch.empty(0, 0)
            for name, layer in self._layers.items():
                layer.use(_stack(used, name, layer.weight), merge)
            self.rows.use([(adapter.rank, adapter.rows) for adapter in used])
            self._distinct, self._stacked = distinct, used
        mask = self._mask(adapters) if len(distinct) > 1 else None
        for layer in self._layers.values():
            layer.mask = mask
        self.rows.mask = mask
        self._selected = adapters

    def _mask(self, adapters: list[Adapter | None]) -> Tensor:
        """Returns [token, stacked rank], with ones in the columns of each token's adapter."""
        index: dict[Adapter | None, int] = {adapter: i for i, adapter in enumerate(self._stacked)}
        tokens = torch.tensor([index.get(adapter, -1) for adapter in adapters])
        columns = torch.tensor([i for i, a in enumerate(self._stacked) for _ in range(a.rank)])
        if len(tokens) > len(self._mask_buffer):
            self.placement = object()
            shape = (len(tokens), len(columns))
            self._mask_buffer = torch.empty(shape, dtype=self._dtype, device=self._device)
        return self._mask_buffer[: len(tokens)].copy_(tokens[:, None] == columns)

    def _match(
        self, tensors: dict[str, Tensor], rank: int, scale: float
    ) -> dict[str, tuple[Tensor, Tensor]]:
        """Returns the factors by layer. Raises ValueError unless every tensor fits a layer."""
        factors = {}
        for name, layer in self._layers.items():
            down, up = (
                _take(tensors, f"base_model.model.{name}.lora_{factor}.weight", len(layer.weight))
                for factor in "AB"
            )
            if down is None and up is None:
                continue
            shapes = _factor_shapes(layer.weight, rank)
            if down is None or up is None or (down.shape, up.shape) != shapes:
                raise ValueError(f"{name} needs lora_A and lora_B of shapes {shapes}")
            # An infinite weight would pass the mask as NaN and spoil other adapters' requests.
            if not math.isfinite(float(down.float().sum() + up.float().sum() * scale)):
                raise ValueError(f"the weights of {name} are not finite")
            factors[name] = (down.to(layer.weight), (up.float() * scale).to(layer.weight))
        if tensors:
            raise ValueError(f"tensor {min(tensors)} belongs to no linear layer of the model")
        if not factors:
            raise ValueError("it has no tensors")
        return factors


def _take(tensors: dict[str, Tensor], name: str, experts: int) -> Tensor | None:
    """Removes a tensor. If `name` has a star, it removes and stacks the tensors of all experts."""
    if "*" not in name:
        return tensors.pop(name, None)
    names = [name.replace("*", str(index)) for index in range(experts)]
    found = [tensors.pop(each) for each in names if each in tensors]
    if found and [each.shape for each in found] != [found[0].shape] * experts:
        raise ValueError(f"{name} needs one shape for all {experts} experts")
    return torch.stack(found) if found else None


def _factor_shapes(weight: Tensor, rank: int) -> tuple[tuple[int, ...], tuple[int, ...]]:
    *experts, outputs, inputs = weight.shape
    return (*experts, rank, inputs), (*experts, outputs, rank)


def _stack(adapters: list[Adapter], name: str, weight: Tensor) -> tuple[Tensor, Tensor] | None:
    """Returns the adapters' factors for one layer, concatenated along the rank."""
    if not any(name in adapter.factors for adapter in adapters):
        return None
    if len(adapters) == 1:
        return adapters[0].factors[name]
    pairs = [
        a.factors.get(name) or tuple(map(weight.new_zeros, _factor_shapes(weight, a.rank)))
        for a in adapters
    ]
    downs, ups = zip(*pairs, strict=True)
    return torch.cat(downs, dim=-2), torch.cat(ups, dim=-1)
