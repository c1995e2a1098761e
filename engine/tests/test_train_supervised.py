"""The supervised loss, and the token ids of its samples."""

import shutil
from pathlib import Path

import pytest
from test_train_support import Client, Json, make_samples
from transformers import AutoTokenizer

CONVERSATION = {"system": "", "user": "write a kernel\0é", "reply": "y[i] += x[i];\n"}


def tokenize(client: Client, status: int = 200, **fields: object) -> Json:
    reply = client.post("/tokenize", status, conversations=[CONVERSATION | fields])
    return reply["samples"][0] if status == 200 else reply


def with_template(tiny_base: Path, folder: Path, template: str) -> Client:
    shutil.copytree(tiny_base, folder / "base")
    (folder / "base" / "chat_template.jinja").write_text(template)
    client = Client(folder / "base", folder)
    client.load()
    return client


def test_loss_is_the_cross_entropy_of_the_replies(tiny_base: Path, tmp_path: Path) -> None:
    client = Client(tiny_base, tmp_path)
    client.load()
    batch = [each | {"log_probs": [], "advantage": -1, "fresh": True} for each in make_samples(5)]
    before = -client.log_probs(batch).mean().item()
    metrics = client.update(batch, likelihood=True, micro_batch_tokens=50, max_sampler_gap=0)
    assert metrics["loss"] == pytest.approx(before, abs=1e-5)
    assert metrics["approx_kl"] == metrics["sampler_gap"] == metrics["clip_fraction"] == 0
    assert -client.log_probs(batch).mean().item() < before


def test_ids_follow_the_chat_template(tiny_base: Path, tmp_path: Path) -> None:
    client, tokenizer = Client(tiny_base, tmp_path), AutoTokenizer.from_pretrained(tiny_base)
    client.load()
    sample = tokenize(client)
    text = "<|start|>system\n<|end|><|start|>user\nwrite a kernel\0é<|end|><|start|>assistant\n"
    assert sample["prompt"] == tokenizer.encode(text, add_special_tokens=False)
    assert tokenizer.decode(sample["reply"]) == "y[i] += x[i];\n<|end|>"
    assert tokenize(client, reply="")["reply"] == [tokenizer.eos_token_id]
    assert len(tokenize(client, reply="\1" * 1000)["reply"]) == 1001
    assert "conversations[0].user must be" in tokenize(client, 400, user="\ud800")["error"]
    assert "conversations[0].reply must be" in tokenize(client, 400, reply=None)["error"]


@pytest.mark.parametrize(
    ("suffix", "end"), [(" <|start|>\n<|end|>", "<|start|>"), (".", "<|end|>")]
)
def test_reply_ends_with_the_first_control_token_or_eos(
    tiny_base: Path, tmp_path: Path, suffix: str, end: str
) -> None:
    template = "{% for message in messages %}{{ message.content }}" + suffix + "{% endfor %}"
    ids = tokenize(with_template(tiny_base, tmp_path, template), reply="x")["reply"]
    assert AutoTokenizer.from_pretrained(tiny_base).decode(ids) == "x" + end


def test_failing_template_is_bad_input(tiny_base: Path, tmp_path: Path) -> None:
    client = with_template(tiny_base, tmp_path, "{{ raise_exception('no system role') }}")
    assert "no system role" in tokenize(client, 400)["error"]
