"""The build server of the compiled baselines, with a stand-in for PyTorch."""

import ctypes
import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

from warpsmith.baselines import __main__ as tool
from warpsmith.baselines import compile as compiler

SERVER = Path(compiler.__file__).with_name("build_server.py")
LANDLOCK_CREATE_RULESET = 444


@pytest.fixture
def torch_is(tmp_path, monkeypatch):
    """Returns a function that sets the code that `import torch` runs."""
    monkeypatch.setenv("PYTHONPATH", str(tmp_path))
    return (tmp_path / "torch.py").write_text


def serve(tmp_path, *gpus, **members):
    order = {"order": {"device": "cuda"}}
    requests = [order | {"folder": str(gpu), "gpu": gpu} | members for gpu in gpus]
    lines = "".join(json.dumps(request) + "\n" for request in requests)
    done = subprocess.run(
        [sys.executable, SERVER, tmp_path], input=lines, capture_output=True, text=True, check=True
    )
    return {reply["folder"]: reply["error"] for reply in map(json.loads, done.stdout.splitlines())}


@pytest.mark.parametrize(("visible", "chosen"), [(None, "1"), ("5,GPU-ab,7", "GPU-ab")])
def test_a_build_sees_only_the_gpu_of_its_job(tmp_path, monkeypatch, torch_is, visible, chosen):
    monkeypatch.delenv("CUDA_VISIBLE_DEVICES", raising=False)
    if visible:
        monkeypatch.setenv("CUDA_VISIBLE_DEVICES", visible)
    torch_is("import os, sys; sys.exit(os.environ['CUDA_VISIBLE_DEVICES'])")
    assert serve(tmp_path, 1) == {"1": chosen}


def test_a_crash_or_a_timeout_ends_only_its_own_build(tmp_path, monkeypatch, torch_is):
    monkeypatch.setenv("CUDA_VISIBLE_DEVICES", "SIGKILL,SIGALRM,SIGCONT")
    torch_is(
        "import os, signal, sys\n"
        "signal.raise_signal(signal.Signals[os.environ['CUDA_VISIBLE_DEVICES']])\n"
        "print('not a reply'); sys.exit('still running')"
    )
    assert serve(tmp_path, 0, 1, 2) == {
        "0": "killed by signal 9",
        "1": "not done after 1800 s",
        "2": "still running",
    }


def test_no_build_patches_an_untested_pytorch(tmp_path, torch_is):
    torch_is('__version__ = "2.110.0+cu130"')
    [error] = serve(tmp_path, 0, lock=str(tmp_path / "GPU-1")).values()
    assert error.endswith("untested on PyTorch 2.110; install PyTorch 2.11")


def test_a_build_holds_the_gpus_lock_except_while_the_compiler_runs(tmp_path, torch_is):
    torch_is(f"""
import fcntl, sys, types
from unittest import mock

def state():
    with open({str(tmp_path / "GPU-1.lock")!r}) as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_SH | fcntl.LOCK_NB)
        except BlockingIOError:
            return "held"
    return "free"

def build(*_):
    seen.append(state())
    builder._run_compile_cmd("g++", ".")
    sys.exit(" ".join([*seen, state()]))

seen, cuda, __version__ = [state()], mock.Mock(), "2.11.0"
builder = types.SimpleNamespace(_run_compile_cmd=lambda *_: seen.append(state()))
sys.modules["torch._inductor"] = types.SimpleNamespace(cpp_builder=builder)
sys.modules["compile"].generated_code = build
""")
    errors = serve(tmp_path, 0, lock=str(tmp_path / "GPU-1"), code=True)
    assert errors == {"0": "free held free held"}


@pytest.mark.skipif(
    ctypes.CDLL(None).syscall(LANDLOCK_CREATE_RULESET, None, 0, 1) < 1, reason="needs Landlock"
)
def test_a_sandboxed_build_has_no_network_and_only_its_own_files(
    tmp_path, tmp_path_factory, torch_is
):
    secret = tmp_path_factory.mktemp("keys") / "worker.key"
    secret.write_text("secret")
    torch_is(f"""
import pathlib, socket, sys, tempfile

def works(action):
    try:
        action()
    except OSError:
        return False
    return True

secret = pathlib.Path({str(secret)!r})
actions = tempfile.mkdtemp, secret.read_text, secret.with_name("new").touch, socket.socket
sys.exit(str([works(action) for action in actions]))
""")
    sandbox = Path(os.environ["WARPSMITH_BIN"]).absolute() / "warpsmith-sandbox.so"
    folder = str(tmp_path / "package")
    errors = serve(tmp_path, 0, folder=folder, sandbox=str(sandbox))
    assert errors == {folder: "[True, False, False, False]"}


@pytest.mark.parametrize("device", ["cpu", "cuda"])
def test_a_pytorch_that_does_not_load_ends_all_builds(tmp_path, torch_is, device):
    torch_is("raise ImportError('libtorch.so is missing')")
    orders = {tmp_path / name: {"device": device} for name in "abc"}
    with pytest.raises(SystemExit, match=r"status 1: ImportError: libtorch\.so is missing"):
        list(tool.build_all(orders, sys.executable, jobs=2))


def test_a_toolkit_without_headers_is_passed_over(tmp_path):
    toolkit, wheels = tmp_path / "cuda", tmp_path / "wheels"
    os.makedirs(toolkit / "include/crt")
    assert compiler.toolkit_with_headers(None, wheels) == str(wheels)
    for header in ("cuda.h", "cuda_runtime.h", "crt/host_config.h"):
        assert compiler.toolkit_with_headers(str(toolkit), wheels) == str(wheels)
        (toolkit / "include" / header).touch()
    assert compiler.toolkit_with_headers(str(toolkit), wheels) == str(toolkit)
