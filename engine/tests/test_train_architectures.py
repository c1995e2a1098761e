"""Each architecture trains on packed rows, and its exports reproduce the trained policy."""

import json

import pytest
import torch
from peft import PeftModel
from safetensors.torch import load_file, save_file
from test_train_support import (
    Client,
    assert_equal_bits,
    make_base,
    make_samples,
    make_value_samples,
    reply_log_probs,
)
from tiny_architectures import ARCHITECTURES, make_architecture
from transformers import AutoConfig, AutoModelForCausalLM, AutoModelForImageTextToText
from transformers.integrations.mxfp4 import convert_moe_packed_tensors

from warpsmith_engine.export import export
from warpsmith_engine.models import load_model
from warpsmith_engine.serve.runner import ModelRunner
from warpsmith_engine.train.packed_row import PackedRow

BATCH = make_samples(5)


@pytest.fixture(scope="module")
def base_of(tiny_base, tmp_path_factory):
    folder = tmp_path_factory.mktemp("architectures")
    return lambda name: (
        folder / name
        if (folder / name).exists()
        else make_architecture(tiny_base, folder / name, name)
    )


@pytest.fixture
def rows(monkeypatch):
    """Records the number of sequences in each row."""
    counts, init = [], PackedRow.__init__

    def record(self, micro_batch):
        counts.append(len(micro_batch.lengths))
        init(self, micro_batch)

    monkeypatch.setattr(PackedRow, "__init__", record)
    return counts


def assert_reproduces(model, client):
    expected = reply_log_probs(model, BATCH)
    torch.testing.assert_close(client.log_probs(BATCH), expected, rtol=0, atol=5e-5)


def stored_tensors(folder):
    return {name: t for path in folder.glob("*.safetensors") for name, t in load_file(path).items()}


def adapter_targets(client):
    folder = client.folder / f"adapter-{len(list(client.folder.iterdir()))}"
    client.post("/export", path=folder)
    return json.loads((folder / "adapter_config.json").read_text())["target_modules"]


@pytest.mark.parametrize("name", ARCHITECTURES)
def test_lora_trains_every_layer_and_peft_loads_the_export(name, base_of, tmp_path, rows):
    client = Client(base_of(name), tmp_path)
    client.load()
    rows.clear()
    client.update(BATCH, epochs=2, kl=0.1)
    assert set(rows) == {len(BATCH)}
    trained = [key for key, each in client.tensors("policy/exp_avg/").items() if each.any()]
    assert len(trained) == len(client.tensors("policy/weights/"))
    assert any(".experts." in key for key in trained) == (name not in ("qwen3", "qwen3_5"))
    client.post("/export", path=tmp_path / "out")
    model = AutoModelForCausalLM.from_pretrained(base_of(name))
    assert_reproduces(PeftModel.from_pretrained(model, tmp_path / "out"), client)


@pytest.mark.parametrize(
    ("name", "adapt_experts"), [("deepseek_v3", True), ("glm4_moe", False), ("qwen2_moe", True)]
)
@pytest.mark.filterwarnings("ignore:.*Found missing adapter keys")
def test_a_critic_adapts_dense_layers_beside_experts(name, adapt_experts, tiny_base, tmp_path):
    # PEFT shortens a list of 20 targets or more, which needs a third layer.
    base = make_architecture(tiny_base, tmp_path / "base", name, num_hidden_layers=3)
    client = Client(base, tmp_path)
    client.load(critic=True, adapt_experts=adapt_experts)
    for _ in range(3):  # The value head and the factors B start at zero.
        client.update(BATCH, values=make_value_samples(3))
    assert all(each.any() for each in client.tensors("critic/exp_avg/").values())
    export(client.save(), tmp_path / "out", merge=True, base=None)
    assert_reproduces(AutoModelForCausalLM.from_pretrained(tmp_path / "out"), client)


@pytest.mark.parametrize(
    ("model_type", "fields"), [("phimoe", {"num_local_experts": 4}), ("mamba", {"state_size": 4})]
)
def test_an_architecture_without_lora_is_refused_but_trains_in_full(
    tiny_base, tmp_path, model_type, fields
):
    client = Client(make_base(tiny_base, tmp_path / "base", model_type, **fields), tmp_path)
    for adapted in ({}, {"full": True, "critic": True}):
        assert f"no LoRA for the architecture {model_type}" in client.load(400, **adapted)["error"]
    client.load(full=True)
    assert client.update(BATCH[:1], kl=0.1)["gradient_norm"] > 0


