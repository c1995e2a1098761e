"""Exported folders load in transformers and PEFT, and give the engine's log-probabilities."""

import json
import os
import shutil
from pathlib import Path

import pytest
import torch
from peft import AutoPeftModelForCausalLM
from test_train_support import Client, make_base, make_samples, reply_log_probs
from transformers import AutoModelForCausalLM, AutoTokenizer

from warpsmith_engine.export import main

BATCH = make_samples(4)


@pytest.fixture(scope="module")
def trained(tiny_base: Path, tmp_path_factory: pytest.TempPathFactory) -> Client:
    client = Client(tiny_base, tmp_path_factory.mktemp("trained"))
    client.load()
    before = client.log_probs(BATCH)
    client.update(BATCH, epochs=2)
    assert (client.log_probs(BATCH) - before).abs().mean() > 0.01
    return client


def assert_log_probs_match(model: torch.nn.Module, client: Client) -> None:
    expected = client.log_probs(BATCH)
    torch.testing.assert_close(reply_log_probs(model, BATCH), expected, rtol=0, atol=2e-5)


def test_route_writes_exactly_an_adapter(trained: Client, tmp_path: Path) -> None:
    out = tmp_path / "adapter"
    trained.post("/export", path=out)
    names = sorted(each.name for each in out.iterdir())
    assert names == ["adapter_config.json", "adapter_model.safetensors"]
    assert "q_proj" in json.loads((out / "adapter_config.json").read_text())["target_modules"]
    assert_log_probs_match(AutoPeftModelForCausalLM.from_pretrained(out), trained)


def test_adapter_loads_in_peft_and_transformers(trained: Client, tmp_path: Path) -> None:
    assert main([str(trained.save()), str(tmp_path)]) == 0
    assert_log_probs_match(AutoPeftModelForCausalLM.from_pretrained(tmp_path), trained)
    assert_log_probs_match(AutoModelForCausalLM.from_pretrained(tmp_path), trained)
    assert AutoTokenizer.from_pretrained(tmp_path).chat_template


def test_merged_model_needs_no_base(trained: Client, tiny_base: Path, tmp_path: Path) -> None:
    moved, out = shutil.copytree(tiny_base, tmp_path / "moved"), tmp_path / "out"
    assert main([str(trained.save()), str(out), "--merge", "--base", str(moved)]) == 0
    shutil.rmtree(moved)
    assert not list(out.glob("adapter*"))
    assert_log_probs_match(AutoModelForCausalLM.from_pretrained(out), trained)
    assert AutoTokenizer.from_pretrained(out).chat_template


@pytest.mark.parametrize("flags", [[], ["--merge"]])
@pytest.mark.parametrize(("umask", "mode"), [(0o022, 0o644), (0o027, 0o640)])
def test_file_permissions_follow_the_umask(
    trained: Client, tmp_path: Path, flags: list[str], umask: int, mode: int
) -> None:
    previous = os.umask(umask)
    try:
        assert main([str(trained.save()), str(tmp_path), *flags]) == 0
    finally:
        os.umask(previous)
    assert {each.stat().st_mode & 0o777 for each in tmp_path.iterdir()} == {mode}


def test_bad_input_exits_with_one_line(
    trained: Client, tiny_base: Path, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    checkpoint, out = trained.save(), tmp_path / "out"
    other = make_base(tiny_base, tmp_path / "other", "mistral")
    capsys.readouterr()
    for arguments, message in [
        ([tmp_path / "missing", out], "cannot read the checkpoint"),
        ([__file__, out], "not a checkpoint"),
        ([checkpoint, other], "not an empty folder"),
        ([checkpoint, out, "--base", tmp_path / "missing"], "does not exist"),
        ([checkpoint, out, "--base", other, "--merge"], "architecture llama"),
    ]:
        assert main([str(each) for each in arguments]) == 2
        (line,) = capsys.readouterr().err.splitlines()
        assert message in line
        assert list(tmp_path.iterdir()) == [other]


def in_the_format_of_transformers_4(base: Path, folder: Path, **tokenizer_fields: object) -> Path:
    shutil.copytree(base, folder)
    config = json.loads((folder / "config.json").read_text())
    config["rope_theta"] = config.pop("rope_parameters")["rope_theta"]
    del config["dtype"]
    (folder / "config.json").write_text(json.dumps(config | {"torch_dtype": "bfloat16"}))
    template = folder / "chat_template.jinja"
    tokenizer = {
        "tokenizer_class": "PreTrainedTokenizerFast",
        "chat_template": template.read_text(),
        "eos_token": "<|end|>",
    }
    (folder / "tokenizer_config.json").write_text(json.dumps(tokenizer | tokenizer_fields))
    (folder / "special_tokens_map.json").write_text("{}")
    template.unlink()
    return folder


def test_export_keeps_the_files_of_its_base(
    trained: Client, tiny_base: Path, tmp_path: Path
) -> None:
    base, out = in_the_format_of_transformers_4(tiny_base, tmp_path / "base"), tmp_path / "out"
    assert main([str(trained.save()), str(out), "--merge", "--base", str(base)]) == 0
    before, after = (
        {each.name: each.read_bytes() for each in one.iterdir()} for one in (base, out)
    )
    assert after.keys() == before.keys()
    assert {name for name in before if before[name] != after[name]} == {
        "config.json",
        "model.safetensors",
    }
    expected = json.loads(before["config.json"]) | {"torch_dtype": "float32"}
    assert json.loads(after["config.json"]) == expected
    assert_log_probs_match(AutoModelForCausalLM.from_pretrained(out), trained)


@pytest.mark.parametrize("has_generation_config", [True, False])
def test_export_stops_at_the_end_of_a_turn(
    trained: Client, tiny_base: Path, tmp_path: Path, has_generation_config: bool
) -> None:
    template = "{% for m in messages %}{{ m.content }}<|start|>{% endfor %}"
    base = in_the_format_of_transformers_4(tiny_base, tmp_path / "base", chat_template=template)
    if not has_generation_config:
        (base / "generation_config.json").unlink()
    out = tmp_path / "out"
    assert main([str(trained.save()), str(out), "--merge", "--base", str(base)]) == 0
    stop_ids = AutoModelForCausalLM.from_pretrained(out).generation_config.eos_token_id
    assert AutoTokenizer.from_pretrained(out).decode(stop_ids) == "<|end|><|start|>"
