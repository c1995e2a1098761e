"""Expiring tokens, a database with timeouts or a pooler, and object storage with its own CA."""

import asyncio
import http.server
import os
import ssl
import subprocess
import threading
from pathlib import Path

import pytest
from lab import BIN, Lab

import warpsmith
from processes import await_, free_port
from services import installed, postgres

_SECRET = "s" * 32
_LEADER = "SELECT pid FROM pg_locks WHERE locktype = 'advisory' AND mode = 'ExclusiveLock'"


@pytest.fixture(scope="module")
def gateway(tmp_path_factory):
    with Lab(tmp_path_factory.mktemp("lab")) as lab:
        yield lab.gateway(f"reader ada {_SECRET}\n")


@pytest.fixture
def token_file(gateway, tmp_path, monkeypatch):
    """Returns a file with an expired token, and clears the variables that would take precedence."""
    for name in ("WARPSMITH_TOKEN", "WARPSMITH_TOKEN_FILE", "WARPSMITH_COORDINATOR"):
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setenv("WARPSMITH_URL", gateway)
    monkeypatch.chdir(tmp_path)
    (tmp_path / "token").write_text("expired\n")
    return tmp_path / "token"


def command_status():
    return subprocess.run([BIN / "warpsmith", "status"], capture_output=True, check=False)


def test_a_client_reads_a_rotated_token_file(token_file, monkeypatch):
    monkeypatch.setenv("WARPSMITH_TOKEN_FILE", str(token_file))
    with warpsmith.Client() as client:
        with pytest.raises(warpsmith.Refused, match="not known"):
            client.request("GET", "/v1/identity")
        token_file.write_text(f"{_SECRET}\n")
        assert client.request("GET", "/v1/identity")["name"] == "ada"
    assert command_status().returncode == 0
    token_file.unlink()
    assert b"WARPSMITH_TOKEN_FILE" in command_status().stderr


def test_each_client_runs_the_token_command_again_after_a_rejection(token_file, monkeypatch):
    async def identity():
        async with warpsmith.AsyncClient() as client:
            return await client.request("GET", "/v1/identity")

    monkeypatch.setenv("WARPSMITH_TOKEN_COMMAND", f"cat token; echo {_SECRET} > token")
    assert command_status().returncode == 0
    token_file.write_text("expired")
    assert asyncio.run(identity())["name"] == "ada"

    monkeypatch.setenv("WARPSMITH_TOKEN_COMMAND", "exit 3")
    assert b"failed with status 3" in command_status().stderr
    with pytest.raises(warpsmith.WarpsmithError, match="failed with status 3"):
        asyncio.run(identity())


@pytest.fixture(scope="module")
def database():
    with postgres() as server:
        yield server


def coordinator_words(directory, url):
    flags = [f"--directory={directory}", "--listen=tcp://127.0.0.1:0", "--redis=unix:no-redis"]
    return [BIN / "warpsmith-coordinator", *flags, f"--database={url}"]


def start_pooler(lab, database, mode):
    """Starts PgBouncer, and returns its URL."""
    port, behind = free_port(), database.number("SHOW port")
    (lab.house / "pooler.ini").write_text(
        f"[databases]\npostgres = host=127.0.0.1 port={behind} user=tester\n"
        f"[pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = {port}\nunix_socket_dir =\n"
        f"auth_type = any\npool_mode = {mode}\n"
    )
    user = ["--user=nobody"] if os.getuid() == 0 else []  # PgBouncer refuses to run as root.
    lab.run("pooler", [installed("pgbouncer", Path("/usr/sbin")), *user, "pooler.ini"])
    return f"postgresql://tester@127.0.0.1:{port}/postgres?sslmode=disable"


def test_an_idle_leader_keeps_its_session_and_misses_its_standby(database, tmp_path):
    # This timeout is shorter than the interval of the leader's keep-alive statements.
    url = f"{database.url}&options=-cidle_session_timeout%3D300"
    with Lab(tmp_path) as lab:
        lab.start(BIN, "coordinator", flags=[f"--database={url}", "--standbys=1"])
        leader = await_("the lock", lambda: database.number(_LEADER))

        def warnings():
            return [one["safeguard"] for one in lab.status(BIN)["warnings"]]

        await_("the warning", lambda: warnings() == ["standby"])
        lab.run("standby", coordinator_words("standby", url))
        await_("the standby", lambda: not warnings())
        lab.kill("standby")
        await_("the warning", lambda: warnings() == ["standby"])
        used = f"SELECT 1 FROM pg_stat_activity WHERE pid = {leader} AND query = 'SELECT 1'"
        await_("a keep-alive statement", lambda: database.number(used))
        assert database.number(_LEADER) == leader


def test_a_pooler_in_session_mode_works(database, tmp_path):
    with Lab(tmp_path) as lab:
        lab.start(BIN, "coordinator", flags=["--database", start_pooler(lab, database, "session")])
        lab.call("quota", "vision", "--weight=3")
        assert database.number("SELECT weight FROM tenants") == 3


def test_a_pooler_in_transaction_mode_is_refused_by_name(database, tmp_path):
    with Lab(tmp_path) as lab:
        words = coordinator_words("coordinator", start_pooler(lab, database, "transaction"))
        done = subprocess.run(words, cwd=tmp_path, capture_output=True, timeout=120, check=False)
        assert done.returncode != 0
        assert b"pooler in transaction mode" in done.stderr


def test_an_upload_trusts_the_ca_bundle_and_sends_no_checksum_trailer(tmp_path):
    uploads = []

    class Storage(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def do_PUT(self):
            body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            uploads.append((self.headers.get("x-amz-trailer"), body))
            self.send_response(200)
            self.send_header("Content-Length", "0")
            self.end_headers()

    words = ["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=storage"]
    words += ["-addext", "subjectAltName=IP:127.0.0.1", "-keyout", "key", "-out", "ca"]
    subprocess.run(words, cwd=tmp_path, capture_output=True, check=True)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(tmp_path / "ca", tmp_path / "key")
    (tmp_path / "file").write_text("weights")
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Storage) as server:
        server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        variables = {
            "AWS_ENDPOINT_URL": f"https://127.0.0.1:{server.server_port}",
            "AWS_ACCESS_KEY_ID": "tester",
            "AWS_SECRET_ACCESS_KEY": "secret",
            "AWS_REGION": "us-east-1",
            "AWS_EC2_METADATA_DISABLED": "true",
            "AWS_CA_BUNDLE": str(tmp_path / "ca"),
        }
        put = [BIN / "warpsmith-objects", "s3://kernels", "put", "name", tmp_path / "file"]
        subprocess.run(put, env=variables, check=True, timeout=120)
        server.shutdown()
    assert uploads == [(None, b"weights")]
