"""One real server with few flags: the advice of `warpsmith doctor`, unloading, and the mock."""

import contextlib
import re
import shutil
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import httpx
import pytest
import torch
from fake_sglang import ADMIN_KEY, KEY, FakeSglang
from local_cluster import call, running
from peft import LoraConfig, get_peft_model
from real_server import Command, RealServer, require
from relu_model import PROMPT
from rendered import BIN, MODEL
from transformers import AutoModelForCausalLM

from processes import await_, free_port

LORA_FLAGS = ["--enable-lora", "--max-lora-rank=8"]
CHAT = {"messages": [{"role": "user", "content": PROMPT}], "seed": 1, "max_tokens": 2}


@contextlib.contextmanager
def started(
    kind: str, base: Path, flags: list[str], folder: Path, **variables: str
) -> Iterator[RealServer]:
    program = {
        "vllm": ["vllm", "serve", str(base)],
        "sglang": ["python3", "-m", "sglang.launch_server", f"--model-path={base}"],
    }[kind]
    words = [*program, f"--served-model-name={MODEL}", f"--api-key={KEY}", *flags]
    variables["VLLM_ALLOW_RUNTIME_LORA_UPDATING"] = "1"
    server = RealServer(kind, Command(words, variables), free_port(), folder)
    try:
        server.start()
        server.await_ready()
        yield server
    finally:
        server.kill()


