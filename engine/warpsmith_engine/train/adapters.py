"""Decides which layers an adapter covers, and names its tensors as a model server expects.

The rules follow the loaders of vLLM 0.36 and SGLang 1.0, which tests/servers/test_adapters.py runs.
"""

import re
from typing import Any

import torch

from warpsmith_engine.architecture import attention_windows, model_limits
from warpsmith_engine.expert_lora import EXPERTS, MLP_TARGETS, stored_layers
from warpsmith_engine.models import load_structure
from warpsmith_engine.token_rows import rows_config
from warpsmith_engine.train.checkpoint import Metadata
from warpsmith_engine.train.errors import BadRequestError
from warpsmith_engine.train.layout import Layout
from warpsmith_engine.train.protocol import Load
from warpsmith_engine.train.published_names import published_names

Weights = dict[str, torch.Tensor]

# The servers' layouts of adapters on experts are known for these architectures.
_ADAPTABLE_EXPERTS = {
    "deepseek_v3",
    "glm4_moe",
    "glm4_moe_lite",
    "gpt_oss",
    "mixtral",
    "qwen2_moe",
    "qwen3_5_moe_text",
    "qwen3_moe",
    "qwen3_next",
}
# PEFT cannot wrap PhiMoE's router, and Mamba's kernels bypass an adapted output projection.
_WITHOUT_LORA = {"falcon_h1", "falcon_mamba", "mamba", "mamba2", "nemotron_h", "phimoe"}
_SGLANG_TARGETS = {
    *("q_proj", "k_proj", "v_proj", "qkv_proj", "o_proj", "out_proj"),
    *("q_a_proj", "q_b_proj", "kv_a_proj_with_mqa", "kv_b_proj"),
    *(*MLP_TARGETS, "gate_up_proj", EXPERTS),
}
# SGLang would skip PEFT's stacked experts and token rows, but it rejects a target that it does not
# know. PEFT and vLLM ignore this one.
_REFUSED_BY_SGLANG = "merge_this_adapter_for_sglang"
_EXPERT_FACTOR = re.compile(rf"(.*\.{EXPERTS})\.(gate_up_proj|down_proj)\.(lora_[AB]\.weight)")


def plan_adapters(layout: Layout, request: Load, saved_targets: list[str] | None) -> Layout:
    """Returns `layout` with the targets of the run's adapters. A checkpoint keeps its own.

    Raises BadRequestError or InputError if the architecture takes no adapter, or if the run samples
    from a server that cannot load the model or the trained weights.
    """
    if layout.architecture in _WITHOUT_LORA and (request.critic or not request.full):
        raise BadRequestError(
            f"the engine has no LoRA for the architecture {layout.architecture}; set "
            "policy.tuning to full, and use an algorithm without a critic, which is an adapter"
        )
    if request.sampled:
        _check_model(layout, request)
    # No server loads an adapter of full training, where only the critic has one.
    loadable = _loadable(layout, "" if request.full else request.server)
    if saved_targets is None:
        targets = loadable - {"shared_expert_gate"}
        if not request.adapt_experts:
            targets.discard(EXPERTS)
        if not targets:
            raise BadRequestError(
                f"SGLang loads no adapter for the layers of {layout.architecture} "
                f"({', '.join(layout.target_modules)}); use vLLM, or set policy.tuning to full"
            )
        return layout.adapting(targets)
    adapted = layout.adapting(saved_targets)
    if request.sampled and (others := sorted(set(adapted.target_modules) - loadable)):
        raise BadRequestError(
            f"the checkpoint's adapter covers {', '.join(others)}, which SGLang cannot load; use "
            "vLLM, or export the checkpoint with --merge and use the result as the base"
        )
    return adapted


def _check_model(layout: Layout, request: Load) -> None:
    if request.server == "embedded":
        model = load_structure(request.base)
        attention_windows(model)
        model_limits(model)
    elif request.full and layout.quantized:
        raise BadRequestError(
            f"{request.base} is quantized, so its server cannot load the weights of full "
            "training; train and serve a bfloat16 copy of the model, or use LoRA"
        )


