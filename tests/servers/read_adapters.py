"""Loads adapters with a server's own code, and saves the weight updates that it would apply.

    SERVER_PYTHON read_adapters.py vllm|sglang OUT BASE=ADAPTER...

OUT maps each ADAPTER to its scaled tensors. `LAYER.gate_up_proj` and `LAYER.down_proj` hold the
experts' products B @ A, with gate and up in the server's order. Names that end in `.linear` hold B.
"""

import re
import sys

import torch


def layer_of(name):
    return re.search(r"layers\.(\d+)\.", name)[1]


def read_with_vllm(base, adapter, out):
    """Builds vLLM's model with its LoRA layers, and reads the buffers of the active adapter."""
    from vllm.config import set_current_vllm_config
    from vllm.distributed import ensure_model_parallel_initialized, init_distributed_environment
    from vllm.engine.arg_utils import EngineArgs
    from vllm.lora.request import LoRARequest
    from vllm.lora.worker_manager import WorkerLoRAManager
    from vllm.model_executor.layers.fused_moe.experts.triton_moe import TritonExperts
    from vllm.model_executor.model_loader import get_model
    from vllm.model_executor.models import registry

    # The model never runs, so it may choose the GPU's kernels.
    TritonExperts._supports_current_device = staticmethod(lambda: True)
    registry._run_in_subprocess = lambda function: function()
    config = EngineArgs(
        model=base,
        dtype="float32",
        enable_lora=True,
        max_lora_rank=8,
        max_model_len=128,
        enforce_eager=True,
        language_model_only=True,
        compilation_config={"custom_ops": ["none"]},
    ).create_engine_config()
    with set_current_vllm_config(config):
        init_distributed_environment(1, 0, f"file://{out}.store", 0, "gloo")
        ensure_model_parallel_initialized(1, 1)
        model = get_model(vllm_config=config)
        manager = WorkerLoRAManager(config, torch.device("cpu"), model.embedding_modules)
        manager.create_lora_manager(model, config)
        manager.add_adapter(LoRARequest("policy", 1, adapter))
    updates = {}
    for name, module in manager._adapter_manager.modules.items():
        if hasattr(module, "w13_lora_a_stacked"):
            for projection, prefix in (("gate_up_proj", "w13"), ("down_proj", "w2")):
                downs, ups = (getattr(module, f"{prefix}_lora_{each}_stacked") for each in "ab")
                parts = [up[0] @ down[0] for down, up in zip(downs, ups, strict=True)]
                updates[f"{layer_of(name)}.{projection}"] = torch.cat(parts, dim=1)
        elif ".layers." in name:
            updates[f"{name}.linear"] = torch.cat([up[0, 0] for up in module.lora_b_stacked])
    return updates


def read_with_sglang(base, adapter, _out):
    """Runs SGLang's reader of adapters, which stacks the tensors as its memory pool needs them."""
    from safetensors.torch import load_file
    from sglang.srt.lora import utils
    from sglang.srt.lora.lora import LoRAAdapter
    from sglang.srt.lora.lora_config import LoRAConfig
    from transformers import AutoConfig

    config = LoRAConfig(adapter)
    targets = utils.get_normalized_target_modules(config.target_modules)
    assert targets <= utils._KNOWN_LORA_TARGET_MODULES, targets
    model_config = AutoConfig.from_pretrained(base).get_text_config()
    loaded = LoRAAdapter("policy", config, model_config, None, None)
    loaded.initialize_weights_from_tensors(load_file(f"{adapter}/adapter_model.safetensors"))
    updates, experts = {}, {}
    for layer in loaded.layers:
        for name, down in layer.weights.items():
            if ".lora_A." not in name:
                continue
            target = utils.get_target_module_name(name, targets)
            up = layer.weights[name.replace(".lora_A.", ".lora_B.")] * loaded.scaling
            downs = down.split(config.r)
            assert len(downs) == utils.get_stacked_multiply(target), name
            if expert := re.search(r"experts\.(\d+)\.", name):
                parts = [b @ a for a, b in zip(downs, up.chunk(len(downs)), strict=True)]
                stack = experts.setdefault(f"{layer_of(name)}.{target}", {})
                stack[int(expert[1])] = torch.cat(parts)
            else:
                updates[f"{name}.linear"] = up
    return updates | {
        name: torch.stack([of[i] for i in range(len(of))]) for name, of in experts.items()
    }


def main(server, out, *pairs):
    read = {"vllm": read_with_vllm, "sglang": read_with_sglang}[server]
    folders = [each.split("=") for each in pairs]
    torch.save({adapter: read(base, adapter, out) for base, adapter in folders}, out)


if __name__ == "__main__":
    main(*sys.argv[1:])
