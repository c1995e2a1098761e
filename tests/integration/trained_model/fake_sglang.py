"""The routes of SGLang 1.0.1 that training uses, started with --api-key and --admin-api-key.

Statuses and messages are those of the real server, which tests/servers compares with this one. Its
replies are fixed texts with made-up token ids.
"""

import contextlib
import http.server
import json
import threading
from pathlib import Path

KEY, ADMIN_KEY = "ordinary-key", "admin-key"
PAUSE_ROUTES = {"/pause_generation": "paused", "/continue_generation": "continued"}
ADMIN_ROUTES = ("/load_lora_adapter", "/unload_lora_adapter", "/update_weights_from_disk")
KERNEL = """/* warpsmith
launches: [{kernel: k, block: 64, grid: 1, args: "x, y, n"}]
*/
__global__ void k(const float* x, float* y, int n) {}
"""
NO_ADMIN_KEY = (
    "This endpoint requires admin API key, but this server was started without one "
    "(admin-api-key). Restart with --admin-api-key to enable."
)
NOT_A_FOLDER = "Repo id must be in the form 'repo_name' or 'namespace/repo_name'"


def refusal(message):
    return 400, {"success": False, "error_message": message}


class FakeSglang(http.server.ThreadingHTTPServer):
    daemon_threads = True

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server_port}/v1"
        self.lock = threading.Lock()
        self.adapters = set()
        self.admin_key = ADMIN_KEY  # None stands for a server without --admin-api-key.
        self.weight_version = "default"
        self.stop_ids = None
        self.sampled_with = []
        self.most_loads = None
        self.rewards_differ = True
        self.held_text, self.held_adapters, self.released = None, [], threading.Event()
        self.delayed = []  # These adapters were requested by the requests that `holding` delayed.
        threading.Thread(target=self.serve_forever, daemon=True).start()

    @contextlib.contextmanager
    def holding(self, text):
        """Delays the requests that contain `text`, and yields the adapters that answer them."""
        self.held_text, self.held_adapters, self.delayed = text, [], []
        self.released.clear()
        try:
            yield self.held_adapters
        finally:
            self.released.set()

    def is_held(self, body):
        return self.held_text is not None and self.held_text in json.dumps(body.get("messages"))

    def answer(self, path, key, body):
        admin = path in ADMIN_ROUTES or path in PAUSE_ROUTES
        if admin and self.admin_key is None:
            return 403, {"error": NO_ADMIN_KEY}
        if key != f"Bearer {self.admin_key if admin else KEY}":
            return 401, {"error": "Unauthorized"}
        if path == "/v1/models":
            return 200, {"data": [{"id": name} for name in ("base", *self.adapters)]}
        if path == "/model_info":
            return 200, {"weight_version": self.weight_version, "tool_call_parser": None}
        if path == "/unload_lora_adapter":
            return self.unload(body["lora_name"])
        if path == "/load_lora_adapter":
            return self.load(body["lora_name"], Path(body["lora_path"]))
        if path in PAUSE_ROUTES:
            return 200, {"message": f"Generation {PAUSE_ROUTES[path]} successfully."}
        if path == "/update_weights_from_disk":
            return self.update(body["weight_version"], Path(body["model_path"]))
        if path == "/v1/chat/completions":
            return self.complete(body)
        return 404, {"detail": "Not Found"}

    def load(self, name, folder):
        if name in self.adapters:
            return refusal(f"Failed to load LoRA adapter {name} because it is already loaded")
        if not (folder / "adapter_model.safetensors").is_file():
            return refusal(NOT_A_FOLDER)
        if self.most_loads == 0:
            return refusal(f"LoRA adapter {name} is incompatible with the current LoRA memory pool")
        self.most_loads = self.most_loads and self.most_loads - 1
        self.adapters.add(name)
        return 200, {"success": True}

    def unload(self, name):
        if name not in self.adapters:
            return refusal(f"LoRA with name {name} does not exist.")
        self.adapters.remove(name)
        return 200, {"success": True}

    def update(self, version, folder):
        if not (folder / "model.safetensors").is_file():
            message = f"Failed to get weights iterator: {NOT_A_FOLDER}"
            return 400, {"success": False, "message": message}
        self.weight_version = version
        return 200, {"success": True}

    def complete(self, body):
        adapter = body.get("lora_path")
        if adapter is not None and adapter not in self.adapters:
            message = f"Got LoRA adapter that has never been loaded: {adapter}"
            return 400, {"object": "error", "message": message, "code": 400}
        self.sampled_with.append(adapter)
        if self.is_held(body):
            self.held_adapters.append(adapter)
        self.stop_ids = body.get("stop_token_ids")
        writes_kernel = self.rewards_differ and body.get("seed", 0) % 2
        choice = {
            "message": {"role": "assistant", "content": KERNEL if writes_kernel else "No."},
            "finish_reason": "stop",
            "logprobs": {"content": [{"token": "a", "logprob": -5.0}] * 2},
        }
        if body.get("return_token_ids"):
            choice |= {"prompt_token_ids": [5, 6], "response_token_ids": [7 + writes_kernel, 9]}
        span = {"version": self.weight_version, "start": 0, "end": 2}
        return 200, {
            "choices": [choice],
            "usage": {"prompt_tokens": 2, "completion_tokens": 2},
            "metadata": {"weight_version": self.weight_version, "weight_versions": [span]},
        }


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        body = json.loads(self.rfile.read(int(self.headers.get("Content-Length", 0))) or "{}")
        if self.server.is_held(body):
            self.server.delayed.append(body.get("lora_path"))
            self.server.released.wait()
        with self.server.lock:
            status, reply = self.server.answer(self.path, self.headers["Authorization"], body)
        self.send_response(status)
        self.end_headers()
        self.wfile.write(json.dumps(reply).encode())

    def do_GET(self):
        self.do_POST()

    def log_message(self, *_):
        pass
