"""Sends requests to a gateway. The programs' copy of this package lacks the client's libraries."""

from __future__ import annotations

import http.client
import json
import time
import urllib.error
import urllib.parse
import urllib.request
import uuid
from collections.abc import Callable
from typing import Any

from warpsmith.optimizer.workspace import BAD_INPUT, UNAVAILABLE, ProgramFailed

_POLL_S = 0.1
_REQUEST_TIMEOUT_S = 60
_RETRIED_STATUSES = (429, 502, 503, 504)
_INVALID_STATUSES = (400, 413, 422)


class Invalid(Exception):
    """The gateway rejected the content of a request, such as a task."""


def _detail(error: urllib.error.HTTPError) -> str:
    with error:
        body = error.read().decode(errors="replace")
    try:
        return str(json.loads(body)["detail"])
    except (ValueError, KeyError, TypeError):
        return f"status {error.code}"


class Gateway:
    """`check` is called in every wait, and raises if the cluster has ended."""

    def __init__(self, url: str, token: str = "", check: Callable[[], None] = lambda: None) -> None:
        self._url, self._check = url.rstrip("/"), check
        self._headers = {"Content-Type": "application/json"}
        if token:
            self._headers["Authorization"] = f"Bearer {token}"
        # A proxy cannot reach this machine's own address.
        is_local = urllib.parse.urlsplit(url).hostname in ("127.0.0.1", "localhost", "::1")
        proxies = urllib.request.ProxyHandler({} if is_local else None)
        self._opener = urllib.request.build_opener(proxies)

    def wait(self) -> None:
        self._check()
        time.sleep(_POLL_S)

    def request(self, method: str, path: str, body: Any = None, patience_s: float = 60) -> Any:
        """Retries for `patience_s`, because a server that has died is restarted."""
        request = urllib.request.Request(
            f"{self._url}/v1/{path}",
            None if body is None else json.dumps(body).encode(),
            self._headers | {"Idempotency-Key": uuid.uuid4().hex},
            method=method,
        )
        deadline = time.monotonic() + patience_s
        while True:
            try:
                with self._opener.open(request, timeout=_REQUEST_TIMEOUT_S) as reply:
                    return json.load(reply)
            except urllib.error.HTTPError as error:
                why = _detail(error)
                if error.code in _INVALID_STATUSES:
                    raise Invalid(why) from None
                if error.code not in _RETRIED_STATUSES:
                    raise ProgramFailed(
                        f"{self._url} refused a request: {why}", BAD_INPUT
                    ) from None
            except (OSError, http.client.HTTPException, ValueError) as error:
                why = str(getattr(error, "reason", error))
            if time.monotonic() >= deadline:
                text = f"the cluster at {self._url} does not respond: {why}"
                raise ProgramFailed(text, UNAVAILABLE)
            self.wait()
