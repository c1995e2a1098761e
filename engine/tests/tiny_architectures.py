"""Tiny random models of the architectures that the manual names."""

import shutil
from pathlib import Path

import torch
from test_train_support import make_base
from transformers import AutoConfig, AutoModelForImageTextToText

_ROUTED = {"num_experts_per_tok": 2, "moe_intermediate_size": 16}
_SHARED = _ROUTED | {
    "n_routed_experts": 4,
    "first_k_dense_replace": 1,
    "n_group": 1,
    "topk_group": 1,
}
_LATENT = {
    "num_key_value_heads": 4,
    "q_lora_rank": 16,
    "kv_lora_rank": 16,
    "qk_nope_head_dim": 8,
    "qk_rope_head_dim": 8,
    "v_head_dim": 8,
}
_LINEAR = {
    "head_dim": 16,
    "layer_types": ["linear_attention", "full_attention"],
    "linear_num_key_heads": 2,
    "linear_num_value_heads": 4,
    "linear_key_head_dim": 8,
    "linear_value_head_dim": 8,
}
_QWEN_MOE = _ROUTED | {"num_experts": 4, "shared_expert_intermediate_size": 16}

ARCHITECTURES = {
    "qwen3": {"head_dim": 8},
    "qwen3_5": _LINEAR,
    "qwen3_moe": _ROUTED | {"num_experts": 4, "head_dim": 8},
    "deepseek_v3": _SHARED | _LATENT | {"topk_method": "noaux_tc", "scoring_func": "sigmoid"},
    "glm4_moe": _SHARED | {"head_dim": 8},
    "mixtral": {"num_local_experts": 4, "sliding_window": None},
    "gpt_oss": {
        "num_local_experts": 4,
        "num_experts_per_tok": 2,
        "head_dim": 8,
        "sliding_window": 8,
    },
    "qwen3_5_moe": _LINEAR | _QWEN_MOE,
    "qwen3_next": _LINEAR | _QWEN_MOE,
    "qwen2_moe": _QWEN_MOE,
    "glm4_moe_lite": _ROUTED | _LATENT | {"n_routed_experts": 4},
}
_VISION = {"depth": 1, "hidden_size": 16, "intermediate_size": 16, "num_heads": 2}


def make_architecture(tiny_base: Path, folder: Path, name: str, **fields: object) -> Path:
    """Saves the model as its makers publish it, so Qwen3.5 has a vision encoder."""
    fields = ARCHITECTURES[name] | fields
    if not name.startswith("qwen3_5"):
        return make_base(tiny_base, folder, name, **fields)
    text = AutoConfig.from_pretrained(make_base(tiny_base, folder, f"{name}_text", **fields))
    shutil.copytree(tiny_base, folder, dirs_exist_ok=True)
    vision = _VISION | {"out_hidden_size": text.hidden_size, "num_position_embeddings": 16}
    config = AutoConfig.for_model(name, text_config=text.to_dict(), vision_config=vision)
    torch.manual_seed(0)
    AutoModelForImageTextToText.from_config(config).save_pretrained(folder)
    return folder
