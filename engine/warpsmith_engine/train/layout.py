"""A model's structure and sizes, known before any weight is loaded."""

from dataclasses import dataclass
from typing import Literal

import torch
from transformers import AutoConfig, AutoModelForCausalLM
from transformers.modeling_layers import GradientCheckpointingLayer
from transformers.pytorch_utils import Conv1D

from warpsmith_engine.models import load_tokenizer
from warpsmith_engine.train.errors import BadRequestError
from warpsmith_engine.train.tensor_file import Shapes

# The reference is the base model without an adapter. The other two roles are trained.
Role = Literal["policy", "critic", "reference"]

VALUE_WEIGHT = "value_head.weight"
VALUE_BIAS = "value_head.bias"


def decoder_layers(model: torch.nn.Module) -> list[torch.nn.Module]:
    return [each for each in model.modules() if isinstance(each, GradientCheckpointingLayer)]


@dataclass(frozen=True)
class Layout:
    architecture: str
    stored_in_float32: bool
    context_tokens: int | None
    hidden_size: int
    layers: int
    parameters: int
    layer_parameters: int
    # The shape of each parameter, by name. Tied parameters appear once.
    shapes: Shapes
    # The input and output features of each linear layer that gets an adapter, by module name.
    linears: dict[str, tuple[int, int]]

    @staticmethod
    def read(base: str) -> "Layout":
        """Raises InputError or BadRequestError if `base` cannot be trained and served."""
        load_tokenizer(base)
        config = AutoConfig.from_pretrained(base, trust_remote_code=False)
        stored_in_float32 = config.dtype == torch.float32
        with torch.device("meta"):
            model = AutoModelForCausalLM.from_config(config)
        head, layers = model.get_output_embeddings(), decoder_layers(model)
        linears = {}
        for name, module in model.named_modules():
            if isinstance(module, Conv1D):
                linears[name] = (module.nx, module.nf)
            elif isinstance(module, torch.nn.Linear) and module is not head:
                linears[name] = (module.in_features, module.out_features)
        if not (layers and linears and isinstance(head, torch.nn.Linear)):
            raise BadRequestError(
                f"{type(model).__name__} cannot be trained: the engine needs standard decoder "
                "layers and a linear output head; choose another architecture"
            )
        return Layout(
            architecture=model.config.model_type,
            stored_in_float32=stored_in_float32,
            context_tokens=getattr(config.get_text_config(), "max_position_embeddings", None),
            hidden_size=head.in_features,
            layers=len(layers),
            parameters=sum(each.numel() for each in model.parameters()),
            layer_parameters=sum(each.numel() for layer in layers for each in layer.parameters()),
            shapes={name: tuple(each.shape) for name, each in model.named_parameters()},
            linears=linears,
        )

    @property
    def target_modules(self) -> list[str]:
        """Returns the short module names, which is the form that inference servers expect."""
        return sorted({name.rpartition(".")[2] for name in self.linears})

    def adapter_shapes(self, lora_rank: int) -> Shapes:
        """Returns the shape of each adapter tensor, by its name in a PEFT adapter file."""
        shapes: Shapes = {}
        for name, (inputs, outputs) in self.linears.items():
            shapes[f"base_model.model.{name}.lora_A.weight"] = (lora_rank, inputs)
            shapes[f"base_model.model.{name}.lora_B.weight"] = (outputs, lora_rank)
        return shapes

    @property
    def value_head_shapes(self) -> Shapes:
        return {VALUE_WEIGHT: (self.hidden_size,), VALUE_BIAS: (1,)}

    def trainable_shapes(self, full: bool, critic: bool, lora_rank: int) -> dict[Role, Shapes]:
        adapter = self.adapter_shapes(lora_rank)
        shapes: dict[Role, Shapes] = {"policy": self.shapes if full else adapter}
        if critic:
            shapes["critic"] = adapter | self.value_head_shapes
        return shapes
