"""Rank 0's HTTP server on a Unix socket."""

import json
import os
import socketserver
from collections.abc import Callable
from http.server import BaseHTTPRequestHandler
from pathlib import Path
from typing import Any

# It takes the route, the JSON of the body, and a function that reads the rest of the body.
Execute = Callable[[str, bytes, Callable[[int], bytes]], tuple[int, dict[str, Any]]]

# Such a body is one line of JSON, followed by binary records.
SEQUENCES_TYPE = "application/x-warpsmith-sequences"
_DRAIN_BYTES = 2**20


def serve(path: Path, execute: Execute) -> None:
    """Answers requests one at a time, forever. `path` appears once it accepts connections."""

    class Handler(BaseHTTPRequestHandler):
        # HTTP/1.1 answers `Expect: 100-continue`, which libcurl sends with large bodies.
        protocol_version = "HTTP/1.1"
        # A stalled client must not block the only thread forever.
        timeout = 60

        def do_POST(self) -> None:
            length = self.headers.get("Content-Length", "")
            if not length.isdecimal():
                self.send_error(400, "the request needs a Content-Length header")
                return
            streamed = self.headers.get_content_type() == SEQUENCES_TYPE
            body = (self.rfile.readline if streamed else self.rfile.read)(int(length))
            self._unread = int(length) - len(body)
            status, reply = execute(self.path, body, self._read)
            # A client reads the reply to a refused request only after it has sent all of it.
            while self._read(_DRAIN_BYTES):
                pass
            self._reply(status, reply)

        def send_error(
            self, code: int, message: str | None = None, explain: str | None = None
        ) -> None:
            self._reply(code, {"error": message or "malformed HTTP request"})

        def log_message(self, format: str, *args: Any) -> None:
            """Logs nothing, because the learner logs every failed command."""

        def _read(self, count: int) -> bytes:
            data = self.rfile.read(min(count, self._unread))
            self._unread -= len(data)
            return data

        def _reply(self, status: int, reply: dict[str, Any]) -> None:
            body = json.dumps(reply).encode()
            self.send_response(status)
            self.send_header("Content-Type", "application/json")
            self.send_header("Content-Length", str(len(body)))
            self.send_header("Connection", "close")
            self.end_headers()
            self.wfile.write(body)

    staging = Path(f"{path}~")
    staging.unlink(missing_ok=True)
    with socketserver.UnixStreamServer(str(staging), Handler, bind_and_activate=False) as server:
        server.server_bind()
        os.chmod(staging, 0o600)
        server.server_activate()
        staging.replace(path)
        server.serve_forever()
