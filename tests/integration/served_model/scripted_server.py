"""A model's server that misbehaves by a script: which reply comes is the caller's choice."""
import http.server
import json
import socket
import struct
import threading
import time


def reply(text, **choice):
    return {"id": "chatcmpl-1", "object": "chat.completion", "model": "scripted",
            "choices": [{"index": 0, "message": {"role": "assistant", "content": text},
                         "finish_reason": "stop", **choice}],
            "usage": {"prompt_tokens": 10, "completion_tokens": 5, "total_tokens": 15}}


def calls(tool, arguments):
    """A reply that calls a tool. Arguments that are a text go as they are."""
    if not isinstance(arguments, str):
        arguments = json.dumps(arguments)
    call = {"id": "call-1", "type": "function", "function": {"name": tool, "arguments": arguments}}
    return "json", reply("", finish_reason="tool_calls",
                         message={"role": "assistant", "content": None, "tool_calls": [call]})


class ScriptedServer(http.server.ThreadingHTTPServer):
    """`script`: called with (number of the request, its JSON and path) for each one, it names what is played:

    ("says", text)            a whole reply
    ("json", dict)            a whole reply, as it stands
    ("status", N, headers)    a refusal
    ("error", N, body)        a refusal with this JSON body
    ("quota",)                OpenAI's refusal for an account without credit
    ("raw", bytes)            what is no reply
    ("half", text)            the connection ends in the middle of a reply
    ("reset",)                the connection is reset before any
    ("slow", seconds, text)   a reply after a while
    ("held", gate, act)       this act, once the event or barrier `gate` opens
    ("huge", bytes)           a reply of so many bytes
    ("events", iterable)      a stream of these server-sent events

    The script does not see the probes of `warpsmith score`. They get the log-probability `weights`, or a 404 if that is None.
    """
    daemon_threads = True
    weights = -0.5

    def __init__(self, script, lists_models=False):
        super().__init__(("127.0.0.1", 0), Handler)
        self.script, self.requests, self.lock = script, [], threading.Lock()
        self.lists_models = lists_models  # Otherwise the script does not see /v1/models, which gets a 404.
        self.added_tokens = []  # /tokenize makes one token of these, and one of each byte of any other text.
        self.keys, self.at_once, self.most_at_once = set(), 0, 0
        threading.Thread(target=self.serve_forever, daemon=True).start()

    @property
    def url(self):
        return f"http://127.0.0.1:{self.server_port}/v1"

    def handle_error(self, request, client_address):  # a client that gave up is no error here
        pass


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def log_message(self, *_):
        pass

    def answer(self, status, body, headers=None, length=None):
        self.send_response(status)
        for name, value in {"Content-Type": "application/json", **(headers or {})}.items():
            self.send_header(name, value)
        self.send_header("Content-Length", str(length or len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_POST(self):
        server = self.server
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        asked = {"path": self.path, **json.loads(body or "{}")}
        if asked.get("prompt") == "__global__ void":
            choice = {"text": " k", "logprobs": {"token_logprobs": [server.weights]}}
            return self.play(("status", 404, {}) if server.weights is None else ("json", {"choices": [choice]}))
        if self.path == "/v1/models" and not server.lists_models:
            return self.play(("status", 404, {}))
        if self.path == "/tokenize":
            word = asked.get("prompt", "")
            return self.play(("json", {"tokens": [0] if word in server.added_tokens else list(word.encode())}))
        with server.lock:
            number = len(server.requests)
            server.requests.append(asked)
            server.keys.add(self.headers.get("Authorization"))
            act = server.script(number, asked)
            counts = act[0] != "slow"  # its client is long gone when that ends
            server.at_once += counts
            server.most_at_once = max(server.most_at_once, server.at_once)
        try:
            self.play(act)
        finally:
            with server.lock:
                server.at_once -= counts

    do_GET = do_POST

    def play(self, act):
        kind, *rest = act
        if kind == "says":
            return self.answer(200, json.dumps(reply(rest[0])).encode())
        if kind == "json":
            return self.answer(200, json.dumps(rest[0]).encode())
        if kind == "status":
            return self.answer(rest[0], b'{"error": {"message": "by the script"}}', rest[1])
        if kind == "error":
            return self.answer(rest[0], json.dumps(rest[1]).encode())
        if kind == "quota":
            error = {"message": "No credit.", "type": "insufficient_quota", "code": "insufficient_quota"}
            return self.answer(429, json.dumps({"error": error}).encode())
        if kind == "raw":
            return self.answer(200, rest[0])
        if kind == "held":
            rest[0].wait()
            return self.play(rest[1])
        if kind == "slow":
            time.sleep(rest[0])
            return self.answer(200, json.dumps(reply(rest[1])).encode())
        self.close_connection = True
        if kind == "events":
            self.send_response(200)
            self.send_header("Content-Type", "text/event-stream")
            self.send_header("Connection", "close")
            self.end_headers()
            for event in rest[0]:
                self.wfile.write(f"data: {event if isinstance(event, str) else json.dumps(event)}\n\n".encode())
            return None
        if kind == "half":
            body = json.dumps(reply(rest[0])).encode()
            return self.answer(200, body[:len(body) // 2], length=len(body))
        if kind == "huge":
            self.answer(200, b"", length=rest[0])
            block = b" " * (1 << 20)
            for _ in range(rest[0] >> 20):
                self.wfile.write(block)
            return None
        assert kind == "reset", kind
        self.connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        return self.connection.close()
