#!/usr/bin/env python3
"""Runs the code blocks of all Markdown pages in one directory, starting with the README's.

    manual_examples_test.py WARPSMITH [--slow] [PAGE...]

A block that names a file is saved, and a block that starts with `# Needs` is skipped. Shell blocks
must exit with status 0, or with the status in a comment such as `# exit status 1`. `warpsmith up`
runs in the background until the next such block. A page's Python blocks run as one script.
With --slow, the blocks that need only a few minutes run too. tutorial_test.py runs the tutorial.
"""

import functools
import json
import os
import pathlib
import re
import signal
import subprocess
import sys
import tempfile
import time

HERE = pathlib.Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parent / "support"), str(HERE / "served_model")]
from scripted_server import ScriptedServer  # noqa: E402

import manual  # noqa: E402
import tutorial  # noqa: E402
from processes import await_, die_with_parent  # noqa: E402

TIMEOUT_S = 600  # This only guards against hangs.
# tests/full/newcomer runs the block that starts with this command on a fresh system.
INSTALLATION = "./tools/quickstart"
SLOW = "a few minutes"
MODEL_URL = "http://127.0.0.1:8080/v1"  # A scripted server replaces this address.


class Reader:
    """Follows the manual as a user would, in a directory that resembles a checkout."""

    def __init__(self, warpsmith: pathlib.Path, folder: pathlib.Path):
        self.folder = folder
        self.cluster: subprocess.Popen[bytes] | None = None
        self.model = ScriptedServer(lambda *_: ("says", self.model_reply()))
        self.environment = {
            **{name: value for name, value in os.environ.items() if "proxy" not in name.lower()},
            "PATH": f"{warpsmith.parent}:{os.environ['PATH']}",
            "PYTHONPATH": str(folder / "site"),
            "XDG_STATE_HOME": str(folder / "state"),
        }
        for name in ("WARPSMITH_COORDINATOR", "WARPSMITH_URL", "WARPSMITH_KEYS"):
            self.environment.pop(name, None)
        for name in ("suites", "tools"):
            (folder / name).symlink_to(manual.ROOT / name)
        offline = ["--no-deps", "--no-index", "--no-build-isolation", "--quiet", "--target", "site"]
        self.run([sys.executable, "-m", "pip", "install", str(manual.ROOT / "python"), *offline])

    def model_reply(self) -> str:
        return f"```cuda\n{(self.folder / 'mine.cu').read_text()}```"

    def run(self, command: list[str], status: int = 0) -> str:
        done = subprocess.run(
            command,
            cwd=self.folder,
            env=self.environment,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=TIMEOUT_S,
        )
        assert done.returncode == status, f"{command[-1]}\n{done.stdout}{done.stderr}"
        return done.stdout

    def start_cluster(self, script: str) -> None:
        self.stop_cluster()
        # `warpsmith up` writes this file last, after the gateway's address.
        address = self.folder / "runs/current/address"
        address.unlink(missing_ok=True)
        self.cluster = cluster = subprocess.Popen(
            ["bash", "-c", f"exec env {script}"],
            cwd=self.folder,
            env=self.environment,
            stdout=subprocess.DEVNULL,
            preexec_fn=die_with_parent,
        )
        await_("the cluster", lambda: address.exists() or cluster.poll() is not None)
        assert cluster.poll() is None, f"{script} exited"

    def stop_cluster(self) -> None:
        if self.cluster:
            self.cluster.send_signal(signal.SIGINT)
            self.cluster.wait(TIMEOUT_S)

    def follow(self, page: str, slow: bool) -> str:
        """Executes the blocks of a page and returns what they printed."""
        met = (None, SLOW) if slow else (None,)
        blocks = [block for block in manual.blocks(manual.read(page)) if block.needs in met]
        python = [block for block in blocks if block.language == "python" and not block.file]
        output = ""
        for block in blocks:
            if block.file:
                (self.folder / block.file).write_text(block.text.replace(MODEL_URL, self.model.url))
            elif python and block is python[0]:
                script = "\n".join(b.text for b in python).replace(MODEL_URL, self.model.url)
                output += self.run([sys.executable, "-c", script])
            elif block.language != "sh" or block.text.startswith(INSTALLATION):
                continue
            elif re.fullmatch(r"(\w+=\S+ )*warpsmith up\b.*\n", block.text):
                self.start_cluster(block.text)
            else:
                status = re.search(r"# exit status (\d+)", block.text)
                command = ["bash", "-eo", "pipefail", "-c", block.text]
                output += self.run(command, int(status[1]) if status else 0)
        return output


def check_readme(output: str) -> None:
    """Checks the results that the README's prose promises."""
    assert re.search(r"(?m)^correct", output) and re.search(r"(?m)^wrong_output", output), output


def check_rewards(output: str) -> None:
    """Checks the rewards that the API page prints for a correct and a rejected candidate."""
    good, bad = json.loads(re.findall(r"(?m)^\[.*\]$", output)[0])
    assert 0 <= good <= 2 and bad == -0.9, output


def check_mentions(reader: Reader, page: str) -> None:
    """Checks that each command and flag exists, including those in prose and in skipped blocks."""
    text = manual.read(page)
    snippets = re.findall(r"`([^`]*)`", manual.prose(text).replace("\n", " "))
    snippets += [line for block in manual.blocks(text) for line in block.text.splitlines()]
    for snippet in snippets:
        if snippet.startswith("warpsmith is up"):  # This line is the output of `warpsmith up`.
            continue
        if found := re.match(r"\s*(?:\w+=\S+ )*warpsmith ([a-z][a-z-]*)([^#|&;]*)", snippet):
            known = re.findall(r"--[\w-]+", help_of(reader, found[1]))
            unknown = set(re.findall(r"--[\w-]+", found[2])) - set(known)
            assert not unknown, f"{page}: `warpsmith {found[1]}` has no {unknown}"


@functools.cache
def help_of(reader: Reader, command: str) -> str:
    text = reader.run(["warpsmith", command, "--help"])
    assert f"Usage: warpsmith {command}" in text or command == "help", f"no command {command}"
    return text


def main() -> None:
    slow = "--slow" in sys.argv
    named = [argument for argument in sys.argv[2:] if argument != "--slow"]
    pages = [page for page in named or manual.pages() if page != "README.md"]
    with tempfile.TemporaryDirectory() as folder:
        reader = Reader(pathlib.Path(sys.argv[1]).resolve(), pathlib.Path(folder))
        try:
            for page in ["README.md", *pages]:
                began = time.monotonic()
                check_mentions(reader, page)
                if page == tutorial.PAGE:
                    continue
                output = reader.follow(page, slow)
                if page == "README.md":
                    check_readme(output)
                if page == "docs/api.md":
                    check_rewards(output)
                if page == "docs/scoring.md":
                    assert reader.model.requests, "the run never called the model"
                print(f"{time.monotonic() - began:5.1f} s  {page}", flush=True)
        finally:
            reader.stop_cluster()


if __name__ == "__main__":
    main()