@pytest.fixture(scope="module", params=["vllm", "sglang"])
def server(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[RealServer]:
    require(request.param)
    flags = list(LORA_FLAGS)
    if request.param == "sglang":
        flags += ["--lora-target-modules=all", f"--admin-api-key={ADMIN_KEY}"]
    folder = tmp_path_factory.mktemp(request.param)
    with started(request.param, request.getfixturevalue("base"), flags, folder) as running_server:
        yield running_server


def write_list(folder: Path, server: RealServer, base: Path, key: str = KEY) -> None:
    (folder / "key").write_text(key)
    (folder / "admin_key").write_text(ADMIN_KEY if server.kind == "sglang" else key)
    (folder / "models.toml").write_text(
        f"[{MODEL}]\nbase = '{base}'\ndialect = '{server.kind}'\nurl = '{server.url}/v1'\n"
        "key_file = 'key'\nadmin_key_file = 'admin_key'\n"
    )


def write_adapter(base: Path, folder: Path) -> None:
    config = LoraConfig(r=8, target_modules=["q_proj", "v_proj"], task_type="CAUSAL_LM")
    get_peft_model(AutoModelForCausalLM.from_pretrained(base), config).save_pretrained(folder)


def check_doctor(folder: Path, rows: list[str], *flags: str, status: int) -> None:
    table = call(folder, "doctor", "--models", "models.toml", *flags, status=status)
    print(table)
    for row in rows:
        assert re.search(row, table), table


def test_doctor_names_the_missing_flags(server: RealServer, base: Path, tmp_path: Path):
    write_list(tmp_path, server, base, key="another")
    check_doctor(tmp_path, ["LACKS +policy key .*--api-key"], status=3)

    write_list(tmp_path, server, base)
    rows = ["policy tuning: lora .*--max-lora-rank", "note +policy tools .*--tool-call-parser"]
    # This SGLang takes full weights, so it is ready for some runs.
    check_doctor(tmp_path, rows, status=3 if server.kind == "vllm" else 0)
    rows = ["ok +policy tuning: lora"]
    if server.kind == "vllm":
        rows += ["note +policy adapter slots .*--max-loras"]
    check_doctor(tmp_path, rows, "--lora-rank=8", status=0)


@pytest.mark.parametrize(
    ("variables", "is_constrained"),
    [({}, True), ({"VLLM_ENFORCE_STRICT_TOOL_CALLING": "0"}, False)],
)
def test_doctor_finds_the_grammar_of_vllms_glm_parser(
    variables: dict[str, str], is_constrained: bool, base: Path, tmp_path: Path
):
    require("vllm")
    flags = [*LORA_FLAGS, "--enable-auto-tool-choice", "--tool-call-parser=glm47"]
    with started("vllm", base, flags, tmp_path, **variables) as glm:
        write_list(tmp_path, glm, base)
        table = call(tmp_path, "doctor", "--models", "models.toml", "--lora-rank=8", status=0)
    assert ("constrains decoding" in table) == is_constrained, table


def test_the_server_has_the_gauges_that_workers_poll(server: RealServer):
    source = (Path(__file__).parents[2] / "policy/llm/core/load_reading.cc").read_text()
    route = re.search(rf'\{{"{server.kind}",(.*?)\}}', source, re.DOTALL)[1]
    path, *gauges = re.findall(r'"(.*?)"', route)
    headers = {"Authorization": f"Bearer {KEY}"}
    text = httpx.get(server.url + path, headers=headers, timeout=900, trust_env=False).text
    assert len(gauges) == 3
    for gauge in gauges:
        assert re.search(rf"(?m)^{gauge}\{{.*\}} 0(\.0)?$", text), text


def test_doctor_finds_another_checkpoint(server: RealServer, base: Path, tmp_path: Path):
    model = AutoModelForCausalLM.from_pretrained(shutil.copytree(base, tmp_path / "other"))
    model.lm_head.weight = torch.nn.Parameter(model.lm_head.weight * 0.7)
    model.save_pretrained(tmp_path / "other")
    write_list(tmp_path, server, tmp_path / "other")
    check_doctor(tmp_path, ["LACKS +policy sampler gap .*max_sampler_gap of 0.01"], status=3)


def test_a_long_reply_neither_delays_new_versions_nor_loses_its_adapter(
    server: RealServer, base: Path, tmp_path: Path
):
    """With one adapter slot, vLLM evicts the reply's adapter and must read its folder again."""
    names = [f"warpsmith-adapter-1-ab-1.{step}" for step in range(3)]
    served = tmp_path / "puller/served"  # The puller fetches no version that it finds here.
    write_adapter(base, served / names[0])
    for name in names[1:]:
        shutil.copytree(served / names[0], served / name)
    write_list(tmp_path, server, base)
    address = f"127.0.0.1:{free_port()}"
    puller = [BIN / "warpsmith-puller", "--models=models.toml", "--model", MODEL]
    client = httpx.Client(headers={"Authorization": f"Bearer {KEY}"}, timeout=900, trust_env=False)

    def announce(step: int, *steps_in_use: int) -> bool:
        weights = {"run": 1, "kind": "adapter", "sha256": "ab", "steps_in_use": steps_in_use}
        weights["version"] = {"incarnation": 1, "step": step}
        with contextlib.suppress(httpx.ConnectError):
            client.post(f"http://{address}/v1/weights", json=weights).raise_for_status()
            return True
        return False

    with (
        client,
        running([*puller, "--listen", address], tmp_path, "puller.log"),
        ThreadPoolExecutor() as pool,
    ):
        await_("the puller", lambda: announce(0))
        request = CHAT | {"max_tokens": 1500, "ignore_eos": True}
        request["model" if server.kind == "vllm" else "lora_path"] = names[0]
        reply = pool.submit(client.post, f"{server.url}/v1/chat/completions", json=request)
        # A later, short request has passed the front end only after the long one has.
        client.post(f"{server.url}/v1/chat/completions", json=request | CHAT).raise_for_status()
        assert announce(1) and announce(2)
        assert not reply.done()
        # A worker lists an old version like this while it waits for a reply of it.
        await_("the reply", lambda: announce(2, 0) and reply.done(), 900)
        assert reply.result().json()["usage"]["completion_tokens"] == 1500
        await_("the unloading", lambda: announce(2) and not (served / names[0]).exists())
        listed = client.get(f"{server.url}/v1/models").json()["data"]
        assert [card["id"] for card in listed if card["parent"]] == [names[2]]
        unload = "/v1" * (server.kind == "vllm") + "/unload_lora_adapter"
        admin = {"Authorization": f"Bearer {(tmp_path / 'admin_key').read_text()}"}
        client.post(server.url + unload, json={"lora_name": names[2]}, headers=admin)


def is_contained(mocked: object, real: object) -> bool:
    """Returns whether the real reply has each member of the mock's, with the same type."""
    if isinstance(mocked, dict) and isinstance(real, dict):
        return all(name in real and is_contained(mocked[name], real[name]) for name in mocked)
    if isinstance(mocked, list) and isinstance(real, list):
        return is_contained(mocked[0], real[0])
    return type(mocked) is type(real)


def compare_with_mock(mock: FakeSglang, server: RealServer, path: str, key: str, body: dict):
    headers = {"Authorization": f"Bearer {key}"}
    method = "POST" if body else "GET"
    real = httpx.request(
        method, server.url + path, json=body or None, headers=headers, timeout=900, trust_env=False
    )
    status, mocked = mock.answer(path, headers["Authorization"], body)
    assert status == real.status_code and is_contained(mocked, real.json()), (path, real.text)
    for member in {"error", "error_message", "message"} & mocked.keys():
        assert mocked[member] in real.json()[member]


@pytest.mark.parametrize("server", ["sglang"], indirect=True)
def test_the_mock_answers_like_the_server(server: RealServer, base: Path, tmp_path: Path):
    write_adapter(base, tmp_path / "adapter")
    adapter = {"lora_name": "x", "lora_path": str(tmp_path / "adapter")}
    absent = str(tmp_path / "absent")
    requests = [
        ("/v1/models", {}),
        ("/model_info", {}),
        ("/v1/chat/completions", CHAT | {"logprobs": True, "return_token_ids": True}),
        ("/v1/chat/completions", CHAT | {"lora_path": "unknown"}),
        ("/load_lora_adapter", adapter | {"lora_path": absent}),
        *[("/load_lora_adapter", adapter)] * 2,
        *[("/unload_lora_adapter", {"lora_name": "x"})] * 2,
        ("/pause_generation", {"mode": "retract"}),
        ("/update_weights_from_disk", {"model_path": absent, "weight_version": "1"}),
        ("/update_weights_from_disk", {"model_path": str(base), "weight_version": "1"}),
        ("/continue_generation", {"torch_empty_cache": True}),
    ]
    with FakeSglang() as mock:
        for path, body in requests:
            for key in (KEY, ADMIN_KEY):
                compare_with_mock(mock, server, path, key, body)
        mock.shutdown()


def test_sglang_without_an_admin_key_is_told_the_flag(
    request: pytest.FixtureRequest, tmp_path: Path
):
    require("sglang")
    base = request.getfixturevalue("base")
    with started("sglang", base, [], tmp_path) as server, FakeSglang() as mock:
        write_list(tmp_path, server, base)
        advice = "start SGLang with --admin-api-key"
        rows = [f"LACKS +policy tuning: {tuning} +{advice}" for tuning in ("lora", "full")]
        check_doctor(tmp_path, rows, status=3)
        mock.admin_key = None
        compare_with_mock(mock, server, "/unload_lora_adapter", KEY, {"lora_name": "x"})
        mock.shutdown()