def test_llama_4_is_refused(tiny_base, tmp_path):
    fields = {"num_local_experts": 4, "head_dim": 8, "intermediate_size_mlp": 32}
    client = Client(make_base(tiny_base, tmp_path / "base", "llama4_text", **fields), tmp_path)
    for full in (False, True):
        assert "Llama4ForCausalLM cannot be trained" in client.load(400, full=full)["error"]


@pytest.mark.parametrize("name", ARCHITECTURES)
def test_full_training_has_the_models_own_gradients_and_files(name, base_of, tmp_path):
    base = base_of(name)
    client, model = Client(base, tmp_path), AutoModelForCausalLM.from_pretrained(base)
    client.load(full=True)
    client.update(BATCH, likelihood=True, max_grad_norm=0)
    reply_log_probs(model, BATCH).mean().neg().backward()
    # After one update, Adam's first moment is a tenth of the gradient.
    moments = client.tensors("policy/exp_avg/")
    for key, parameter in model.named_parameters():
        assert (10 * moments[key] - parameter.grad).norm() <= 1e-4 * parameter.grad.norm(), key
    out = tmp_path / "out"
    client.post("/export", path=out)
    assert_reproduces(AutoModelForCausalLM.from_pretrained(out), client)
    exported, original = stored_tensors(out), stored_tensors(base)
    assert {k: t.shape for k, t in exported.items()} == {k: t.shape for k, t in original.items()}
    assert all(exported[key].equal(original[key]) for key in original if ".visual." in key)
    assert (
        AutoConfig.from_pretrained(out).architectures
        == AutoConfig.from_pretrained(base).architectures
    )


@pytest.mark.parametrize(
    ("model_type", "fields", "packs"),
    [
        ("gpt2", {}, True),
        ("mistral", {"sliding_window": 4}, True),
        ("bloom", {}, False),
        # The first layer is a convolution, which would read the previous sequence.
        ("lfm2", {"layer_types": ["conv", "full_attention"]}, False),
    ],
)
@pytest.mark.filterwarnings("ignore:fan_in_fan_out")
def test_an_architecture_is_packed_only_if_that_is_exact(
    tiny_base, tmp_path, rows, model_type, fields, packs
):
    base = make_base(tiny_base, tmp_path / "base", model_type, **fields)
    client = Client(base, tmp_path)
    client.load()
    rows.clear()
    assert_reproduces(AutoModelForCausalLM.from_pretrained(base), client)
    assert rows == ([len(BATCH)] if packs else [1] * len(BATCH))


@pytest.mark.parametrize("name", ["qwen3_moe", "deepseek_v3", "glm4_moe", "mixtral"])
def test_the_embedded_server_applies_each_requests_adapter_to_experts(name, base_of, tmp_path):
    client = Client(base_of(name), tmp_path)
    runner = ModelRunner(load_model(str(base_of(name)), "float32", torch.device("cpu")))
    sample = {"prompt": BATCH[0]["prompt"], "reply": [5]}
    adapters, expected = [], []
    for rank, adapt_experts in ((4, True), (3, False), (8, True)):
        client.load(server="embedded", sampled=True, lora_rank=rank, adapt_experts=adapt_experts)
        untrained = client.log_probs([sample])
        client.update(BATCH)
        client.post("/export", path=tmp_path / str(rank))
        adapters.append(runner.load_adapter(str(tmp_path / str(rank))))
        expected.append(client.log_probs([sample]))
    with torch.inference_mode():
        mixed = runner.forward([], [], [sample["prompt"]] * 4, [*adapters, None])[:, 5]
        alone = runner.forward([], [], [sample["prompt"]], adapters[:1])[:, 5]
    expected = torch.cat([*expected, untrained, expected[0]])
    torch.testing.assert_close(torch.cat([mixed, alone]), expected, rtol=0, atol=5e-5)


