"""A model's structure and sizes, known before any weight is loaded."""

from collections.abc import Collection, Iterable
from dataclasses import dataclass, field, replace
from typing import Literal

import torch
from transformers.modeling_layers import GradientCheckpointingLayer
from transformers.pytorch_utils import Conv1D

from warpsmith_engine.expert_lora import EXPERTS, PROJECTIONS, is_experts
from warpsmith_engine.models import load_config, load_structure, load_tokenizer
from warpsmith_engine.token_rows import rows_name, token_tables
from warpsmith_engine.train.errors import BadRequestError
from warpsmith_engine.train.tensor_file import Shapes

# The reference is the base model without an adapter. The other two roles are trained.
Role = Literal["policy", "critic", "reference"]

VALUE_WEIGHT = "value_head.weight"
VALUE_BIAS = "value_head.bias"


def decoder_layers(model: torch.nn.Module) -> list[torch.nn.Module]:
    return [each for each in model.modules() if isinstance(each, GradientCheckpointingLayer)]


def factor_names(layer: str) -> tuple[str, str]:
    """Returns the names of a layer's factors A and B, as PEFT writes them for a linear layer."""
    return f"base_model.model.{layer}.lora_A.weight", f"base_model.model.{layer}.lora_B.weight"


def _short_name(module: str) -> str:
    return module.rpartition(".")[2]


@dataclass(frozen=True)
class Layout:
    architecture: str
    stored_in_float32: bool
    quantized: bool
    context_tokens: int | None
    hidden_size: int
    layers: int
    parameters: int
    layer_parameters: int
    # The shape of each parameter, by name. Tied parameters appear once.
    shapes: Shapes
    # The input and output features of each linear layer that gets an adapter, by module name.
    linears: dict[str, tuple[int, int]]
    # The experts, input and output features of each such stack of experts, by parameter name.
    experts: dict[str, tuple[int, int, int]]
    # The shapes of the embedding and of an untied head, by module name.
    token_tables: Shapes = field(default_factory=dict)
    # The policy's adapter also trains these rows of those tables.
    token_ids: tuple[int, ...] = ()

    @staticmethod
    def read(base: str, chat_template: str = "") -> "Layout":
        """Returns a layout that adapts every layer.

        Raises InputError or BadRequestError if `base` cannot be trained and served.
        """
        load_tokenizer(base, chat_template)
        config, model = load_config(base), load_structure(base)
        head, layers = model.get_output_embeddings(), decoder_layers(model)
        linears, experts = {}, {}
        for name, module in model.named_modules():
            if isinstance(module, Conv1D):
                linears[name] = (module.nx, module.nf)
            elif isinstance(module, torch.nn.Linear) and module is not head:
                linears[name] = (module.in_features, module.out_features)
            elif is_experts(name, module):
                for projection in PROJECTIONS:
                    count, rows, columns = module.get_parameter(projection).shape
                    inputs, outputs = (rows, columns) if module.is_transposed else (columns, rows)
                    experts[f"{name}.{projection}"] = (count, inputs, outputs)
        has_decoder = layers and model.base_model is not model
        if not (has_decoder and linears and isinstance(head, torch.nn.Linear)):
            raise BadRequestError(
                f"{type(model).__name__} cannot be trained: the engine needs a standard decoder "
                "and a linear output head; choose another architecture"
            )
        return Layout(
            architecture=model.config.model_type,
            stored_in_float32=config.dtype == torch.float32,
            quantized=bool(getattr(config, "quantization_config", None)),
            context_tokens=getattr(config.get_text_config(), "max_position_embeddings", None),
            hidden_size=head.in_features,
            layers=len(layers),
            parameters=sum(each.numel() for each in model.parameters()),
            layer_parameters=sum(each.numel() for layer in layers for each in layer.parameters()),
            shapes={name: tuple(each.shape) for name, each in model.named_parameters()},
            linears=linears,
            experts=experts,
            token_tables={name: tuple(of.weight.shape) for name, of in token_tables(model).items()},
        )

    @property
    def target_modules(self) -> list[str]:
        """Returns the short module names, which is the form that inference servers expect."""
        return sorted({*map(_short_name, self.linears), *([EXPERTS] if self.experts else [])})

    def adapting(self, targets: Collection[str]) -> "Layout":
        """Returns the layout whose adapters cover only these of the `target_modules`."""
        linears = {name: of for name, of in self.linears.items() if _short_name(name) in targets}
        return replace(self, linears=linears, experts=self.experts if EXPERTS in targets else {})

    def with_rows(self, token_ids: Iterable[int]) -> "Layout":
        return replace(self, token_ids=tuple(token_ids))

    @property
    def row_shapes(self) -> Shapes:
        tables = self.token_tables.items() if self.token_ids else ()
        return {rows_name(name): (len(self.token_ids), shape[1]) for name, shape in tables}

    def adapter_shapes(self, lora_rank: int) -> Shapes:
        """Returns the shape of each adapter tensor. The experts' tensors have three axes."""
        shapes: Shapes = {}
        for name, (*stack, inputs, outputs) in (*self.linears.items(), *self.experts.items()):
            down, up = factor_names(name)
            shapes[down], shapes[up] = (*stack, lora_rank, inputs), (*stack, outputs, lora_rank)
        return shapes

    @property
    def value_head_shapes(self) -> Shapes:
        return {VALUE_WEIGHT: (self.hidden_size,), VALUE_BIAS: (1,)}

    def trainable_shapes(self, full: bool, critic: bool, lora_rank: int) -> dict[Role, Shapes]:
        adapter = self.adapter_shapes(lora_rank)
        shapes: dict[Role, Shapes] = {"policy": self.shapes if full else adapter | self.row_shapes}
        if critic:
            shapes["critic"] = adapter | self.value_head_shapes
        return shapes
