"""Redis Sentinel, Valkey, IPv6, certificate renewal and a path prefix."""

import socket
import ssl
import subprocess

import httpx
import pytest
from exactly_once import check_consumed_once
from lab import BIN, Lab, client, run_file

import warpsmith
from processes import await_, free_port
from services import installed

_SECRET = "s" * 32
_TOKENS = f"operator root {_SECRET}\n"


def redis_cli(port, *words):
    words = ["redis-cli", "-p", str(port), *words]
    return subprocess.run(words, capture_output=True, text=True, check=False).stdout


def test_a_run_follows_sentinel_to_a_valkey_replica(tmp_path):
    first, second, sentinel = (free_port() for _ in range(3))
    server = [installed("valkey-server"), "--bind", "127.0.0.1", "--save", ""]
    server += ["--repl-diskless-sync-delay", "0", "--port"]
    (tmp_path / "sentinel.conf").write_text(
        f"port {sentinel}\nbind 127.0.0.1\nsentinel monitor main 127.0.0.1 {first} 1\n"
        "sentinel failover-timeout main 2000\n"
    )
    with Lab(tmp_path) as lab:
        lab.run("first", [*server, str(first)])
        lab.run("second", [*server, str(second), "--replicaof", "127.0.0.1", str(first)])
        await_("the replica", lambda: "master_link_status:up" in redis_cli(second, "info"))
        lab.run("sentinel", [server[0], "sentinel.conf", "--sentinel"])
        await_("Sentinel", lambda: str(second) in redis_cli(sentinel, "sentinel", "slaves", "main"))
        lab.redis_address = f"sentinel:main@127.0.0.1:{free_port()},127.0.0.1:{sentinel}"
        lab.start_all()
        lab.submit(400)
        with lab.stalled_after(100):
            # An earlier short timeout could start a failover on a loaded machine.
            redis_cli(sentinel, "sentinel", "set", "main", "down-after-milliseconds", "500")
            lab.kill("first")
        lab.await_completion()
        assert "cmdstat_xadd" in redis_cli(second, "info", "commandstats")
    check_consumed_once(tmp_path, 1)


def test_a_redis_without_memory_is_not_called_unreachable(tmp_path):
    with Lab(tmp_path) as lab:
        subprocess.run(
            ["redis-cli", "-s", lab.redis, "config", "set", "maxmemory", "1"], check=True
        )
        lab.start_all()
        lab.submit(200)
        await_("the report", lambda: lab.status(BIN)["redis_full"])
        assert "Redis full" in lab.call("status")


def test_a_run_trains_over_ipv6(tmp_path):
    try:
        socket.create_server(("::1", 0), family=socket.AF_INET6).close()
    except OSError:
        pytest.skip("this machine has no IPv6 loopback address")
    with Lab(tmp_path, learner="weights_endpoint = 'tcp://[::1]:*'\n") as lab:
        lab.address = "tcp://[::1]:*"
        lab.start_all()
        lab.submit(128)
        assert lab.await_completion()["finished_evaluations"] == 128


def test_a_renewed_certificate_is_served_without_a_restart(tmp_path):
    def certify():
        words = "openssl req -x509 -newkey ed25519 -nodes -keyout key.pem -out gateway.pem"
        names = "-subj /CN=gateway -addext subjectAltName=IP:127.0.0.1"
        subprocess.run(f"{words} {names}".split(), cwd=tmp_path, check=True)
        return ssl.create_default_context(cafile=tmp_path / "gateway.pem")

    def is_trusted(context):
        try:
            return client(url, _SECRET, verify=context).get("/healthz").is_success
        except httpx.ConnectError:
            return False

    with Lab(tmp_path) as lab:
        old = certify()
        url = lab.gateway(_TOKENS, "--certificate=gateway.pem", "--certificate-key=key.pem")
        (tmp_path / "key.pem").write_text("half written")
        await_(
            "the warning", lambda: is_trusted(old) and "certificate_not_read" in lab.log("gateway")
        )
        new = certify()
        await_("the new certificate", lambda: is_trusted(new))
        assert not is_trusted(old)


def test_clients_work_below_a_path(tmp_path, monkeypatch):
    with Lab(tmp_path) as lab:
        url = lab.gateway(_TOKENS, "--path-prefix=/lab/warpsmith") + "/lab/warpsmith"
        assert httpx.get(url, trust_env=False).headers["location"] == "/lab/warpsmith/"
        (tmp_path / "run.yaml").write_text(run_file(8, suite="suite.yaml"))
        assert warpsmith.Client(url, token=_SECRET).submit_run(tmp_path / "run.yaml") == 1
        monkeypatch.setenv("WARPSMITH_TOKEN", _SECRET)
        lab.address = url
        assert lab.status(BIN, "1")["name"] == "trial"