def _loadable(layout: Layout, server: str) -> set[str]:
    targets = set(layout.target_modules)
    if layout.architecture not in _ADAPTABLE_EXPERTS:
        targets.discard(EXPERTS)
    if server == "sglang":
        targets &= _SGLANG_TARGETS
        if "kv_b_proj" in targets and "q_a_proj" not in targets:
            # SGLang stacks each of these with a layer that such a model lacks.
            targets -= {"q_proj", "kv_a_proj_with_mqa"}
    return targets


def served_adapter(
    weights: Weights, metadata: Metadata, server: str
) -> tuple[Weights, dict[str, Any]]:
    """Returns the tensors of an adapter's file, and the targets' entries of its configuration.

    Without a `server`, the adapter is for PEFT. Each tensor then has both its published and its
    trained name, so that the adapter changes either class of the model, and also the model in vLLM.
    """
    names = published_names(metadata.base)
    nested = bool(names.paths)
    tensors, config = _with_expert_layout(
        weights, metadata.target_modules, metadata.architecture, server, nested
    )
    config |= rows_config(tensors, metadata.token_ids, nested)
    if server == "vllm":
        return {names.published(name): each for name, each in tensors.items()}, config
    if not server:
        if "target_parameters" in config or metadata.token_ids:
            config["target_modules"].append(_REFUSED_BY_SGLANG)
        copies = {names.published(name): each.clone() for name, each in tensors.items()}
        tensors = copies | tensors
    return tensors, config


def _with_expert_layout(
    weights: Weights, targets: list[str], architecture: str, server: str, nested: bool
) -> tuple[Weights, dict[str, Any]]:
    linears = [each for each in targets if each != EXPERTS]
    if EXPERTS not in targets:
        return weights, {"target_modules": linears}
    stacked = server != "sglang" and (
        architecture == "gpt_oss" or (architecture == "qwen3_5_moe_text" and (nested or not server))
    )
    served: Weights = {}
    for name, tensor in weights.items():
        if (match := _EXPERT_FACTOR.fullmatch(name)) is None:
            served[name] = tensor
        elif stacked:
            served |= _stacked(match, tensor)
        else:
            served |= _per_expert(match, tensor, architecture)
    if stacked:
        parameters = [f"mlp.{EXPERTS}.gate_up_proj", f"mlp.{EXPERTS}.down_proj"]
        return served, {"target_modules": linears, "target_parameters": parameters}
    # SGLang reads Mixtral's names in the tensors' names, but not among the targets.
    names = MLP_TARGETS if server == "sglang" else stored_layers(EXPERTS, architecture)[1]
    return served, {"target_modules": sorted({*linears, *names})}


def _stacked(match: re.Match[str], tensor: torch.Tensor) -> Weights:
    """Returns a factor as PEFT stores it for `target_parameters`."""
    module, projection, factor = match.groups()
    if projection == "gate_up_proj":
        module += ".base_layer"
    flat = tensor.flatten(0, 1) if "lora_A" in factor else tensor.permute(1, 2, 0).flatten(1)
    return {f"{module}.{factor}": flat.contiguous()}


def _per_expert(match: re.Match[str], tensor: torch.Tensor, architecture: str) -> Weights:
    """Returns a factor as if each expert had three linear layers. Two of them share their A."""
    module, projection, factor = match.groups()
    module, (gate, up, down) = stored_layers(module, architecture)
    if projection == "down_proj":
        parts = {down: tensor}
    elif "lora_A" in factor:
        parts = {gate: tensor, up: tensor}
    elif architecture == "gpt_oss":
        parts = {gate: tensor[:, 0::2], up: tensor[:, 1::2]}
    else:
        parts = dict(zip((gate, up), tensor.chunk(2, dim=1), strict=True))
    return {
        f"{module}.{index}.{name}.{factor}": each.clone(memory_format=torch.contiguous_format)
        for name, part in parts.items()
        for index, each in enumerate(part)
    }