def test_adapters_on_experts_train_in_bfloat16(base_of, tmp_path):
    client = Client(base_of("gpt_oss"), tmp_path)
    norms = []
    for dtype in ("float32", "bfloat16"):
        client.load(dtype=dtype, critic=True)
        norms.append(client.update(BATCH, likelihood=True)["gradient_norm"])
    assert norms[1] == pytest.approx(norms[0], rel=0.2)


def test_the_server_and_the_model_list_choose_the_targets(base_of, tmp_path):
    client = Client(base_of("qwen3_moe"), tmp_path)
    attention = ["k_proj", "o_proj", "q_proj", "v_proj"]
    client.load(server="vllm", adapt_experts=False)
    assert adapter_targets(client) == attention
    client.load(base=base_of("qwen3_5"), server="sglang")
    assert adapter_targets(client) == sorted(
        [*attention, "out_proj", "gate_proj", "up_proj", "down_proj"]
    )


def test_vllm_gets_qwen3_5s_adapter_under_the_name_of_its_language_model(base_of, tmp_path):
    client = Client(base_of("qwen3_5"), tmp_path)
    client.load(server="vllm")
    client.post("/export", path=tmp_path / "out")
    layers = {key.partition(".lora_")[0] for key in stored_tensors(tmp_path / "out")}
    in_base = stored_tensors(base_of("qwen3_5"))
    assert len(layers) == 15
    assert all(f"{each.removeprefix('base_model.model.')}.weight" in in_base for each in layers)


@pytest.mark.parametrize("name", ["qwen3_5", "qwen3_5_moe"])
def test_an_export_changes_both_classes_of_a_nested_model(name, base_of, tmp_path):
    base, out = base_of(name), tmp_path / "out"
    client = Client(base, tmp_path)
    client.load(train_tokens=["<|end|>"])
    client.update(BATCH, epochs=2)
    export(client.save(), out, merge=False, base=None)
    for kind in (AutoModelForImageTextToText, AutoModelForCausalLM):
        assert_reproduces(PeftModel.from_pretrained(kind.from_pretrained(base), out), client)
    export(client.save(), tmp_path / "merged", merge=True, base=None)
    assert_reproduces(AutoModelForImageTextToText.from_pretrained(tmp_path / "merged"), client)


def test_training_starts_from_an_adapter_of_a_nested_model(base_of, tmp_path):
    client = Client(base_of("qwen3_5"), tmp_path)
    client.load(server="vllm")
    client.update(BATCH, epochs=2)
    client.post("/export", path=tmp_path / "served")
    export(client.save(), tmp_path / "exported", merge=False, base=None)
    model = AutoModelForCausalLM.from_pretrained(tmp_path / "exported")
    for adapter in ("served", "exported"):
        for full in (False, True):
            client.load(base=tmp_path / adapter, full=full)
            assert_reproduces(model, client)


def test_sglang_rejects_an_export_whose_tensors_it_would_skip(base_of, tmp_path):
    client = Client(base_of("gpt_oss"), tmp_path)
    for fields, is_rejected in [
        ({}, True),
        ({"server": "sglang"}, False),
        ({"adapt_experts": False}, False),
        ({"adapt_experts": False, "train_tokens": ["<|end|>"]}, True),
    ]:
        client.load(**fields)
        assert ("merge_this_adapter_for_sglang" in adapter_targets(client)) == is_rejected


def test_gpt_oss_keeps_no_attention_scores(base_of, tmp_path):
    client, sizes, tokens = Client(base_of("gpt_oss"), tmp_path), [], 500
    client.load(context_tokens=tokens)
    with torch.autograd.graph.saved_tensors_hooks(
        lambda tensor: sizes.append(tensor.numel()) or tensor, lambda tensor: tensor
    ):
        client.update([{"prompt": [1] * (tokens - 1), "reply": [2]}], likelihood=True)
    assert tokens < max(sizes) < (tokens - 1) ** 2


def test_a_checkpoint_keeps_its_own_targets(base_of, tmp_path):
    client = Client(base_of("mixtral"), tmp_path)
    client.load(adapt_experts=False, critic=True)
    client.update(BATCH)
    expected = client.tensors()
    client.load(checkpoint=client.save(), critic=True, server="vllm", sampled=True)
    assert_equal_bits(client.tensors(), expected)
    assert client.update(BATCH)["step"] == 2


