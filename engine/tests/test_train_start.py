"""Runs that start from a PEFT adapter or a checkpoint, and the KL divergence from that start."""

import json
import shutil

import pytest
import torch
from peft import AutoPeftModelForCausalLM
from test_serve_scheduler import save_adapter
from test_train_support import Client, make_samples, reply_log_probs
from transformers import AutoModelForCausalLM, AutoTokenizer

from warpsmith_engine.export import export
from warpsmith_engine.serve.protocol import ServerOptions, parse_chat_request
from warpsmith_engine.serve.worker import Worker
from warpsmith_engine.train import resources

SAMPLES = make_samples(4)


def adapter_of(base, folder, **settings):
    return save_adapter(AutoModelForCausalLM.from_pretrained(base), folder, **settings)


def assert_computes(client, model):
    torch.testing.assert_close(
        client.log_probs(SAMPLES), reply_log_probs(model, SAMPLES), atol=1e-4, rtol=0
    )


@pytest.mark.parametrize(
    ("full", "settings"),
    [
        (False, {"r": 3, "use_rslora": True}),
        (False, {"target_modules": ["q_proj", "up_proj"], "layers_to_transform": [1]}),
        (True, {"use_dora": True}),
    ],
)
def test_an_adapter_of_peft_is_continued_resumed_and_exported(tiny_base, tmp_path, full, settings):
    adapted = adapter_of(tiny_base, tmp_path / "adapter", **settings)
    client = Client(tmp_path / "adapter", tmp_path)
    note = client.load(full=full, critic=True)["note"]
    assert ("continues an adapter" in note) != full
    assert_computes(client, adapted)

    client.update(SAMPLES)
    checkpoint = client.save()
    client.load(full=full, checkpoint=checkpoint)
    export(checkpoint, tmp_path / "out", merge=False, base=None)
    shutil.rmtree(tmp_path / "adapter")
    loader = AutoModelForCausalLM if full else AutoPeftModelForCausalLM
    assert_computes(client, loader.from_pretrained(tmp_path / "out"))


def test_an_adapter_that_cannot_be_continued_gets_advice(tiny_base, tmp_path):
    for name, settings in {
        "dora": {"use_dora": True},
        "head": {"modules_to_save": ["lm_head"]},
    }.items():
        adapter_of(tiny_base, tmp_path / name, **settings)
        assert "merge it" in Client(tmp_path / name, tmp_path).load(400)["error"]
    adapter_of(tiny_base, tmp_path / "lost")
    config = tmp_path / "lost/adapter_config.json"
    config.write_text(
        json.dumps(json.loads(config.read_text()) | {"base_model_name_or_path": None})
    )
    assert "names no base model" in Client(tmp_path / "lost", tmp_path).load(400)["error"]


def test_the_engine_and_the_server_agree_on_an_adapter_with_its_own_template(tiny_base, tmp_path):
    folder = tmp_path / "adapter"
    adapter_of(tiny_base, folder)
    tokenizer = AutoTokenizer.from_pretrained(tiny_base)
    tokenizer.chat_template = "Other. " + tokenizer.chat_template
    tokenizer.save_pretrained(folder)
    client = Client(folder, tmp_path)
    client.load()
    [tokenized] = client.post(
        "/tokenize", conversations=[{"system": "s", "user": "u", "reply": ""}]
    )["samples"]
    messages = [{"role": "system", "content": "s"}, {"role": "user", "content": "u"}]
    body = {"messages": messages, "max_tokens": 6, "logprobs": True, "return_token_ids": True}
    worker = Worker(ServerOptions(str(folder), "tiny", device="cpu", threads=1, cpu_gather_ms=1))
    reply = worker.complete(parse_chat_request(body, "tiny"), None).result(300)
    [choice] = reply["choices"]
    assert reply["prompt_token_ids"] == tokenized["prompt"]
    assert tokenizer.decode(tokenized["prompt"]).startswith("Other.")
    ours = client.log_probs([{"prompt": tokenized["prompt"], "reply": choice["token_ids"]}])
    served = [entry["logprob"] for entry in choice["logprobs"]["content"]]
    assert served == pytest.approx(ours.tolist(), abs=1e-4)


def divergence(client):
    return client.update(SAMPLES, kl=0.1)["reference_kl"]


@pytest.mark.parametrize("full", [False, True])
def test_kl_stays_anchored_to_the_start_also_after_a_restart(tiny_base, tmp_path, full):
    client = Client(tiny_base, tmp_path)
    client.load(full=full)
    client.update(SAMPLES)
    start = client.save()
    client.load(full=full, checkpoint=start, weights_only=True)
    assert divergence(client) > 1e-3

    anchored = {"full": full, "anchors": True, "anchor_checkpoint": start}
    client.load(checkpoint=start, weights_only=True, **anchored)
    assert divergence(client) == pytest.approx(0, abs=1e-9)
    middle, later = client.save(), divergence(client)
    assert later > 1e-3
    client.load(checkpoint=middle, **anchored)
    assert divergence(client) == pytest.approx(later)


def test_the_memory_check_counts_the_starting_weights(tiny_base, tmp_path, monkeypatch):
    client = Client(tiny_base, tmp_path)
    parameters = client.load(full=True)["parameters"]
    anchored = {"anchors": True, "anchor_checkpoint": client.save()}
    monkeypatch.setattr(resources, "free_memory", lambda _: 18 * parameters)
    client.load(full=True, anchors=True)  # The base model is the start, so nothing is copied.
    assert "too little memory" in client.load(507, full=True, **anchored)["error"]

    # A GPU's training state fits here, but its host has no room for the copy.
    monkeypatch.setattr(resources, "free_memory", lambda _: 99 * parameters)
    monkeypatch.setattr(resources, "free_host_memory", lambda _: 3 * parameters)
    assert "kl_reference: base" in client.load(507, full=True, **anchored)["error"]
    client.load(full=True)


@pytest.mark.parametrize("full", [False, True])
def test_kl_is_anchored_to_an_adapter_that_is_the_base(tiny_base, tmp_path, full):
    adapter_of(tiny_base, tmp_path / "adapter")
    client = Client(tmp_path / "adapter", tmp_path)
    client.load(full=full, anchors=True)
    assert divergence(client) == pytest.approx(0, abs=1e-9)
    assert divergence(client) > 1e-4
