"""A proxy before a real S3 server, which records requests and fails those that a test chooses."""

import contextlib
import dataclasses
import http.client
import http.server
import threading
import urllib.parse
from collections.abc import Callable

DROP = 0  # This status closes the connection without a response.


@dataclasses.dataclass
class Request:
    method: str
    host: str
    path: str
    query: dict[str, str]
    span: str  # This is the header Range.
    size: int
    forwarded: bool = False


class S3Proxy(http.server.ThreadingHTTPServer):
    """`refuse` returns the status of an error response, or None to forward the request."""

    daemon_threads = True
    request_queue_size = 64

    def __init__(self, endpoint: str) -> None:
        super().__init__(("127.0.0.1", 0), _Handler)
        self.behind = urllib.parse.urlsplit(endpoint).netloc
        self.requests: list[Request] = []
        self.refuse: Callable[[Request], int | None] = lambda _: None
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def forwarded(self, method: str) -> list[Request]:
        return [each for each in self.requests if each.method == method and each.forwarded]

    def reset(self) -> None:
        self.requests, self.refuse = [], lambda _: None


class _Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: S3Proxy

    def do_GET(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        url = urllib.parse.urlsplit(self.path)
        query = dict(urllib.parse.parse_qsl(url.query, keep_blank_values=True))
        span = self.headers.get("Range", "")
        request = Request(self.command, self.headers["Host"], url.path, query, span, len(body))
        self.server.requests.append(request)
        status = self.server.refuse(request)
        if status == DROP:
            self.close_connection = True
        elif status is not None:
            error = b"<Error><Code>Refused</Code></Error>"
            self._respond(status, [("Content-Length", str(len(error)))], error)
        else:
            with contextlib.closing(http.client.HTTPConnection(self.server.behind)) as storage:
                storage.request(self.command, self.path, body, dict(self.headers))
                response = storage.getresponse()
                content = response.read()
            request.forwarded = True
            headers = {name.lower(): value for name, value in response.getheaders()}
            headers.pop("transfer-encoding", None)
            headers.setdefault("content-length", str(len(content)))
            self._respond(response.status, list(headers.items()), content)

    do_HEAD = do_PUT = do_POST = do_DELETE = do_GET

    def _respond(self, status: int, headers: list[tuple[str, str]], content: bytes) -> None:
        self.send_response_only(status)
        for name, value in headers:
            self.send_header(name, value)
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(content)
