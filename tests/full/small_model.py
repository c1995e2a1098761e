#!/usr/bin/env python3
"""A run with a real language model: llama.cpp's server with SmolLM2 (135 million parameters), on this CPU.

    small_model.py WARPSMITH FOLDER [EVALUATIONS]

The server is the llama-server on PATH, or conda-forge's, which micromamba puts into FOLDER; the model is Hugging Face's,
made into one file by gguf_of.py. Where something cannot be had, the test is skipped and says what. Such a model writes
no kernel that works: what counts is that the run ends complete, and that every reply is judged. Prints outcomes and
tokens a second.
"""
import collections
import datetime
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import urllib.request

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "support"))
from cluster_up import cluster_up  # noqa: E402
from processes import await_, die_with_parent, free_port  # noqa: E402
from tutorial import MODEL, download_model  # noqa: E402

SKIPPED = 77
GGUF = "gguf==0.19.0"
PATIENCE_S = 1800  # only a guard against hanging
ROOT = pathlib.Path(__file__).resolve().parents[2]


def need(what, *command, **options):
    got = subprocess.run(command, text=True, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, check=False, **options)
    if got.returncode != 0:
        print(f"skipped: {what}: {got.stderr[-500:]}")
        sys.exit(SKIPPED)


def server_program(folder):
    if found := shutil.which("llama-server"):
        return found
    program = folder / "llama.cpp/bin/llama-server"
    if not program.exists():
        if not shutil.which("micromamba"):
            print("skipped: neither llama-server nor micromamba, which installs it, is on PATH")
            sys.exit(SKIPPED)
        need("llama.cpp cannot be installed",
             "micromamba", "create", "-y", "-p", folder / "llama.cpp", "-c", "conda-forge", "llama.cpp")
    return program


def model_file(folder):
    model = folder / "model.gguf"
    if not model.exists():
        if not (snapshot := download_model()):
            print(f"skipped: the test needs {MODEL} from the Hugging Face hub")
            sys.exit(SKIPPED)
        python = folder / "python/bin/python3"
        need("no Python environment can be made", sys.executable, "-m", "venv", folder / "python")
        need(f"{GGUF} cannot be installed", python, "-m", "pip", "install", "--quiet", GGUF)
        subprocess.run([python, ROOT / "tests/full/gguf_of.py", snapshot, "smollm", folder / "part"], check=True)
        (folder / "part").rename(model)
    return model


def serve(folder):
    """The server, and its address."""
    folder.mkdir(parents=True, exist_ok=True)
    port = str(free_port())
    with open(folder / "server.log", "w", encoding="utf-8") as log:
        server = subprocess.Popen(
            [server_program(folder), "-m", model_file(folder), "--port", port, "--ctx-size", "16384", "--parallel", "2",
             "--threads", str(len(os.sched_getaffinity(0)))], stdout=log, stderr=log, preexec_fn=die_with_parent)

    def ready():
        assert server.poll() is None, (folder / "server.log").read_text()[-2000:]
        try:
            return urllib.request.urlopen(f"http://127.0.0.1:{port}/health").status == 200
        except OSError:
            return False
    await_("the model's server", ready)
    return server, f"http://127.0.0.1:{port}"


def warpsmith(folder, *arguments):
    done = subprocess.run([WARPSMITH, *arguments], cwd=folder, capture_output=True, text=True, timeout=PATIENCE_S)
    assert done.returncode == 0, (arguments, done.returncode, done.stdout, done.stderr)
    return done.stdout


def tokens_a_second(log):
    """From the first reply to the last, since the first one waited for prompts to be read."""
    replies = re.findall(r"^(\S+) \w+ policy model_replied .*tokens=(\d+)", log, re.MULTILINE)
    times = [datetime.datetime.fromisoformat(when.replace("Z", "+00:00")) for when, _ in replies]
    return sum(int(tokens) for _, tokens in replies[1:]) / (times[-1] - times[0]).total_seconds()


def test(folder, address, evaluations):
    (folder / "models.toml").write_text(f"[small]\nurl = '{address}/v1'\ndialect = 'llama.cpp'\nconcurrency = 2\n")
    (folder / "run.yaml").write_text(
        f"run: small\nsuites: ['{ROOT}/suites/starter.yaml']\n"
        "policy: {kind: llm, model: small, max_tokens: 200, context_tokens: 8192}\n"
        "algorithm: {turns: 2, group: 2, batch_episodes: 2}\n"
        f"budget: {{evaluations: {evaluations}}}\ndevice: host\n")
    variables = {"WARPSMITH_MODELS": str(folder / "models.toml"), "WARPSMITH_LOG": "debug"}
    with cluster_up(WARPSMITH, folder, "--device=host", directory="house", log=folder / "up.log", variables=variables):
        os.environ["WARPSMITH_COORDINATOR"] = (folder / "house/address").read_text().strip()
        assert "complete" in warpsmith(folder, "run", "run.yaml")
        counted = collections.Counter()
        for number in range(1, evaluations + 1):
            record = json.loads(warpsmith(folder, "explain", "1", str(number), "--json"))
            counted[next(iter(record["outcome"]))] += 1
        assert sum(counted.values()) == evaluations and not counted["infrastructure"], counted
        log = (folder / "house/worker-0/log/policy.log").read_text()
        assert "model_not_believed" not in log and "turn is lost" not in log, log
        print(f"{evaluations} evaluations: {dict(counted)}; {tokens_a_second(log):.1f} tokens a second")


if __name__ == "__main__":
    WARPSMITH = pathlib.Path(sys.argv[1]).resolve()
    SERVER, ADDRESS = serve(pathlib.Path(sys.argv[2]).resolve())
    with tempfile.TemporaryDirectory() as scratch:
        test(pathlib.Path(scratch), ADDRESS, int(sys.argv[3]) if len(sys.argv) > 3 else 8)
    SERVER.kill()
