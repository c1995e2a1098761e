"""Pastes the code blocks of docs/tutorial.md into one shell, and checks the output that it shows.

A `text` block is the output of the shell block before it. Each of its lines must appear in the real
output, in order. Numbers and spacing may differ, and `...` stands for any text.
"""

import contextlib
import itertools
import os
import re
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path

import manual
from processes import die_with_parent

PAGE = "docs/tutorial.md"
MODEL = "HuggingFaceTB/SmolLM2-135M-Instruct"
STOP_TIMEOUT_S = 120  # This only guards against hangs.
_NUMBER = r"[-+]?\d+(?:\.\d+)?(?:e[-+]?\d+)?"


def examples(step: int) -> list[tuple[str, str]]:
    """Returns the step's runnable shell blocks, each with its output. Step 0 is the setup."""
    blocks = manual.blocks(re.split(r"(?m)^## ", manual.read(PAGE))[step])
    return [
        (block.text, after.text if after.language == "text" else "")
        for block, after in itertools.pairwise([*blocks, manual.Block("", "")])
        if block.language == "sh" and not block.needs
    ]


def missing_lines(shown: str, output: str) -> list[str]:
    """Returns the lines of `shown` that the output lacks."""
    missing, position = [], 0
    for line in shown.splitlines():
        texts = [map(re.escape, re.split(_NUMBER, word)) for word in line.split()]
        pattern = " +".join(map(_NUMBER.join, texts)).replace(re.escape("..."), ".*")
        if line.strip() in ("", "..."):
            continue
        if found := re.compile(f"(?m)^ *{pattern} *$").search(output, position):
            position = found.end()
        else:
            missing.append(line)
    return missing


def download_model() -> Path | None:
    """Returns the model's snapshot in the hub's cache, or None if the hub is out of reach."""
    from huggingface_hub import errors, snapshot_download

    try:
        return Path(snapshot_download(MODEL, allow_patterns=["*.json", "*.txt", "model.*"]))
    except (errors.HfHubHTTPError, errors.LocalEntryNotFoundError):
        return None


class Terminal:
    """A shell in a folder that resembles a built clone. It stops at the first failing command."""

    def __init__(self, shell: subprocess.Popen[str], clone: Path):
        self._shell, self._clone = shell, clone
        self.folder = clone / "runs/tutorial"

    def paste(self, commands: str, shown: str = "") -> str:
        """Returns the output of the commands, which must contain the `shown` lines."""
        script, log = self._clone.parent / "block.sh", self._clone.parent / "block.log"
        script.write_text(commands)
        call = f"source {script} >{log} 2>&1 </dev/null"
        if status := re.search(r"# exit status (\d+)", commands):
            call = f"status=0; {call} || status=$?; [ $status = {status[1]} ]"
        began = time.monotonic()
        print(f"{call}; times", file=self._shell.stdin, flush=True)
        _, cpu = self._shell.stdout.readline(), self._shell.stdout.readline().strip()
        output = log.read_text()
        timing = f"{time.monotonic() - began:.0f} s; user and system time of ended commands: {cpu}"
        print(f"{commands}---\n{output}--- {timing}\n", flush=True)
        assert cpu, f"a command failed:\n{commands}"
        missing = missing_lines(shown, output)
        assert not missing, f"the output lacks {missing}"
        return output

    def follow(self, step: int) -> str:
        return "".join(self.paste(*example) for example in examples(step))


@contextlib.contextmanager
def terminal(programs: Path, folder: Path) -> Iterator[Terminal]:
    """Yields a terminal after the tutorial's setup, and then stops its background jobs."""
    clone = folder / "clone"
    (clone / "build/release").mkdir(parents=True)
    links = {name: manual.ROOT / name for name in ("suites", "helm")}
    for name, target in {**links, "build/release/bin": programs, ".venv": sys.prefix}.items():
        (clone / name).symlink_to(target)
    variables = {**os.environ, "XDG_STATE_HOME": str(folder / "state")}
    for name in ("COORDINATOR", "URL", "KEYS", "MODELS"):
        variables.pop(f"WARPSMITH_{name}", None)
    shell = subprocess.Popen(
        ["bash", "-eo", "pipefail"],
        cwd=clone,
        env=variables,
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        text=True,
        preexec_fn=die_with_parent,
    )
    try:
        print("trap 'kill $(jobs -p) 2>/dev/null || true; wait' EXIT", file=shell.stdin)
        opened = Terminal(shell, clone)
        opened.follow(0)
        yield opened
    finally:
        shell.communicate(timeout=STOP_TIMEOUT_S)
