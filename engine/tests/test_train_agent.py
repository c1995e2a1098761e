"""The agent that replaces ssh. No test here gets far enough to import PyTorch in a child."""

import os
import socket
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

AGENT = [sys.executable, "-m", "warpsmith_engine.train.agent"]
NODE = "exec env PYTHONPATH=/elsewhere WARPSMITH_ENGINE_NODE=1:9 /no/python -m"


@pytest.fixture(scope="module")
def token(tmp_path_factory: pytest.TempPathFactory) -> Path:
    path = tmp_path_factory.mktemp("agent") / "token"
    path.write_text("a secret of this test\n")
    return path


@pytest.fixture(scope="module")
def port(token: Path) -> Iterator[int]:
    command = [*AGENT, f"--token-file={token}", "--port=0", "listen", "127.0.0.1"]
    with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as agent:
        try:
            assert agent.stderr
            yield int(agent.stderr.readline().rpartition(":")[2])
        finally:
            agent.kill()


def connect(token: Path, port: int, command: str) -> str:
    """Returns the client's output. Its standard input stays open, as under the launcher."""
    words = [*AGENT, f"--token-file={token}", f"--port={port}", "connect", "127.0.0.1", command]
    with subprocess.Popen(words, stdin=subprocess.PIPE, stderr=subprocess.PIPE) as client:
        assert client.stdin and client.stderr
        os.write(client.stdin.fileno(), b"ab" * 32 + b"\n")
        output = client.stderr.read().decode()
        assert client.wait() != 0
    return output


def test_starts_a_node_and_relays_its_error(token: Path, port: int) -> None:
    arguments = "--socket=unused '--loss-library=/no/such library.so'"
    output = connect(token, port, f"{NODE} warpsmith_engine.train {arguments}")
    assert "/no/such library.so does not exist" in output
    assert "the node ended with status 2" in output


@pytest.mark.parametrize("command", ["true", f"{NODE} this", "'", "-m warpsmith_engine.train"])
def test_refuses_other_commands(token: Path, port: int, command: str) -> None:
    assert "starts only the ranks" in connect(token, port, f"exec {command}")


def test_refuses_a_wrong_or_empty_token(port: int, tmp_path: Path) -> None:
    wrong = tmp_path / "token"
    wrong.write_text("another secret")
    assert "rejected the token" in connect(wrong, port, f"{NODE} warpsmith_engine.train")
    wrong.write_text("\n")
    assert "is empty" in connect(wrong, port, f"{NODE} warpsmith_engine.train")


@pytest.mark.parametrize("line", [b"GET / HTTP/1.1\n", b"[1, 2]\n", b'["a", "\\u00e9"]\n', b"7\n"])
def test_survives_probes_and_malformed_requests(port: int, line: bytes) -> None:
    socket.create_connection(("127.0.0.1", port)).close()
    with socket.create_connection(("127.0.0.1", port)) as peer, peer.makefile("rb") as stream:
        peer.sendall(line)
        assert b"rejected the token" in stream.read()
