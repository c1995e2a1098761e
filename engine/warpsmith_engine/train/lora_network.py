"""The frozen base model with a LoRA adapter for each trained role."""

from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from typing import Any

import torch
from peft import LoraConfig, get_peft_model
from transformers import PreTrainedModel

from warpsmith_engine.expert_lora import Routing, run_experts
from warpsmith_engine.token_rows import RowUpdate, install_row_updates, rows_name, token_tables
from warpsmith_engine.train.errors import BadRequestError
from warpsmith_engine.train.fused_lora import fuse_lora_layers
from warpsmith_engine.train.group import Group
from warpsmith_engine.train.layout import VALUE_BIAS, VALUE_WEIGHT, Layout, Role, factor_names
from warpsmith_engine.train.network import Network
from warpsmith_engine.train.protocol import Load


class LoraNetwork(Network):
    """Serves as the reference, as the critic if there is one, and as the policy of LoRA runs."""

    sharded = False

    def __init__(
        self, base: PreTrainedModel, request: Load, layout: Layout, dtype: torch.dtype, group: Group
    ) -> None:
        super().__init__(request, layout, dtype, group)
        if not request.full:
            self.trainable["policy"] = {}
        if request.critic:
            self.trainable["critic"] = {
                name: torch.nn.Parameter(torch.zeros(shape, device=group.device))
                for name, shape in layout.value_head_shapes.items()
            }
        self._build(base)
        with group.together():
            self.head.verify(base, group.device)
        self._start_packing(base, "reference")

    def value_head(self, hidden: torch.Tensor) -> torch.Tensor:
        """Returns the critic's value of each of its hidden states."""
        critic = self.trainable["critic"]
        return hidden.float() @ critic[VALUE_WEIGHT] + critic[VALUE_BIAS]

    def refresh(self) -> None:
        """Does nothing, because the model computes with the adapters' own tensors."""

    def _place(self, base: PreTrainedModel) -> torch.nn.Module:
        frozen = set(base.requires_grad_(False).parameters())
        model = self._add_adapters(base) if self.trainable else base
        self._role: Role | None = None
        if self._layout.token_ids:
            self._add_rows(base)
        if self._group.size > 1:
            from warpsmith_engine.train.sharding import shard_frozen_layers

            shard_frozen_layers(base.base_model, frozen, self._group)
        placed: torch.nn.Module = model.to(self._group.device).eval()
        return placed

    def _decode(self, role: Role, ids: torch.Tensor, **packing: Any) -> torch.Tensor:
        base = self._model
        if self.trainable:
            self._select(role)
            base = self._model.get_base_model()
        hidden: torch.Tensor = base.base_model(input_ids=ids, use_cache=False, **packing)[0]
        return hidden

    def _select(self, role: Role) -> None:
        if role == self._role:
            return
        tuner = self._model.base_model
        if role == "reference":
            tuner.disable_adapter_layers()
        else:
            tuner.enable_adapter_layers()
            tuner.set_adapter(role)
        self._role = role

    def _add_adapters(self, base: PreTrainedModel) -> Any:
        request, targets = self._request, list(self._layout.linears)
        torch.manual_seed(request.seed)
        model: Any = None
        for role in self.trainable:
            config = LoraConfig(
                r=request.lora_rank, lora_alpha=request.lora_alpha, target_modules=targets
            )
            with _hidden_architecture(base):
                if model is None:
                    model = get_peft_model(base, config, adapter_name=role)
                else:
                    model.add_adapter(role, config)
            self._bind_adapter(model, role)
        fuse_lora_layers(model)
        for name in {each.rpartition(".")[0] for each in self._layout.experts}:
            experts = base.get_submodule(name)
            experts.forward = partial(run_experts, experts, partial(self._expert_update, name))
        return model

    def _add_rows(self, base: PreTrainedModel) -> None:
        """Starts the policy's rows as the base model's, unless it has them already."""
        ids, device = list(self._layout.token_ids), self._group.device
        originals = {
            name: table.weight[ids].detach().float().to(device)
            for name, table in token_tables(base).items()
        }
        for name, rows in originals.items():
            self.trainable["policy"].setdefault(rows_name(name), torch.nn.Parameter(rows.clone()))
        indexes = torch.tensor(ids, device=device)

        def update_of(table: str, _for_head: bool) -> RowUpdate | None:
            if self._role != "policy":
                return None
            return RowUpdate(indexes, self.trainable["policy"][rows_name(table)] - originals[table])

        install_row_updates(base, update_of)

    def _expert_update(
        self, module: str, projection: str, rows: torch.Tensor, routing: Routing
    ) -> torch.Tensor | None:
        if self._role not in self.trainable:
            return None
        a, b = (self.trainable[self._role][key] for key in factor_names(f"{module}.{projection}"))
        scale = self._request.lora_alpha / self._request.lora_rank
        return routing.low_rank(rows, a.to(self._dtype), (b * scale).to(self._dtype))

    def _bind_adapter(self, model: Any, role: Role) -> None:
        """Records the new model's adapter, or replaces it by the one recorded earlier."""
        shapes = {}
        for name, parameter in list(model.named_parameters()):
            if ".lora_" in name and role in name.split("."):
                key = name.replace(f".{role}.", ".")
                module, _, attribute = name.rpartition(".")
                kept = self.trainable[role].setdefault(key, parameter)
                setattr(model.get_submodule(module), attribute, kept)
                shapes[key] = tuple(parameter.shape)
        expected = self._layout.adapter_shapes(self._request.lora_rank)
        for key in (each for name in self._layout.experts for each in factor_names(name)):
            shapes[key] = expected[key]
            if key not in self.trainable[role]:
                factor = _new_factor(key, expected[key]).to(self._group.device)
                self.trainable[role][key] = torch.nn.Parameter(factor)
        if shapes != expected:
            raise BadRequestError(
                f"the architecture {self._layout.architecture} cannot be trained: PEFT adapts "
                "other weights than its linear layers; choose another architecture"
            )


@contextmanager
def _hidden_architecture(base: Any) -> Iterator[None]:
    """Keeps PEFT from mapping a target such as down_proj to the weights of a model's experts."""
    architecture, base.config.model_type = base.config.model_type, ""
    try:
        yield
    finally:
        base.config.model_type = architecture


def _new_factor(name: str, shape: tuple[int, ...]) -> torch.Tensor:
    """Returns a factor as PEFT initializes it: A is uniform, and B is zero."""
    bound = shape[-1] ** -0.5
    return torch.empty(shape).uniform_(-bound, bound) if ".lora_A." in name else torch.zeros(shape)
