"""A real puller updates the full weights of a real server while it writes a reply."""

import contextlib
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import httpx
import pytest
from fake_sglang import ADMIN_KEY, KEY
from local_cluster import running
from real_server import RealServer, require
from relu_model import PROMPT
from rendered import BIN, MODEL
from spanning_replies import TOLERANCE, assert_one_update, largest_error, perturb, spans_of
from test_single_server import started, write_list
from transformers import AutoModelForCausalLM, PreTrainedModel

from processes import await_, free_port

LONG_REPLY_TOKENS = 1500
REQUEST = {
    # The prompt fills several blocks of the prefix cache.
    "messages": [{"role": "user", "content": PROMPT * 40}],
    "seed": 1,
    "ignore_eos": True,
    "logprobs": True,
    "return_token_ids": True,
    "return_weight_versions": True,
}


@pytest.fixture(scope="module", params=["vllm", "sglang"])
def server(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[RealServer]:
    require(request.param)
    flags = [f"--admin-api-key={ADMIN_KEY}"] if request.param == "sglang" else []
    base, folder = request.getfixturevalue("base"), tmp_path_factory.mktemp(request.param)
    with started(request.param, base, flags, folder, VLLM_SERVER_DEV_MODE="1") as running_server:
        yield running_server


@dataclass(frozen=True)
class Site:
    """Sends the announcements and requests that a worker sends."""

    server: RealServer
    base: Path
    folder: Path
    client: httpx.Client
    puller_address: str
    models: dict[str, PreTrainedModel]  # by the server's name for them

    def path(self, step: int) -> Path:
        return self.folder / f"puller/served/warpsmith-model-1-ab-1.{step}"

    @contextlib.contextmanager
    def puller(self) -> Iterator[None]:
        command = [BIN / "warpsmith-puller", "--models=models.toml", "--model", MODEL]
        with running([*command, "--listen", self.puller_address], self.folder, "puller.log"):
            await_("the puller", self._is_listening)
            yield

    def _is_listening(self) -> bool:
        with contextlib.suppress(httpx.ConnectError):
            return self.client.get(f"http://{self.puller_address}/healthz").is_success
        return False

    def publish(self, step: int) -> None:
        """The puller fetches no version that it finds in its folder."""
        model = perturb(AutoModelForCausalLM.from_pretrained(self.base), step)
        model.save_pretrained(self.path(step))
        self.models[str(self.path(step))] = model

    def announce(self, step: int) -> None:
        weights = {"run": 1, "kind": "model", "sha256": "ab"}
        weights["version"] = {"incarnation": 1, "step": step}
        reply = self.client.post(f"http://{self.puller_address}/v1/weights", json=weights)
        assert reply.is_success, reply.text

    def sample(self, step: int, tokens: int) -> Any:
        request = REQUEST | {"max_tokens": tokens, "cache_salt": self.path(step).name}
        reply = self.client.post(f"{self.server.url}/v1/chat/completions", json=request)
        assert reply.is_success, reply.text
        return reply.json()

    def error_of_new_request(self, salt_step: int) -> float:
        reply = self.sample(salt_step, 8)
        return largest_error(reply, spans_of(reply), self.models, keeps_cache=False)

    def check_update_in_flight(self, step: int, *, keeps_cache: bool) -> None:
        self.publish(step)
        with ThreadPoolExecutor() as pool:
            long_reply = pool.submit(self.sample, step - 1, LONG_REPLY_TOKENS)
            self.sample(step - 1, 32)  # The long reply has begun when this one ends.
            self.announce(step)
            assert not long_reply.done(), "the update did not wait for the reply"
            assert self.error_of_new_request(step) < TOLERANCE
            reply = long_reply.result()
        print(f"{self.server.kind}, {keeps_cache=}: {spans_of(reply)[0]['end']} old tokens")
        assert reply["usage"]["completion_tokens"] == LONG_REPLY_TOKENS
        old, new = str(self.path(step - 1)), str(self.path(step))
        assert_one_update(reply, old, new, self.models, keeps_cache=keeps_cache)


@pytest.fixture
def site(server: RealServer, base: Path, tmp_path: Path) -> Iterator[Site]:
    write_list(tmp_path, server, base)
    headers = {"Authorization": f"Bearer {KEY}"}
    with httpx.Client(headers=headers, timeout=900, trust_env=False) as client:
        yield Site(server, base, tmp_path, client, f"127.0.0.1:{free_port()}", {})


def test_a_reply_that_spans_an_update_has_the_right_versions(site: Site):
    with site.puller():
        site.publish(0)
        site.announce(0)
        site.check_update_in_flight(1, keeps_cache=True)
        assert site.error_of_new_request(0) > TOLERANCE, "only the salt hides the old prefix"
    # A new puller does not know what the cache holds, and clears it.
    with site.puller():
        site.check_update_in_flight(2, keeps_cache=False)
        assert site.error_of_new_request(0) < TOLERANCE


def test_a_new_puller_resumes_a_server_that_was_left_paused(site: Site):
    with site.puller():
        site.publish(0)
        site.announce(0)
    route = {"vllm": "/pause?mode=keep&clear_cache=false", "sglang": "/pause_generation"}
    admin = {"Authorization": f"Bearer {(site.folder / 'admin_key').read_text()}"}
    url = site.server.url + route[site.server.kind]
    site.client.post(url, json={"mode": "in_place"}, headers=admin).raise_for_status()
    with ThreadPoolExecutor() as pool, site.puller():
        queued = pool.submit(site.error_of_new_request, 0)  # It gets no status 503.
        site.announce(0)
        assert queued.result() < TOLERANCE


@pytest.mark.parametrize("server", ["vllm"], indirect=True)
def test_a_draining_pause_refuses_in_the_words_that_workers_know(site: Site):
    site.client.post(f"{site.server.url}/pause?mode=wait").raise_for_status()
    refusal = site.client.post(f"{site.server.url}/v1/chat/completions", json=REQUEST)
    site.client.post(f"{site.server.url}/resume").raise_for_status()
    print(refusal.text)
    assert (refusal.status_code, "is paused" in refusal.text) == (503, True)
