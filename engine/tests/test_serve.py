"""Tests the server as a process, over HTTP. One server loads the model for all tests."""

import contextlib
import shutil
import socket
import stat
import subprocess
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any, NamedTuple

import httpx
import pytest
import torch
from peft import LoraConfig, get_peft_model
from transformers import AutoModelForCausalLM, LlamaConfig, MistralConfig

from warpsmith_engine.models import load_model, load_tokenizer

CHAT = "/v1/chat/completions"
LOAD = "/v1/load_lora_adapter"
UNLOAD = "/v1/unload_lora_adapter"
RPC = "/collective_rpc"
MESSAGES = [{"role": "system", "content": "Be fast."}, {"role": "user", "content": "Add x."}]
REQUEST = {"messages": MESSAGES, "max_tokens": 12, "logprobs": True, "return_token_ids": True}
TIMEOUT_S = 300


class Started(NamedTuple):
    client: httpx.Client
    pid: int
    early: httpx.Response
    """The reply to a request that came before the model's folder existed."""


def command(base: Path, *options: str) -> list[str]:
    program = [sys.executable, "-m", "warpsmith_engine.serve"]
    return [*program, "--model", str(base), "--name", "tiny", "--cpu-gather-ms", "1", *options]


@contextlib.contextmanager
def running(base: Path, path: Path) -> Iterator[tuple[subprocess.Popen[bytes], httpx.Client]]:
    transport = httpx.HTTPTransport(uds=str(path))
    with (
        subprocess.Popen(command(base, "--socket", str(path), "--max-batch", "4")) as process,
        httpx.Client(transport=transport, base_url="http://server", timeout=TIMEOUT_S) as client,
    ):
        try:
            deadline = time.monotonic() + TIMEOUT_S
            while not is_healthy(client):
                assert process.poll() is None
                assert time.monotonic() < deadline
                time.sleep(0.05)
            yield process, client
        finally:
            process.kill()


def is_healthy(client: httpx.Client) -> bool:
    try:
        return client.get("/health").status_code == 200
    except httpx.ConnectError:
        return False


@pytest.fixture(scope="module")
def started(tiny_base: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Started]:
    folder = tmp_path_factory.mktemp("serve")
    with running(folder / "base", folder / "socket") as (process, client):
        early = client.post(CHAT, json=REQUEST)
        shutil.copytree(tiny_base, folder / "base")
        yield Started(client, process.pid, early)


@pytest.fixture
def client(started: Started) -> httpx.Client:
    return started.client


def chat(client: httpx.Client, **fields: object) -> Any:
    response = client.post(CHAT, json=REQUEST | fields)
    assert response.status_code == 200, response.text
    return response.json()


def assert_error(response: httpx.Response, status: int, kind: str, text: str) -> None:
    error = response.json()["error"]
    assert (response.status_code, error["code"], error["type"]) == (status, status, kind)
    assert text in error["message"]


def assert_teacher_forced(model: torch.nn.Module, reply: Any) -> None:
    prompt, choice = reply["prompt_token_ids"], reply["choices"][0]
    with torch.no_grad():
        logits = model(input_ids=torch.tensor([prompt + choice["token_ids"]])).logits[0]
    rows = logits[len(prompt) - 1 : -1].log_softmax(-1)
    expected = [float(row[token]) for row, token in zip(rows, choice["token_ids"], strict=True)]
    actual = [entry["logprob"] for entry in choice["logprobs"]["content"]]
    assert actual == pytest.approx(expected, abs=1e-4)


def test_unused_server_replaces_stale_socket_and_exits_on_sigterm(tmp_path: Path) -> None:
    path = tmp_path / "socket"
    with socket.socket(socket.AF_UNIX) as stale:
        stale.bind(str(path))
    with running(tmp_path / "absent", path) as (process, client):
        assert stat.S_IMODE(path.stat().st_mode) == 0o600
        assert [card["id"] for card in client.get("/v1/models").json()["data"]] == ["tiny"]
        assert client.get("/weight_info").json() == {"weight_version": "default"}
        assert client.post("/pause?mode=keep").json() == {"status": "paused"}
        assert client.post("/resume").json() == {"status": "resumed"}
        assert "libtorch" not in Path(f"/proc/{process.pid}/maps").read_text()
        second = subprocess.run(
            command(tmp_path, "--socket", str(path)),
            capture_output=True,
            text=True,
            timeout=TIMEOUT_S,
            check=False,
        )
        assert (second.returncode, "already in use" in second.stderr) == (1, True)
        process.terminate()
        assert process.wait(TIMEOUT_S) == 0
    assert not path.exists()


