"""Models of transformers with random weights, and the inputs that their documentation passes."""

from dataclasses import dataclass
from typing import Any

import torch
import transformers


@dataclass(frozen=True)
class Architecture:
    """`small` and `real` override the defaults of the model's configuration."""

    class_name: str
    small: dict[str, Any]
    real: dict[str, Any]
    takes_images: bool = False
    small_tokens: int = 24
    real_tokens: int = 512


_ENCODER = {"hidden_size": 64, "intermediate_size": 128, "num_attention_heads": 4}
_DECODER = _ENCODER | {"vocab_size": 256, "num_key_value_heads": 2}
_EXPERTS = {
    "moe_intermediate_size": 32,
    "num_experts": 4,
    "num_experts_per_tok": 2,
    # transformers documents that its default, `grouped_mm`, compiles only in bfloat16.
    "experts_implementation": "batched_mm",
}

# The real sizes are those of Llama 3.2 1B, eight layers of Qwen3-30B-A3B, BERT-base, ViT-B/16,
# ResNet-50 and Mamba-130M.
ARCHITECTURES = {
    "llama": Architecture(
        "LlamaForCausalLM",
        _DECODER,
        {
            "vocab_size": 128256,
            "hidden_size": 2048,
            "intermediate_size": 8192,
            "num_hidden_layers": 16,
            "num_key_value_heads": 8,
        },
    ),
    "qwen3_moe": Architecture(
        "Qwen3MoeForCausalLM",
        _DECODER | _EXPERTS,
        {"num_hidden_layers": 8, "head_dim": 128},
    ),
    "bert": Architecture("BertForMaskedLM", _ENCODER | {"vocab_size": 256}, {}),
    "vit": Architecture(
        "ViTForImageClassification",
        _ENCODER | {"image_size": 32, "patch_size": 8, "num_labels": 10},
        {"num_labels": 1000},
        takes_images=True,
    ),
    "resnet": Architecture(
        "ResNetForImageClassification",
        {"embedding_size": 16, "hidden_sizes": [32], "num_labels": 10},
        {"num_labels": 1000},
        takes_images=True,
    ),
    "mamba": Architecture(
        "MambaForCausalLM",
        {"vocab_size": 256, "hidden_size": 32, "state_size": 8},
        {"num_hidden_layers": 24},
        # Without its CUDA extension, Mamba's scan is a Python loop that the compiler unrolls.
        small_tokens=6,
        real_tokens=32,
    ),
}


class RandomModel:
    """A model with a generator of its inputs. Without `layers`, it has its real size."""

    def __init__(self, name: str, layers: int | None, device: torch.device) -> None:
        self._architecture = architecture = ARCHITECTURES[name]
        self._device = device
        self._tokens = architecture.small_tokens if layers else architecture.real_tokens
        self._pixels = 32 if layers else 224
        settings = architecture.real
        if layers:
            depth = {"depths": [layers]} if name == "resnet" else {"num_hidden_layers": layers}
            settings = architecture.small | depth
        model_class = getattr(transformers, architecture.class_name)
        torch.manual_seed(0)
        with device:
            self.module: Any = model_class(model_class.config_class(**settings)).eval()

    def inputs(self, batch: int, with_labels: bool = False) -> dict[str, torch.Tensor]:
        config, generator = self.module.config, torch.Generator().manual_seed(batch)
        if self._architecture.takes_images:
            shape = (batch, config.num_channels, self._pixels, self._pixels)
            inputs = {"pixel_values": torch.randn(shape, generator=generator)}
            labels = torch.randint(config.num_labels, (batch,), generator=generator)
        else:
            # The first ids are special tokens.
            labels = torch.randint(3, config.vocab_size, (batch, self._tokens), generator=generator)
            inputs = {"input_ids": labels.clone(), "attention_mask": torch.ones_like(labels)}
        if with_labels:
            inputs["labels"] = labels
        return {name: tensor.to(self._device) for name, tensor in inputs.items()}
