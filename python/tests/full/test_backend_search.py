"""The back end's search process finds kernels, serves a whole program, and cleans up."""

import functools
import os
import pathlib
import select
import subprocess
import sys

import psutil
import pytest
import torch
from torch.testing import assert_close

from warpsmith.backend import kernel_calls
from warpsmith.backend.internals import dynamo
from warpsmith.backend.store import Store
from warpsmith.optimizer import search_process

pytestmark = pytest.mark.filterwarnings("error:.*Warpsmith")
DEADLINE_S = 300


@pytest.fixture(autouse=True)
def fresh_state():
    with dynamo.isolated():
        yield


def search_processes(program):
    running = [one for one in program.children() if one.status() != psutil.STATUS_ZOMBIE]
    return [one for one in running if "search_server" in " ".join(one.cmdline())]


def wait_for_end(descriptor):
    assert select.select([descriptor], [], [], DEADLINE_S)[0]
    os.close(descriptor)


def check_searched(function, store):
    x, before = torch.randn(8, 64), kernel_calls()
    options = {"store": store, "evaluations": 1, "keep_slower": True, "compile": False}
    assert_close(torch.compile(function, backend="warpsmith", options=options)(x), function(x))
    assert kernel_calls() == before + 1
    return search_processes(psutil.Process())


def test_one_process_serves_all_graphs_until_it_ends(tmp_path):
    [first] = check_searched(lambda x: x.sin() * x, tmp_path)
    assert check_searched(lambda x: x.cos() * x, tmp_path) == [first]
    ended = os.pidfd_open(first.pid)
    first.kill()
    wait_for_end(ended)
    assert check_searched(lambda x: x.sin() * x, tmp_path) == []  # The store has this kernel.
    [second] = check_searched(lambda x: x.tanh() * x, tmp_path)
    folder = pathlib.Path(second.cmdline()[4])
    assert folder.is_dir()
    search_process.stop()
    assert not second.is_running() and not folder.exists()


def test_the_trials_record_which_kernels_are_faster(tmp_path, request):
    # On busy cores, a kernel's threads would wait for each other.
    request.addfinalizer(functools.partial(torch.set_num_threads, torch.get_num_threads()))
    torch.set_num_threads(1)

    def chain(x):
        for _ in range(20):
            x = x * 0.5 + 1
        return x

    x, before = torch.randn(64, 256), kernel_calls()
    options = {"store": tmp_path, "evaluations": 1, "compile": False}
    assert_close(torch.compile(chain, backend="warpsmith", options=options)(x), chain(x))
    assert [list(entry.faster_than) for entry in Store(tmp_path).entries()] == [["eager"]]
    assert kernel_calls() == before + 1


def test_the_search_process_ends_with_a_killed_program(tmp_path):
    started = tmp_path / "started"
    os.mkfifo(started)
    # The search process starts this program, which then runs until it is stopped.
    (tmp_path / "warpsmith").write_text(f"#!/bin/sh\necho >{started}\nexec tail -f /dev/null\n")
    (tmp_path / "warpsmith").chmod(0o755)
    options = {"store": str(tmp_path / "store"), "evaluations": 1, "compile": False}
    call = f"torch.compile(lambda x: x.sin() * x, backend='warpsmith', options={options})"
    command = [sys.executable, "-c", f"import torch; {call}(torch.randn(8, 64))"]
    signal = os.open(started, os.O_RDONLY | os.O_NONBLOCK)
    with subprocess.Popen(command, env=os.environ | {"WARPSMITH_BIN": str(tmp_path)}) as program:
        try:
            wait_for_end(signal)
            [process] = search_processes(psutil.Process(program.pid))
            folder, ended = pathlib.Path(process.cmdline()[4]), os.pidfd_open(process.pid)
        finally:
            program.kill()
    wait_for_end(ended)
    assert not folder.exists()