def test_failed_load_is_reported_and_retried(started: Started) -> None:
    client, _, early = started
    assert_error(early, 400, "BadRequestError", "does not exist")
    assert chat(client)["model"] == "tiny"


@pytest.mark.parametrize(
    ("fields", "text"),
    [
        ({"messages": []}, "`messages`"),
        ({"messages": [{"content": "x"}]}, "`role`"),
        ({"messages": [{"role": "user", "content": [{"type": "image_url"}]}]}, "text only"),
        ({"max_tokens": 0}, "`max_tokens`"),
        ({"max_tokens": 500}, "context length is 512 tokens"),
        ({"temperature": -1}, "`temperature`"),
        ({"top_p": 0}, "`top_p`"),
        ({"top_k": -2}, "`top_k`"),
        ({"min_p": 2}, "`min_p`"),
        ({"seed": "7"}, "`seed`"),
        ({"repetition_penalty": 1.1}, "`repetition_penalty`"),
        ({"presence_penalty": 0.5}, "`presence_penalty`"),
        ({"stream": True}, "`stream`"),
        ({"chat_template_kwargs": {"tokenize": True}}, "chat template"),
        ({"tools": [{"type": "function"}]}, "omit `tools`"),
    ],
)
def test_rejects_bad_field_by_name(client: httpx.Client, fields: Any, text: str) -> None:
    assert_error(client.post(CHAT, json=REQUEST | fields), 400, "BadRequestError", text)


def test_rejects_malformed_body_and_unknown_model(client: httpx.Client) -> None:
    assert_error(client.post(CHAT, content="{"), 400, "BadRequestError", "not valid JSON")
    assert_error(client.post(CHAT, json=[]), 400, "BadRequestError", "JSON object")
    assert_error(client.post(CHAT, json=REQUEST | {"model": "x"}), 404, "NotFoundError", "`x`")


def test_metrics_count_the_tokens_of_a_reply(client: httpx.Client) -> None:
    def read() -> dict[str, int]:
        samples = [line.split() for line in client.get("/metrics").text.splitlines()]
        return {words[0]: int(words[1]) for words in samples if words[0] != "#"}

    before, usage, after = read(), chat(client)["usage"], read()
    assert {name: after[name] - before[name] for name in after} == {
        "vllm:num_requests_running": 0,
        "vllm:num_requests_waiting": 0,
        "vllm:prompt_tokens_total": usage["prompt_tokens"],
        "vllm:generation_tokens_total": usage["completion_tokens"],
    }


def test_reply_has_exact_ids_and_raw_logprobs(client: httpx.Client, tiny_base: Path) -> None:
    neutral = {"top_k": -1, "min_p": 0, "repetition_penalty": 1.0, "frequency_penalty": 0.0}
    fields = {"temperature": 0.5, "top_p": 0.9, "seed": 3, "ignore_eos": True, **neutral}
    reply = chat(client, chat_template_kwargs={"prefix": "```"}, **fields)
    tokenizer = load_tokenizer(str(tiny_base))
    prompt, choice = reply["prompt_token_ids"], reply["choices"][0]
    assert str(tokenizer.decode(prompt)).endswith("Add x.<|end|><|start|>assistant\n```")
    text = tokenizer.decode(choice["token_ids"], skip_special_tokens=True)
    assert (choice["message"]["content"], choice["finish_reason"]) == (text, "length")
    assert reply["usage"] == {
        "prompt_tokens": len(prompt),
        "completion_tokens": 12,
        "total_tokens": len(prompt) + 12,
    }
    assert_teacher_forced(load_model(str(tiny_base), "auto", torch.device("cpu")), reply)


def test_concurrent_requests_repeat_their_seeded_replies(client: httpx.Client) -> None:
    def tokens(seed: int) -> tuple[int, ...]:
        return tuple(chat(client, seed=seed)["choices"][0]["token_ids"])

    with ThreadPoolExecutor(10) as pool:
        together = list(pool.map(tokens, range(10)))
    assert together == [tokens(seed) for seed in range(10)]
    assert len(set(together)) == 10


