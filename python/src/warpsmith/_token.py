"""Sends the gateway's token, and reads it again when the gateway rejects it."""

from __future__ import annotations

import asyncio
import os
import pathlib
import re
import subprocess
import threading
from collections.abc import AsyncGenerator, Callable, Generator

import httpx

from warpsmith.errors import WarpsmithError

Token = str | Callable[[], str] | None
"""A function is called for the first request, and again after each status 401."""

_COMMAND_TIMEOUT_S = 60
_MAX_FILE_BYTES = 64 << 10


def _read_file(path: str) -> str:
    try:
        with pathlib.Path(path).open("rb") as file:
            data = file.read(_MAX_FILE_BYTES + 1)
        if len(data) > _MAX_FILE_BYTES:
            raise ValueError(f"{path} is larger than {_MAX_FILE_BYTES} bytes")
        return data.decode()
    except (OSError, ValueError) as error:
        raise WarpsmithError(f"WARPSMITH_TOKEN_FILE: {error}") from None


def _run_command(command: str) -> str:
    """Returns the output. An error does not quote the command, which may hold a secret."""
    try:
        done = subprocess.run(
            ["/bin/sh", "-c", command],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            timeout=_COMMAND_TIMEOUT_S,
            check=False,
        )
    except subprocess.TimeoutExpired:
        problem = f"did not end within {_COMMAND_TIMEOUT_S} s"
    else:
        if done.returncode == 0:
            return done.stdout.decode(errors="replace")
        problem = f"failed with status {done.returncode}"
    raise WarpsmithError(f"WARPSMITH_TOKEN_COMMAND: the command {problem}")


class RenewingToken(httpx.Auth):
    """Repeats a rejected request once if the token has changed. It is thread-safe."""

    def __init__(self, read: Callable[[], str]) -> None:
        self._read = read
        self._current: str | None = None
        self._lock = threading.Lock()

    def _replace(self, rejected: str | None) -> str:
        """Returns the current token. Requests that fail together renew it only once."""
        with self._lock:
            if self._current is None or self._current == rejected:
                token = self._read().strip()
                if not re.fullmatch("[!-~]*", token):
                    raise WarpsmithError("the token must be only the secret, without spaces")
                self._current = token
            return self._current

    @staticmethod
    def _signed(request: httpx.Request, token: str) -> httpx.Request:
        if token:
            request.headers["Authorization"] = f"Bearer {token}"
        return request

    def sync_auth_flow(
        self, request: httpx.Request
    ) -> Generator[httpx.Request, httpx.Response, None]:
        token = self._replace(None)
        response = yield self._signed(request, token)
        if response.status_code == 401 and (renewed := self._replace(token)) != token:
            yield self._signed(request, renewed)

    async def async_auth_flow(
        self, request: httpx.Request
    ) -> AsyncGenerator[httpx.Request, httpx.Response]:
        token = self._current
        if token is None:
            token = await asyncio.to_thread(self._replace, None)
        response = yield self._signed(request, token)
        if response.status_code == 401:
            renewed = await asyncio.to_thread(self._replace, token)
            if renewed != token:
                yield self._signed(request, renewed)


def auth_of(token: Token) -> RenewingToken | None:
    """Returns None if neither the argument nor the environment gives a token."""
    if callable(token):
        return RenewingToken(token)
    if fixed := token or os.environ.get("WARPSMITH_TOKEN", ""):
        return RenewingToken(lambda: fixed)
    if path := os.environ.get("WARPSMITH_TOKEN_FILE", ""):
        return RenewingToken(lambda: _read_file(path))
    if command := os.environ.get("WARPSMITH_TOKEN_COMMAND", ""):
        return RenewingToken(lambda: _run_command(command))
    return None
