"""Tests the port reservations, the stepping of processes, and the rule for missing programs."""

import socket
import subprocess
import sys
import unittest
from pathlib import Path

import psutil
import pytest

import processes
from processes import await_, ephemeral_ports, free_port, stopped_when
from services import installed


def port_of_another_process(candidates):
    """Returns the port that a new process reserves among the candidates, or None."""
    code = f"import processes as p; p._PORTS = {candidates}; print(p.free_port())"
    done = subprocess.run(
        [sys.executable, "-B", "-c", code], cwd=Path(__file__).parent, capture_output=True
    )
    assert done.returncode == 0 or b"ports are free" in done.stderr, done.stderr
    return int(done.stdout) if done.stdout else None


def serve_once(port):
    with (
        socket.create_server(("127.0.0.1", port)) as server,
        socket.create_connection(("127.0.0.1", port)),
    ):
        server.accept()[0].close()


def test_reserved_ports_are_distinct():
    first = free_port(4)
    ports = [*range(first, first + 4), *(free_port() for _ in range(20))]
    assert len(set(ports)) == len(ports)


def test_another_process_gets_no_reserved_port_before_or_between_a_servers_starts():
    first = free_port(2)
    for _ in range(2):
        assert port_of_another_process(range(first, first + 2)) is None
        serve_once(first)


def test_a_port_with_a_listener_is_not_reserved():
    with socket.create_server(("127.0.0.1", 0)) as server:
        port = server.getsockname()[1]
        assert port_of_another_process(range(port, port + 1)) is None


def test_ports_lie_outside_the_ephemeral_range(monkeypatch):
    ephemeral = range(10500, 65536)
    monkeypatch.setattr(processes, "ephemeral_ports", lambda: ephemeral)
    assert not any(free_port() in ephemeral for _ in range(20))


def test_a_port_inside_the_ephemeral_range_stays_bound_and_can_be_served(monkeypatch):
    monkeypatch.setattr(processes, "_PORTS", ephemeral_ports())
    port = free_port()
    with socket.socket() as other, pytest.raises(OSError, match="in use"):
        other.bind(("127.0.0.1", port))
    for _ in range(2):
        serve_once(port)


def test_a_process_is_stopped_only_inside_the_context():
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as cat:
        looks = iter([None, None, "found"])
        with stopped_when(cat.pid, "the third look", lambda: next(looks)) as value:
            assert value == "found"
            await_("the stop", lambda: psutil.Process(cat.pid).status() == psutil.STATUS_STOPPED)
        assert cat.communicate(b"resumed")[0] == b"resumed"


@pytest.mark.parametrize(("ci", "error"), [("true", FileNotFoundError), ("", unittest.SkipTest)])
def test_a_missing_program_fails_in_ci_and_skips_elsewhere(monkeypatch, ci, error):
    monkeypatch.setenv("CI", ci)
    with pytest.raises(error, match="tools/setup --agents"):
        installed("no-such-server")
