"""Suites for the gateway: each is read, lowered and hashed once, and then named by its digest."""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import hashlib
import math
import pathlib
import stat
import time
from collections.abc import Iterator, Mapping
from typing import Any

import httpx

from warpsmith.errors import Refused
from warpsmith.importer.python_references import lowered_suite
from warpsmith.judging import Judging, SuiteText, encoded, text_of

# A file that changed this recently may change again without getting another timestamp.
_SETTLED_NS = 2_000_000_000
# The gateway sends nothing while a problem waits for its import.
IMPORT_TIMEOUT = httpx.Timeout(1800, connect=10)

TaskName = SuiteText
"""This is a task's id, or the path or text of a KernelBench problem."""


@dataclasses.dataclass(frozen=True)
class SentSuite:
    """A suite whose references are all TorchScript."""

    text: str = dataclasses.field(compare=False, repr=False)
    digest: str


def text_digest(text: str) -> str:
    """Returns the SHA-256 of a text as the gateway receives it."""
    return hashlib.sha256(text.encode(errors="replace")).hexdigest()


@functools.lru_cache(maxsize=64)
def _from_text(text: str) -> SentSuite:
    lowered = lowered_suite(text)
    return SentSuite(lowered, text_digest(lowered))


@functools.lru_cache(maxsize=64)
def _from_file(path: pathlib.Path, _version: tuple[int, ...]) -> SentSuite:
    return _from_text(text_of(path))


def sent_suite(suite: SuiteText) -> SentSuite:
    """Returns the suite, given its path or text. A file is read again only if it has changed."""
    if isinstance(suite, str) and "\n" in suite:
        return _from_text(suite)
    path = pathlib.Path(suite)
    file = path.stat()
    if not stat.S_ISREG(file.st_mode) or time.time_ns() - file.st_ctime_ns < _SETTLED_NS:
        return _from_text(text_of(path))
    return _from_file(path, (file.st_dev, file.st_ino, file.st_size, file.st_ctime_ns))


def files_digest(files: Mapping[str, str]) -> str:
    """Returns the `files_digest` of a request to submit a run."""
    return text_digest(
        "".join(text_digest(name) + text_digest(files[name]) for name in sorted(files))
    )


def lacks_digest(error: Refused) -> bool:
    """Returns whether the gateway lacks the digest, and so needs the text."""
    return error.status == 404 and any(
        member in str(error) for member in ("suite_digest", "files_digest")
    )


def problem_of(task: TaskName) -> str | None:
    """Returns the source if `task` is a KernelBench problem's path or text, and None for an id."""
    if isinstance(task, str) and ("\n" in task or "\r" in task):
        return task
    return None if isinstance(task, str) and not task.lower().endswith(".py") else text_of(task)


class DigestJudging(Judging):
    """A request that names its suite by digest, and contains the text only if that fails."""

    def __init__(
        self, task: TaskName, candidates: list[str], *, suite: SuiteText | None, **arguments: Any
    ) -> None:
        problem = problem_of(task)
        self.timeout = httpx.USE_CLIENT_DEFAULT if problem is None else IMPORT_TIMEOUT
        if problem is not None:
            task, arguments["options"] = "", arguments["options"] | {"problem": problem}
        self._suite = None if suite is None else sent_suite(suite)
        self._request = {"task": str(task), "candidates": candidates, **arguments["options"]}
        self._began = time.monotonic()
        self._uploaded = False
        named = {"suite_digest": self._suite.digest} if self._suite else {}
        super().__init__(self._request | named, arguments["first"], arguments["patience_s"])

    def refused(self, error: Refused) -> bool:
        """Raises the error unless the gateway only lacks the suite.

        Returns whether the caller must `upload` the suite before it repeats the request. Otherwise
        the request now contains the suite.
        """
        if self._suite is None or not lacks_digest(error):
            raise error
        if not self._uploaded:
            self._uploaded = True
            return True
        # The upload failed or reached another replica.
        self.body = encoded(self._request | {"suite": self._suite.text})
        self._suite = None
        return False

    @contextlib.contextmanager
    def upload(self, uploads: dict[str, float]) -> Iterator[bytes | None]:
        """Yields the body to post to /v1/tasks, or None if a concurrent request has just done so.

        `uploads` holds the time of each digest's last upload. A failed upload is ignored, because
        the request is then repeated with the suite and reports the problem.
        """
        if self._suite is None or uploads.get(self._suite.digest, -math.inf) >= self._began:
            yield None
            return
        with contextlib.suppress(httpx.TransportError):
            yield encoded({"suite": self._suite.text, "task": self._request["task"]})
            uploads[self._suite.digest] = time.monotonic()
