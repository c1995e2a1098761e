"""The gateway's HTTP/1.1 framing, with and without TLS."""

import http.client
import json
import random
import socket
import ssl
import subprocess
import urllib.parse

import pytest

from processes import await_

POST = b"POST /v1/workers/drain HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n"
HEALTH = b"GET /healthz HTTP/1.1\r\nHost: localhost\r\n\r\n"
BODY = b'{"no_such_member": "' + b"x" * 200_000 + b'"}'


@pytest.fixture(scope="module", params=["http", "https"])
def connect(request, gateway, tmp_path_factory):
    flags, trusted = [], None
    if request.param == "https":
        key, certificate = (
            str(tmp_path_factory.mktemp("tls") / name) for name in ("key.pem", "certificate.pem")
        )
        subprocess.run(
            [
                "openssl",
                "req",
                "-x509",
                "-newkey",
                "ec",
                "-pkeyopt",
                "ec_paramgen_curve:prime256v1",
                "-nodes",
                "-keyout",
                key,
                "-out",
                certificate,
                "-days",
                "1",
                "-subj",
                "/CN=localhost",
                "-addext",
                "subjectAltName=IP:127.0.0.1",
            ],
            check=True,
            capture_output=True,
        )
        flags = ["--certificate", certificate, "--certificate-key", key]
        trusted = ssl.create_default_context(cafile=certificate)
    url = urllib.parse.urlsplit(
        gateway.start("--max-body-mb", "1", *flags, name=f"gateway-{request.param}")
    )

    def opened():
        connection = socket.create_connection((url.hostname, url.port), timeout=60)
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        return (
            trusted.wrap_socket(connection, server_hostname=url.hostname) if trusted else connection
        )

    return opened


def response(stream):
    status = int(stream.readline().split()[1])
    length = int(http.client.parse_headers(stream).get("Content-Length", 0))
    return status, stream.read(length)


def sized(body):
    return POST + b"Content-Length: %d\r\n\r\n" % len(body) + body


def chunked(body, size):
    chunks = [body[start : start + size] for start in range(0, len(body), size)] + [b""]
    return (
        POST
        + b"Transfer-Encoding: chunked\r\n\r\n"
        + b"".join(b"%x\r\n%s\r\n" % (len(c), c) for c in chunks)
    )


@pytest.mark.parametrize("seed", range(4))
def test_answers_pipelined_requests_that_arrive_in_any_pieces(connect, seed):
    draw = random.Random(seed)
    data = HEALTH + sized(BODY) + chunked(BODY, draw.choice([7, 1000, 100_000])) + HEALTH
    with connect() as connection, connection.makefile("rb") as stream:
        while data:
            size = draw.choice([1, 2, 30, 5000, 70_000])
            connection.sendall(data[:size])
            data = data[size:]
        answers = [response(stream) for _ in range(4)]
    assert [status for status, _ in answers] == [200, 400, 400, 200]
    assert b"unknown member `no_such_member`" in answers[1][1] and answers[1] == answers[2]


def test_sends_a_large_response_whole_and_closes_on_request(connect):
    with connect() as connection, connection.makefile("rb") as stream:
        connection.sendall(
            b"GET /openapi.json HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n"
        )
        status, body = response(stream)
        assert stream.read() == b""
    assert status == 200 and len(body) > 64 << 10 and "/healthz" in json.loads(body)["paths"]


def test_asks_for_a_body_that_the_client_holds_back(connect):
    with connect() as connection, connection.makefile("rb") as stream:
        connection.sendall(POST + b"Expect: 100-continue\r\nContent-Length: %d\r\n\r\n" % len(BODY))
        assert response(stream) == (100, b"")
        connection.sendall(BODY)
        assert b"no_such_member" in response(stream)[1]


def test_streams_events_in_chunks(connect):
    with connect() as connection:
        connection.sendall(
            b"GET /v1/cluster HTTP/1.1\r\nHost: localhost\r\nAccept: text/event-stream\r\n\r\n"
        )
        with http.client.HTTPResponse(connection) as events:
            events.begin()
            assert events.getheader("Transfer-Encoding") == "chunked"
            data = next(line for line in events if line.startswith(b"data:"))
    assert "workers" in json.loads(data[len(b"data:") :])


@pytest.mark.parametrize(
    ("data", "status"),
    [
        (b"GET /healthz HTTP/1.1\r\nX: " + b"x" * 20_000 + b"\r\n\r\n", 431),
        (sized(b" " * (2 << 20)), 413),
        (chunked(b" " * (2 << 20), 1000), 413),
        (POST + b"Transfer-Encoding: chunked\r\n\r\nxyz\r\n\r\n", 400),
        (b"\x01 nonsense\r\n\r\n", 400),
    ],
    ids=["header", "body", "chunks", "chunk size", "request line"],
)
def test_rejects_a_malformed_or_oversized_request(connect, data, status):
    with connect() as connection, connection.makefile("rb") as stream:
        connection.sendall(data)
        assert response(stream)[0] == status
        assert stream.read() == b""


def test_rejects_a_chunk_header_that_never_ends(connect):
    with connect() as connection, connection.makefile("rb") as stream:
        connection.sendall(POST + b"Transfer-Encoding: chunked\r\n\r\n1;" + b"x" * 300_000)
        assert response(stream)[0] == 431


def test_a_draining_gateway_answers_open_connections_and_then_closes_them(gateway):
    url = urllib.parse.urlsplit(gateway.start("--drain-grace-s", "3600", name="gateway-draining"))
    idle, busy = (http.client.HTTPConnection(url.netloc, timeout=60) for _ in range(2))
    for connection in (idle, busy):
        connection.request("GET", "/healthz")
        connection.getresponse().read()
    busy.send(POST + b"Content-Length: %d\r\n\r\n" % len(BODY) + BODY[:100])
    process = gateway.cluster.processes.pop("gateway-draining")
    process.terminate()
    await_("the drain", lambda: "gateway_draining" in gateway.cluster.log("gateway-draining"))
    busy.send(BODY[100:])
    idle.send(HEALTH)
    for connection, status in (busy, b"400"), (idle, b"200"):
        with connection.sock.makefile("rb") as stream:
            whole = stream.read()
        assert whole.split()[1] == status
        assert b"Connection: close" in whole
    assert process.wait(60) == 0
