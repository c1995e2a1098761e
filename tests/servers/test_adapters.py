"""The servers' own loaders read every trained tensor of an adapter, the experts' included."""

import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest
import torch
from real_server import CPU_VARIABLES, ENVIRONMENTS, require
from test_train_support import Client, make_samples
from tiny_architectures import make_architecture

MIXTURES = ["qwen3_moe", "deepseek_v3", "glm4_moe", "mixtral", "gpt_oss"]
# vLLM's Qwen3.5 needs torchvision, which the tests do not install.
NAMES = {"vllm": MIXTURES, "sglang": [*MIXTURES, "qwen3_5", "qwen3_5_moe"]}
SCALE = 2  # This is the client's lora_alpha over its lora_rank.


def train(base, folder, server):
    """Exports a step of full training and a step of LoRA. Returns the adapter's tensors."""
    client = Client(base, folder)
    for name in ("full", "adapter"):
        client.load(full=name == "full", server=server, sampled=True)
        client.update(make_samples(4))
        client.post("/export", path=folder / name)
    for path in base.glob("tokenizer*"):
        shutil.copy(path, folder / "full")
    return client.tensors("policy/weights/")


@pytest.mark.parametrize("server", NAMES)
def test_server_reads_the_trained_adapter(server, base, tmp_path):
    require(server)
    trained, arguments = {}, []
    for name in NAMES[server]:
        folder = tmp_path / name
        # vLLM's attention on a CPU has no narrower heads.
        fields = {} if name == "deepseek_v3" else {"head_dim": 32}
        model = make_architecture(base, folder / "base", name, **fields)
        trained[name] = train(model, folder, server)
        arguments.append(f"{folder}/full={folder}/adapter")
    script, out = Path(__file__).with_name("read_adapters.py"), tmp_path / "loaded.pt"
    environment = CPU_VARIABLES | {"HOME": str(tmp_path), "PATH": os.environ["PATH"]}
    command = [ENVIRONMENTS / server / "bin/python3", script, server, out, *arguments]
    subprocess.run(command, env=environment, cwd=tmp_path, check=True)
    for name, tensors in trained.items():
        loaded = torch.load(out)[f"{tmp_path / name}/adapter"]
        linear = [loaded.pop(key) for key in list(loaded) if key.endswith(".linear")]
        expected, expected_linear = {}, []
        for key, up in tensors.items():
            if match := re.search(r"layers\.(\d+)\.mlp\.experts\.(\w+)\.lora_B", key):
                update = SCALE * up @ tensors[key.replace("lora_B", "lora_A")]
                if (server, name, match[2]) == ("sglang", "gpt_oss", "gate_up_proj"):
                    # SGLang interleaves gate and up later, when it fills its memory pool.
                    update = torch.cat([update[:, 0::2], update[:, 1::2]], dim=1)
                expected[f"{match[1]}.{match[2]}"] = update
            elif "lora_B" in key:
                expected_linear.append(SCALE * up)
        assert expected or name == "qwen3_5"
        torch.testing.assert_close(loaded, expected, msg=lambda text, name=name: f"{name}: {text}")
        torch.testing.assert_close(nonzero_values(linear), nonzero_values(expected_linear))


def nonzero_values(tensors):
    """The servers stack and pad linear layers in their own ways, which keeps these values."""
    values = torch.cat([each.flatten() for each in tensors])
    return values[values != 0].sort().values
