"""The embedded server on TCP needs a key. No request here makes it load a model."""

import os
import socket
import subprocess
import sys

import httpx
from test_train_ranks import wait_until

COMMAND = [sys.executable, "-m", "warpsmith_engine.serve", "--model=absent", "--name=tiny"]


def test_a_port_without_a_key_is_refused() -> None:
    variables = os.environ | {"VLLM_API_KEY": ""}
    words = [*COMMAND, "--listen=127.0.0.1:0"]
    done = subprocess.run(words, env=variables, capture_output=True, text=True, check=False)
    assert done.returncode == 2 and "set VLLM_API_KEY" in done.stderr


def test_only_the_health_probe_needs_no_key() -> None:
    with socket.socket() as reserved:
        reserved.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        reserved.bind(("127.0.0.1", 0))
        address = reserved.getsockname()
        words = [*COMMAND, "--listen={}:{}".format(*address)]

        def listens() -> bool:
            with socket.socket() as probe:
                return probe.connect_ex(address) == 0

        url = "http://{}:{}".format(*address)
        with (
            subprocess.Popen(words, env=os.environ | {"VLLM_API_KEY": "the-key"}) as server,
            httpx.Client(base_url=url, timeout=300, trust_env=False) as client,
        ):
            try:
                wait_until(listens)
                assert client.get("/health").status_code == 200
                for headers in ({}, {"Authorization": "Bearer another-key"}):
                    for route in ("/collective_rpc", "/pause", "/v1/load_lora_adapter"):
                        assert client.post(route, headers=headers).status_code == 401
                reply = client.get("/v1/models", headers={"Authorization": "Bearer the-key"})
                assert reply.json()["data"][0]["id"] == "tiny"
            finally:
                server.kill()
