"""Requires the key in VLLM_API_KEY on every route of a model server except /health.

vLLM itself checks the key only below /v1, which leaves out the routes that replace its weights.
It loads a copy of this file through `--middleware`, so the file uses only the standard library.
"""

import hmac
import os
from collections.abc import Awaitable, Callable, MutableMapping
from typing import Any

KEY_VARIABLE = "VLLM_API_KEY"

_Message = MutableMapping[str, Any]
_Receive = Callable[[], Awaitable[_Message]]
_Send = Callable[[_Message], Awaitable[None]]
_REFUSAL = b'{"error": {"message": "This route needs the API key.", "code": 401}}'


class RequireApiKey:
    """An ASGI middleware."""

    def __init__(self, app: Callable[[_Message, _Receive, _Send], Awaitable[None]]) -> None:
        self._app = app
        self._expected = b"Bearer " + os.fsencode(os.environ[KEY_VARIABLE].strip())

    async def __call__(self, scope: _Message, receive: _Receive, send: _Send) -> None:
        given = dict(scope.get("headers", [])).get(b"authorization", b"")
        is_open = scope["type"] == "lifespan" or scope["path"] == "/health"
        if is_open or hmac.compare_digest(given, self._expected):
            await self._app(scope, receive, send)
        elif scope["type"] == "websocket":
            await send({"type": "websocket.close"})
        else:
            headers = [(b"content-type", b"application/json")]
            await send({"type": "http.response.start", "status": 401, "headers": headers})
            await send({"type": "http.response.body", "body": _REFUSAL})
