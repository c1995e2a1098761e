"""Bad input gets a clear error and changes nothing."""

import errno
import json
import os
import shutil
from pathlib import Path
from typing import Any

import pytest
import torch
from safetensors.torch import save_file
from test_train_support import SETTINGS, Client, assert_equal_bits, make_base, make_samples
from transformers import LlamaForCausalLM

from warpsmith_engine.train.__main__ import main

SAMPLE = {"prompt": [1, 2], "reply": [3], "log_probs": [-5.0], "advantage": 1, "fresh": False}


@pytest.fixture
def client(tiny_base: Path, tmp_path: Path) -> Client:
    return Client(tiny_base, tmp_path)


@pytest.mark.parametrize(
    ("fields", "status", "message"),
    [
        ({"base": "/no/such/model"}, 400, "does not exist"),
        ({"dtype": "int4"}, 400, "unknown dtype"),
        ({"lora_rank": 0}, 400, "lora_rank must be"),
        ({"lora_alpha": 0}, 400, "lora_alpha must be"),
        ({"weights_only": 1}, 400, "weights_only must be"),
        ({"context_tokens": 513}, 400, "context of 512"),
        ({"checkpoint": "/no/such/file"}, 400, "cannot read the checkpoint"),
        ({"checkpoint": __file__}, 400, "is damaged"),
        ({"disk_folder": __file__}, 400, "must be a folder"),
        ({"lora_rank": 2**40}, 507, "too little memory"),
        ({"checkpoints_kept": 2**50}, 507, "too little disk"),
    ],
)
def test_bad_load(client: Client, fields: dict[str, Any], status: int, message: str) -> None:
    assert message in client.load(status, **fields)["error"]
    assert "/load" in client.update([], 409)["error"]


def test_base_without_a_chat_template(client: Client, tiny_base: Path, tmp_path: Path) -> None:
    shutil.copytree(tiny_base, tmp_path / "base")
    (tmp_path / "base" / "chat_template.jinja").unlink()
    assert "chat template" in client.load(400, base=tmp_path / "base")["error"]


def test_unknown_logit_transform(client: Client, monkeypatch: pytest.MonkeyPatch) -> None:
    forward = LlamaForCausalLM.forward

    def clamped(self: LlamaForCausalLM, **arguments: Any) -> Any:
        output = forward(self, **arguments)
        output.logits = output.logits.clamp(max=50)
        return output

    monkeypatch.setattr(LlamaForCausalLM, "forward", clamped)
    assert "LlamaForCausalLM cannot be trained" in client.load(400)["error"]


def test_checkpoint_that_does_not_fit(client: Client, tiny_base: Path, tmp_path: Path) -> None:
    client.load()
    path = client.save()
    truncated = tmp_path / "truncated"
    save_file(client.tensors(), truncated, {"warpsmith": (path / "warpsmith.json").read_text()})
    client.load(checkpoint=truncated)
    truncated.write_bytes(truncated.read_bytes()[:-1])
    future = tmp_path / "future"
    save_file({"x": torch.zeros(1)}, future, {"warpsmith": json.dumps({"format": 2})})
    for fields, message in [
        ({"lora_rank": 8}, "has lora_rank 4 and lora_alpha 8"),
        ({"lora_alpha": 16}, "has lora_rank 4 and lora_alpha 8"),
        ({"base": make_base(tiny_base, tmp_path / "a", "mistral")}, "architecture llama"),
        ({"base": make_base(tiny_base, tmp_path / "b", "llama", hidden_size=16)}, "other layers"),
        ({"checkpoint": tiny_base / "model.safetensors"}, "not a checkpoint"),
        ({"full": True}, "holds a LoRA adapter, so it needs full = false"),
        ({"checkpoint": truncated}, "is damaged"),
        ({"checkpoint": future}, "has format 2"),
    ]:
        assert message in client.load(400, **{"checkpoint": path} | fields)["error"]


def test_bad_commands_change_nothing(client: Client) -> None:
    client.load()
    client.update(make_samples(2))
    before = client.tensors()
    for fields, message in [
        ({"reply": [300]}, "samples[1].reply must be ids of the vocabulary (0 to 299)"),
        ({"prompt": [-1]}, "vocabulary"),
        ({"prompt": [1.5]}, "vocabulary"),
        ({"prompt": []}, "at least one id"),
        ({"prompt": [1] * 128}, "context_tokens (128)"),
        ({"reply": "text"}, "a list"),
        ({"log_probs": []}, "one number for each"),
        ({"log_probs": [float("nan")]}, "finite"),
        ({"advantage": 10**400}, "finite"),
        ({"fresh": None}, "true or false"),
    ]:
        assert message in client.update([SAMPLE, SAMPLE | fields], 400)["error"]
    for name in SETTINGS:
        assert f"settings.{name} must be" in client.update([SAMPLE], 400, **{name: -1})["error"]
    assert client.post("/update", 400, samples=[])["error"] == "settings is missing"
    for body in (b"", b"{", b"[]", b"\xff", b"[" * 100_000):
        assert client.execute("/update", body)[0] == 400
    for route in ("/update", "/log_probs", "/values", "/tokenize", "/save", "/export"):
        assert "at step 1, not at step 0" in client.post(route, 409, step=0)["error"]
    assert "unknown route" in client.post("/train", 404)["error"]
    assert "not an empty folder" in client.post("/save", 400, path=client.folder)["error"]
    assert "not an empty folder" in client.post("/export", 400, path=client.folder)["error"]
    assert (
        "cannot write"
        in client.post("/save", 400, path=client.save() / "SHA256SUMS/below")["error"]
    )
    assert_equal_bits(client.tensors(), before)


@pytest.mark.parametrize("route", ["/save", "/export"])
def test_full_disk_leaves_no_file(
    client: Client, monkeypatch: pytest.MonkeyPatch, route: str
) -> None:
    def full(_descriptor: int) -> None:
        raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))

    client.load()
    with monkeypatch.context() as patch:
        patch.setattr(os, "fsync", full)
        assert "disk is full" in client.post(route, 507, path=client.folder / "out")["error"]
    assert not list(client.folder.iterdir())
    assert client.post(route, path=client.folder / "out") == {}


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["--ranks", "0"], "at least 1"),
        (["--device", "tpu"], "unknown device"),
        (["--device", "cuda:0,0"], "distinct GPU"),
        (["--device", "cuda:0,1", "--ranks", "3"], "distinct GPU"),
        (["--loss-library", "/no/such.so"], "does not exist"),
        (["--socket", "s" * 107], "shorter path"),
        (["--socket", "."], "unused name"),
        (["--hosts", "a"], "needs --address"),
        (["--hosts", "a,,b"], "host names"),
        (["--hosts=-x"], "host names"),
        (["--hosts=a", "--address=127.0.0.1", "--remote-shell="], "must be a command"),
        (["--hosts=a", "--address=127.0.0.1", "--remote-shell='"], "not a valid command"),
        (["--hosts=a", "--address=127.0.0.1", "--remote-shell=/no/such"], "shell for host a"),
        ([], "is not the loss library"),
    ],
)
def test_bad_command_line(
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
    arguments: list[str],
    message: str,
) -> None:
    monkeypatch.chdir(tmp_path)
    with pytest.raises(SystemExit) as exit_info:
        main(["--socket", "engine.sock", "--loss-library", __file__, *arguments])
    assert exit_info.value.code == 2
    assert message in capsys.readouterr().err