def test_refuses_what_the_server_cannot_load(base_of, tiny_base, tmp_path):
    client = Client(base_of("qwen3_5"), tmp_path)
    client.load()
    of_vllm, gpt2 = client.save(), make_base(tiny_base, tmp_path / "gpt2", "gpt2")
    for fields, message in [
        ({"server": "sglang", "checkpoint": of_vllm}, "adapter covers in_proj_a, "),
        ({"server": "embedded", "base": base_of("gpt_oss")}, "does not support GptOss"),
        ({"server": "embedded", "full": True}, "not support Qwen3_5"),
        ({"server": "sglang", "base": gpt2}, "SGLang loads no adapter for the layers of gpt2"),
        ({"context_parallel": 2}, "must divide the number of ranks, 1"),
    ]:
        assert message in client.load(400, sampled=True, **fields)["error"]
    # Supervised training needs no server.
    client.load(server="embedded", base=base_of("gpt_oss"))


def test_gpt_oss_trains_from_its_published_mxfp4_format(tiny_base, tmp_path):
    base = make_architecture(tiny_base, tmp_path / "base", "gpt_oss")
    model = AutoModelForCausalLM.from_pretrained(base, dtype=torch.bfloat16)
    tensors = load_file(base / "model.safetensors")
    for name in [each for each in tensors if each.endswith(("gate_up_proj", "down_proj"))]:
        experts, inputs, outputs = tensors.pop(name).shape
        blocks = torch.randint(256, (experts, outputs, inputs // 32, 16), dtype=torch.uint8)
        scales = torch.full(blocks.shape[:-1], 123, dtype=torch.uint8)
        tensors |= {f"{name}_blocks": blocks, f"{name}_scales": scales}
        model.get_parameter(name).data.copy_(convert_moe_packed_tensors(blocks, scales))
    save_file(tensors, base / "model.safetensors", {"format": "pt"})
    config = json.loads((base / "config.json").read_text())
    config["quantization_config"] = {"quant_method": "mxfp4"}
    (base / "config.json").write_text(json.dumps(config))
    client = Client(base, tmp_path)
    assert "is quantized" in client.load(400, full=True, server="vllm", sampled=True)["error"]
    for full in (False, True):
        client.load(dtype="bfloat16", full=full)
        assert (client.log_probs(BATCH) - reply_log_probs(model, BATCH)).abs().median() < 0.1
        assert client.update(BATCH)["gradient_norm"] > 0
    client.post("/export", path=tmp_path / "out")
    exported = AutoModelForCausalLM.from_pretrained(tmp_path / "out")
    assert (client.log_probs(BATCH) - reply_log_probs(exported, BATCH)).abs().median() < 0.1


def test_deepseek_v3_trains_from_its_published_fp8_format(tiny_base, tmp_path):
    base = make_architecture(tiny_base, tmp_path / "base", "deepseek_v3")
    tensors = load_file(base / "model.safetensors")
    rounded = {
        name: (4 * each).to(torch.float8_e4m3fn)
        for name, each in tensors.items()
        if "_proj" in name
    }
    tensors |= {name: each.float() / 4 for name, each in rounded.items()}
    save_file(tensors, base / "model.safetensors", {"format": "pt"})
    expected = reply_log_probs(AutoModelForCausalLM.from_pretrained(base), BATCH)
    for name, each in rounded.items():
        scales = torch.full((each.shape[0] // 8, each.shape[1] // 8), 0.25)
        tensors |= {name: each, f"{name}_scale_inv": scales}
    save_file(tensors, base / "model.safetensors", {"format": "pt"})
    config = json.loads((base / "config.json").read_text())
    config["quantization_config"] = {"quant_method": "fp8", "weight_block_size": [8, 8]}
    (base / "config.json").write_text(json.dumps(config))
    client = Client(base, tmp_path)
    client.load()
    torch.testing.assert_close(client.log_probs(BATCH), expected, rtol=0, atol=5e-5)
    assert client.update(BATCH)["gradient_norm"] > 0