def test_adapter_lifecycle(client: httpx.Client, tiny_base: Path, tmp_path: Path) -> None:
    torch.manual_seed(0)
    config = LoraConfig(r=4, target_modules="all-linear", init_lora_weights=False)
    peft = get_peft_model(load_model(str(tiny_base), "auto", torch.device("cpu")), config)
    folder = tmp_path / "v1"
    adapter = {"lora_name": "v1", "lora_path": str(folder)}
    assert_error(client.post(LOAD, json={"lora_name": "v1"}), 400, "InvalidUserInput", "lora_path")
    assert_error(client.post(LOAD, json=adapter), 404, "NotFoundError", "No adapter found")
    folder.mkdir()
    assert_error(client.post(LOAD, json=adapter), 400, "BadRequestError", "adapter_config.json")

    peft.save_pretrained(str(folder))
    assert client.post(LOAD, json=adapter).text == "Success: LoRA adapter 'v1' added successfully."
    shutil.rmtree(folder)
    assert_error(client.post(LOAD, json=adapter), 400, "InvalidUserInput", "already been loaded")
    assert [card["id"] for card in client.get("/v1/models").json()["data"]] == ["tiny", "v1"]
    assert client.get("/v1/models?load").json()["data"][0]["max_model_len"] == 512
    reply = chat(client, model="v1", seed=0)
    assert reply["model"] == "v1"
    assert_teacher_forced(peft, reply)

    assert "'v1' removed successfully" in client.post(UNLOAD, json=adapter).text
    assert_error(client.post(UNLOAD, json=adapter), 404, "NotFoundError", "cannot be found")
    assert_error(client.post(CHAT, json=REQUEST | {"model": "v1"}), 404, "NotFoundError", "`v1`")


def reload(client: httpx.Client, path: Path | str) -> httpx.Response:
    body = {"method": "reload_weights", "kwargs": {"weights_path": str(path)}}
    return client.post(RPC, json=body)


def random_model(base: Path, **changes: object) -> Any:
    return AutoModelForCausalLM.from_config(LlamaConfig.from_pretrained(base, **changes)).eval()


def test_reload_replaces_weights_and_releases_files(
    started: Started, tiny_base: Path, tmp_path: Path
) -> None:
    client, before = started.client, chat(started.client, seed=0)
    assert "weight_versions" not in before["choices"][0]
    model = random_model(tiny_base)
    model.save_pretrained(tmp_path)
    assert client.post("/pause?mode=keep", json={}).status_code == 200
    assert reload(client, tmp_path).status_code == 200
    assert ".safetensors" not in Path(f"/proc/{started.pid}/maps").read_text()
    assert client.post("/update_weight_version", json={"new_version": "step-7"}).json()["success"]
    assert client.post("/resume", json={}).status_code == 200

    assert client.get("/weight_info").json() == {"weight_version": "step-7"}
    reply = chat(client, seed=0, ignore_eos=True, return_weight_versions=True)
    assert reply["choices"][0]["weight_versions"] == [{"version": "step-7", "start": 0, "end": 12}]
    assert_teacher_forced(model, reply)

    assert reload(client, client.get("/v1/models").json()["data"][0]["root"]).status_code == 200
    assert chat(client, seed=0)["choices"] == before["choices"]


def test_rejected_reload_keeps_weights(
    client: httpx.Client, tiny_base: Path, tmp_path: Path
) -> None:
    before = chat(client, seed=0)
    random_model(tiny_base, intermediate_size=48).save_pretrained(tmp_path / "narrow")
    random_model(tiny_base, num_hidden_layers=3).save_pretrained(tmp_path / "deep")
    random_model(tiny_base, tie_word_embeddings=True).save_pretrained(tmp_path / "tied")
    other = MistralConfig(vocab_size=8, hidden_size=64, intermediate_size=8, num_hidden_layers=1)
    AutoModelForCausalLM.from_config(other).save_pretrained(tmp_path / "other")
    diverged = random_model(tiny_base)
    diverged.lm_head.weight.data[-1, -1] = torch.nan
    diverged.save_pretrained(tmp_path / "diverged")
    shutil.copytree(tiny_base, tmp_path / "truncated")
    with (tmp_path / "truncated/model.safetensors").open("r+b") as file:
        file.truncate(10_000)
    for name, text in {
        "absent": "does not exist",
        ".": "no config.json",
        "narrow": "is [48, 32]",
        "deep": "absent in the served model",
        "tied": "lm_head.weight is absent",
        "other": "MistralForCausalLM",
        "diverged": "not finite",
        "truncated": "cannot load the weights",
    }.items():
        assert_error(reload(client, tmp_path / name), 400, "BadRequestError", text)
    assert chat(client, seed=0)["choices"] == before["choices"]


@pytest.mark.parametrize(
    ("path", "body", "text"),
    [
        ("/pause?mode=abort", {}, "`mode=keep`"),
        (RPC, {"method": "sleep"}, "`method`"),
        (RPC, {"method": "reload_weights"}, "`weights_path`"),
        ("/update_weight_version", {}, "`new_version`"),
    ],
)
def test_rejects_bad_update_request(client: httpx.Client, path: str, body: Any, text: str) -> None:
    assert_error(client.post(path, json=body), 400, "BadRequestError", text)
