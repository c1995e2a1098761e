"""`warpsmith.score`, which runs the command `warpsmith score` (docs/scoring.md)."""

from __future__ import annotations

import collections
import json
import os
import signal
import subprocess
import sys
import tempfile
from collections.abc import Iterable, Mapping
from typing import Any

from warpsmith import installation
from warpsmith.errors import WarpsmithError

_Path = str | os.PathLike[str]
_MAX_ERROR_LINES = 20


def score(
    problems: _Path,
    *,
    answers: _Path | Iterable[_Path] | None = None,
    model: str | None = None,
    url: str | None = None,
    samples: int | None = None,
    turns: int | None = None,
    device: str | None = None,
    out: _Path | None = None,
    only: str | Iterable[int | str] | None = None,
    progress: bool = True,
    **flags: Any,
) -> dict[str, Any]:
    """Scores answers, a model or an `agent`, and returns the command's JSON. The same call resumes.

    `only` is the flag `--problems`. Other keywords are flags too, as in `level=[1, 2]`,
    `max_tokens=4096` or `archive=True`. The result may list answers without a verdict under
    `unscored`. Raises WarpsmithError if nothing could be scored, and FileNotFoundError if
    Warpsmith's programs are missing.
    """
    flags |= {"answers": answers, "model": model, "url": url, "samples": samples, "turns": turns}
    flags |= {"device": device, "out": out, "problems": only, "json": True}
    program = os.fspath(installation.programs() / "warpsmith")
    command = [program, "score", os.fspath(problems), *_arguments(flags)]
    with tempfile.TemporaryFile() as output:
        messages = _run(command, output.fileno(), progress)
        output.seek(0)
        text = output.read()
    result: dict[str, Any] = json.loads(text) if text.endswith(b"\n") else {}
    if not result.get("scored"):
        raise WarpsmithError(messages.rpartition("warpsmith: ")[2].strip())
    return result


def _arguments(flags: Mapping[str, Any]) -> list[str]:
    words = []
    for name, value in flags.items():
        flag = "--" + name.replace("_", "-")
        if value is True:
            words.append(flag)
        elif value is not None and value is not False:
            several = isinstance(value, Iterable) and not isinstance(value, str)
            words += [f"{flag}={one}" for one in (value if several else [value])]
    return words


def _run(command: list[str], output: int, progress: bool) -> str:
    """Returns the end of the command's standard error."""
    last: collections.deque[str] = collections.deque(maxlen=_MAX_ERROR_LINES)
    interrupted = False
    # In a session of its own, the command gets each Ctrl-C once. A second one discards replies.
    with subprocess.Popen(
        command,
        stdin=subprocess.DEVNULL,
        stdout=output,
        stderr=subprocess.PIPE,
        text=True,
        errors="replace",
        start_new_session=True,
    ) as process:
        while True:
            try:
                for line in process.stderr or ():
                    last.append(line)
                    if progress:
                        sys.stderr.write(line)
                break
            except KeyboardInterrupt:
                interrupted = True
                process.send_signal(signal.SIGINT)
    if interrupted:
        raise KeyboardInterrupt
    return "".join(last)
