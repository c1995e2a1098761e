"""Adapters that also train the rows of tokens, against PEFT's `trainable_token_indices`."""

import copy

import pytest
import torch
from peft import PeftModel
from test_serve_scheduler import random_sequence, run_staggered, save_adapter, teacher_forced
from test_train_start import SAMPLES, assert_computes
from test_train_support import Client, make_base, reply_log_probs
from transformers import AutoModelForCausalLM

from warpsmith_engine.export import export
from warpsmith_engine.serve.scheduler import Scheduler

END, START = 0, 1
ENDS = [{"prompt": [START, 7, 8], "reply": [9, END]}]


def with_spare_rows(tiny_base, folder, kind="llama", **fields):
    """Returns a model whose two chat tokens share their rows with 30 others."""
    model = AutoModelForCausalLM.from_pretrained(make_base(tiny_base, folder, kind, **fields))
    for table in (model.get_input_embeddings(), model.get_output_embeddings()):
        table.weight.data[[END, START, *range(270, 300)]] = table.weight.data[270].clone()
    model.save_pretrained(folder)
    return folder


def odds_of_ending_after_training(client):
    client.update(ENDS, likelihood=True, epochs=20, learning_rate=3e-2)
    return float(client.log_probs(ENDS)[-1].exp())


@pytest.mark.parametrize(
    "fields",
    [{}, {"tie_word_embeddings": True}, {"kind": "gemma2", "head_dim": 8, "pad_token_id": None}],
    ids=["untied", "tied", "scaled"],
)
def test_an_untrained_end_token_is_learned_and_peft_loads_its_row(tiny_base, tmp_path, fields):
    base = with_spare_rows(tiny_base, tmp_path / "base", **fields)
    client = Client(base, tmp_path)
    assert "never trained <|end|>, <|start|>" in client.load(critic=True)["note"]
    assert odds_of_ending_after_training(client) > 0.5
    checkpoint = client.save()
    export(checkpoint, tmp_path / "adapter", merge=False, base=None)
    export(checkpoint, tmp_path / "merged", merge=True, base=None)
    models = (
        PeftModel.from_pretrained(AutoModelForCausalLM.from_pretrained(base), tmp_path / "adapter"),
        AutoModelForCausalLM.from_pretrained(tmp_path / "merged"),
    )
    continued = Client(tmp_path / "adapter", tmp_path)
    continued.load()
    client.load(checkpoint=checkpoint)
    for model in models:
        for each in (client, continued):
            assert_computes(each, model)
            torch.testing.assert_close(
                each.log_probs(ENDS), reply_log_probs(model, ENDS), atol=1e-4, rtol=0
            )


def test_the_model_list_and_the_server_decide_which_rows_train(tiny_base, tmp_path):
    assert Client(tiny_base, tmp_path).load()["note"] == ""
    client = Client(with_spare_rows(tiny_base, tmp_path / "base"), tmp_path)
    plain = client.load(train_tokens=[])["trainable_parameters"]
    assert odds_of_ending_after_training(client) < 1 / 31
    without_rows = client.save()
    assert client.load(train_tokens=["a"])["trainable_parameters"] == plain + 2 * 32
    served = client.load(server="vllm")
    assert served["trainable_parameters"] == plain
    assert "LoRA alone cannot" in served["note"]
    refusals = {
        "vllm loads no adapter": {"server": "vllm", "train_tokens": ["a"]},
        "is not one token": {"train_tokens": ["two words"]},
        "has no row for a": {
            "train_tokens": ["a"],
            "checkpoint": without_rows,
            "weights_only": True,
        },
    }
    for message, fields in refusals.items():
        assert message in client.load(400, **fields)["error"]


def test_the_reference_has_the_base_models_rows(tiny_base, tmp_path):
    client = Client(tiny_base, tmp_path)
    client.load(train_tokens=["<|end|>"])
    before = client.log_probs(SAMPLES)
    odds_of_ending_after_training(client)
    ratio = before - client.log_probs(SAMPLES)
    expected = float((ratio.exp() - 1 - ratio).mean())
    assert client.update(SAMPLES, kl=0.1)["reference_kl"] == pytest.approx(expected, rel=1e-3)


@pytest.mark.parametrize("tied", [False, True])
def test_each_request_of_a_batch_gets_its_adapters_rows(tiny_base, tmp_path, any_device, tied):
    base = make_base(tiny_base, tmp_path / "base", "llama", tie_word_embeddings=tied)
    model = AutoModelForCausalLM.from_pretrained(base)
    tables = {"embed_tokens": list(range(50, 200))} | ({} if tied else {"lm_head": [3, 250]})
    references = [copy.deepcopy(model)]
    for name, rows in (("a", list(range(100))), ("b", tables)):
        adapted = save_adapter(model, tmp_path / name, trainable_token_indices=rows)
        for key, parameter in adapted.named_parameters():
            if "trainable_tokens_delta" in key:
                parameter.data.normal_(std=0.2)
        adapted.save_pretrained(tmp_path / name, save_embedding_layers=False)
        references.append(adapted)
    scheduler = Scheduler(model.to(any_device), max_batch=6)
    adapters = [None, *(scheduler.runner.load_adapter(str(tmp_path / name)) for name in "ab")]
    sequences = [random_sequence(seed) for seed in range(9)]
    for index, sequence in enumerate(sequences):
        sequence.adapter = adapters[index % 3]
    run_staggered(scheduler, sequences)
    for index, sequence in enumerate(sequences):
        expected = teacher_forced(references[index % 3], sequence)
        assert sequence.logprobs == pytest.approx(expected, abs=1e-3)
